package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	progressEvery = 5 * time.Second // interval of the check of all partitions
	idleSamples   = 3               // checks between metadata refreshes of a consumer without partitions
)

// watch samples topics and partitions every progressEvery, until the consumer is closed.
func (c *Consumer) watch() {
	var codes map[string]errcode.Code
	for samples := 1; wait.Sleep(c.life, progressEvery) == nil; samples++ {
		before, parts := codes, c.Partitions()
		codes = c.subscribed.Load().Codes(c.cl.Topology())
		topics.WarnIfGone(c.cl, c.cfg.Group.ID, before, codes)
		c.retriers.DropStale(time.Now())
		c.progress.Sample(c.samplesOf(parts), time.Now())
		if !c.reader.Entered() {
			c.progress.NoteUnread(time.Now())
		}
		// With UntilEnd, Run may be left with its retry topics. Records after the end are for a later call.
		onlyRetries := !c.reader.Entered() && c.retries.Load() != nil
		if c.source.acknowledged() || onlyRetries || c.driver.WaitsForLink(time.Now().Add(-progressEvery)) {
			c.progress.Excuse()
		}
		if len(parts) > 0 {
			c.unmatched.Store(nil)
		} else if samples%idleSamples == 1 {
			checkPattern(c)
		}
		noPartitions := len(codes) > 0 && len(parts) == 0
		if samples%idleSamples == 0 && noPartitions && !c.source.fetchesShared() {
			c.cl.RefreshMetadata() // without fetches, nothing else would notice a deleted topic
		}
	}
}

// samplesOf adds the partitions that are being given up, or a rebalance would hide a handler that hangs.
func (c *Consumer) samplesOf(parts []PartitionState) []progress.Partition {
	list, draining := make([]progress.Partition, len(parts)), c.source.draining()
	for i, p := range parts {
		list[i] = progress.Partition{TopicPartition: p.TopicPartition, Position: p.Position, End: p.End,
			Resting: p.Lag() > 0 && c.waitsOnPurpose(p)}
		delete(draining, p.TopicPartition)
	}
	for tp, done := range draining {
		list = append(list, progress.Partition{TopicPartition: tp, Position: done, End: done + 1,
			Resting: c.retriers.Delays(tp)})
	}
	return list
}

// waitsOnPurpose reports whether the application wants the records of a partition to wait.
func (c *Consumer) waitsOnPurpose(p PartitionState) bool {
	pastLoop := c.reader.Entered() && c.driver.AtEnd(p.TopicPartition, p.Position) // they are for a later call
	return pastLoop || c.source.resting(p) || c.retriers.Delays(p.TopicPartition)
}

// checkPattern finds out whether the consumer has no partitions because its pattern matches no topic.
func checkPattern(c *Consumer) {
	s := c.subscribed.Load()
	if s == nil || s.Pattern == nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.life, progressEvery)
	defer cancel()
	found, err := topics.Describe(ctx, c.cl, s)
	switch {
	case err != nil:
	case len(found) > 0:
		c.unmatched.Store(nil)
	case c.unmatched.Swap(s) != s:
		c.cl.Logger().Warn("kafka consumer: "+s.NoMatch(), "group", c.cfg.Group.ID)
	}
}
