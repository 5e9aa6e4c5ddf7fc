package cli

import (
	"errors"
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
)

// exitError carries the exit code of a failure that is not plain ExitFailed.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }

func (e *exitError) Unwrap() error { return e.err }

// JoinErrors is errors.Join with this command's name at the head of each line.
func JoinErrors(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) < 2 {
		return errors.Join(errs...)
	}
	return &lines{errs}
}

type lines struct{ errs []error }

func (l *lines) Error() string {
	texts := make([]string, len(l.errs))
	for i, err := range l.errs {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "\nottla: ")
}

func (l *lines) Unwrap() []error { return l.errs }

// WorkOrPrintError is the error of a command whose rows are out: that of the work, or else that of the printing.
func WorkOrPrintError(print, work error) error {
	if work != nil {
		return work
	}
	return print
}

// UniqueErrors drops errors that are there already: rows of one request share its error.
func UniqueErrors(errs []error) (out []error) {
	for _, err := range errs {
		seen := false
		for _, other := range out {
			seen = seen || errors.Is(other, err)
		}
		if !seen {
			out = append(out, err)
		}
	}
	return out
}

// WithExitCode returns err with the exit code that the command ends with.
func WithExitCode(code int, err error) error { return &exitError{code, err} }

// UsageError marks err as a mistake in the command line or in the properties.
func UsageError(err error) error { return WithExitCode(ExitUsage, err) }

// ExitCode returns the exit code for an error.
func ExitCode(err error) int {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e.code
	}
	return ExitFailed
}
