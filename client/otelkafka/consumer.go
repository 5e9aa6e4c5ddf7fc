package otelkafka

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Consumer is the option that traces and measures a consumer on cl. Each call of a handler and each commit gets a span.
func Consumer(cl *client.Client, opts ...Option) consumer.Option {
	in := newInstruments(cl, opts)
	return func(cfg *consumer.Config) {
		c := &consuming{instruments: in, of: cfg, hasRack: cl.Config().Rack != "", open: make(map[consumer.TopicPartition][]processed)}
		cfg.Interceptors = append(cfg.Interceptors, c.count)
		cfg.Middleware = append(cfg.Middleware, c.surround)
		cfg.BatchMiddleware = append(cfg.BatchMiddleware, c.surroundBatch)
		cfg.OnCommit = append(cfg.OnCommit, c.committed)
	}
}

// Extract returns ctx with the trace context that the sender put into a record. Consumer does that for the handlers of
// single records. Use Extract in a batch and in loops, as the parent of a span or for trace.LinkFromContext. If the
// record has no trace context, the result has no span. Of the options, only Propagator counts.
func Extract(ctx context.Context, r consumer.Record, opts ...Option) context.Context {
	return extract(ctx, newConfig(opts).Propagator, r.Headers)
}

func extract(ctx context.Context, p propagation.TextMapPropagator, headers consumer.Headers) context.Context {
	return p.Extract(trace.ContextWithSpanContext(ctx, trace.SpanContext{}), (*carrier)(&headers))
}

// consuming has the tracing state of one consumer.
type consuming struct {
	*instruments
	of      *consumer.Config // complete only when consumer.New has returned
	hasRack bool

	mu   sync.Mutex
	open map[consumer.TopicPartition][]processed // not committed yet: the last maxOpen sampled ones
}

// maxOpen is how many uncommitted records per partition are kept for links. It is OpenTelemetry's default link limit.
const maxOpen = 128

// processed is a record that was passed to a handler.
type processed struct {
	offset        int64
	send, process trace.SpanContext
}

func (c *consuming) group() string { return cmp.Or(c.of.Group.ID, c.of.ShareGroup) }

func (c *consuming) count(r *consumer.Record) {
	if !c.consumed.Enabled(context.Background()) {
		return // the attributes cost more than the record
	}
	c.consumed.Add(context.Background(), 1, metric.WithAttributes(append(poll.on(r.Topic, c.group()), c.source(r)...)...))
}

// source returns the address of the broker that a record came from. It returns nil if the consumer may fetch from
// followers.
func (c *consuming) source(r *consumer.Record) []attribute.KeyValue {
	if c.hasRack {
		return nil
	}
	return c.leader(r.Topic, r.Partition)
}

var errNoReturn = errors.New("the handler did not return")

func (c *consuming) surround(next consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) (err error) {
		outer := trace.SpanFromContext(ctx)
		ctx = extract(ctx, c.Propagator, r.Headers)
		sent := trace.SpanContextFromContext(ctx)
		if c.NewTraces || outer.SpanContext().IsValid() {
			ctx = trace.ContextWithSpan(ctx, outer)
		}
		var links []trace.Link
		if sent.IsValid() {
			links = []trace.Link{{SpanContext: sent}}
		}
		ctx, s := c.begin(ctx, process, r.Topic, c.group(), time.Now(), links...)
		s.addServer(c.source(&r))
		if s.span.IsRecording() {
			s.span.SetAttributes(place(r.Partition, r.Offset)...)
			c.content(s, r.Key, r.Value)
			c.remember(r.TopicPartition(), processed{r.Offset, sent, s.span.SpanContext()})
		}
		err = errNoReturn
		defer func() { c.end(ctx, s, c.processes, err) }()
		return next(ctx, r)
	}
}

// remember keeps a record for the span of its commit. A retry replaces the attempt before it.
func (c *consuming) remember(tp consumer.TopicPartition, p processed) {
	if c.of.Group.ID == "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	open := append(slices.DeleteFunc(c.open[tp], func(old processed) bool { return old.offset == p.offset }), p)
	c.open[tp] = open[max(0, len(open)-maxOpen):]
}

// covered are the records of one topic in a commit.
type covered struct {
	last  trace.SpanContext
	links []trace.Link
}

// committed makes a span for each topic of a commit.
func (c *consuming) committed(e consumer.CommitEvent) {
	for topic, records := range c.coveredBy(e) {
		ctx := context.Background()
		if !c.NewTraces {
			ctx = trace.ContextWithSpanContext(ctx, records.last)
		}
		ctx, s := c.begin(ctx, commit, topic, c.group(), e.Began, records.links...)
		c.end(ctx, s, c.operations, e.Err)
	}
}

// coveredBy returns the records of a commit by topic. After a failure they stay for the next commit.
func (c *consuming) coveredBy(e consumer.CommitEvent) map[string]covered {
	topics := make(map[string]covered)
	c.mu.Lock()
	defer c.mu.Unlock()
	for tp, next := range e.Offsets {
		records := topics[tp.Topic]
		c.open[tp] = slices.DeleteFunc(c.open[tp], func(p processed) bool {
			if p.offset >= next.At {
				return false
			}
			records.last = p.process
			if p.send.IsValid() {
				records.links = append(records.links, trace.Link{SpanContext: p.send, Attributes: place(tp.Partition, p.offset)})
			}
			return e.Err == nil
		})
		topics[tp.Topic] = records
		if len(c.open[tp]) == 0 {
			delete(c.open, tp)
		}
	}
	return topics
}
