package replicas

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// topicConfig is the effective config of a topic, parsed. It is immutable.
type topicConfig struct {
	log               storage.LogConfig
	minInSyncReplicas int
	throttled         [len(sides)][]int32 // the throttled partitions of each side
}

// topicConfig returns the effective config of a topic: its overrides, over the broker's defaults.
func (m *Manager) topicConfig(img *image.Image, name string) *topicConfig {
	overrides := img.Configs(config.Resource{Type: config.TopicResource, Name: name})
	if len(overrides) > 0 {
		c := makeTopicConfig(m.meta.Config().Log(overrides))
		c.throttled = m.throttledHere(overrides)
		return c
	}
	layers := m.meta.Config()
	if d := m.defaultConfig.Load(); d != nil && d.layers == layers {
		return d.config
	}
	d := &cachedConfig{layers: layers, config: makeTopicConfig(layers.Log(nil))}
	m.defaultConfig.Store(d)
	return d.config
}

// cachedConfig caches the config of topics without overrides, so that they all share one.
type cachedConfig struct {
	layers *config.Layers
	config *topicConfig
}

func makeTopicConfig(c *config.Log) *topicConfig {
	log := storage.LogConfig{
		SegmentBytes:                int32(c.SegmentBytes),
		SegmentMs:                   c.SegmentMs,
		SegmentJitterMs:             c.SegmentJitterMs,
		SegmentIndexBytes:           int32(c.SegmentIndexBytes),
		IndexIntervalBytes:          int32(c.IndexIntervalBytes),
		FlushMessages:               c.FlushMessages,
		FlushMs:                     c.FlushMs,
		RetentionMs:                 c.RetentionMs,
		RetentionBytes:              c.RetentionBytes,
		Preallocate:                 c.Preallocate,
		FileDeleteDelayMs:           c.FileDeleteDelayMs,
		MaxMessageBytes:             int32(c.MaxMessageBytes),
		MaxDecompressedMessageBytes: int32(c.MaxDecompressedMessageBytes),
		MessageTimestampBeforeMaxMs: c.TimestampBeforeMaxMs,
		MessageTimestampAfterMaxMs:  c.TimestampAfterMaxMs,
		CleanupDelete:               c.Delete,
		CleanupCompact:              c.Compact,
		DeleteRetentionMs:           c.DeleteRetentionMs,
		MinCleanableDirtyRatio:      c.MinCleanableDirtyRatio,
		MinCompactionLagMs:          c.MinCompactionLagMs,
		MaxCompactionLagMs:          c.MaxCompactionLagMs,
	}
	if c.TimestampType == "LogAppendTime" {
		log.MessageTimestampType = storage.LogAppendTime
	}
	switch c.CompressionType {
	case "producer":
		log.CompressionType = storage.CompressionProducer
	default: // package config has validated the name; "uncompressed" does not parse, which gives None
		log.CompressionType = storage.CompressionFixed
		log.Compression, _ = compress.Parse(c.CompressionType)
	}
	switch log.Compression {
	case compress.Gzip:
		log.CompressionLevel = c.GzipLevel
	case compress.Lz4:
		log.CompressionLevel = c.Lz4Level
	case compress.Zstd:
		log.CompressionLevel = c.ZstdLevel
	}
	return &topicConfig{log: log, minInSyncReplicas: c.MinInSyncReplicas}
}

// DeletesRecords reports whether the topic's cleanup.policy includes delete.
func (t *Topic) DeletesRecords() bool { return t.config.Load().log.CleanupDelete }
