package consumer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// A deploy that renames or removes a RetryTopic strands the records that wait there. The group of the retry topics still has
// offsets for that topic, so its consumer can find them. That needs no other right than reading them did.

const (
	firstStrandedCheck = 10 * time.Second
	strandedCheckEvery = 5 * time.Minute
	// strandedAfter is how long a topic must have no reader. Members may have different retry topics, and restart.
	strandedAfter = time.Minute
	// strandedCheckOfJob limits the check that delays the end of a job.
	strandedCheckOfJob = time.Second
)

// watchStranded runs in the consumer of the retry topics. It keeps looking, because the old members of a deploy leave after
// this one has joined.
func (c *Consumer) watchStranded() {
	var before map[string]topics.Spans
	for pause := firstStrandedCheck; wait.Sleep(c.life, pause) == nil; {
		pause = strandedCheckEvery
		now := c.findStranded(c.life)
		for _, topic := range slices.Sorted(maps.Keys(now)) {
			if before[topic] == nil {
				pause = strandedAfter
			} else {
				c.warnOfStranded(topic, now[topic])
			}
		}
		before = now
	}
}

// checkStrandedAfterJob is for Run with UntilEnd, which may end before watchStranded has looked.
func (c *Consumer) checkStrandedAfterJob(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, strandedCheckOfJob)
	defer cancel()
	found := c.findStranded(ctx)
	for _, topic := range slices.Sorted(maps.Keys(found)) {
		c.warnOfStranded(topic, found[topic])
	}
}

func (c *Consumer) warnOfStranded(topic string, waiting topics.Spans) {
	seam.Warn(c.cl, 0, "kafka consumer: records wait in a retry topic that no member reads",
		"topic", topic, "group", c.cfg.Group.ID, "records", waiting.Offsets(),
		"hint", "name it in a RetryTopic until it has no lag; to give the records up, delete the topic")
}

// findStranded returns the waiting records of each topic that the group has read, and that no member reads now. It leaves
// out what it cannot look up.
func (c *Consumer) findStranded(ctx context.Context) map[string]topics.Spans {
	ctx, cancel := c.withAPITimeout(ctx)
	defer cancel()
	committed, _ := offsets.Fetch(ctx, c.cl, offsets.Query{Group: c.cfg.Group.ID})
	others := slices.DeleteFunc(topics.Names(slices.Collect(maps.Keys(committed))), c.cfg.names)
	if len(others) == 0 {
		return nil
	}

	group, err := groups.Describe(ctx, c.cl, c.cfg.Group.ID)
	others = slices.DeleteFunc(others, group.Subscribes)
	if err != nil || group.Vague || len(others) == 0 {
		return nil
	}

	stranded := map[string]topics.Spans{}
	existing, _ := topics.Now(ctx, c.cl, others) // the other lookups would let the broker create a deleted topic again
	for topic, is := range existing {
		next := map[TopicPartition]int64{}
		for p := range is.Partitions {
			tp := TopicPartition{Topic: topic, Partition: p}
			if o := committed[tp]; o.Err == nil { // a partition without an offset is unread
				next[tp] = o.At
			}
		}
		if unread := c.unreadFrom(ctx, topic, next); len(unread) > 0 {
			stranded[topic] = unread
		}
	}
	return stranded
}

// unreadFrom returns the rest of some partitions of a topic, unless that has only markers and aborted records.
func (c *Consumer) unreadFrom(ctx context.Context, topic string, next map[TopicPartition]int64) topics.Spans {
	if len(next) == 0 {
		return nil
	}
	seam.AddTopics(c.cl, topic) // keeps its leaders between the lookups
	defer seam.RemoveTopics(c.cl, topic)

	parts := slices.Collect(maps.Keys(next))
	first, _ := topics.OffsetsAt(ctx, c.cl, offsets.Earliest, parts)
	for tp, at := range first {
		first[tp] = max(at, next[tp])
	}
	ends, _ := topics.OffsetsAt(ctx, c.cl, offsets.Latest, parts)

	unread := topics.Between(first, ends)
	if some, _ := unread.HaveRecords(ctx, c.cl, c.cfg.Isolation == ReadCommitted); !some {
		return nil
	}
	return unread
}
