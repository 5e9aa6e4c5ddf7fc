package vfs

import (
	"errors"
	"reflect"
	"slices"
)

// IsFull reports that a call failed for lack of room on the disk and for nothing else. What was written before is still
// there, and the same call may succeed later. A failed Sync is never of this kind, whatever its cause: what it was to make
// durable may be lost.
func IsFull(err error) bool {
	if !isAny(err, fullCodes...) {
		return false
	}
	var failed *syncError
	return !errors.As(err, &failed)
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
