package server

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire"
)

// SharedTopics returns the partitions that a share group has state for. This broker is its coordinator.
func (b *Broker) SharedTopics(ctx context.Context, id string) (map[wire.UUID][]int32, error) {
	if !b.groups.exist() {
		return nil, context.Cause(ctx)
	}
	answer, err := b.groups.command(ctx, id, group.SharedTopics{Group: id})
	topics, _ := answer.(map[wire.UUID][]int32)
	return topics, err
}

// LookAtShare calls look with a partition that this broker leads. It reports false if no member reads it here.
func (b *Broker) LookAtShare(key share.Key, look func(*sharepartition.Partition)) bool {
	b.shareLeaders.mu.Lock()
	l := b.shareLeaders.leaders[key]
	b.shareLeaders.mu.Unlock()
	return l != nil && l.with(look)
}

// AwaitShare returns when check says so of the stored state of a partition. This broker is its share coordinator.
func (b *Broker) AwaitShare(ctx context.Context, key share.Key, check func(*sharepartition.Partition) bool) error {
	_, err := awaitKey(ctx, &b.shares.coordinators, key.Group, func() (*sharepartition.Partition, error) {
		answer, err := b.shares.command(ctx, key.String(), share.Inspect{Key: key})
		s, _ := answer.(share.State)
		p, _ := sharepartition.New(sharepartition.Settings{}, s.Start, s.Batches)
		return p, err
	}, check)
	return err
}

// ExpireLocks ends the locks that this broker has given to a share group.
func (b *Broker) ExpireLocks(id string) {
	const forEver = 100 * 365 * 24 * time.Hour
	b.shareLeaders.mu.Lock()
	all := b.shareLeaders.ofGroup(id)
	b.shareLeaders.mu.Unlock()
	for _, l := range all {
		l.expire(time.Now().Add(forEver))
	}
}

// LostLetters returns why dead letters of a share group were not written.
func (b *Broker) LostLetters(id string) (all []error) {
	b.shareLeaders.mu.Lock()
	defer b.shareLeaders.mu.Unlock()
	for _, lost := range b.shareLeaders.lost {
		if lost.group == id {
			all = append(all, lost.err)
		}
	}
	return all
}
