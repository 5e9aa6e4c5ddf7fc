package otelkafka

import (
	"context"
	"errors"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// Producer is the option that traces and measures a producer on cl. Each record gets a span, and its context in the headers.
//
// The parent is the span in the ctx of Send or Submit. Without one, a forwarded record stays in the trace that its headers name.
func Producer(cl *client.Client, opts ...Option) producer.Option {
	in := newInstruments(cl, opts)
	return producer.Intercept(&sending{in, in.Propagator.Fields()})
}

// sending is the interceptor. It is also the key of its step in a context.
type sending struct {
	*instruments
	fields []string // the headers that the propagator writes
}

func (p *sending) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		ctx = p.Propagator.Extract(ctx, (*carrier)(&r.Headers))
	}
	ctx, s := p.begin(ctx, send, r.Topic, "", time.Now())
	p.content(s, r.Key, r.Value)
	// The headers may come from a consumed record. Copy them, and drop the trace context that they carry.
	r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), func(h producer.Header) bool { return slices.Contains(p.fields, h.Key) })
	p.Propagator.Inject(ctx, (*carrier)(&r.Headers))
	return context.WithValue(ctx, p, s), nil
}

func (p *sending) OnEnd(ctx context.Context, _ *producer.Record, ack producer.Ack, err error) {
	s := ctx.Value(p).(*step)
	s.span.SetAttributes(place(ack.Partition, ack.Offset)...)
	sent := wasSent(err)
	if sent {
		s.addServer(p.leader(ack.Topic, ack.Partition))
	}
	if attributes := p.end(ctx, s, p.operations, err); sent {
		p.sent.Add(ctx, 1, attributes)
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

// Set appends, because OnSend has copied the headers and removed the old ones.
func (c *carrier) Set(key, value string) {
	*c = append(*c, producer.Header{Key: key, Value: []byte(value)})
}

func (c *carrier) Keys() (all []string) {
	for _, h := range *c {
		all = append(all, h.Key)
	}
	return all
}
