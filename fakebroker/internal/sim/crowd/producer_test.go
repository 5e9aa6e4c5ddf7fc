//go:build explore

package crowd

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

func startProducer(l *life) []subject {
	cl, own := l.client()
	p, err := producer.New(cl, l.producerOptions()...)
	l.must(err)
	l.atEnd(p.Close)
	typed := producer.NewTyped(p, oneOf(names...), producer.Bytes, producer.Bytes)
	return []subject{own, producerCalls.on(p), typedProducerCalls.on(typed)}
}

func (l *life) producerOptions() []producer.Option {
	return someOf(
		producer.Linger(oneOf(0, time.Millisecond, 20*time.Millisecond)),
		producer.Compression(producer.Snappy),
		producer.BatchSize(200),
		producer.BufferMemory(32<<10),
		producer.Intercept(interceptor{l}),
	)
}

// interceptor checks that OnEnd runs once for each OnSend.
type interceptor struct{ l *life }

type onEndKey struct{}

func (i interceptor) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	ran, _ := i.l.once("OnSend of " + string(r.Key))
	return context.WithValue(ctx, onEndKey{}, ran), nil
}

func (interceptor) OnEnd(ctx context.Context, _ *producer.Record, _ producer.Ack, _ error) {
	ctx.Value(onEndKey{}).(func())()
}

var producerCalls = table[*producer.Producer]{
	plain:   "Client Config Flush Partitions Warm",
	closers: "Abandon Close Shutdown",
	calls: map[string]func(*life, *producer.Producer) error{
		"Send": func(l *life, p *producer.Producer) error {
			r := l.record()
			_, err := p.Send(l.ctx(), r)
			return l.result(r, err)
		},
		"SendAll": func(l *life, p *producer.Producer) error {
			_, err := p.SendAll(l.ctx(), l.records)
			return err
		},
		"SendEach": func(l *life, p *producer.Producer) error {
			records := slices.Collect(l.records)
			results, err := p.SendEach(l.ctx(), records)
			for i, result := range results {
				_ = l.result(records[i], result.Err)
			}
			return err
		},
		"Submit": func(l *life, p *producer.Producer) error {
			return l.submit(func(r producer.Record, done func(producer.Ack, error)) error {
				return p.Submit(l.ctx(), r, done)
			})
		},
		"TrySubmit": func(l *life, p *producer.Producer) error { return l.submit(p.TrySubmit) },
	},
}

type typedProducer = *producer.Typed[[]byte, []byte]

var typedProducerCalls = table[typedProducer]{
	plain: "Record",
	calls: map[string]func(*life, typedProducer) error{
		"Send": func(l *life, p typedProducer) error {
			r := l.record()
			_, err := p.Send(l.ctx(), r.Key, r.Value)
			return l.result(r, err)
		},
		"Submit": func(l *life, p typedProducer) error {
			return l.submit(func(r producer.Record, done func(producer.Ack, error)) error {
				return p.Submit(l.ctx(), r.Key, r.Value, done)
			})
		},
	},
}
