package fakebroker

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
)

// Compact compacts a topic now. The broker also does it by itself, but only when a topic has grown. Of the committed
// records with the same key, the last one stays. Offsets do not change, so consumers see gaps. The topic needs
// cleanup.policy=compact. Use it to test that a program can rebuild its state from a compacted topic.
//
// A record without a value is a tombstone, which deletes its key. It stays for delete.retention.ms after the first
// compaction. The next compaction after that removes it, unless a follower is still about to copy it.
//
// With several brokers, Compact, Roll and ApplyRetention skip those that are stopped or paused.
func (k *Cluster) Compact(ctx context.Context, topic string) error {
	return maintain(ctx, k, "compact topic", topic, (*replicas.Manager).Compact)
}

// Roll starts a new segment in each partition of a topic. The broker compacts only finished segments.
func (k *Cluster) Roll(ctx context.Context, topic string) error {
	return maintain(ctx, k, "roll topic", topic, (*replicas.Manager).Roll)
}

// ApplyRetention deletes old records of a topic now, as retention.ms and retention.bytes say. The broker also does it every five
// minutes (log.retention.check.interval.ms). It deletes whole segments: call Roll where newer records must stay.
func (k *Cluster) ApplyRetention(ctx context.Context, topic string) error {
	return maintain(ctx, k, "apply retention to topic", topic, (*replicas.Manager).ApplyRetention)
}

// maintain runs work for a topic at each running broker. With several brokers it skips the paused ones.
func maintain(ctx context.Context, k *Cluster, what, topic string,
	work func(*replicas.Manager, context.Context, string) error) error {
	var paused []int32
	if k.settings.several() {
		paused = k.Paused()
	}
	return atAll(ctx, k, func(ctx context.Context, b *server.Broker) error {
		_, err := fromDisk(ctx, func() (struct{}, error) { return struct{}{}, work(b.Replicas(), ctx, topic) })
		return annotate(what, topic, err)
	}, paused...)
}
