package consumer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// ungrouped is the source of assigned partitions without a group.
type ungrouped struct {
	c     *Consumer
	polls *atomic.Int64 // how often the application has requested records

	intercepting *sync.Mutex // Typed.Decode may intercept a sample beside the reader
}

func newUngrouped(c *Consumer) ungrouped { return ungrouped{c, new(atomic.Int64), new(sync.Mutex)} }

func (ungrouped) group() (*claims.Group, error)        { return nil, ErrNoGroup }
func (ungrouped) positioned() error                    { return nil }
func (ungrouped) manual() error                        { return nil }
func (ungrouped) subscribe(*topics.Subscription) error { return ErrNoGroup }
func (ungrouped) done(TopicPartition) (position, bool) { return nowhere, false }
func (ungrouped) resting(p PartitionState) bool        { return p.Paused }
func (ungrouped) draining() map[TopicPartition]int64   { return nil }
func (ungrouped) membership() Membership               { return Membership{} }
func (ungrouped) abandon()                             {}

func (ungrouped) generation() groupmember.Generation { return groupmember.Generation{ID: -1} }
func (ungrouped) wrap(op string, err error) error    { return fmt.Errorf("consumer: %s: %w", op, err) }
func (ungrouped) mustRead() bool                     { return false }
func (ungrouped) acknowledged() bool                 { return false }
func (ungrouped) sharedPartitions() []TopicPartition { return nil }
func (ungrouped) expect([]TopicPartition)            {}

func (ungrouped) close(context.Context, bool) (lost, left error) { return nil, nil }
func (ungrouped) awaitHandlers(context.Context) error            { return nil }

func (ungrouped) health(h *Health) ([]progress.Obstacle, error) {
	h.Joined = true
	return nil, nil
}

func (s ungrouped) records(ctx context.Context, yield func(Record, error) bool) {
	s.c.fetchedRecords(ctx, yield)
}

func (ungrouped) run(context.Context, *RunOptions, Handler) error { return ErrNoGroup }
func (ungrouped) deliveries(context.Context, func(Delivery, error) bool) error {
	return errNoDeliveries
}
func (ungrouped) pollDeliveries(context.Context, int) ([]Delivery, error) {
	return nil, errNoDeliveries
}

func (ungrouped) confirm(ctx context.Context) error {
	return cmp.Or(context.Cause(ctx), errNoDeliveries)
}

func (s ungrouped) intercept(r Record) Record {
	s.intercepting.Lock()
	defer s.intercepting.Unlock()
	return intercepted(s.c.cfg.Interceptors, r)
}

// Without a group, no record counts as in progress.

func (ungrouped) prepare(context.Context) error { return nil }
func (s ungrouped) entered(pump.Way)            { s.requested() }
func (ungrouped) left()                         {}
func (s ungrouped) requested()                  { s.polls.Add(1) }
func (ungrouped) requestedLate()                {}
func (ungrouped) committedLate()                {}
func (ungrouped) rewinds() bool                 { return true }
func (s ungrouped) reachedEnds() func() bool    { return s.c.driver.ReachedEnds }

func (ungrouped) delivering(*fetch.Reading, fetch.Holds) *claims.Incarnation { return nil }

func (s ungrouped) rewind(r *Record) bool {
	if !s.c.isPast(r) {
		return false
	}
	to := machine.AtPosition(position{Offset: r.Offset, Epoch: -1})
	s.c.driver.Step(machine.Sought{TopicPartition: r.TopicPartition(), To: to})
	return true
}

func (s ungrouped) caughtUp(ends *ends) func() bool {
	polls := int64(-1) // s.polls when all records had been delivered
	return func() bool {
		if polls < 0 {
			for tp, end := range *ends {
				if cell := s.c.driver.Cell(tp); cell == nil || cell.Position().Offset < end.In(cell) {
					return false
				}
			}
			polls = s.polls.Load()
		}
		// A position moves before its record is delivered. The record is done only when the application requests more.
		return polls == 0 || s.c.reader.Waiting() || s.polls.Load() > polls
	}
}

func (s ungrouped) add(list []Assignment) {
	for _, a := range list {
		start := a.Start.where
		if a.Start.IsZero() {
			start = s.c.cfg.start()
		}
		s.c.driver.Step(machine.Added{TopicPartition: a.TopicPartition, Start: start})
	}
}

func (s ungrouped) remove(list []TopicPartition) {
	for _, tp := range list {
		s.c.driver.Step(machine.Removed{TopicPartition: tp})
	}
}

func (s ungrouped) partitions() (list []TopicPartition) {
	for _, p := range s.c.driver.Partitions() {
		list = append(list, p.TopicPartition)
	}
	return list
}

func (s ungrouped) steer(list []TopicPartition, event func(TopicPartition) machine.Event) error {
	for _, tp := range list {
		if _, ok := s.c.driver.Position(tp); !ok {
			return fmt.Errorf("consumer: %s: %w", tp, ErrNotAssigned)
		}
	}
	for _, tp := range list {
		s.c.driver.Step(event(tp))
	}
	return nil
}

// following is ungrouped for all partitions of the subscribed topics.
type following struct {
	ungrouped
	follower *topics.Follower
}

func (following) manual() error { return errWholeTopics }

func (s following) subscribe(to *topics.Subscription) error {
	for _, t := range to.Topics {
		if err := (Assignment{TopicPartition: TopicPartition{Topic: t}}).valid(); err != nil {
			return fmt.Errorf("consumer: topic %q %w", t, err)
		}
	}
	s.c.subscribed.Store(to)
	s.follower.Subscribe(to)
	return nil
}

func (s following) expect(list []TopicPartition) {
	if slices.ContainsFunc(list, func(tp TopicPartition) bool { return s.c.driver.Cell(tp) == nil }) {
		s.c.cl.RefreshMetadata()
		s.follower.DiscoverNow()
	}
}

func (s following) close(context.Context, bool) (lost, left error) {
	s.follower.Close()
	return nil, nil
}
