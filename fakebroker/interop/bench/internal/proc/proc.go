// Package proc starts child processes that cannot outlive the benchmark, and reads their CPU time and memory.
package proc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Command prepares a child that is killed when ctx or this process ends. It has Go's default garbage collection,
// whatever the environment says.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "GOGC=") || strings.HasPrefix(v, "GOMEMLIMIT=")
	})
	cmd.WaitDelay = 5 * time.Second
	tie(cmd)
	return cmd
}

// Output runs a child to its end and returns its standard output. An error includes the end of what it printed.
func Output(cmd *exec.Cmd) ([]byte, error) {
	var out bytes.Buffer
	cmd.Stdout = &out
	if err := Run(cmd); err != nil {
		return nil, fmt.Errorf("%w%s", err, &out)
	}
	return out.Bytes(), nil
}

// Run runs a child to its end. An error includes the end of its standard error.
func Run(cmd *exec.Cmd) error {
	var log tail
	cmd.Stderr = &log
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, bytes.TrimSpace(log))
	}
	return nil
}

// Server is a child that runs until it is stopped.
type Server struct {
	Stdin io.Writer
	cmd   *exec.Cmd
	log   tail
	ended chan struct{}
}

// Start starts a child from Command. The caller must call Stop.
func Start(cmd *exec.Cmd) (*Server, error) {
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	s := &Server{Stdin: stdin, cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() { // ends with the child
		cmd.Wait()
		close(s.ended)
	}()
	return s, nil
}

// PID returns the process id.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// Err is nil while the child runs. Afterwards it has the end of what the child printed.
func (s *Server) Err() error {
	select {
	case <-s.ended:
		return fmt.Errorf("%s has ended (%v): %s", filepath.Base(s.cmd.Path), s.cmd.ProcessState, s.log)
	default:
		return nil
	}
}

// Stop kills the child and waits for its end.
func (s *Server) Stop() {
	s.cmd.Process.Kill()
	<-s.ended
}

// tail keeps the last 4 KiB that were written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-4096):]
	return len(p), nil
}
