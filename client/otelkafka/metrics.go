package otelkafka

import (
	"context"
	"errors"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/ottla-kafka/ottla/client"
)

// Metrics exports the metrics of cl by topic and group, and the age of its waits. They have the attribute
// messaging.client.id: give several clients different ids. Unregister the result to stop the export. Of the options,
// only MeterProvider applies.
func Metrics(cl *client.Client, opts ...Option) (metric.Registration, error) {
	meter := newConfig(opts).MeterProvider.Meter(scope)
	var all []metric.Observable
	var errs []error
	add := func(o metric.Float64Observable, err error) metric.Float64Observable {
		all = append(all, o)
		errs = append(errs, err)
		return o
	}
	counter := func(name, unit, help string) metric.Float64Observable {
		return add(meter.Float64ObservableCounter("kafka.client."+name, metric.WithUnit(unit), metric.WithDescription(help)))
	}
	gauge := func(name, unit, help string) metric.Float64Observable {
		return add(meter.Float64ObservableGauge("kafka.client."+name, metric.WithUnit(unit), metric.WithDescription(help)))
	}

	// In Prometheus, retries and dead get names that promkafka has too. A registry fails unless their texts are equal.
	m := &clientMetrics{
		cl:       cl,
		sent:     counter("sent.records", "{record}", "Acknowledged records."),
		size:     counter("sent.size", "By", "Bytes of acknowledged batches, compressed."),
		failed:   counter("send.errors", "{record}", "Records that have failed, also because their caller gave up."),
		fetched:  counter("fetched.records", "{record}", "Records that the program has got."),
		calls:    counter("handler.calls", "{call}", "Calls by Run and RunBatches."),
		busy:     counter("handler.time", "s", "Time of the calls by Run and RunBatches."),
		retries:  counter("handler.retries", "{record}", "Records that a handler has got again after an error."),
		refusals: counter("handler.refusals", "{call}", "Calls that have returned Busy, once there are any."),
		dead:     counter("dead_letters", "{record}", "Records that were written to a dead-letter topic."),
		skipped:  counter("skipped.records", "{record}", "Offsets that a group has passed unread, because retention had deleted its position."),
		assigned: gauge("assigned.partitions", "{partition}", "Partitions that are being read."),
		lag:      gauge("lag.age", "s", "Lag, without partitions that are paused or wait for a retry's delay."),
		wait:     gauge("wait.age", "s", `Age of the oldest work that does not move. The cause "chosen" is no fault.`),
		aside:    gauge("set_aside.records", "{record}", "Unfinished records that SetAside keeps in memory, while there are any."),
		asideAge: gauge("set_aside.age", "s", "Age of the oldest record that is set aside. The lag leaves those out."),
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return meter.RegisterCallback(m.observe, all...)
}

// clientMetrics are the instruments of Metrics.
type clientMetrics struct {
	cl                                            *client.Client
	sent, size, failed                            metric.Float64Observable
	fetched, calls, busy, retries, dead, assigned metric.Float64Observable
	skipped, lag, wait, aside, asideAge, refusals metric.Float64Observable
}

func (m *clientMetrics) observe(_ context.Context, o metric.Observer) error {
	now := m.cl.Metrics()
	for _, t := range now.Topics {
		m.observeTopic(o, t)
	}
	for s, age := range lagAges(now.Lag, now.Waits) {
		o.ObserveFloat64(m.lag, age.Seconds(), m.on(s.topic, s.group))
	}
	for s, age := range waitAges(now.Waits) {
		role, cause := attribute.String("kafka.wait.role", s.role), attribute.String("kafka.wait.cause", s.cause)
		o.ObserveFloat64(m.wait, age.Seconds(), m.on(s.topic, s.group, role, cause))
	}
	m.observeSetAside(o, now.Lag)
	return nil
}

// observeSetAside gives no series to a program without the option.
func (m *clientMetrics) observeSetAside(o metric.Observer, lags []client.PartitionLag) {
	records, oldest := map[subject]int64{}, ages{}
	for _, l := range lags {
		if l.SetAside > 0 {
			s := oldest.add(subject{group: l.Group, topic: l.Topic}, l.SetAsideAge)
			records[s] += l.SetAside
		}
	}
	for s, age := range oldest {
		on := m.on(s.topic, s.group)
		o.ObserveFloat64(m.aside, float64(records[s]), on)
		o.ObserveFloat64(m.asideAge, age.Seconds(), on)
	}
}

// observeTopic leaves out the series of a role that does not use the topic.
func (m *clientMetrics) observeTopic(o metric.Observer, t client.TopicMetrics) {
	on := m.on(t.Topic, t.Group)
	if t.SentRecords+t.SendErrors > 0 {
		o.ObserveFloat64(m.sent, float64(t.SentRecords), on)
		o.ObserveFloat64(m.size, float64(t.SentBytes), on)
		o.ObserveFloat64(m.failed, float64(t.SendErrors), on)
	}
	if t.Group != "" || t.FetchedRecords+t.DeadLetters+t.Assigned > 0 {
		o.ObserveFloat64(m.fetched, float64(t.FetchedRecords), on)
		o.ObserveFloat64(m.calls, float64(t.HandlerCalls), on)
		o.ObserveFloat64(m.busy, t.HandlerTime.Seconds(), on)
		o.ObserveFloat64(m.retries, float64(t.RecordRetries), on)
		o.ObserveFloat64(m.dead, float64(t.DeadLetters), on)
		o.ObserveFloat64(m.skipped, float64(t.SkippedRecords), on)
		o.ObserveFloat64(m.assigned, float64(t.Assigned), on)
	}
	if t.RefusedCalls > 0 {
		o.ObserveFloat64(m.refusals, float64(t.RefusedCalls), on)
	}
}

// on returns the attributes of a series. A failed record may name any topic, and OTLP refuses text that is not UTF-8.
func (m *clientMetrics) on(topic, group string, more ...attribute.KeyValue) metric.MeasurementOption {
	more = append(more, ofClient(m.cl.Config().ClientID))
	return metric.WithAttributes(withSubject(more, strings.ToValidUTF8(topic, "?"), strings.ToValidUTF8(group, "?"))...)
}
