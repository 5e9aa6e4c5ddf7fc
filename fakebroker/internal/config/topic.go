package config

import (
	"slices"
	"strconv"
	"sync"
)

// synonym is a broker config that a topic config falls back to, with the factor between their units.
type synonym struct {
	broker string
	factor int64
}

// topicSynonyms has the broker synonyms of each topic config in order of precedence, from data/topic_synonyms.tsv. The
// table's last column shows what the value 2 becomes, so the factor is half of it (log.retention.hours: 7200000 ms).
var topicSynonyms = sync.OnceValue(func() map[string][]synonym {
	m := make(map[string][]synonym)
	for _, row := range readTable("data/topic_synonyms.tsv") {
		two, err := strconv.ParseInt(row.cell("conversionOf2"), 10, 64)
		if err != nil || two%2 != 0 {
			panic("config: topic_synonyms.tsv: conversion of " + row.cell("brokerConfig"))
		}
		m[row.cell("topicConfig")] = append(m[row.cell("topicConfig")], synonym{row.cell("brokerConfig"), two / 2})
	}
	return m
})

// TopicValue returns the value in effect of a topic config: the topic's override, else the first of its broker
// synonyms that is set, else the default of the table. Overrides that do not parse are passed over.
func (l *Layers) TopicValue(name string, overrides map[string]string) Value {
	k, ok := TopicKeys().Lookup(name)
	if !ok {
		panic("config: " + name + " is no topic config")
	}
	if text, ok := overrides[name]; ok {
		if v, err := k.Parse(&text); err == nil {
			return v
		}
	}
	return l.topicDefault(k)
}

func (l *Layers) topicDefault(k *Key) Value {
	for _, s := range topicSynonyms()[k.Name] {
		v := l.Value(s.broker)
		if v.Null {
			continue
		}
		if s.factor != 1 {
			v.Int = max(v.Int*s.factor, -1) // -1 hour means unlimited, as -1 ms does
		}
		return v
	}
	return k.parsedDefault
}

// Log holds the effective configs of a topic as typed fields, for storage and Produce. Times are in milliseconds, sizes
// in bytes, and -1 is unlimited.
type Log struct {
	SegmentBytes      int // internal.segment.bytes if it is set, or else segment.bytes
	SegmentMs         int64
	SegmentJitterMs   int64
	SegmentIndexBytes int
	Preallocate       bool

	RetentionBytes, RetentionMs int64
	FileDeleteDelayMs           int64
	DeleteRetentionMs           int64

	FlushMessages, FlushMs int64
	IndexIntervalBytes     int

	Compact, Delete        bool // cleanup.policy
	MinCompactionLagMs     int64
	MaxCompactionLagMs     int64
	MinCleanableDirtyRatio float64

	MaxMessageBytes             int
	MaxDecompressedMessageBytes int
	MinInSyncReplicas           int
	TimestampType               string // CreateTime, LogAppendTime
	TimestampBeforeMaxMs        int64
	TimestampAfterMaxMs         int64

	CompressionType string // producer, uncompressed, gzip, snappy, lz4, zstd
	GzipLevel       int
	Lz4Level        int
	ZstdLevel       int
}

// Log resolves a topic's overrides to what is in effect. Topics without overrides share one Log; it must not be changed.
func (l *Layers) Log(overrides map[string]string) *Log {
	if len(overrides) == 0 {
		return l.logDefaults()
	}
	return l.resolveLog(overrides)
}

func (l *Layers) resolveLog(overrides map[string]string) *Log {
	v := func(name string) Value { return l.TopicValue(name, overrides) }
	log := &Log{
		SegmentBytes:      int(v("segment.bytes").Int),
		SegmentMs:         v("segment.ms").Int,
		SegmentJitterMs:   v("segment.jitter.ms").Int,
		SegmentIndexBytes: int(v("segment.index.bytes").Int),
		Preallocate:       v("preallocate").Bool,

		RetentionBytes:    v("retention.bytes").Int,
		RetentionMs:       v("retention.ms").Int,
		FileDeleteDelayMs: v("file.delete.delay.ms").Int,
		DeleteRetentionMs: v("delete.retention.ms").Int,

		FlushMessages:      v("flush.messages").Int,
		FlushMs:            v("flush.ms").Int,
		IndexIntervalBytes: int(v("index.interval.bytes").Int),

		MinCompactionLagMs:     v("min.compaction.lag.ms").Int,
		MaxCompactionLagMs:     v("max.compaction.lag.ms").Int,
		MinCleanableDirtyRatio: v("min.cleanable.dirty.ratio").Double,

		MaxMessageBytes:             int(v("max.message.bytes").Int),
		MaxDecompressedMessageBytes: int(v("max.decompressed.message.bytes").Int),
		MinInSyncReplicas:           int(v("min.insync.replicas").Int),
		TimestampType:               v("message.timestamp.type").Text,
		TimestampBeforeMaxMs:        v("message.timestamp.before.max.ms").Int,
		TimestampAfterMaxMs:         v("message.timestamp.after.max.ms").Int,

		CompressionType: v("compression.type").Text,
		GzipLevel:       int(v("compression.gzip.level").Int),
		Lz4Level:        int(v("compression.lz4.level").Int),
		ZstdLevel:       int(v("compression.zstd.level").Int),
	}
	if internal := v("internal.segment.bytes"); !internal.Null {
		log.SegmentBytes = int(internal.Int)
	}
	policies := v("cleanup.policy").List
	log.Compact = slices.Contains(policies, "compact")
	log.Delete = slices.Contains(policies, "delete")
	return log
}
