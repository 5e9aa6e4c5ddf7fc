package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// ErrAnswered is the cause of an *AnswerError about a Delivery that was already acknowledged.
var ErrAnswered = errors.New("the delivery is already acknowledged, and only the first acknowledgement counts")

// AnswerError says that an acknowledgement in a share group has failed, or that the broker's response was lost. The
// group may deliver these records again.
type AnswerError struct {
	TopicPartition
	First, Last int64         // the range of offsets, inclusive
	Answer      string        // "accept", "release", "reject" or "renew"
	Late        time.Duration // how long after the lock expired it was made; zero if it was in time
	Err         error         // ErrLost, ErrAnswered, the broker's code with its text, or the error of the connection
}

// Error names the records and says what happened.
func (e *AnswerError) Error() string {
	what := fmt.Sprintf("%s of %s offset %d", e.Answer, e.TopicPartition, e.First)
	if e.Last > e.First {
		what += fmt.Sprintf(" to %d", e.Last)
	}
	if e.Late > 0 {
		return fmt.Sprintf("%s came %s too late: %v", what, e.Late.Round(time.Millisecond), e.Err)
	}
	return fmt.Sprintf("%s was not confirmed: %v", what, e.Err)
}

// Unwrap returns the cause.
func (e *AnswerError) Unwrap() error { return e.Err }

// lockLost says that a record's acquisition lock is gone. It matches ErrLost, without that error's text about
// partitions.
type lockLost struct{ error }

func (e lockLost) Unwrap() []error { return []error{ErrLost, e.error} }

// timedOut returns the error for an expired acquisition lock. q.mu is held.
func (q *queue) timedOut() error {
	return lockLost{fmt.Errorf("the lock has ended, and another member may have the record: locks last %s (share.record.lock.duration.ms of the group)", q.lock)}
}

// maxRefused bounds the errors that wait for Confirm or Close.
const maxRefused = 1000

// acknowledge queues the acknowledgement of a record for its share session to send. q.mu is held.
func (q *queue) acknowledge(now time.Time, l *acquisition, kind machine.AnswerKind) {
	p := l.Item.part
	if p.Answer(now, l, kind) {
		p.s.scheduleAck(now, kind)
		return
	}
	e := &AnswerError{TopicPartition: p.TopicPartition, First: l.Offset, Last: l.Offset, Answer: kind.String(), Err: ErrAnswered}
	if l.State != machine.Answered {
		e.Late, e.Err = now.Sub(l.Until), q.timedOut()
	}
	q.refuse(e)
}

// unconfirmed reports acknowledgements that the broker has rejected or may not have received. q.mu is held.
func (q *queue) unconfirmed(p *sharedPart, acks []machine.Answer, err error) {
	for _, a := range acks {
		if a.Kind != machine.Gap {
			q.refuse(&AnswerError{TopicPartition: p.TopicPartition, First: a.First, Last: a.Last, Answer: a.Kind.String(), Err: err})
		}
	}
}

func (q *queue) refuse(e *AnswerError) {
	if len(q.refused) < maxRefused {
		q.refused = append(q.refused, e)
	}
	seam.MeterOf(q.c.cl).CommitErrors.Add(1)
	q.c.note(machine.NoticeCommitFailed, e.TopicPartition, "share group "+q.group, e)
}

// confirm implements Consumer.Confirm.
func (q *queue) confirm(ctx context.Context) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	sessions := slices.Clone(q.sessions)
	given := make([]int64, len(sessions))
	for i, s := range sessions {
		given[i] = s.given
		if !s.due.IsZero() {
			s.due = time.Now()
			s.wakeUp()
		}
	}
	for i, s := range sessions {
		for s.settled < given[i] {
			if err := q.changed.Wait(ctx, &q.mu); err != nil {
				return fmt.Errorf("consumer: share group %s: acknowledgements are not confirmed yet: %w", q.group, err)
			}
		}
	}
	err := errors.Join(q.refused...)
	q.refused = nil
	return err
}

// note reports an event, in order with all others. It does not block.
func (c *Consumer) note(kind machine.NoticeKind, tp TopicPartition, reason string, err error) {
	c.driver.Notify(machine.Notice{Kind: kind, TopicPartition: tp, Broker: -1, Old: nowhere, New: nowhere, Reason: reason, Err: err})
}
