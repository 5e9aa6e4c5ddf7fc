package replicas

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
)

// AwaitTopic waits until a topic exists and each of its partitions has a leader.
func (m *Manager) AwaitTopic(ctx context.Context, name string) error {
	err := async.Until(ctx, m.awaiting, func() bool {
		t := m.meta.Image().Topic(name)
		leaderless := func(p *image.Partition) bool { return p == nil || p.Leader == image.NoLeader }
		return t != nil && !slices.ContainsFunc(t.Partitions, leaderless)
	}, name)
	if err != nil {
		return fmt.Errorf("await topic %s: %w", name, err)
	}
	return nil
}

// AwaitOffset waits until the high watermark of a partition has reached an offset.
func (m *Manager) AwaitOffset(ctx context.Context, topic string, index int32, offset int64) error {
	if err := m.AwaitTopic(ctx, topic); err != nil {
		return err
	}
	p := m.Topic(topic).Partition(index)
	if p == nil || p.Log == nil {
		return fmt.Errorf("await records: this broker has no partition %s-%d", topic, index)
	}
	err := async.Until(ctx, m.waiting, func() bool {
		return p.gone.Load() || p.Log.HighWatermark() >= offset
	}, p.Replica)
	if err == nil && p.gone.Load() {
		err = errors.New("the topic was deleted")
	}
	if err != nil {
		return fmt.Errorf("await records: %s-%d is at offset %d of %d: %w", topic, index, p.Log.HighWatermark(), offset,
			err)
	}
	return nil
}

// AwaitGrowth waits until Extent is greater than seen.
func (m *Manager) AwaitGrowth(ctx context.Context, topic string, seen int64) error {
	return async.Until(ctx, m.waiting, func() bool { return m.Extent(topic) > seen }, m.localReplicas(topic)...)
}

// Extent returns the sum of the high watermarks of a topic's replicas on this broker.
func (m *Manager) Extent(topic string) (sum int64) {
	for _, p := range m.localReplicas(topic) {
		sum += p.Log.HighWatermark()
	}
	return sum
}

// localReplicas returns the replicas of a topic that have a log on this broker.
func (m *Manager) localReplicas(topic string) (all []*replica.Partition) {
	for _, p := range m.Topic(topic).all() {
		if p != nil && p.Log != nil {
			all = append(all, p.Replica)
		}
	}
	return all
}

// Log returns the log of a partition, if this broker has a replica.
func (m *Manager) Log(topic string, index int32) (*storage.Log, bool) {
	p := m.Topic(topic).Partition(index)
	if p == nil || p.Log == nil {
		return nil, false
	}
	return p.Log, true
}
