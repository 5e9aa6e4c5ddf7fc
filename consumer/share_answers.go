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

// ErrAnswered is the cause of an *AnswerError about a Delivery that had an answer already.
var ErrAnswered = errors.New("the delivery has an answer already, and only the first one counts")

// AnswerError says that an answer about records of a share group did not count, or that the broker's reply was lost. The group may
// deliver these records again.
type AnswerError struct {
	TopicPartition
	First, Last int64         // offsets
	Answer      string        // "accept", "release", "reject" or "renew"
	Late        time.Duration // how long after the end of the lock it was given; zero if it was in time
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

// lockLost matches ErrLost. Its text speaks of a record and not of a partition.
type lockLost struct{ error }

func (e lockLost) Unwrap() []error { return []error{ErrLost, e.error} }

// timedOut is why a lock has ended by itself. q.mu is held.
func (q *queue) timedOut() error {
	return lockLost{fmt.Errorf("the lock has ended, and another member may have the record: locks last %s (share.record.lock.duration.ms of the group)", q.lock)}
}

// maxRefused bounds the errors that wait for Confirm or Close.
const maxRefused = 1000

// answer notes what becomes of a record. Its session sends that. q.mu is held.
func (q *queue) answer(now time.Time, l *loan, kind machine.AnswerKind) {
	p := l.Item.part
	if p.Answer(now, l, kind) {
		p.s.owe(now, kind)
		return
	}
	e := &AnswerError{TopicPartition: p.TopicPartition, First: l.Offset, Last: l.Offset, Answer: kind.String(), Err: ErrAnswered}
	if l.State != machine.Answered {
		e.Late, e.Err = now.Sub(l.Until), q.timedOut()
	}
	q.refuse(e)
}

// unconfirmed reports answers that a broker did not take. q.mu is held.
func (q *queue) unconfirmed(p *sharedPart, answers []machine.Answer, err error) {
	for _, a := range answers {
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

// confirm is Consumer.Confirm.
func (q *queue) confirm(ctx context.Context) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	sessions := slices.Clone(q.sessions)
	given := make([]int64, len(sessions))
	for i, s := range sessions {
		if given[i] = s.given; !s.due.IsZero() {
			s.due = time.Now()
			s.poke()
		}
	}
	for i, s := range sessions {
		for s.settled < given[i] {
			if err := q.wait(ctx); err != nil {
				return fmt.Errorf("consumer: share group %s: answers are not confirmed yet: %w", q.group, err)
			}
		}
	}
	err := errors.Join(q.refused...)
	q.refused = nil
	return err
}

// note passes an event on, in order with all others. It does not block.
func (c *Consumer) note(kind machine.NoticeKind, tp TopicPartition, reason string, err error) {
	c.driver.Tell(machine.Notice{Kind: kind, TopicPartition: tp, Broker: -1, Old: nowhere, New: nowhere, Reason: reason, Err: err})
}
