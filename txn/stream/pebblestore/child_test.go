package pebblestore

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// TestMain runs a role in place of the tests, if this process is a child. A child ends with its standard input.
func TestMain(m *testing.M) {
	role := map[string]func(context.Context, []string) error{"writer": writer, "app": checksums}[os.Getenv("OTTLA_CHILD")]
	if role == nil {
		os.Exit(m.Run())
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	if err := role(ctx, os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

// writer makes three small calls, says so, and waits.
func writer(ctx context.Context, args []string) error {
	s, err := Open(args[0])
	for i := 0; i < 3 && err == nil; i++ {
		err = s.Apply(map[string][]byte{"n": fmt.Append(nil, i+1)})
	}
	if err == nil {
		fmt.Println("written")
		<-ctx.Done()
	}
	return err
}

// checksums runs the App of the proofs. Its arguments are the directory, the broker and the bytes for Memory.
func checksums(ctx context.Context, args []string) error {
	memory, _ := strconv.ParseInt(args[2], 10, 64)
	s, err := Open(args[0], Memory(memory))
	if err != nil {
		return err
	}
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	cl, err := client.New(client.Seeds(args[1]), client.Logger(logger))
	if err != nil {
		return err
	}
	// A static member of a classic group replaces the killed one at once.
	app := stream.New("proof", stream.OnDisk(s),
		stream.Group(groupmember.InstanceID("one"), groupmember.Protocol(groupmember.ProtocolClassic)))
	rows := stream.Fold(stream.From[int, int](app, "in"), "rows", func(old []byte, seed int) []byte {
		return nextRow(checksum(old), seed)
	})
	stream.Map(rows.Changes(), func(r stream.Record[int, []byte], emit func(int)) error {
		emit(checksum(r.Value))
		return nil
	}).To("out")
	if err = app.Run(ctx, cl); err == context.Canceled {
		err = nil
	}
	return errors.Join(err, cl.Close(), s.Close())
}

type child struct {
	t      *testing.T
	cmd    *exec.Cmd
	stdin  io.Closer
	stderr bytes.Buffer
	alive  context.Context
}

func startChild(t *testing.T, stdout io.Writer, env []string, role string, args ...string) *child {
	program, err := os.Executable()
	require.NoError(t, err)
	c := &child{t: t, cmd: exec.Command(program, args...)}
	c.cmd.Env = append(append(os.Environ(), env...), "OTTLA_CHILD="+role)
	c.cmd.Stdout, c.cmd.Stderr = stdout, &c.stderr
	c.stdin, err = c.cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, c.cmd.Start())
	alive, ended := context.WithCancelCause(context.Background())
	c.alive = alive
	go func() { ended(fmt.Errorf("the child has ended: %v", c.cmd.Wait())) }()
	t.Cleanup(func() {
		if c.kill(); t.Failed() {
			t.Logf("the log of a child ends:\n%s", c.stderr.Bytes()[max(0, c.stderr.Len()-3000):])
		}
	})
	return c
}

func (c *child) kill() {
	_ = c.cmd.Process.Kill() // it may have ended
	<-c.alive.Done()
}

func (c *child) stop() {
	require.NoError(c.t, c.stdin.Close())
	<-c.alive.Done()
	require.True(c.t, c.cmd.ProcessState.Success())
}

// restored returns how many records of changelogs a child has read. It must have ended.
func (c *child) restored() (records int) {
	tasks := regexp.MustCompile(`restored a task.* records=(\d+)`).FindAllStringSubmatch(c.stderr.String(), -1)
	require.Len(c.t, tasks, partitions)
	for _, m := range tasks {
		n, _ := strconv.Atoi(m[1])
		records += n
	}
	return records
}

// peak returns the peak RSS of a running child in MiB, or 0 if the system is not Linux. That of getrusage would
// include the parent's memory.
func (c *child) peak() int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.cmd.Process.Pid))
	_, line, _ := bytes.Cut(status, []byte("VmHWM:"))
	var kib int
	_, _ = fmt.Sscan(string(line), &kib)
	return kib >> 10
}

func (c *child) cpu() time.Duration {
	return (c.cmd.ProcessState.UserTime() + c.cmd.ProcessState.SystemTime()).Round(100 * time.Millisecond)
}

func TestAKilledProcessLosesNoCallAndFreesItsDirectory(t *testing.T) {
	dir := t.TempDir()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	c := startChild(t, w, nil, "writer", dir)
	require.NoError(t, w.Close())
	require.True(t, bufio.NewScanner(r).Scan())

	_, err = Open(dir)
	require.Regexp(t, "another process or Store has the directory open .* give each process its own directory", err)
	c.kill()
	n, err := open(t, dir).Get([]byte("n"))
	require.NoError(t, err)
	require.Equal(t, "3", string(n))
}
