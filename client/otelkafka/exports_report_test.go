package otelkafka_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/consumer"
)

// This file turns what a program exports into text without times and ids. See TestExportsEqualTheGoldenFile.

// report collects lines in any order, and counts equal ones.
type report struct {
	mu    sync.Mutex
	lines map[string]int
}

func (r *report) add(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines[fmt.Sprintf(format, args...)]++
}

func (r *report) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.lines)
}

// shorter abbreviates the attributes that nearly each line has.
var shorter = strings.NewReplacer("messaging.system.name=kafka", "$system", "messaging.system=kafka", "$oldSystem",
	"messaging.operation.name=", "$name=", "messaging.operation.type=", "$type=", "messaging.destination.name=", "$topic=",
	"messaging.consumer.group.name=", "$group=", "messaging.destination.partition.id=", "$partition=",
	"messaging.client.id=shop", "$client", "kafka.cluster.id="+clusterID, "$cluster")

func (r *report) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var text strings.Builder
	for _, line := range slices.Sorted(maps.Keys(r.lines)) {
		fmt.Fprintf(&text, "%dx %s\n", r.lines[line], shorter.Replace(line))
	}
	return text.String()
}

// decisionKey is the key of a sampling decision in a context.
type decisionKey struct{}

// sampler reports what it gets. It follows the decision in the context, or else the parent.
type sampler struct{ *report }

func (sampler) Description() string { return "sampler" }

func (s sampler) ShouldSample(p sdktrace.SamplingParameters) sdktrace.SamplingResult {
	parent := trace.SpanContextFromContext(p.ParentContext)
	var links []string
	for _, l := range p.Links {
		links = append(links, fmt.Sprint(stateOf(l.SpanContext), attributes(l.Attributes)))
	}
	s.add("sampler %q %s %v parent=%s links=%v", p.Name, p.Kind, attributes(p.Attributes), stateOf(parent), links)

	if decision, ok := p.ParentContext.Value(decisionKey{}).(sdktrace.SamplingDecision); ok {
		return sdktrace.SamplingResult{Decision: decision}
	}
	return sdktrace.ParentBased(sdktrace.AlwaysSample()).ShouldSample(p)
}

func stateOf(c trace.SpanContext) string {
	switch {
	case !c.IsValid():
		return "none"
	case c.IsRemote():
		return "remote:" + c.TraceFlags().String()
	}
	return "local:" + c.TraceFlags().String()
}

// nameOf stands in for the id of a span.
func (p *program) nameOf(c trace.SpanContext) string {
	for _, span := range p.spans.Ended() {
		if id(span) == c.SpanID() {
			set := attribute.NewSet(span.Attributes()...)
			offset, _ := set.Value("kafka.offset")
			return fmt.Sprintf("(%s@%d %s)", span.Name(), offset.AsInt64(), stateOf(c))
		}
	}
	return stateOf(c)
}

func (p *program) reportSpans(list []sdktrace.ReadOnlySpan) {
	for _, span := range list {
		var links []string
		for _, l := range span.Links() {
			links = append(links, fmt.Sprint(p.nameOf(l.SpanContext), attributes(l.Attributes)))
		}
		p.report.add("span %q %s %s %v status=%v events=%d parent=%s links=%v", span.Name(), span.SpanKind(), stateOf(span.SpanContext()),
			attributes(span.Attributes()), span.Status().Code, len(span.Events()), p.nameOf(span.Parent()), links)
		if text := span.Status().Description; text != "" {
			p.report.add("status of %q: %q", span.Name(), text)
		}
	}
}

// reportMetrics reports the metrics whose names have a prefix.
func (p *program) reportMetrics(when, prefix string) {
	var all metricdata.ResourceMetrics
	require.NoError(p, p.metrics.Collect(context.Background(), &all))
	for _, scope := range all.ScopeMetrics {
		for _, m := range scope.Metrics {
			if strings.HasPrefix(m.Name, prefix) {
				p.reportMetric(fmt.Sprintf("%s %s %s", when, m.Name, m.Unit), m.Data)
			}
		}
	}
}

func (p *program) reportMetric(name string, data metricdata.Aggregation) {
	point := func(set attribute.Set, value any, exemplars int) {
		p.report.add("%s %v %v exemplars=%t", name, attributes(set.ToSlice()), value, exemplars > 0)
	}
	switch data := data.(type) {
	case metricdata.Sum[int64]:
		for _, d := range data.DataPoints {
			point(d.Attributes, fmt.Sprint("sum=", d.Value), len(d.Exemplars))
		}
	case metricdata.Gauge[int64]:
		for _, d := range data.DataPoints {
			point(d.Attributes, fmt.Sprint("gauge=", d.Value), len(d.Exemplars))
		}
	case metricdata.Histogram[float64]:
		for _, d := range data.DataPoints {
			point(d.Attributes, fmt.Sprintf("count=%d bounds=%d", d.Count, len(d.Bounds)), len(d.Exemplars))
		}
	default:
		p.Errorf("%s has the unexpected type %T", name, data)
	}
}

// reportTopic reports the records that the program has written, since members of other releases read them.
func (p *program) reportTopic(topic string) {
	records, err := p.k.Records(topic, 0, 0)
	require.NoError(p, err)
	for _, r := range records {
		var headers []string
		for key, value := range r.Headers.All() {
			headers = append(headers, key+"="+p.headerText(key, value))
		}
		p.report.add("record %s %q %q %v", topic, r.Key, r.Value, headers)
	}
}

func (p *program) headerText(key string, value []byte) string {
	switch key {
	case consumer.HeaderDeadTimestamp, "__dlq.errors.retry.at":
		return "TIME"
	case "traceparent":
		r := consumer.Record{Headers: consumer.Headers{{Key: key, Value: value}}}
		return p.nameOf(senderOf(r))
	}
	return string(value)
}
