package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Exit codes, the same for every command.
const (
	ExitOK          = 0
	ExitFailed      = 1
	ExitUsage       = 2
	ExitConnect     = 3
	ExitInterrupted = 130
	ExitClosedPipe  = 141 // what a shell reports for SIGPIPE
)

// ErrInterrupted stands for a Ctrl-C that was read as a key, and so has sent no signal.
var ErrInterrupted = errors.New("interrupted")

// exitError is an error with an exit code.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }

func (e *exitError) Unwrap() error { return e.err }

// JoinErrors is like errors.Join, but begins each further line with "ottla: ".
func JoinErrors(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) < 2 {
		return errors.Join(errs...)
	}
	args := make([]any, len(errs))
	for i, err := range errs {
		args[i] = err
	}
	return fmt.Errorf("%w"+strings.Repeat("\nottla: %w", len(errs)-1), args...)
}

// UniqueErrors removes duplicates. All result rows of a failed request carry the same error.
func UniqueErrors(errs []error) (out []error) {
	for _, err := range errs {
		if !slices.ContainsFunc(out, func(other error) bool { return errors.Is(other, err) }) {
			out = append(out, err)
		}
	}
	return out
}

// WithExitCode returns err with the exit code that the command ends with.
func WithExitCode(code int, err error) error { return &exitError{code, err} }

// UsageError marks err as a mistake in the command line or in the properties.
func UsageError(err error) error { return WithExitCode(ExitUsage, err) }

// Usagef is UsageError for an error of fmt.Errorf.
func Usagef(format string, args ...any) error { return UsageError(fmt.Errorf(format, args...)) }

// ExitCode returns the exit code for an error.
func ExitCode(err error) int {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e.code
	}
	return ExitFailed
}
