package consumer

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// A source is where a consumer gets its partitions from. New chooses one: ungrouped, following, grouped or shared. Its
// methods are safe for concurrent use. Only those with a ctx block.
type source interface {
	// manual returns an error unless the application assigns the partitions. Only then are add and remove called.
	manual() error
	add(list []Assignment)
	remove(list []TopicPartition)
	subscribe(s *topics.Subscription) error
	partitions() []TopicPartition
	// expect says that these partitions exist, so that a source that looks for new ones does so now.
	expect(list []TopicPartition)
	// steer applies a seek, pause or resume. If one of the partitions is not assigned, it changes nothing.
	steer(list []TopicPartition, event func(TopicPartition) machine.Event) error
	// pausedAllChanged is called after PauseAll and ResumeAll.
	pausedAllChanged()

	run(ctx context.Context, p plan) error
	deliveries(ctx context.Context, mode readMode, most int) (deliveryCall, error)
	confirm(ctx context.Context) error
	// rewind makes a delivered record come again, and reports whether it could.
	rewind(r *Record) bool
	// reachedEnds returns a function that reports whether a loop with end offsets may end.
	reachedEnds() func() bool
	// caughtUp returns a function that reports whether all records below the offsets of *ends are done.
	caughtUp(ends *ends) func() bool

	// health fills in what the source knows, and returns the error that has ended reading.
	health(h *Health) (obstacles []progress.Obstacle, ended error)
	membership() Membership
	abandon()
	// close ends the source. lost is about records or the membership, and left about goroutines that still run.
	close(ctx context.Context, leave bool) (lost, left error)
}

// openSource sets the source of a new consumer.
func openSource(c *Consumer) {
	cfg := &c.cfg
	switch {
	case c.shares():
		c.source = &shared{ungrouped: ungrouped{c}, member: newShareConsumer(c)}
	case cfg.Group.ID != "":
		c.group = groupOf(c)
		c.source = &grouped{ungrouped{c}, c.group, newDeliverer(c)}
	case cfg.subscribes():
		o := topics.Options{Client: c.cl, Driver: c.driver, Start: cfg.start(), Adopt: cfg.OnTopicReplaced == ReplacedAdopt,
			DiscoverEvery: cfg.DiscoverEvery}
		c.source = following{ungrouped{c}, topics.Follow(o, c.subscribed.Load())}
	default:
		c.source = ungrouped{c}
	}
	if len(cfg.Assigned) > 0 {
		c.source.add(cfg.Assigned)
	}
}

func (c *Consumer) shares() bool { return c.cfg.ShareGroup != "" }

// needGroup returns an error unless the consumer has a consumer group.
func (c *Consumer) needGroup() error {
	switch {
	case c.shares():
		return ErrSharing
	case c.group == nil:
		return ErrNoGroup
	}
	return nil
}
