package core

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
)

// TopicMeter has the counters behind a client.TopicMetrics. Add to the totals of the Meter, too.
type TopicMeter struct {
	Topic, Group string

	SentRecords, SentBytes, SendErrors         atomic.Int64
	FetchedRecords, RecordRetries, DeadLetters atomic.Int64
	SkippedRecords                             atomic.Int64
	HandlerCalls, HandlerNanos, RefusedCalls   atomic.Int64
	Assigned                                   atomic.Int64 // gauge
}

// maxTopicMeters bounds the series of a metrics system. A row has up to eleven, and most have three.
const maxTopicMeters = 500

// Topic returns the counters of a topic and a group. Their address does not change.
func (m *Meter) Topic(topic, group string) *TopicMeter {
	key := [2]string{topic, group}
	m.topicsMu.RLock()
	t := m.topics[key]
	m.topicsMu.RUnlock()
	if t != nil {
		return t
	}

	m.topicsMu.Lock()
	defer m.topicsMu.Unlock()
	if m.topics == nil {
		m.topics = map[[2]string]*TopicMeter{}
	}
	if m.topics[key] == nil && len(m.topics) >= maxTopicMeters {
		key = [2]string{"(other)", ""} // no valid name of a topic
	}
	if m.topics[key] == nil {
		m.topics[key] = &TopicMeter{Topic: key[0], Group: key[1]}
	}
	return m.topics[key]
}

// TopicsOf returns all counters of topics, sorted.
func TopicsOf(m *Meter) []*TopicMeter {
	m.topicsMu.RLock()
	defer m.topicsMu.RUnlock()
	return slices.SortedFunc(maps.Values(m.topics), func(a, b *TopicMeter) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
}
