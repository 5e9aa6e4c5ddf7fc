package clients

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

type ottla struct{}

func (ottla) connect(j work.Job) (*client.Client, error) {
	if cfg := j.TLS(); cfg != nil {
		return client.New(client.Seeds(j.Addr), client.TLS(cfg))
	}
	return client.New(client.Seeds(j.Addr), client.MemoryBudget(j.Budget))
}

func (ottla) batching(j work.Job) []producer.Option {
	return []producer.Option{
		producer.Linger(j.Linger), producer.Compression(producer.Codec(j.Codec)), producer.BatchSize(500_000),
	}
}

type ottlaProducer struct {
	p        *producer.Producer
	topic    string
	acks     *work.Acks
	done     func(producer.Ack, error)
	sent     int
	defaults bool
	traced   bool
}

func (o ottla) Producer(j work.Job, acks *work.Acks) (work.Producer, error) {
	cl, err := o.connect(j)
	if err != nil {
		return nil, err
	}
	var opts []producer.Option
	if !j.Defaults { // the buffer has room for 100,000 records of 100 bytes, and for an open batch of each partition
		opts = append(o.batching(j), producer.BufferMemory(int64(10<<20+j.Partitions*16<<10)))
	}
	if j.Traced {
		opts = append(opts, otelkafka.Producer(cl))
	}
	p, err := producer.New(cl, opts...)
	done := func(_ producer.Ack, err error) { acks.Add(1, err) }
	return &ottlaProducer{p: p, topic: j.Output, acks: acks, done: done, defaults: j.Defaults, traced: j.Traced}, err
}

func (p *ottlaProducer) Submit(key, value []byte) error {
	p.sent++
	if p.sent%256 == 0 && !p.defaults { // the producer limits bytes, and the other clients limit records
		if err := p.acks.Await(p.sent + 256 - work.InFlight); err != nil {
			return err
		}
	}
	if p.traced {
		return p.submitWithHeaders(key, value)
	}
	return p.p.Submit(context.Background(), producer.Record{Topic: p.topic, Key: key, Value: value}, p.done)
}

func (p *ottlaProducer) submitWithHeaders(key, value []byte) error {
	headers := producer.Headers{{Key: "content-type", Value: contentType}, {Key: "type", Value: eventType}}
	return p.p.Submit(context.Background(), producer.Record{Topic: p.topic, Key: key, Value: value, Headers: headers}, p.done)
}

func (p *ottlaProducer) Flush() error { return p.p.Flush(context.Background()) }

func (p *ottlaProducer) Send(key, value []byte) error {
	_, err := p.p.Send(context.Background(), producer.Record{Topic: p.topic, Key: key, Value: value})
	return err
}

func (o ottla) Consume(ctx context.Context, j work.Job, handle work.Handler) error {
	cl, err := o.connect(j)
	if err != nil {
		return err
	}
	opts := []consumer.Option{consumer.Topics(j.Input), consumer.From(consumer.Earliest)}
	if j.Group != "" {
		opts = append(opts, consumer.Group(j.Group))
	}
	if j.Kind == work.Latency && !j.Defaults {
		opts = append(opts, consumer.LowLatency())
	}
	if j.Traced {
		opts = append(opts, otelkafka.Consumer(cl))
	}
	c, err := consumer.New(cl, opts...)
	if err != nil {
		return err
	}
	if j.Pool {
		return o.pool(ctx, c, handle)
	}
	if j.Workers {
		return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			handle(r.Partition, r.Offset, r.Key, r.Value)
			return nil
		})
	}
	for r, err := range c.Records(ctx) {
		if err != nil {
			return err
		}
		handle(r.Partition, r.Offset, r.Key, r.Value)
	}
	return ctx.Err()
}

// pool is the pool of the manual.
func (ottla) pool(ctx context.Context, c *consumer.Consumer, handle work.Handler) error {
	process := func(d consumer.Delivery) {
		defer d.Release()
		handle(d.Partition, d.Offset, d.Key, d.Value)
		d.Accept()
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	for range work.PoolSize {
		workers.Go(func() {
			for d, err := range c.Deliveries(ctx) {
				if err != nil {
					stop(err)
					return
				}
				process(d)
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

func (o ottla) openPipeline(ctx context.Context, j work.Job,
	more ...consumer.Option) (*consumer.Consumer, *txn.Session, error) {
	cl, err := o.connect(j)
	if err != nil {
		return nil, nil, err
	}
	more = append(more, consumer.Group(j.Group), consumer.Topics(j.Input), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	c, err := consumer.New(cl, more...)
	if err != nil {
		return nil, nil, err
	}
	var opts []txn.Option
	if !j.Defaults {
		opts = append(opts, txn.Producer(o.batching(j)...), txn.TransformCommitEvery(work.CommitEvery))
	}
	s, err := txn.New(ctx, cl, j.Group, opts...)
	return c, s, err
}

func (o ottla) Pipeline(ctx context.Context, j work.Job, p *work.Progress) error {
	c, s, err := o.openPipeline(ctx, j)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: j.Output, Key: r.Key, Value: p.Transform(r.Value)}, nil)
	}, txn.CommitEvery(work.CommitEvery), txn.OnCommit(func(n int) {
		p.Committed(n)
		if p.Done() {
			stop()
		}
	}))
	if p.Done() {
		return nil
	}
	return err
}

// ottlaTransform has Session.Transform in place of Pipe.
type ottlaTransform struct{ ottla }

// Pipeline stops Transform at the last call. Transform commits before it returns.
func (o ottlaTransform) Pipeline(ctx context.Context, j work.Job, p *work.Progress) error {
	c, s, err := o.openPipeline(ctx, j)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var calls atomic.Int64
	err = s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		if calls.Add(1) == int64(j.Records) {
			stop()
		}
		return []producer.Record{{Topic: j.Output, Key: r.Key, Value: p.Transform(r.Value)}}, nil
	})
	if !errors.Is(err, context.Canceled) {
		return err
	}
	p.Committed(int(calls.Load()))
	return nil
}
