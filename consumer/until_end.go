package consumer

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// untilEndState is the state of UntilEnd between calls. Only the goroutine that has the reader uses it.
type untilEndState struct {
	polling bool      // the last Poll did not reach the end, so the next one keeps the end offsets
	rested  time.Time // when the last loop began, if it had nothing to read
}

// ends maps partitions to the offsets at which a loop stops, each with its topic id.
type ends = map[TopicPartition]fetch.End

// idleLoop is the least time between loops that have nothing to read, so that a loop around them does not flood the
// brokers.
const idleLoop = 500 * time.Millisecond

// stopAtLogEnd looks up the current end offsets, and makes the starting loop stop there.
func (c *Consumer) stopAtLogEnd(ctx context.Context) error {
	last, began := c.untilEnd.rested, time.Now()
	c.untilEnd = untilEndState{}
	found, err := c.findEnds(ctx, c.cfg.Isolation)
	if err != nil {
		return err
	}
	if reached := c.readUntil(found); reached() {
		wait := idleLoop - time.Since(last)
		if deadline, ok := ctx.Deadline(); ok {
			wait = min(wait, time.Until(deadline)/2) // leave time for the loop to end without an error
		}
		c.reader.Rest(ctx, wait)
		c.untilEnd.rested = began.Add(max(wait, 0))
	}
	return nil
}

// stopAtOffsets makes the starting loop stop at the given offsets.
func (c *Consumer) stopAtOffsets(ctx context.Context, offsets map[TopicPartition]int64) error {
	all, err := c.readablePartitions(ctx)
	if err != nil {
		return err
	}
	found := make(ends, len(offsets))
	for tp, at := range offsets {
		end, ok := all[tp]
		if !ok {
			return fmt.Errorf("consumer: reading %s up to offset %d: %w", tp, at, ErrNotAssigned)
		}
		end.Offset = at
		found[tp] = end
	}
	c.untilEnd = untilEndState{}
	c.readUntil(found)
	return nil
}

// readUntil passes the end offsets to the reader, and returns a function that reports whether they are reached.
func (c *Consumer) readUntil(found ends) (reached func() bool) {
	reached = c.source.reachedEnds()
	c.reader.Until(found, reached)
	return reached
}

// findEnds looks up the end offsets of all partitions that the consumer reads, or that its group may assign to it.
func (c *Consumer) findEnds(ctx context.Context, level IsolationLevel) (ends, error) {
	found, err := c.readablePartitions(ctx)
	if err != nil {
		return nil, err
	}
	timestamps := make(map[TopicPartition]int64, len(found))
	for tp := range found {
		timestamps[tp] = offsets.Latest
	}
	listed, err := c.listOffsets(ctx, "EndOffsets", level, timestamps)
	for tp, o := range listed {
		found[tp] = fetch.End{Offset: o.Offset, TopicID: found[tp].TopicID}
	}
	return found, err
}

// readablePartitions returns the partitions that the consumer reads, or that its group may assign to it, with topic ids
// and no offsets. It waits until the client's metadata has the same topic ids.
func (c *Consumer) readablePartitions(ctx context.Context) (ends, error) {
	ctx, cancel := c.withAPITimeout(ctx)
	defer cancel()
	for {
		list, known, err := c.listReadable(ctx)
		if err != nil {
			return nil, err
		}
		if !c.topicIDsDiffer(known) {
			found := make(ends, len(list))
			for _, tp := range list {
				found[tp] = fetch.End{TopicID: known[tp.Topic].ID}
			}
			c.source.expect(list)
			return found, nil
		}
		c.cl.RefreshMetadata()
		if err := wait.Sleep(ctx, c.cl.Config().RetryBackoff); err != nil {
			return nil, fmt.Errorf("consumer: finding the partitions to read: the brokers disagree about the id of a topic: %w", err)
		}
	}
}

// listReadable lists the readable partitions and their topics once, without comparing topic ids.
func (c *Consumer) listReadable(ctx context.Context) (list []TopicPartition, known map[string]topics.Snapshot, err error) {
	s := c.subscribed.Load()
	if s != nil {
		known, err = topics.Describe(ctx, c.cl, s)
		for name, t := range known {
			for p := range t.Partitions {
				list = append(list, TopicPartition{Topic: name, Partition: p})
			}
		}
		return list, known, err
	}
	list = c.orAllPartitions(nil)
	names, known := topics.Names(list), map[string]topics.Snapshot{}
	for _, name := range names {
		if t := c.cl.Topology().Topic(name); t != nil && len(t.Partitions) > 0 {
			known[name] = topics.Snapshot{ID: t.ID}
		}
	}
	// A new consumer can use the cached ids, because its first fetch reveals a replaced topic. So it does not depend on
	// a broker that leads none of its partitions.
	if len(names) == 0 || (len(known) == len(names) && time.Since(c.createdAt) < c.cl.Config().RetryBackoff) {
		return list, known, nil
	}
	known, err = topics.Now(ctx, c.cl, names)
	if err != nil {
		err = fmt.Errorf("consumer: finding the partitions to read: %w", err)
	}
	return list, known, err
}

// topicIDsDiffer reports whether the client's metadata has a different id for one of the topics.
func (c *Consumer) topicIDsDiffer(known map[string]topics.Snapshot) bool {
	for name, now := range known {
		t := c.cl.Topology().Topic(name)
		bothKnown := t != nil && !t.ID.IsZero() && !now.ID.IsZero()
		if bothKnown && t.ID != now.ID {
			return true
		}
	}
	return false
}
