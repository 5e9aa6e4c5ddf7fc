package vfs

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"syscall"
)

// IsFull reports that a call failed for lack of room and for nothing else: on the disk, in memory, or among the open files of the
// process. What was written before is still there, and the same call may succeed later. A failed Sync is never of this kind,
// whatever its cause: what it was to make durable may be lost.
func IsFull(err error) bool {
	if !isAny(err, fullCodes...) && !IsOutOfFiles(err) {
		return false
	}
	var failed *syncError
	return !errors.As(err, &failed)
}

// IsOutOfFiles reports that a call failed because the process, or the system, has too many open files. The disk is well, and the
// call has changed nothing.
func IsOutOfFiles(err error) bool {
	return err != nil && (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE))
}

// outOfFiles adds to such an error what to do.
func outOfFiles(err error) error {
	return fmt.Errorf("%w (the limit is %d, connections included: raise it with ulimit -n)", err, descriptorLimit())
}

// Lack says in words what a call has lacked for which IsFull or IsOutOfFiles is true, and what to do. It is empty for a full disk.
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

// joined is the type of what errors.Join returns. Others with several causes are one error.
var joined = reflect.TypeOf(errors.Join(errors.ErrUnsupported))

// BesidesFull returns what is left of several errors, joined by errors.Join, without those of a full disk.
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
