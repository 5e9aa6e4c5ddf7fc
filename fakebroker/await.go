package fakebroker

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire"
)

// AwaitTopic waits until a topic exists and all its partitions have leaders, and all brokers know it.
func (k *Cluster) AwaitTopic(ctx context.Context, name string) error {
	defer k.reporter.waiting("topic %s and its leaders", name)()
	k.reporter.noteAwaited(name)
	if k.needsNoWait(ctx, func() bool { return k.knownEverywhere(name) }) {
		return nil
	}
	if !k.settings.several() {
		return atBroker(ctx, k.brokers[0], func(ctx context.Context, b *server.Broker) error {
			return b.Replicas().AwaitTopic(ctx, name)
		})
	}
	return annotate("await topic", name, k.await(ctx, func() bool { return k.knownEverywhere(name) }))
}

// knownEverywhere reports whether all unfenced running brokers know a topic and its leaders.
func (k *Cluster) knownEverywhere(topic string) bool {
	newest := newestImage(k)
	want := newest.Topic(topic)
	if !want.Led() {
		return false
	}
	for _, b := range k.runners() { // by id: a broker may still know a deleted topic of that name
		if s, err := serverOf(b); err == nil && newest.Alive(b.id) && !s.Image().TopicByID(want.ID).Led() {
			return false
		}
	}
	return true
}

// AwaitStopped waits until the named brokers, or all, are stopped. A broker stops by itself when its metadata disk or
// all its disks fail; the error then says why. Restart starts it again.
func (k *Cluster) AwaitStopped(ctx context.Context, brokers ...int32) error {
	if err := k.checkCall(ctx); err != nil {
		return err
	}
	all, err := k.named(brokers)
	if err != nil {
		return err
	}
	var errs []error
	for _, b := range all {
		b.mu.Lock()
		up := b.up
		b.mu.Unlock()
		select {
		case <-up.Done():
			if why := context.Cause(up); why != ErrStopped {
				errs = append(errs, b.named(why))
			}
		case <-ctx.Done():
			return fmt.Errorf("fakebroker: the broker still runs: %w", context.Cause(ctx))
		}
	}
	return errors.Join(errs...)
}

// AwaitRecords waits until consumers can read all records of a partition below an offset. AwaitRecords(ctx, "orders", 0,
// 100) waits for the records 0 to 99. The topic need not exist yet.
func (k *Cluster) AwaitRecords(ctx context.Context, topic string, partition int32, offset int64) error {
	defer k.reporter.waiting("the records of %s-%d below offset %d", topic, partition, offset)()
	k.reporter.noteAwaited(topic)
	if k.needsNoWait(ctx, func() bool { o, err := k.Offsets(topic, partition); return err == nil && o.HighWatermark >= offset }) {
		return nil
	}
	return atPartition(ctx, k, topic, partition, func(ctx context.Context, b *server.Broker) error {
		return b.Replicas().AwaitOffset(ctx, topic, partition, offset)
	})
}

// AwaitRequests waits until the brokers together have responded to n requests of this API since they started.
func (k *Cluster) AwaitRequests(ctx context.Context, key wire.Key, n int64) error {
	defer k.reporter.waiting("%d %s requests", n, key)()
	if !k.settings.several() {
		return atBroker(ctx, k.brokers[0], func(ctx context.Context, b *server.Broker) error { return b.Metrics().Await(ctx, key, n) })
	}
	for {
		seen, total := make(map[*server.Broker]int64), int64(0)
		eachServer(k, nil, func(b *server.Broker) {
			seen[b] = b.Metrics().API(key).Requests
			total += seen[b]
		})
		if err := k.checkCall(ctx); total >= n || err != nil {
			return err
		}
		err := race(ctx, k, func(ctx context.Context, b *server.Broker) error { return b.Metrics().Await(ctx, key, seen[b]+1) })
		if err != nil {
			return fmt.Errorf("fakebroker: %d of %d %s requests got a response: %w", total, n, key, err)
		}
	}
}
