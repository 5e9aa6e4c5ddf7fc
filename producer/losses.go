package producer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// LostError is the error that [Producer.Flush] and [Producer.Close] return when records were lost. Both count the
// failed records that were submitted without a callback. Close counts all of them, even those that Flush has reported,
// and also the records that it could not deliver itself.
type LostError struct {
	NotWritten int      // records that are certainly not in the log
	Unknown    int      // records that may be in the log
	Topics     []string // the topics of the lost records
	Err        error    // why the first lost record failed
}

// Error reports how many records were lost, their topics, and why the first one failed.
func (e *LostError) Error() string {
	return fmt.Sprintf("lost %s: %v", e.count(), e.Err)
}

// Unwrap returns the error of the first lost record.
func (e *LostError) Unwrap() error { return e.Err }

// count returns a text such as "5 records of orders (2 perhaps written)".
func (e *LostError) count() string {
	n := e.NotWritten + e.Unknown
	text := fmt.Sprintf("%d records of %s", n, listed(e.Topics))
	if n == 1 {
		text = fmt.Sprintf("1 record of %s", listed(e.Topics))
	}
	switch {
	case e.Unknown == 0:
		return text
	case e.Unknown == n:
		return text + " (perhaps written)"
	}
	return fmt.Sprintf("%s (%d perhaps written)", text, e.Unknown)
}

// listed names a few topics and counts the others.
func listed(topics []string) string {
	const most = 3
	if len(topics) <= most {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d more topics", strings.Join(topics[:most], ", "), len(topics)-most)
}

// add adds the records of another error. It shares no memory with that.
func (e *LostError) add(more *LostError) {
	e.NotWritten += more.NotWritten
	e.Unknown += more.Unknown
	for _, topic := range more.Topics {
		if !slices.Contains(e.Topics, topic) {
			e.Topics = append(e.Topics, topic)
		}
	}
	e.Err = cmp.Or(e.Err, more.Err)
}

func lostRecords(n int, o machine.Outcome, topic string, err error) *LostError {
	e := &LostError{Topics: []string{topic}, Err: err}
	if o == machine.Unknown {
		e.Unknown = n
	} else {
		e.NotWritten = n
	}
	return e
}

// losses counts the failed records that could go unnoticed, for the errors of Flush and Close.
type losses struct {
	mu         sync.Mutex
	ofClose    LostError // those without a callback, and those that fail during Close
	unreported *lossSpan // nil before the first use
}

// lossSpan has the records without a callback that were lost between two errors of Flush. A Flush reports all spans from
// the one in which it began, because the caller of any waiting Flush may have submitted those records. Only such calls
// keep a former span in memory.
type lossSpan struct {
	lost LostError
	next *lossSpan
}

// current returns the span that no Flush has reported. s.mu is held.
func (s *losses) current() *lossSpan {
	if s.unreported == nil {
		s.unreported = new(lossSpan)
	}
	return s.unreported
}

func (s *losses) addForFlush(e *LostError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current().lost.add(e)
}

func (s *losses) addForClose(e *LostError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ofClose.add(e)
}

// beginFlush returns the argument of endFlush.
func (s *losses) beginFlush() *lossSpan {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current()
}

// endFlush returns the error of a Flush. Calls that begin later do not report those records again.
func (s *losses) endFlush(from *lossSpan) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from.lost.Err == nil { // only the current span can be empty
		return nil
	}

	sum := new(LostError)
	for span := from; span != nil; span = span.next {
		sum.add(&span.lost)
	}
	if last := s.unreported; last.lost.Err != nil {
		last.next = new(lossSpan)
		s.unreported = last.next
	}
	return sum
}

// err returns the error of Close.
func (s *losses) err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ofClose.Err == nil {
		return nil
	}
	return new(s.ofClose)
}

// The warnings about failed records. Programs often ignore the error of a deferred Close, so lost ones stand out.
const (
	failedWarning = "kafka: records have failed"
	lostWarning   = "kafka: records without a callback were lost"
)

// noteFailure reports the records of a batch that have failed with err.
func (l *loop) noteFailure(pt *part, failed *ledger, v *machine.Verdict, err error) {
	p, topic := l.p, pt.topic.name
	seam.Note(p.cl, client.NoteEvent{
		Role: "producer", Kind: "batch-failed", Topic: topic, Partition: pt.index, Text: err.Error(), Err: v.Code,
	})
	if op, ok := errors.AsType[*client.OpError](err); ok {
		err = op // without ErrNotWritten or ErrOutcomeUnknown, which may not hold for all records
	}

	all, gaveUp := failed.Entries.Len(), 0
	for _, w := range failed.Waiters {
		if w.Send.withdrawn { // counted when its Send returned
			gaveUp++
		}
	}
	lost, warning := all-failed.Async-len(failed.Waiters), lostWarning
	if lost == 0 || p.txnID != nil { // package txn sees every failure
		lost, warning = 0, failedWarning
	}
	if !p.hooks.Resends {
		p.countFailed(topic, all-gaveUp, warning, err)
	}

	if lost > 0 {
		p.losses.addForFlush(lostRecords(lost, v.Outcome, topic, err))
	}
	if p.closed.Load() {
		lost = all - gaveUp
	}
	if lost > 0 {
		p.losses.addForClose(lostRecords(lost, v.Outcome, topic, err))
	}
}

// countFailed counts n failed records of a topic, and logs them. Each failed record passes here exactly once.
func (p *Producer) countFailed(topic string, n int, warning string, err error) {
	p.meter.SendErrors.Add(int64(n))
	p.meter.Topic(topic, "").SendErrors.Add(int64(n))

	cause := causeOf(err)
	mayBeAborted := p.txnID != nil && !p.hooks.Resends // an abort fails records on purpose
	if !mayBeAborted || cause != otherCause {
		seam.Warn(p.cl, n, warning, "cause", cause, "topics", topic, "error", err)
	}
}

const otherCause = "other"

// ownCauses are the causes of failures without an error code, the most specific first.
var ownCauses = []error{
	ErrStopped, ErrRecordTooLarge, ErrTopicPending, ErrBufferFull, ErrDeliveryTimeout, ErrClosed, context.DeadlineExceeded,
}

// causeOf returns the kind of an error. The log has one line a minute for each.
func causeOf(err error) string {
	if code, ok := errors.AsType[errcode.Code](err); ok {
		return code.Name()
	}
	for _, cause := range ownCauses {
		if errors.Is(err, cause) {
			return cause.Error()
		}
	}
	return otherCause
}
