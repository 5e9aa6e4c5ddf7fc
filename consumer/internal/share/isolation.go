package share

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/configs"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// The isolation of a share group is a config of the group, and Kafka's default delivers aborted records. A ShareFetch
// response does not say which records are aborted, or that an open transaction holds further ones back.

// setIsolation makes the group read only committed records, unless the group or the program has chosen its isolation.
func (c *Consumer) setIsolation(ctx context.Context) error {
	if !c.cfg.ReadCommitted {
		return nil
	}
	return c.setGroupConfig(ctx, isolationKey, readCommitted, func(g *groupConfigs) *configs.GroupValue { return &g.isolation })
}

// warnIfOverruled warns of an option that a config of the group overrules. The program cannot tell an operator's choice
// from that of an earlier member, so it leaves the config alone. The config also outlasts a deletion of the group.
func (c *Consumer) warnIfOverruled() {
	if !c.cfg.Earliest && !c.cfg.KeepsGroupConfigs && c.group.Load().start.Text == "earliest" {
		c.cfg.Client.Logger().Warn("kafka consumer: From(Latest) has no effect, because the share group starts at the earliest record",
			"group", c.cfg.Group, "hint", "set share.auto.offset.reset=latest for the group")
	}
	if !c.cfg.ReadCommitted && c.group.Load().readsCommitted() {
		c.cfg.Client.Logger().Warn("kafka consumer: ReadUncommitted has no effect, because the share group reads committed records",
			"group", c.cfg.Group, "hint", "set share.isolation.level=read_uncommitted for the group")
	}
}

// warnOfIsolation is called for each transactional batch. It warns once if the member could not set the isolation. A
// queue without transactions never needs that right. No lock is held.
func (c *Consumer) warnOfIsolation(tp client.TopicPartition) {
	if c.isolationRefusal.Load() == nil || c.group.Load().isolation.Set {
		return
	}
	if refusal := c.isolationRefusal.Swap(nil); refusal != nil {
		c.cfg.Client.Logger().Warn("kafka consumer: a share group may get the records of aborted transactions",
			"group", c.cfg.Group, "topic", tp.Topic, "error", *refusal,
			"hint", "allow the member AlterConfigs on the group; or set share.isolation.level=read_committed "+
				"for the group, and allow DescribeConfigs")
	}
}

// transactionsEvery is the interval at which a member looks for open transactions in its quiet partitions.
const transactionsEvery = 5 * time.Second

// blocked describes a partition whose last stable offset is below its high watermark.
type blocked struct {
	offset      int64     // the last stable offset
	since, seen time.Time // since when it has stood there, and when that was last confirmed
}

// watchTransactions keeps c.blocked up to date, until c.ctx ends.
func (c *Consumer) watchTransactions() {
	for wait.Sleep(c.ctx, transactionsEvery) == nil {
		quietSince := time.Now().Add(-transactionsEvery)
		stable := c.stableBelowEnd(c.quietPartitions(quietSince))

		c.mu.Lock()
		now := make(map[client.TopicPartition]blocked, len(stable))
		for tp, offset := range stable {
			b, known := c.blocked[tp]
			if !known || b.offset != offset {
				b = blocked{offset: offset, since: quietSince}
			}
			b.seen = time.Now()
			now[tp] = b
		}
		c.blocked = now
		c.mu.Unlock()
	}
}

// quietPartitions returns the partitions that have delivered nothing since a time, as the argument of topics.ListOnce.
// It returns none unless the application reads committed records.
func (c *Consumer) quietPartitions(since time.Time) map[client.TopicPartition]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.readers) == 0 || c.cfg.Paused.Load() || !c.group.Load().readsCommitted() {
		return nil
	}
	quiet := map[client.TopicPartition]int64{}
	for _, s := range c.sessions {
		for _, p := range s.parts {
			_, known := c.blocked[p.TopicPartition]
			awaited := c.idle > 0 || known // a busy member fetches nothing, so all its partitions are quiet
			fetchable := p.wanted && p.failure == nil
			if awaited && fetchable && p.deliveredAt.Before(since) {
				quiet[p.TopicPartition] = offsets.Latest
			}
		}
	}
	return quiet
}

// stableBelowEnd returns the last stable offsets of the partitions in which a transaction is open. It leaves out those
// that it cannot look up; the fetches report that.
func (c *Consumer) stableBelowEnd(parts map[client.TopicPartition]int64) map[client.TopicPartition]int64 {
	if len(parts) == 0 {
		return nil
	}
	list := func(stable bool) topics.Listed {
		ctx, cancel := context.WithTimeout(c.ctx, transactionsEvery)
		defer cancel()
		all := topics.Listed{}
		_ = topics.ListOnce(ctx, c.cfg.Client, stable, parts, func(found topics.Listed) { maps.Copy(all, found) })
		return all
	}

	ends := list(false)
	below := map[client.TopicPartition]int64{}
	for tp, stable := range list(true) {
		if stable.Offset < ends[tp].Offset {
			below[tp] = stable.Offset
		}
	}
	return below
}

// blockedPartitions returns the partitions that an open transaction has blocked for long. c.mu is held.
func (c *Consumer) blockedPartitions() (list []progress.Obstacle) {
	for tp, b := range c.blocked {
		if b.seen.Sub(b.since) >= c.cfg.BlockedAfter {
			err := fmt.Errorf("an open transaction blocks %s at offset %d; see 'ottla txns list'", tp, b.offset)
			list = append(list, progress.At(tp, b.since, "open-transaction", err))
		}
	}
	return list
}
