package claims

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	producerseam "github.com/ottla-kafka/ottla/producer/seam"
)

// This file turns rejected output into dead letters. If one cannot be made yet, as under DeadLettersPerMinute, the output
// of its partition waits. The cause may be a wrong config that is corrected meanwhile. So the broker gets the output again
// before each further decision.

// Rejected is output that a broker has rejected.
type Rejected struct {
	TopicPartition
	Offset int64 // of its input
	Letter bool  // the output is a dead letter or a retry record
	Err    error
}

// A Postponed says why rejected output stays, and for how long.
type Postponed struct {
	Err error
	For time.Duration
}

// RetryRejectedAfter is the longest time for which rejected output waits without a trial.
const RetryRejectedAfter = 5 * time.Second

// rejectedWait is the state of a partition whose rejected output is postponed. The zero value is that of any other.
type rejectedWait struct {
	since, until time.Time
	err          error
}

// replaceRejected decides about the rejected output that is due. It returns how long the sender may sleep at most.
func (s *sender) replaceRejected() (sleep time.Duration) {
	sleep = max(s.every, offsetsEvery)
	tried := false // one partition's trials at a time, because no other output is committed meanwhile
	for _, w := range s.withRejected() {
		waited := !w.until.IsZero()
		if !waited || (!tried && !time.Now().Before(w.until)) {
			tried = tried || waited
			w.until = s.replaceRejectedOf(w.TopicPartition, w.held, waited)
		}
		if !w.until.IsZero() {
			sleep = min(sleep, time.Until(w.until))
		}
	}
	return sleep
}

type heldRejected struct {
	TopicPartition
	held  *Held
	until time.Time
}

func (s *sender) withRejected() (list []heldRejected) {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	for _, cl := range s.g.claims {
		if cl.Held == nil {
			continue
		}
		if o, wait := cl.Held.rejected(); o != nil && cl.transactionErr() == nil {
			list = append(list, heldRejected{cl.TopicPartition, cl.Held, wait.until})
		}
	}
	slices.SortFunc(list, func(a, b heldRejected) int { return cmp.Or(a.until.Compare(b.until), a.Compare(b.TopicPartition)) })
	return list
}

// replaceRejectedOf returns until when the partition has to wait, or zero. waited says that it has done so before.
func (s *sender) replaceRejectedOf(tp TopicPartition, h *Held, waited bool) (until time.Time) {
	defer s.g.changed.Notify() // a flush does not wait for output that is postponed
	for o, _ := h.rejected(); o != nil; o, _ = h.rejected() {
		if waited {
			_, _, err := s.Writer.Try(s.ctx, o.Records)
			if err == nil {
				h.update(func(p *output.Partition) { p.Accepted() })
				break
			}
			if !producerseam.IsRejection(err) {
				return h.postpone(Postponed{err, RetryRejectedAfter})
			}
		}

		letter, later := s.Reject(s.ctx, Rejected{tp, o.Input(), o.Letter, o.Rejection})
		if later.Err != nil {
			return h.postpone(later)
		}
		h.update(func(p *output.Partition) {
			if p.Replace(o, letter) {
				discard(o.Rejection, o)
			}
		})
	}
	h.update(func(*output.Partition) { h.wait = rejectedWait{} })
	return time.Time{}
}

// rejected returns output.Partition.Rejected, and its wait. Only the sender may call it.
func (h *Held) rejected() (*output.Output, rejectedWait) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Rejected(), h.wait
}

func (h *Held) postpone(p Postponed) (until time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	h.wait = rejectedWait{since: cmp.Or(h.wait.since, now), until: now.Add(p.For), err: p.Err}
	return h.wait.until
}

// stands reports whether no transaction can take the partition's next output for the time being.
func (h *Held) stands() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	postponed := h.wait.err != nil && !h.state.Ready() && !h.state.InTransaction()
	return postponed || h.state.Refused()
}

// rejectedObstacle returns the wait of postponed output. Its Err is nil if there is none.
func (h *Held) rejectedObstacle(tp TopicPartition) progress.Obstacle {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.wait.err == nil {
		return progress.Obstacle{}
	}
	return progress.At(tp, h.wait.since, "handler", fmt.Errorf("the output of %s waits: %w", tp, h.wait.err))
}
