package otelkafka

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// server is the address of a broker. The zero value means that it is not known.
type server struct {
	host  string
	port  int32
	known bool
}

// leader returns the address of a partition's leader, as the client knows it now.
func (in *instruments) leader(topic string, partition int32) server {
	top := in.cl.Topology()
	id, _, _ := top.Leader(topic, partition)
	n, ok := top.Brokers[id]
	return server{n.Host, n.Port, ok}
}

// A series has what is the same for all records of one operation, topic, group and broker. To build, sort and hash
// that for each record would cost more than the record. A series never changes, and its slices have no spare capacity.
type series struct {
	topic    string
	spanName string
	start    []trace.SpanStartOption // without the broker: a sampler does not get it
	server   []attribute.KeyValue
	shared   []attribute.KeyValue // the attributes of its metrics
	measured
}

// measured is a set of attributes, as the options of a histogram and of a counter.
type measured struct {
	record []metric.RecordOption
	add    []metric.AddOption
}

func measuredWith(list []attribute.KeyValue) measured {
	set := metric.WithAttributes(list...)
	return measured{[]metric.RecordOption{set}, []metric.AddOption{set}}
}

func newSeries(o operation, topic, group string, at server) *series {
	subject := o.on(topic, group)
	s := &series{topic: topic, spanName: strings.TrimSpace(o.name + " " + topic), server: at.attributes()}
	atStart := slices.Concat(subject, []attribute.KeyValue{oldSystem})
	s.start = []trace.SpanStartOption{trace.WithSpanKind(o.kind), trace.WithAttributes(atStart...)}
	s.shared = slices.Clip(slices.Concat(subject, s.server))
	s.measured = measuredWith(s.shared)
	return s
}

// maxSeries bounds a seriesCache, to about 4 MB. It is OpenTelemetry's default limit for the series of one metric.
const maxSeries = 2000

// seriesCache has the series of one operation of one producer or consumer. It is safe for concurrent use.
//
// The key has the broker's address, so no entry is wrong after a change of leaders. A full cache starts again empty.
// That drops the topics and brokers that are gone, and a hit needs no bookkeeping.
type seriesCache struct {
	operation operation
	entries   sync.Map     // from seriesKey to *series
	added     atomic.Int64 // since the last time that it was emptied
}

type seriesKey struct {
	topic string
	at    server
}

// get returns a series. group must be the same in each call.
func (c *seriesCache) get(topic, group string, at server) *series {
	if s, ok := c.entries.Load(seriesKey{topic, at}); ok {
		return s.(*series)
	}
	if c.added.Add(1) > maxSeries {
		c.added.Store(1)
		c.entries.Clear()
	}
	s := newSeries(c.operation, topic, group, at)
	c.entries.Store(seriesKey{topic, at}, s)
	return s
}
