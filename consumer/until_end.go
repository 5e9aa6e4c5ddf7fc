package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/groupmember"
)

// goal is where loops end with UntilEnd. It belongs to whoever has the reader.
type goal struct {
	polling bool      // the last Poll has not come to the end: the next one has the same goal
	empty   time.Time // since when the member has been in its group without a partition
}

// aim makes the loop that begins end where the log ends now.
func (c *Consumer) aim(ctx context.Context) error {
	c.goal = goal{}
	parts, err := c.wanted(ctx)
	if err != nil {
		return err
	}
	ends, err := c.EndOffsets(ctx, parts...)
	if err != nil {
		return err
	}
	reached := c.driver.Read
	if c.group != nil {
		reached = func() bool { return c.group.atEnd(ends) }
	}
	c.reader.Until(ends, reached)
	if c.topics != nil {
		c.cl.RefreshMetadata() // it may know less of the topics than was found now
		c.topics.lookNow()
	}
	return nil
}

// wanted lists the partitions that the consumer reads, or may be given by its group.
func (c *Consumer) wanted(ctx context.Context) (list []TopicPartition, err error) {
	s := c.subscribed.Load()
	if s == nil {
		return c.orAll(nil), nil
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	topics, err := c.describe(ctx, s)
	for name, n := range topics {
		for p := range n {
			list = append(list, TopicPartition{Topic: name, Partition: p})
		}
	}
	return list, err
}

// atEnd tells whether this member has processed all of its partitions up to their ends.
func (g *group) atEnd(ends map[TopicPartition]int64) bool {
	g.mu.Lock()
	m, n := g.member, len(g.claims)
	for tp, c := range g.claims {
		if !c.reading() || c.done().Offset < ends[tp] && g.c.driver.Halted(tp) == nil {
			g.mu.Unlock()
			return false
		}
	}
	g.mu.Unlock()
	goal := &g.c.goal
	switch {
	case g.alone != nil:
		return true
	case m == nil || m.State() != groupmember.StateStable || n > 0:
		goal.empty = time.Time{}
		return n > 0 && m.State() == groupmember.StateStable
	case goal.empty.IsZero():
		goal.empty = time.Now()
	}
	return time.Since(goal.empty) >= g.emptyHanded()
}

// emptyHanded is how long a member waits for partitions before it takes it that others have them all. With the consumer
// protocol a member may be in its group without any, and gets its part with its next heartbeat (brokers say every 5 s).
func (g *group) emptyHanded() time.Duration {
	if g.cfg.Protocol != "classic" {
		return 7 * time.Second
	}
	return 2 * time.Second
}
