package txn

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// ErrorClass says what an error means for the transaction and its session, and therefore what to do next. The class of
// a nil error is 0.
type ErrorClass uint8

const none ErrorClass = 0

const (
	// Abortable means that no part of the transaction is committed, and that the session is still usable. Call Abort
	// (Do and Pipe do that for you), then run the whole transaction again.
	Abortable ErrorClass = iota + 1
	// Fenced means that the session has ended, and that no part of its open transaction is committed. FencedError says
	// why. Close the session, and create a new one to continue.
	Fenced
	// OutcomeUnknown means that the broker's response to the commit did not arrive. Do not repeat the work yet. Call
	// Tx.Committed, which waits for the response.
	OutcomeUnknown
)

// String returns the name of the class, in one or two words.
func (c ErrorClass) String() string {
	switch c {
	case none:
		return "none"
	case Abortable:
		return "abortable"
	case Fenced:
		return "fenced"
	}
	return "outcome unknown"
}

var (
	// ErrFenced matches every error of class Fenced. It also matches an error of class OutcomeUnknown if the session
	// was fenced before the response arrived. In that case, only reading the output topics shows whether the
	// transaction is committed.
	//
	// A transaction timeout ends a session on Apache Kafka 2.x and 4.0.0. On other brokers with a transaction.version
	// below 2, it ends the session only if the request that begins or ends the transaction has had no response.
	ErrFenced = errors.New("transactional session is over")
	// ErrOutcomeUnknown matches every error of class OutcomeUnknown.
	ErrOutcomeUnknown = errors.New("transaction may or may not be committed")

	// ErrOpen means that a transaction is still open. Begin returns it if you have not ended the previous transaction.
	// Tx.Committed returns it if you have called neither Commit nor Abort. Do normally waits for the open transaction;
	// see Session.Do for the exceptions. While Transform is running, Begin, Do, Pipe, Consume and a second Transform on
	// its session all return ErrOpen.
	ErrOpen = errors.New("a transaction is open")
	// ErrEnded means that the transaction has ended and accepts no more records or offsets.
	ErrEnded = errors.New("transaction has ended")
	// ErrAborted means that a record or an offset was not sent because the transaction was aborted.
	ErrAborted = errors.New("transaction was aborted")
	// ErrTimedOut means that the transaction was open for longer than transaction.timeout.ms, so the broker aborted it.
	// The session is still usable, unless the error also matches ErrFenced. That is so with Apache Kafka 4.0.0, and
	// before 3.0. Before 4.0 (transaction.version 2), it is so if the request that begins or ends the transaction has had
	// no response.
	ErrTimedOut = machine.ErrTimedOut
	// ErrClosed means that the session was closed.
	ErrClosed = errors.New("transactional session is closed")
)

// Error is the type of most errors that this package's functions return. It wraps its cause, so errors.Is and errors.As
// can find the cause. If a broker rejected a request, the cause is an [errcode.Code] or a [*client.OpError].
type Error struct {
	Class ErrorClass
	Op    string // the call that failed, such as "New", "Begin" or "Commit"
	ID    string // the transactional id
	Hint  string // advice beyond what the class implies; may be empty
	Err   error

	over bool // the outcome will never be known, because the session has ended
}

// Error returns one line: transactional id, call, class, cause and hint.
func (e *Error) Error() string {
	class := e.Class.String()
	if e.Class == Fenced && e.misconfigured() {
		class = "fatal" // "fenced" would suggest a second instance
	}
	text := fmt.Sprintf("transaction %q: %s: %s: %v", e.ID, e.Op, class, e.Err)
	if e.Hint != "" && !strings.Contains(text, e.Hint) { // the cause may have the same hint
		text += "; hint: " + e.Hint
	}
	return text
}

// misconfigured reports whether the session could not start, or lacks an ACL.
func (e *Error) misconfigured() bool {
	code, _ := errors.AsType[errcode.Code](e.Err)
	starts := e.Op == "New" || e.Op == "NewWriter"
	return starts || code == errcode.TransactionalIdAuthorizationFailed || code == errcode.ClusterAuthorizationFailed
}

// Unwrap returns the cause. For the classes [Fenced] and [OutcomeUnknown], it also returns [ErrFenced] or
// [ErrOutcomeUnknown], respectively.
func (e *Error) Unwrap() []error {
	switch e.Class {
	case Fenced:
		return []error{ErrFenced, e.Err}
	case OutcomeUnknown:
		if e.over {
			return []error{ErrOutcomeUnknown, ErrFenced, e.Err}
		}
		return []error{ErrOutcomeUnknown, e.Err}
	}
	return []error{e.Err}
}

// Class tells you what to do about an error; see the constants of [ErrorClass]. An error from another package, such as
// one that your function returned to [Session.Do], is [Abortable], because the transaction was aborted.
func Class(err error) ErrorClass {
	if err == nil {
		return none
	}
	var e *Error
	if errors.As(err, &e) {
		return e.Class
	}
	return Abortable
}

