package consumer

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// A source is where a consumer gets its partitions from. New chooses one: ungrouped, following, grouped or shared.
// Its methods are safe for concurrent use, and only close blocks.
type source interface {
	// group returns the consumer group, or why there is none.
	group() (*claims.Group, error)
	// positioned returns an error if the consumer has no partitions and positions of its own.
	positioned() error
	// manual returns an error unless the application assigns the partitions. Only then are add and remove called.
	manual() error
	add(list []Assignment)
	remove(list []TopicPartition)
	subscribe(s *topics.Subscription) error
	partitions() []TopicPartition
	// steer applies a seek, pause or resume. If one of the partitions is not assigned, it changes nothing.
	steer(list []TopicPartition, event func(TopicPartition) machine.Event) error
	// done returns the position below which all records are done, if that is not the reader's position.
	done(tp TopicPartition) (p position, differs bool)
	// resting reports whether a partition waits on purpose. A pause for backpressure does not count.
	resting(p PartitionState) bool
	// health fills in what the source knows, and returns the error that has ended reading.
	health(h *Health) error
	membership() Membership
	abandon()
	// close ends the source. lost is about records or the membership, and left about goroutines that still run.
	close(ctx context.Context, leave bool) (lost, left error)
}

// openSource sets the source of a new consumer.
func openSource(c *Consumer) {
	cfg := &c.cfg
	switch {
	case cfg.ShareGroup != "":
		c.share = newShareConsumer(c)
		c.source = shared{ungrouped{c}}
	case cfg.Group.ID != "":
		c.group = groupOf(c)
		c.source = grouped{c, c.group}
		from, _ := pumpSourceOf(c) // it has a group
		most := cmp.Or(cfg.MaxUnacknowledged, defaultUnacknowledged)
		c.deliveries = pump.NewDeliveries(from, most, cfg.MaxPartitionBytes)
	case cfg.subscribes():
		c.topics = topics.Follow(topics.Options{Client: c.cl, Driver: c.driver, Start: cfg.start(),
			Adopt: cfg.OnTopicReplaced == ReplacedAdopt, DiscoverEvery: cfg.DiscoverEvery}, c.subscribed.Load())
		c.source = following{ungrouped{c}}
	default:
		c.source = ungrouped{c}
	}
	if len(cfg.Assigned) > 0 {
		c.source.add(cfg.Assigned)
	}
}

// ungrouped is the source of assigned partitions without a group.
type ungrouped struct{ c *Consumer }

func (ungrouped) group() (*claims.Group, error)        { return nil, ErrNoGroup }
func (ungrouped) positioned() error                    { return nil }
func (ungrouped) manual() error                        { return nil }
func (ungrouped) subscribe(*topics.Subscription) error { return ErrNoGroup }
func (ungrouped) done(TopicPartition) (position, bool) { return nowhere, false }
func (ungrouped) resting(p PartitionState) bool        { return p.Paused }
func (ungrouped) health(*Health) error                 { return nil }
func (ungrouped) membership() Membership               { return Membership{} }
func (ungrouped) abandon()                             {}

func (ungrouped) close(context.Context, bool) (lost, left error) { return nil, nil }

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
type following struct{ ungrouped }

func (following) manual() error { return errWholeTopics }

func (s following) subscribe(to *topics.Subscription) error {
	for _, t := range to.Topics {
		if err := (Assignment{TopicPartition: TopicPartition{Topic: t}}).valid(); err != nil {
			return fmt.Errorf("consumer: topic %q %w", t, err)
		}
	}
	s.c.subscribed.Store(to)
	s.c.topics.Subscribe(to)
	s.c.warnIfMissing(to.Topics)
	return nil
}

func (s following) close(context.Context, bool) (lost, left error) {
	s.c.topics.Close()
	return nil, nil
}
