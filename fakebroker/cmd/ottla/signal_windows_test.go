package main

import (
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/windows"
)

// How the system words errors and ends of processes.
var (
	saysInUse      = windows.WSAEADDRINUSE.Error()
	saysNoSuchFile = windows.ERROR_FILE_NOT_FOUND.Error()
	saysKilled     = "exit status 1"
)

const ctrlCEnv = "OTTLA_TEST_CTRL_C"

// signalsTo returns a function that presses Ctrl-C for a command. Call it before the command starts. Windows sends
// Ctrl-C to a whole console, so the command gets one of its own, and raises the event there when its stdin ends.
func signalsTo(t testing.TB, cmd *exec.Cmd) func(os.Signal) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NO_WINDOW}
	cmd.Env = append(cmd.Env, ctrlCEnv+"=1")
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	return func(os.Signal) error { return stdin.Close() }
}

func init() {
	if os.Getenv(ctrlCEnv) == "" || os.Unsetenv(ctrlCEnv) != nil {
		return
	}
	// The parent may ignore Ctrl-C, and that is inherited.
	_, _, _ = windows.NewLazySystemDLL("kernel32.dll").NewProc("SetConsoleCtrlHandler").Call(0, 0)
	go func() { // ends with stdin
		_, _ = io.Copy(io.Discard, os.Stdin)
		if err := windows.GenerateConsoleCtrlEvent(windows.CTRL_C_EVENT, 0); err != nil {
			panic(err)
		}
	}()
}
