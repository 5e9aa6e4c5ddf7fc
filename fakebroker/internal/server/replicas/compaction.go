package replicas

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// makeCleanerConfig maps the log.cleaner configs. Most of them are dynamic, so storage calls it repeatedly.
func makeCleanerConfig(c *config.Layers) storage.CleanerConfig {
	cleaner := storage.CleanerConfig{
		Threads:           int(c.Int("log.cleaner.threads")),
		DedupeBufferBytes: c.Int("log.cleaner.dedupe.buffer.size"),
		LoadFactor:        c.Value("log.cleaner.io.buffer.load.factor").Double,
		IOBufferBytes:     int(c.Int("log.cleaner.io.buffer.size")),
		MaxBytesPerSecond: c.Value("log.cleaner.io.max.bytes.per.second").Double,
		BackoffMs:         c.Int("log.cleaner.backoff.ms"),
	}
	if !c.Bool("log.cleaner.enable") {
		cleaner.Threads = 0
	}
	return cleaner
}

// Roll starts a new segment in each partition of a topic.
func (m *Manager) Roll(ctx context.Context, topic string) error {
	return m.eachLog(ctx, topic, func(l *storage.Log) error { return l.Roll(time.Now()) })
}

// Compact compacts all partitions of a topic up to their last stable offsets.
func (m *Manager) Compact(ctx context.Context, topic string) error {
	return m.eachLog(ctx, topic, func(l *storage.Log) error {
		if err := l.Roll(time.Now()); err != nil {
			return err
		}
		return l.Compact(ctx, m.storage.CleanerConfig(), time.Now())
	})
}

// ApplyRetention deletes the segments of a topic that are past retention.ms, retention.bytes or the log start offset.
func (m *Manager) ApplyRetention(ctx context.Context, topic string) error {
	return m.eachLog(ctx, topic, func(l *storage.Log) error {
		_, err := l.DeleteOldSegments(m.TimeOfDay(time.Now()))
		return err
	})
}

func (m *Manager) eachLog(ctx context.Context, topic string, f func(*storage.Log) error) error {
	t := m.Topic(topic)
	if t == nil {
		return fmt.Errorf("topic %q: %w", topic, errcode.UnknownTopicOrPartition)
	}
	for _, p := range t.partitions {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if p == nil || p.Log == nil {
			continue // no online replica here
		}
		if err := f(p.Log); err != nil {
			return cmp.Or(context.Cause(ctx), err) // the error may come from a shutdown
		}
		m.Changed(p.Replica)
	}
	return nil
}
