package vfs

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"syscall"
)

// IsFull reports whether a call failed only for lack of disk space, memory or file descriptors. Earlier writes are
// intact, and the call may succeed later. IsFull is false for any failed Sync, because the unsynced data may be lost.
func IsFull(err error) bool {
	if !isAny(err, fullCodes...) && !IsOutOfFiles(err) {
		return false
	}
	var failed *syncError
	return !errors.As(err, &failed)
}

// IsOutOfFiles reports whether a call failed because the process or the system has too many open files. The disk is
// healthy, and the call changed nothing.
func IsOutOfFiles(err error) bool {
	return err != nil && (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE))
}

// outOfFiles adds the descriptor limit and advice to a "too many open files" error.
func outOfFiles(err error) error {
	return fmt.Errorf("%w (the limit is %d, connections included: raise it with ulimit -n)", err, descriptorLimit())
}

// Lack explains a shortage of memory or file descriptors, and what to do about it. It returns "" for other errors,
// including a full disk.
func Lack(err error) string {
	if full, ok := errors.AsType[*memoryFull](err); ok {
		return full.Error()
	}
	if IsOutOfFiles(err) {
		return "the process has too many open files, connections included: raise the limit with ulimit -n, or close connections"
	}
	return ""
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// syncError is the error of a failed Sync or SyncDir.
type syncError struct{ error }

// Unwrap gives the cause to errors.Is.
func (e *syncError) Unwrap() error { return e.error }

func syncFailed(err error) error {
	if err == nil {
		return nil
	}
	return &syncError{err}
}

// joined is the type that errors.Join returns. BesidesFull splits only this type, not other errors with several causes.
var joined = reflect.TypeOf(errors.Join(errors.ErrUnsupported))

// BesidesFull removes the errors for which IsFull is true from err, which may come from errors.Join.
func BesidesFull(err error) error {
	if reflect.TypeOf(err) != joined {
		if IsFull(err) {
			return nil
		}
		return err
	}
	var rest []error
	for _, e := range err.(interface{ Unwrap() []error }).Unwrap() {
		rest = append(rest, BesidesFull(e))
	}
	return errors.Join(rest...)
}