// FencedBy says what ended a session. It is zero if the coordinator could not be reached, or if the coordinator's state
// does not show the reason.
type FencedBy uint8

const (
	FencedByTimeout  FencedBy = iota + 1 // a transaction was open for longer than transaction.timeout.ms
	FencedByInstance                     // another session uses the same transactional.id
	FencedByAdmin                        // an administrator fenced the transactional.id, with admin.FenceProducers for example
)

// String describes the reason in a few words.
func (b FencedBy) String() string {
	switch b {
	case FencedByTimeout:
		return "transaction timeout"
	case FencedByInstance:
		return "new instance"
	case FencedByAdmin:
		return "administrator"
	}
	return "unknown"
}

// fencedBy converts the causes of package machine.
var fencedBy = map[machine.Cause]FencedBy{machine.Timeout: FencedByTimeout, machine.NewInstance: FencedByInstance, machine.Admin: FencedByAdmin}

// FencedError says that another session, an administrator or a timeout has ended the session. It is the cause inside an
// error of class [Fenced]. Use errors.As to get it.
type FencedError struct {
	By FencedBy
	// ProducerID and Epoch are the session's own. ByProducerID and ByEpoch are the broker's current values for the
	// transactional id, or -1 if the broker could not be reached.
	ProducerID   int64
	Epoch        int16
	ByProducerID int64
	ByEpoch      int16
	// Open is how long the transaction had been open, or zero if no transaction was open.
	Open time.Duration
	// Code is the broker's error.
	Code errcode.Code
}

// Error returns a message that says what ended the session, and how the session knows that.
func (e *FencedError) Error() string {
	s := fmt.Sprintf("fenced by %s: producer id %d epoch %d", e.By, e.ProducerID, e.Epoch)
	if e.ByEpoch >= 0 {
		s += fmt.Sprintf(", the coordinator has id %d epoch %d", e.ByProducerID, e.ByEpoch)
	}
	if e.Open > 0 {
		s += fmt.Sprintf(", the transaction was open for %s", e.Open.Round(time.Millisecond))
	}
	return s + ": " + e.Code.Error()
}

// Unwrap returns the broker's error, and [ErrTimedOut] if By is [FencedByTimeout].
func (e *FencedError) Unwrap() []error {
	if e.By == FencedByTimeout {
		return []error{e.Code, ErrTimedOut}
	}
	return []error{e.Code}
}

// fail wraps err in an *Error of that class.
func (s *Session) fail(op string, class ErrorClass, err error) error {
	return &Error{Class: class, Op: op, ID: s.cfg.ID, Err: err}
}

// failed is like fail, but returns err unchanged if it is already an *Error of that class.
func (s *Session) failed(op string, class ErrorClass, err error) error {
	var e *Error
	if errors.As(err, &e) && e.Class == class {
		return err
	}
	return s.fail(op, class, err)
}

// dropError converts an error of package machine for the callbacks of dropped records.
func (s *Session) dropError(err error) error {
	if e := (*machine.Error)(nil); errors.As(err, &e) {
		return s.wrap("transaction", Abortable, err)
	}
	return err
}

// wrap converts an error of package machine to an *Error of that class.
func (s *Session) wrap(op string, class ErrorClass, err error) error {
	e, ok := err.(*machine.Error)
	if !ok {
		return s.failed(op, class, err)
	}
	out := &Error{Class: class, Op: op, ID: s.cfg.ID, Hint: e.Hint, Err: e.Err}
	if f := e.Fence; f != nil {
		out.Err = &FencedError{By: fencedBy[f.By], ProducerID: f.ProducerID, Epoch: f.Epoch,
			ByProducerID: f.ByProducerID, ByEpoch: f.ByEpoch, Open: f.Open, Code: f.Code}
	}
	var op0 *client.OpError
	if e.Request != "" && !errors.As(e.Err, &op0) {
		out.Err = &client.OpError{Op: e.Request, Broker: e.Broker, Partition: -1, Attempts: 1, Err: out.Err}
	}
	return out
}

// overErr returns the error for a call on a session that has ended, or nil.
func (s *Session) overErr(op string) error { return s.noteResult(s.whyEnded(op)) }

// whyEnded is overErr for the log and for Health, which are not calls of the program.
func (s *Session) whyEnded(op string) error {
	s.mu.Lock()
	state, err := s.m.State(), s.m.Err()
	s.mu.Unlock()
	switch {
	case state == machine.Closed && (err == nil || errors.Is(err, machine.ErrEnded)):
		return s.fail(op, Fenced, ErrClosed)
	case err != nil:
		return s.wrap(op, Fenced, err)
	}
	return nil
}
