package otelkafka

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
)

// Consumer is the option that traces and measures a consumer on cl. Each call of a handler and each commit gets a span.
func Consumer(cl *client.Client, opts ...Option) consumer.Option {
	in := newInstruments(cl, opts)
	return func(cfg *consumer.Config) { in.addTo(cfg) }
}

// addTo makes the tracing state of a consumer, and adds its functions to cfg.
func (in *instruments) addTo(cfg *consumer.Config) *consuming {
	c := &consuming{
		instruments: in, of: cfg, hasRack: in.cl.Config().Rack != "", open: make(map[consumer.TopicPartition][]processed),
		polls: seriesCache{operation: poll}, calls: seriesCache{operation: process}, commits: seriesCache{operation: commit},
	}
	seam.Count(c.count)(cfg)
	cfg.Middleware = append(cfg.Middleware, c.surround)
	cfg.BatchMiddleware = append(cfg.BatchMiddleware, c.surroundBatch)
	cfg.OnCommit = append(cfg.OnCommit, c.committed)
	return c
}

// Extract returns ctx with the trace context that the sender put into a record. Consumer does that for the handlers of
// single records. Use Extract in a batch and in loops, as the parent of a span or for trace.LinkFromContext. If the
// record has no trace context, the result has no span. Of the options, only Propagator counts.
func Extract(ctx context.Context, r consumer.Record, opts ...Option) context.Context {
	headers := carrier(r.Headers)
	return newConfig(opts).Propagator.Extract(trace.ContextWithSpanContext(ctx, trace.SpanContext{}), &headers)
}

// consuming has the tracing state of one consumer.
type consuming struct {
	*instruments
	of      *consumer.Config // complete only when consumer.New has returned
	hasRack bool

	polls, calls, commits seriesCache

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

func (c *consuming) count(topic string, partition int32, records int) {
	if !c.consumed.Enabled(context.Background()) {
		return
	}
	of := c.polls.get(topic, c.group(), c.source(topic, partition))
	c.consumed.Add(context.Background(), int64(records), of.add...)
}

// source returns the address of the broker that a record came from. It is not known if the consumer may fetch from
// followers.
func (c *consuming) source(topic string, partition int32) server {
	if c.hasRack {
		return server{}
	}
	return c.leader(topic, partition)
}

var errNoReturn = errors.New("the handler did not return")

func (c *consuming) surround(next consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) (err error) {
		of := c.calls.get(r.Topic, c.group(), c.source(r.Topic, r.Partition))
		ctx, s, sent := c.beginCall(ctx, of, r.Headers)
		if s.span.IsRecording() {
			s.span.SetAttributes(of.server...)
			s.span.SetAttributes(place(r.Partition, r.Offset)...)
			c.content(s, r.Key, r.Value)
			c.remember(r.TopicPartition(), processed{r.Offset, sent, s.span.SpanContext()})
		}
		err = errNoReturn
		defer func() { c.end(ctx, s, of, c.processes, err) }()
		return next(ctx, r)
	}
}

// callStart has what the start of a span for one record puts on the heap, so that one allocation serves all.
type callStart struct {
	headers carrier
	links   [1]trace.Link
	options [3]trace.SpanStartOption // those of the series, and the link
}

// beginCall starts the span for a record with these headers. sent is the span of its sender, and may be invalid.
func (c *consuming) beginCall(ctx context.Context, of *series, headers consumer.Headers) (_ context.Context, _ step, sent trace.SpanContext) {
	outer := trace.SpanFromContext(ctx)
	nested := outer.SpanContext().IsValid()
	start := &callStart{headers: carrier(headers)}
	ctx = c.Propagator.Extract(withoutSpan(ctx, outer), &start.headers)
	sent = trace.SpanContextFromContext(ctx)
	if c.NewTraces || nested {
		ctx = trace.ContextWithSpan(ctx, outer)
	}

	options := of.start
	if sent.IsValid() {
		start.links[0].SpanContext = sent
		options = append(start.options[:0], of.start...)
		options = append(options, trace.WithLinks(start.links[:]...))
	}
	ctx, s := c.begin(ctx, of, options)
	return ctx, s, sent
}

// withoutSpan hides span, which is that of ctx, so that it is not taken for the sender of a record without a trace
// context. Most contexts have none.
func withoutSpan(ctx context.Context, span trace.Span) context.Context {
	if !span.IsRecording() && span.SpanContext().Equal(trace.SpanContext{}) {
		return ctx
	}
	return trace.ContextWithSpanContext(ctx, trace.SpanContext{})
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
		of := c.commits.get(topic, c.group(), server{})
		ctx, s := c.begin(ctx, of, append(of.start, trace.WithTimestamp(e.Began), trace.WithLinks(records.links...)))
		s.began = e.Began
		c.end(ctx, s, of, c.operations, e.Err)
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
