package fakebroker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/record"
)

// AwaitCommitted waits until a group has committed all records of a topic. Use it to wait until a consumer has processed what the
// test has written:
//
//	err := k.AwaitCommitted(ctx, "billing", "orders")
//
// Consumers commit every 5 s by default. Set consumer.AutoCommit(10 * time.Millisecond) or auto.commit.interval.ms in tests, so that
// they need not wait for it. AwaitCommitted also waits for the end of open transactions. Records of aborted ones do not count.
// The group must come to exist, even if the topic is empty. For a share group, AwaitCommitted is AwaitAccepted.
func (k *Cluster) AwaitCommitted(ctx context.Context, group, topic string) error {
	defer k.reporter.waiting("group %s to commit all of topic %s", group, topic)()
	left, open := "", false // the last reason to wait
	for {
		g, err := k.awaitChecks(ctx, group, func(g *Group) bool {
			if g.Type == "share" {
				return true
			}
			why, isOpen := k.uncommitted(ctx, g, topic)
			if ctx.Err() != nil { // the check may have been interrupted
				return false
			}
			left, open = why, isOpen
			if left == "" && !groupExists(g) {
				left = "the group has neither members nor offsets"
			}
			return left == "" || open
		})
		switch {
		case err == nil && g.Type == "share":
			return k.AwaitAccepted(ctx, group, topic)
		case err != nil && left != "":
			return fmt.Errorf("%w: %s", err, left)
		case err != nil || !open:
			return err
		}
		if wait.Sleep(ctx, time.Millisecond) != nil { // poll: the end of a transaction does not wake AwaitGroup
			return fmt.Errorf("fakebroker: await group %s: %w: %s", group, context.Cause(ctx), left)
		}
	}
}

// uncommitted describes why the group has not committed the whole topic yet, or returns "". open means that only
// something outside the group is pending: a leader, replication, or the end of a transaction.
func (k *Cluster) uncommitted(ctx context.Context, g *Group, topic string) (left string, open bool) {
	for p := int32(0); ; p++ {
		log, err := partitionLog(k, topic, p)
		switch {
		case errors.Is(err, errNoLeader):
			left, open = err.Error(), true // an election does not wake AwaitGroup either
			continue
		case err != nil && p == 0:
			return err.Error(), false
		case err != nil:
			return left, open
		}
		from := log.LogStartOffset()
		for _, o := range g.Offsets {
			if o.Topic == topic && o.Partition == p {
				from = max(from, o.Offset)
			}
		}
		pending := unsettled(log)
		next, err := nextRecord(ctx, log, from)
		if err != nil {
			return err.Error(), false
		}
		if next >= 0 {
			return fmt.Sprintf("%s-%d has a record at offset %d that the group has not committed", topic, p, next), false
		}
		if pending != "" {
			left, open = fmt.Sprintf("%s-%d has %s", topic, p, pending), true
		}
	}
}

// unsettled describes records that nextRecord cannot see yet. Call it before nextRecord, because they may become
// visible between the two calls.
func unsettled(log *storage.Log) string {
	switch _, stable, high, end := log.Offsets(); {
	case stable < high:
		return fmt.Sprint("an open transaction at offset ", stable)
	case high < end: // a new leader's high watermark may lag acknowledged records
		return fmt.Sprintf("records from offset %d on that wait for its followers", high)
	}
	return ""
}

// nextRecord returns the offset of the first record that a read_committed consumer gets from an offset on, or -1.
func nextRecord(ctx context.Context, log *storage.Log, from int64) (int64, error) {
	return fromDisk(ctx, func() (int64, error) { return findRecord(log, from) })
}

func findRecord(log *storage.Log, from int64) (int64, error) {
	reader, found := logReader{bound: storage.BoundStable, size: 1 << 16}, int64(-1)
	err := reader.each(log, from, func(r record.Record) bool {
		found = r.Offset
		return false
	})
	return found, err
}
