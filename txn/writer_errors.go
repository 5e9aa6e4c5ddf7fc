package txn

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/txn/internal/writing"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func hasCode(err error) bool { return errors.As(err, new(errcode.Code)) }

// isStalled reports whether a broker refuses what the transaction waits for. CONCURRENT_TRANSACTIONS is part of the
// normal work of a slow cluster.
func isStalled(err error) bool {
	return hasCode(err) && !errors.Is(err, errcode.ConcurrentTransactions)
}

// errWriterClosed matches the errors of both packages, because a writer is used like a producer.
var errWriterClosed error = &hiding{text: "the writer is closed", err: errors.Join(ErrClosed, producer.ErrClosed)}

// sendError returns the error of Send.
func (w *Writer) sendError(out writing.Outcome, cause error) error {
	if out == writing.Committed {
		return nil
	}
	e := &Error{Class: Abortable, Op: "Send", ID: w.cfg.ID}
	if inner, ok := cause.(*Error); ok { // its class is that of a session
		cause, e.Hint = inner.Err, inner.Hint
	}
	if errors.Is(cause, errcode.TransactionalIdAuthorizationFailed) {
		e.Hint = fmt.Sprintf("a writer draws its own ids, so the principal needs Write on the transactional ids with the "+
			"prefix %q: an ACL with the pattern type PREFIXED", w.prefix+"-")
	}
	why := &hiding{text: withoutOutcome.Replace(cause.Error()), err: cause}
	if out == writing.Unknown {
		e.Class, e.Err = OutcomeUnknown, &hiding{text: why.text, err: cause, shown: producer.ErrOutcomeUnknown}
	} else {
		e.Err = fmt.Errorf("%w: %w", producer.ErrNotWritten, why)
	}
	return e
}

var withoutOutcome = strings.NewReplacer(producer.ErrNotWritten.Error()+": ", "", producer.ErrOutcomeUnknown.Error()+": ", "")

// hiding wraps the cause of a call's error, without the outcomes in it. Those are about one batch or one session: a
// batch may well be in the log although its transaction is aborted, and a program must not stop for ErrFenced.
type hiding struct {
	text  string
	err   error
	shown error // the outcome that it matches, or nil
}

var outcomes = []error{producer.ErrNotWritten, producer.ErrOutcomeUnknown, ErrOutcomeUnknown, ErrFenced}

func (h *hiding) Error() string { return h.text }

func (h *hiding) Is(target error) bool {
	if slices.Contains(outcomes, target) {
		return target == h.shown
	}
	return errors.Is(h.err, target)
}

func (h *hiding) As(target any) bool { return errors.As(h.err, target) }

// causeOf returns what the error of an aborted transaction means for its calls.
func causeOf(err error) writing.Cause {
	switch {
	case errors.Is(err, ErrTimedOut):
		return writing.TimedOut
	case Class(err) == Fenced && isPermanent(err):
		return writing.Permanent
	case Class(err) == Abortable && (isPermanent(err) || refusesBatch(err)):
		return writing.Records
	}
	return writing.Passing
}

// staleSession has the codes with which a leader refuses a batch for the state of its session. They say nothing about
// the records.
var staleSession = []errcode.Code{
	errcode.InvalidProducerEpoch, errcode.InvalidTxnState, errcode.TransactionAbortable, errcode.ConcurrentTransactions,
	errcode.OutOfOrderSequenceNumber, errcode.UnknownProducerId, errcode.ProducerFenced, errcode.InvalidProducerIdMapping,
}

// refusesBatch reports whether a leader has sent an error for which a plain producer would fail the records.
func refusesBatch(err error) bool {
	op, _ := errors.AsType[*client.OpError](err)
	code, found := errors.AsType[errcode.Code](err)
	isOfLeader := found && op != nil && op.Op == "Produce"
	return isOfLeader && !code.Retriable() && !slices.Contains(staleSession, code)
}

// refusedTopic returns the topic that an error says takes no records at all, or "".
func refusedTopic(err error) string {
	if !errors.Is(err, errcode.TopicAuthorizationFailed) && !errors.Is(err, errcode.InvalidTopicException) {
		return ""
	}
	if added, ok := errors.AsType[*machine.PartitionError](err); ok {
		return added.Topic
	}
	if op, ok := errors.AsType[*client.OpError](err); ok {
		return op.Topic
	}
	return ""
}
