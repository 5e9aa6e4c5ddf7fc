package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Subscribe changes the topics that the consumer reads, and removes any [Pattern]. In a group, a rebalance follows.
// Subscribe does not block. If the consumer was created with [Assign], the error matches [ErrNoGroup].
func (c *Consumer) Subscribe(topics ...string) error {
	return c.source.subscribe(listing(topics))
}

// SubscribePattern makes the consumer read the topics whose whole name matches an RE2 expression, and no others. The
// option [Except] applies. It does not block.
func (c *Consumer) SubscribePattern(re2 string) error {
	s, err := topics.Matching(re2, c.cfg.Except, c.cfg.ExcludeInternal)
	if err != nil {
		return fmt.Errorf("consumer: pattern %q: %w", re2, err)
	}
	return c.source.subscribe(s)
}

// Rejoin asks the group for a rebalance, for example when a custom assignor would now produce a different assignment.
// The reason appears in the broker's log. Rejoin does not block. With the consumer protocol (KIP-848), the broker
// computes the assignment, so no partition moves. If the consumer is not a member of a group, the error matches
// [ErrNoGroup].
func (c *Consumer) Rejoin(reason string) error {
	g, err := c.joined()
	if err != nil {
		return err
	}
	member, err := g.Subscriber()
	switch {
	case err != nil:
		return err
	case c.closing.Load():
		return ErrClosed
	}
	member.Rejoin(reason)
	return nil
}

// Membership is the state of a consumer in its group.
type Membership struct {
	Group      string
	State      groupmember.State
	Generation groupmember.Generation
	Claims     []ClaimInfo // the consumer's partitions, sorted by topic and partition
}

// ClaimInfo describes a partition that the group has assigned to the consumer, or whose offsets the consumer stores in
// the group.
type ClaimInfo struct {
	TopicPartition
	State     string    // starting, reading, draining, releasing, committing
	Done      int64     // offset below which all records are processed; -1 if unknown
	Committed int64     // the group's committed offset, as far as this consumer knows; -1 if there is none
	Waiting   int       // records that wait for a handler of Run or Serve, or are being processed
	Paused    bool      // paused by the application
	Throttled bool      // fetching is suspended, because the handlers cannot keep up
	InHand    time.Time // when the handler of Serve got its current record; zero if it has none
}

// String returns one line with the partition, its state, and how far it is processed and committed.
func (c ClaimInfo) String() string {
	return fmt.Sprintf("%s %s done %d committed %d waiting %d", c.TopicPartition, c.State, c.Done, c.Committed, c.Waiting)
}

// Membership returns the consumer's state in its group, for health checks. It sends no request. A consumer joins its
// group when you first read from it. For a share group, the result has only the group and the member id.
func (c *Consumer) Membership() Membership {
	return c.source.membership()
}

func listing(names []string) *topics.Subscription { return &topics.Subscription{Topics: names} }
