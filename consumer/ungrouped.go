package consumer

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// ungrouped is the source of assigned partitions without a group. The other sources embed it.
type ungrouped struct{ c *Consumer }

func (ungrouped) manual() error                        { return nil }
func (ungrouped) subscribe(*topics.Subscription) error { return ErrNoGroup }
func (ungrouped) expect([]TopicPartition)              {}
func (ungrouped) pausedAllChanged()                    {}
func (ungrouped) membership() Membership               { return Membership{} }
func (ungrouped) abandon()                             {}
func (ungrouped) run(context.Context, plan) error      { return ErrNoGroup }
func (s ungrouped) reachedEnds() func() bool           { return s.c.driver.ReachedEnds }

func (ungrouped) close(context.Context, bool) (lost, left error) { return nil, nil }

func (ungrouped) health(h *Health) ([]progress.Obstacle, error) {
	h.Joined = true
	return nil, nil
}

func (ungrouped) deliveries(context.Context, readMode, int) (deliveryCall, error) {
	return nil, errNoDeliveries
}

func (ungrouped) confirm(ctx context.Context) error {
	return cmp.Or(context.Cause(ctx), errNoDeliveries)
}

func (s ungrouped) rewind(r *Record) bool {
	if !s.c.isPast(r) {
		return false
	}
	to := machine.AtPosition(position{Offset: r.Offset, Epoch: -1})
	s.c.driver.Step(machine.Sought{TopicPartition: r.TopicPartition(), To: to})
	return true
}

func (s ungrouped) caughtUp(ends *ends) func() bool {
	requests := int64(-1) // s.c.requests when all records had been delivered
	return func() bool {
		if requests < 0 {
			for tp, end := range *ends {
				if cell := s.c.driver.Cell(tp); cell == nil || cell.Position().Offset < end.In(cell) {
					return false
				}
			}
			requests = s.c.requests.Load()
		}
		// A position moves before its record is delivered. The record is done only when the application requests more.
		return requests == 0 || s.c.reader.Waiting() || s.c.requests.Load() > requests
	}
}

func (s ungrouped) add(list []Assignment) {
	defer s.c.driver.AddTogether()()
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
		if err := validTopic(t); err != nil {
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
