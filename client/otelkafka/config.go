package otelkafka

import (
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Config holds the settings. Options change it; each field has an option of its name.
type Config struct {
	TracerProvider trace.TracerProvider
	MeterProvider  metric.MeterProvider
	Propagator     propagation.TextMapPropagator
	NewTraces      bool
	Keys           bool
}

// Option is an option of Producer, Consumer, Metrics and Streams.
type Option func(*Config)

// TracerProvider sets where spans go. The default is the global provider.
func TracerProvider(p trace.TracerProvider) Option { return func(c *Config) { c.TracerProvider = p } }

// MeterProvider sets where metrics go. The default is the global provider.
func MeterProvider(p metric.MeterProvider) Option { return func(c *Config) { c.MeterProvider = p } }

// Propagator sets how the context is written into headers. The default is the global propagator. If none is set yet, it is W3C's
// traceparent and baggage.
func Propagator(p propagation.TextMapPropagator) Option { return func(c *Config) { c.Propagator = p } }

// NewTraces makes a consumer start a trace for each record, with a link to the trace of the sender. Use it if records wait for hours.
func NewTraces() Option { return func(c *Config) { c.NewTraces = true } }

// Keys puts the keys of records into spans, if they are text. It is off by default, because keys often name people.
func Keys() Option { return func(c *Config) { c.Keys = true } }

func newConfig(opts []Option) (c Config) {
	for _, o := range opts {
		o(&c)
	}
	if c.TracerProvider == nil {
		c.TracerProvider = otel.GetTracerProvider()
	}
	if c.MeterProvider == nil {
		c.MeterProvider = otel.GetMeterProvider()
	}
	if c.Propagator == nil {
		c.Propagator = otel.GetTextMapPropagator()
		if len(c.Propagator.Fields()) == 0 {
			c.Propagator = propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})
		}
	}
	return c
}
