//go:build !windows

package main

import (
	"os"
	"os/exec"
	"testing"
)

// How the system words errors and ends of processes.
const (
	saysInUse      = "address already in use"
	saysNoSuchFile = "no such file or directory"
	saysKilled     = "signal: killed"
)

// signalsTo returns a function that sends a signal to a command. Call it before the command starts.
func signalsTo(_ testing.TB, cmd *exec.Cmd) func(os.Signal) error {
	return func(s os.Signal) error { return cmd.Process.Signal(s) }
}
