package client

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/client/internal/otlp"
)

// PushedMetric is one of your program's own metrics, for [Client.RegisterMetric].
type PushedMetric struct {
	Name   string            // such as com.example.orders.open; subscriptions match it by prefix
	Labels map[string]string // distinguish metrics that have the same name
	Sum    bool              // true for a counter, which only grows; false for a gauge
	// Read returns the value. The client calls it for each push, from a goroutine of its own. It must not block.
	Read func() float64
}

// ownMetrics are the metrics from RegisterMetric.
type ownMetrics struct {
	mu  sync.Mutex
	all []*ownMetric
}

type ownMetric struct {
	PushedMetric
	labels []otlp.Label // sorted
}

// RegisterMetric adds a metric of your program to those that the client pushes to the cluster (KIP-1076). The metric is
// pushed only if a subscription matches its name. Call remove to unregister it.
func (c *Client) RegisterMetric(m PushedMetric) (remove func(), err error) {
	own := &ownMetric{PushedMetric: m}
	for _, key := range slices.Sorted(maps.Keys(m.Labels)) {
		own.labels = append(own.labels, otlp.Label{Key: key, Value: m.Labels[key]})
	}
	switch {
	case m.Read == nil:
		return nil, fmt.Errorf("kafka: metric %q has no Read: set the function that returns its value", m.Name)
	case m.Name == "":
		return nil, errors.New("kafka: a metric has no name: use one such as com.example.orders.open")
	case strings.HasPrefix(m.Name, "org.apache.kafka."):
		return nil, fmt.Errorf("kafka: metric %q: names below org.apache.kafka are those of Kafka's clients; use a domain of your own", m.Name)
	}
	s := &c.telemetry.own
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.ContainsFunc(s.all, func(x *ownMetric) bool { return x.Name == m.Name && slices.Equal(x.labels, own.labels) }) {
		return nil, fmt.Errorf("kafka: metric %q with the labels %v is registered already: remove it first, or use another label", m.Name, m.Labels)
	}
	s.all = append(s.all, own)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all = slices.DeleteFunc(s.all, func(x *ownMetric) bool { return x == own })
	}, nil
}

// add reads the subscribed metrics into e. It calls Read without holding s.mu.
func (s *ownMetrics) add(e *pushBuilder) {
	s.mu.Lock()
	all := slices.Clone(s.all)
	s.mu.Unlock()
	for _, m := range all {
		switch {
		case !e.wants(m.Name):
		case m.Sum:
			e.sum(m.Name, m.Read(), m.labels...)
		default:
			e.gauge(m.Name, m.Read(), m.labels...)
		}
	}
}
