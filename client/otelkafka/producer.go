package otelkafka

import (
	"context"
	"errors"
	"slices"

	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// Producer is the option that traces and measures a producer on cl. Each record gets a span, and its context in the headers.
//
// The parent is the span in the ctx of Send or Submit. Without one, a forwarded record stays in the trace that its headers name.
func Producer(cl *client.Client, opts ...Option) producer.Option {
	in := newInstruments(cl, opts)
	return producer.Intercept(&sending{instruments: in, fields: in.Propagator.Fields(), sends: seriesCache{operation: send}})
}

// sending is the interceptor. It is also the key of its sendContext in a context.
type sending struct {
	*instruments
	fields []string // the headers that the propagator writes
	sends  seriesCache
}

// sendContext passes a step from OnSend to OnEnd. It saves the second allocation of context.WithValue.
type sendContext struct {
	context.Context
	step
	of  *series // without a broker
	key *sending
}

func (c *sendContext) Value(key any) any {
	if key == any(c.key) {
		return c
	}
	return c.Context.Value(key)
}

func (p *sending) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	ctx = p.parent(ctx, r)
	of := p.sends.get(r.Topic, "", server{})
	ctx, s := p.begin(ctx, of, of.start)
	if s.span.IsRecording() {
		p.content(s, r.Key, r.Value)
	}
	p.inject(ctx, r)
	return &sendContext{ctx, s, of, p}, nil
}

// SaveContext implements journal.ContextSaver. The outbox's sender later calls OnSend without a span, so that continues
// the trace of the headers.
func (p *sending) SaveContext(ctx context.Context, r *producer.Record) { p.inject(p.parent(ctx, r), r) }

// parent returns ctx if it has a span, and otherwise adds the context of the record's headers.
func (p *sending) parent(ctx context.Context, r *producer.Record) context.Context {
	if trace.SpanContextFromContext(ctx).IsValid() {
		return ctx
	}
	return p.Propagator.Extract(ctx, (*carrier)(&r.Headers))
}

func (p *sending) inject(ctx context.Context, r *producer.Record) {
	r.Headers = p.withoutContext(r.Headers)
	p.Propagator.Inject(ctx, (*carrier)(&r.Headers))
}

// withoutContext copies headers, which may come from a consumed record, and drops the trace context that they carry.
func (p *sending) withoutContext(headers producer.Headers) producer.Headers {
	if len(headers) == 0 {
		return headers[:0:0]
	}
	own := make(producer.Headers, 0, len(headers)+1) // most propagators write one header
	for _, h := range headers {
		if !slices.Contains(p.fields, h.Key) {
			own = append(own, h)
		}
	}
	return own
}

func (p *sending) OnEnd(ctx context.Context, _ *producer.Record, ack producer.Ack, err error) {
	c := ctx.Value(p).(*sendContext)
	of, sent := c.of, wasSent(err)
	if sent { // a later interceptor may have changed the topic, and the series keeps the span's
		of = p.sends.get(of.topic, "", p.leader(ack.Topic, ack.Partition))
	}
	if c.span.IsRecording() {
		c.span.SetAttributes(place(ack.Partition, ack.Offset)...)
		c.span.SetAttributes(of.server...)
	}
	attributes := p.end(ctx, c.step, of, p.operations, err)
	if sent {
		p.sent.Add(ctx, 1, attributes...)
	}
}

// wasSent reports whether the producer tried to send a record that ended with err. The semantic conventions count only
// such records.
func wasSent(err error) bool {
	if err == nil || errors.Is(err, producer.ErrOutcomeUnknown) {
		return true
	}
	op, ok := errors.AsType[*client.OpError](err)
	return ok && op.Op == "Produce" && op.Attempts > 0
}

// carrier lets a propagator read and write headers.
type carrier producer.Headers

func (c *carrier) Get(key string) string { return string(producer.Headers(*c).Get(key)) }

// Set appends, because inject has copied the headers and removed the old ones.
func (c *carrier) Set(key, value string) {
	*c = append(*c, producer.Header{Key: key, Value: []byte(value)})
}

func (c *carrier) Keys() (all []string) {
	for _, h := range *c {
		all = append(all, h.Key)
	}
	return all
}
