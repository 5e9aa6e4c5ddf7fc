package otelkafka

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/ottla-kafka/ottla/client"
)

// Streams exports the metrics of all applications of package txn/stream that run on cl, now or later. Unregister the
// result to stop that. Of the options, only MeterProvider applies.
func Streams(cl *client.Client, opts ...Option) (metric.Registration, error) {
	meter := newConfig(opts).MeterProvider.Meter(scope)
	var errs []error
	gauge := func(name, unit, help string) metric.Int64Observable {
		g, err := meter.Int64ObservableGauge(name, metric.WithUnit(unit), metric.WithDescription(help))
		errs = append(errs, err)
		return g
	}
	lag := gauge("kafka.stream.lag", "{offset}", "Offsets of inputs and repartition topics that a task has not processed.")
	restore := gauge("kafka.stream.restore.lag", "{offset}", "Offsets of changelogs that a task must read before it runs.")
	rows := gauge("kafka.stream.state.rows", "{row}", "Rows of a task's state, timers included.")
	size := gauge("kafka.stream.state.size", "By", "Bytes of the keys and values of a task's state.")
	counter := func(name, help string) metric.Int64Observable {
		c, err := meter.Int64ObservableCounter(name, metric.WithUnit("{record}"), metric.WithDescription(help))
		errs = append(errs, err)
		return c
	}
	dropped := counter("kafka.stream.dropped.records", "Records that came late, had no key, or failed.")
	outOfOrder := counter("kafka.stream.out_of_order.records", "Records whose results may be wrong, or differ in a replay.")
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return meter.RegisterCallback(func(_ context.Context, o metric.Observer) error {
		for _, t := range cl.Metrics().StreamTasks {
			task := metric.WithAttributes(attribute.String("kafka.stream.application", t.Application),
				attribute.Int("kafka.stream.task", int(t.Task)))
			o.ObserveInt64(lag, t.Lag, task)
			o.ObserveInt64(restore, t.Restoring, task)
			o.ObserveInt64(rows, t.Rows, task)
			o.ObserveInt64(size, t.Bytes, task)
			o.ObserveInt64(dropped, t.Dropped, task)
			o.ObserveInt64(outOfOrder, t.OutOfOrder, task)
		}
		return nil
	}, lag, restore, rows, size, dropped, outOfOrder)
}
