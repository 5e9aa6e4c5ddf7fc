package server

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// AwaitTopic returns when a topic exists and every partition of it has a leader.
func (b *Broker) AwaitTopic(ctx context.Context, name string) error {
	err := await(ctx, b.awaiting, func() bool {
		t := b.Image().Topic(name)
		if t == nil {
			return false
		}
		for _, p := range t.Partitions {
			if p == nil || p.Leader == image.NoLeader {
				return false
			}
		}
		return true
	}, name)
	if err != nil {
		return fmt.Errorf("await topic %s: %w", name, err)
	}
	return nil
}

// AwaitOffset returns when consumers can read up to an offset of a partition: its high watermark is there.
func (b *Broker) AwaitOffset(ctx context.Context, topic string, index int32, offset int64) error {
	if err := b.AwaitTopic(ctx, topic); err != nil {
		return err
	}
	p := b.table.named(topic).partition(index)
	if p == nil || p.log == nil {
		return fmt.Errorf("await records: this broker has no partition %s-%d", topic, index)
	}
	err := await(ctx, b.waiting, func() bool { return p.gone.Load() || p.log.HighWatermark() >= offset }, p.replica)
	if err == nil && p.gone.Load() {
		err = errors.New("the topic was deleted")
	}
	if err != nil {
		return fmt.Errorf("await records: %s-%d is at offset %d of %d: %w", topic, index, p.log.HighWatermark(), offset, err)
	}
	return nil
}

// AwaitGrowth returns when this broker has more of a topic than seen, which is what Extent has returned.
func (b *Broker) AwaitGrowth(ctx context.Context, topic string, seen int64) error {
	return await(ctx, b.waiting, func() bool { return b.Extent(topic) > seen }, b.logged(topic)...)
}

// Extent returns the sum of the high watermarks of a topic's partitions here.
func (b *Broker) Extent(topic string) (sum int64) {
	for _, p := range b.logged(topic) {
		sum += p.Log.HighWatermark()
	}
	return sum
}

// logged returns the partitions of a topic that have a log at this broker.
func (b *Broker) logged(topic string) (all []*replica.Partition) {
	t := b.table.named(topic)
	if t == nil {
		return nil
	}
	for _, p := range t.partitions {
		if p != nil && p.log != nil {
			all = append(all, p.replica)
		}
	}
	return all
}

// Log returns the log of a partition that this broker has.
func (b *Broker) Log(topic string, index int32) (*storage.Log, bool) {
	p := b.table.named(topic).partition(index)
	if p == nil || p.log == nil {
		return nil, false
	}
	return p.log, true
}
