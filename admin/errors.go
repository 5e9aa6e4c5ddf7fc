package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Error is the error of one row: the broker refused something for one topic, partition, group or configuration. It matches
// its Code:
//
//	if errors.Is(err, errcode.TopicAlreadyExists) { ... }
type Error struct {
	Op      string // the operation, such as "create topic"
	What    string // its object, such as "orders" or "orders-3"
	Code    errcode.Code
	Message string // the broker's message; may be empty
}

// Error returns the operation, its object, the name of the code, and the broker's message. For a missing ACL it names the permission.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("%s %s: %v", e.Op, e.What, e.Code) + e.permissionHint()
	}
	return fmt.Sprintf("%s %s: %s: %s", e.Op, e.What, e.Code.Name(), e.Message) + e.permissionHint()
}

// Unwrap returns the code.
func (e *Error) Unwrap() error { return e.Code }

// rowError returns the Error for a row's error code, or nil for NONE.
func rowError(op, what string, code int16, message *string) error {
	if code == 0 {
		return nil
	}
	return &Error{Op: op, What: what, Code: errcode.FromCode(code), Message: text(message)}
}

// resultError is rowError for the result of a lookup in a response, which may have left the row out.
func resultError(op, what string, found bool, code int16, message *string) error {
	if !found {
		return leftOut(op, what)
	}
	return rowError(op, what, code, message)
}

// rowString prints the subject of a row, followed by its error or else by its values.
func rowString(subject fmt.Stringer, err error, format string, values ...any) string {
	if err != nil {
		return fmt.Sprintf("%v: %v", subject, err)
	}
	return subject.String() + fmt.Sprintf(format, values...)
}

// topError adds the broker's message to the error of a whole request.
func topError(err error, op, what string, code int16, message *string) error {
	if err != nil && code != 0 && text(message) != "" {
		return rowError(op, what, code, message)
	}
	return err
}

// joinErrors joins the errors of a call's rows. An error that several rows share appears once.
func joinErrors(errs []error) error {
	var all []error
	seen := map[error]bool{}
	for _, err := range errs {
		if err != nil && !seen[err] {
			seen[err] = true
			all = append(all, err)
		}
	}
	if len(all) == 1 {
		return all[0]
	}
	return errors.Join(all...)
}

// outcome returns the error of a call from the errors of its rows. A call without rows fails only if ctx has ended.
func outcome(ctx context.Context, errs []error) error {
	if len(errs) == 0 {
		return context.Cause(ctx)
	}
	return joinErrors(errs)
}
