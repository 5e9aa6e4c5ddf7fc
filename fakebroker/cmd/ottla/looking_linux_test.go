package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestConsumeLeavesItsGroupAtEveryEnd(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	line(t, strings.Repeat(strings.Repeat("a", 999)+"\n", 1000), "produce orders")
	ends := map[string]func(*exec.Cmd, io.ReadCloser){
		"head": func(_ *exec.Cmd, out io.ReadCloser) { out.Close() },
		"hangup": func(cmd *exec.Cmd, out io.ReadCloser) {
			cmd.Process.Signal(syscall.SIGHUP)
			io.Copy(io.Discard, out)
		},
	}
	if signal.Ignored(syscall.SIGHUP) { // the command inherits that
		delete(ends, "hangup")
	}
	for group, end := range ends {
		var errs wiretest.Log
		cmd := exec.CommandContext(t.Context(), os.Args[0], "consume", "orders", "-g", group, "-o", "start",
			"-X", "group.instance.id=one")
		cmd.Env = append(os.Environ(), "OTTLA_TEST_COMMAND=1", "HOME="+t.TempDir())
		cmd.Stderr = &errs
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		_, err = out.Read(make([]byte, 1))
		require.NoError(t, err, "%s", &errs)
		end(cmd, out)
		require.Error(t, cmd.Wait())

		require.Equal(t, map[string]int{"head": 141, "hangup": 130}[group], cmd.ProcessState.ExitCode(), "%s", &errs)
		require.Empty(t, stillWaiting.ReplaceAllString(announcement.ReplaceAllString(errs.String(), ""), ""))
		groups, err := k.adm.DescribeGroups(t.Context(), group)
		require.NoError(t, err)
		require.Empty(t, groups[0].Members)
	}
}

// typePassword runs 'users set ann' on a real terminal, and returns what that shows after the prompt.
func typePassword(t *testing.T, keys string) (code int, shown string) {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	defer keyboard.Close()
	require.NoError(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)

	ended := make(chan int, 1)
	go func() {
		defer tty.Close()
		ended <- run(t.Context(), []string{"users", "set", "ann"}, cli.Streams{In: tty, Out: tty, Err: tty, Dial: dialNoDefault})
	}()
	screen := bufio.NewReader(keyboard)
	prompt, err := screen.ReadString(' ')
	require.NoError(t, err)
	require.Equal(t, "Password: ", prompt)
	_, err = keyboard.WriteString(keys)
	require.NoError(t, err)
	rest, _ := io.ReadAll(screen) // a closed terminal gives an error in place of EOF
	return <-ended, string(rest)
}

func TestAPasswordIsNotShownAsItIsTyped(t *testing.T) {
	k := startBroker(t)
	code, shown := typePassword(t, "ses\x03")
	require.Equal(t, cli.ExitInterrupted, code, shown)
	require.Empty(t, strings.TrimSpace(shown))

	code, shown = typePassword(t, "sesame\r")
	require.Zero(t, code, shown)
	require.NotContains(t, shown, "sesame")
	users, err := k.adm.DescribeUsers(t.Context(), "ann")
	require.NoError(t, err)
	require.Len(t, users[0].Mechanisms, 2)

	null, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer null.Close()
	require.False(t, cli.IsTerminal(null))
}
