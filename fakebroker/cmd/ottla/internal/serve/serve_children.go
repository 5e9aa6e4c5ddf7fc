package serve

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
)

// ChildEnv is set for a node that --procs has started. Such a node stops when its stdin ends, so it does not outlive a
// parent that is killed.
const ChildEnv = "OTTLA_CHILD"

// withParent returns a context that also ends with stdin, for a node of --procs or with --exit-with-stdin.
func (c *Cmd) withParent(ctx context.Context, std cli.Streams) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	if os.Getenv(ChildEnv) == "" && !c.ExitWithStdin {
		return ctx, cancel
	}
	if c.ExitWithStdin && isNullDevice(std.In) {
		std.Notef("stdin is empty, so --exit-with-stdin stops the command at once: give it a pipe")
	}
	signal.Ignore(syscall.SIGPIPE) // writing to a parent that has exited must not abort the clean stop
	go func() {                    // ends with the parent, or with this process
		_, _ = io.Copy(io.Discard, std.In)
		cancel()
	}()
	return ctx, cancel
}

// isNullDevice reports whether r is /dev/null. Many launchers give that to a process by default.
func isNullDevice(r io.Reader) bool {
	file, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && info.Mode()&os.ModeCharDevice != 0 && os.SameFile(info, null)
}

// children are the processes of --procs. One goroutine uses them.
type children struct {
	log          *log.Logger // keeps lines whole
	all          []*child
	running      int
	ready, ended chan *child // each is buffered for all children
}

type child struct {
	id    int
	cmd   *exec.Cmd
	stdin io.Closer
	err   error                      // the result of Wait
	kill  atomic.Pointer[time.Timer] // kills the node if its stop makes no progress; nil before the stop
}

func newChildren(n int, stderr io.Writer) *children {
	return &children{log: log.New(stderr, "", 0), ready: make(chan *child, n), ended: make(chan *child, n)}
}

// start runs this program again, as a node. The node's output is printed with its id in front.
func (s *children) start(id int, args []string) error {
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	c := &child{id: id, cmd: exec.Command(exe, args...)}
	c.cmd.Env = append(os.Environ(), ChildEnv+"=1")
	c.stdin, err = c.cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	c.cmd.Stderr = c.cmd.Stdout
	if err := c.cmd.Start(); err != nil {
		return err
	}
	s.all, s.running = append(s.all, c), s.running+1
	s.log.Printf("ottla: node %d is process %d: %s", id, c.cmd.Process.Pid, c.commandLine())
	go func() { // ends with the child
		lines, ready := bufio.NewReader(out), false
		for line, err := lines.ReadString('\n'); err == nil; line, err = lines.ReadString('\n') {
			if !ready && strings.HasPrefix(line, "ready ") {
				ready = true
				s.ready <- c
				continue
			}
			s.log.Printf("node %d: %s", id, line)
			if kill := c.kill.Load(); kill != nil && strings.HasPrefix(line, stillStopping) {
				kill.Reset(closeTimeout)
			}
		}
		c.err = c.cmd.Wait()
		s.ended <- c
	}()
	return nil
}

// awaitReady waits for the ready line of every node. If a node exits first, the error has its exit code.
func (s *children) awaitReady(ctx context.Context) error {
	for range s.all {
		select {
		case <-s.ready:
		case c := <-s.ended:
			s.running--
			return cli.WithExitCode(max(cli.ExitFailed, c.cmd.ProcessState.ExitCode()),
				fmt.Errorf("serve: node %d did not start (%s)", c.id, c.cmd.ProcessState))
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// watch reports nodes that end, until ctx does.
func (s *children) watch(ctx context.Context) {
	for {
		select {
		case c := <-s.ended:
			s.running--
			s.log.Printf("ottla: node %d has ended (%s). To start it again: %s", c.id, c.cmd.ProcessState, c.commandLine())
		case <-ctx.Done():
			return
		}
	}
}

// stop shuts all nodes down cleanly, and waits for them. It kills a node that makes no progress, such as a paused one.
func (s *children) stop() (err error) {
	for _, c := range s.all {
		_ = c.stdin.Close() // it is closed already if the node has ended
		c.kill.Store(time.AfterFunc(closeTimeout, func() { _ = c.cmd.Process.Kill() }))
		defer c.kill.Load().Stop()
	}
	for ; s.running > 0; s.running-- {
		if c := <-s.ended; c.err != nil {
			err = errors.Join(err, fmt.Errorf("serve: node %d: %w", c.id, c.err))
		}
	}
	return err
}

func (s *children) pids() string {
	var all []string
	for _, c := range s.all {
		all = append(all, fmt.Sprint(c.cmd.Process.Pid))
	}
	return strings.Join(all, ",")
}

// commandLine returns the command of the node, for a shell. The passwords among its configs are left out.
func (c *child) commandLine() string {
	var words []string
	for _, word := range c.cmd.Args {
		if key, _, isConfig := strings.Cut(word, "="); isConfig && config.IsPassword(key) {
			word = key + "=..."
		}
		words = append(words, quoteWord(word))
	}
	return strings.Join(words, " ")
}

// quoteWord quotes a word for a POSIX shell, or on Windows for cmd.exe.
func quoteWord(word string) string {
	if runtime.GOOS != "windows" {
		return cli.ShellWord(word)
	}
	if path := strings.NewReplacer(`\`, "/", "~", "/").Replace(word); cli.ShellWord(path) != path {
		return `"` + strings.ReplaceAll(word, `"`, `""`) + `"`
	}
	return word
}
