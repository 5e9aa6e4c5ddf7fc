package clients

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/plugin/kotel"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

type franz struct{}

// options are franz-go's defaults, but for the codec: its default is snappy.
func (franz) options(j work.Job, more ...kgo.Opt) []kgo.Opt {
	codec := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression(),
		"zstd": kgo.ZstdCompression(), "snappy": kgo.SnappyCompression(), "gzip": kgo.GzipCompression(),
	}[j.Codec]
	opts := append(more, kgo.SeedBrokers(j.Addr), kgo.ProducerBatchCompression(codec))
	if cfg := j.TLS(); cfg != nil {
		opts = append(opts, kgo.DialTLSConfig(cfg))
	}
	if !j.Defaults {
		opts = append(opts, kgo.ProducerLinger(j.Linger), kgo.MaxBufferedRecords(work.InFlight))
	}
	if j.BatchBytes > 0 { // so long a linger that the batches get full
		opts = append(opts, kgo.ProducerBatchMaxBytes(j.BatchBytes), kgo.ProducerLinger(time.Second),
			kgo.MaxBufferedRecords(work.InFlight))
	}
	return opts
}

// tracing returns the option for kotel's spans and metrics.
func (franz) tracing(tracer *kotel.Tracer) kgo.Opt {
	return kgo.WithHooks(kotel.NewKotel(kotel.WithTracer(tracer), kotel.WithMeter(kotel.NewMeter())).Hooks()...)
}

type franzProducer struct {
	cl     *kgo.Client
	topic  string
	done   func(*kgo.Record, error)
	traced bool
}

func (f franz) Producer(j work.Job, acks *work.Acks) (work.Producer, error) {
	opts := f.options(j)
	if j.Traced {
		opts = append(opts, f.tracing(kotel.NewTracer()))
	}
	cl, err := kgo.NewClient(opts...)
	return &franzProducer{cl, j.Output, func(_ *kgo.Record, err error) { acks.Add(1, err) }, j.Traced}, err
}

func (p *franzProducer) Submit(key, value []byte) error {
	r := &kgo.Record{Topic: p.topic, Key: key, Value: value}
	if p.traced {
		r.Headers = []kgo.RecordHeader{{Key: "content-type", Value: contentType}, {Key: "type", Value: eventType}}
	}
	p.cl.Produce(context.Background(), r, p.done)
	return nil
}

func (p *franzProducer) Flush() error { return p.cl.Flush(context.Background()) }

func (p *franzProducer) Send(key, value []byte) error {
	return p.cl.ProduceSync(context.Background(), &kgo.Record{Topic: p.topic, Key: key, Value: value}).FirstErr()
}

func (f franz) Consume(ctx context.Context, j work.Job, handle work.Handler) error {
	opts := f.options(j, kgo.ConsumeTopics(j.Input))
	if j.Group != "" {
		opts = append(opts, kgo.ConsumerGroup(j.Group))
	}
	if j.Kind == work.Enrich {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if j.Pool {
		opts = append(opts, kgo.AutoCommitMarks())
	}
	process := func(r *kgo.Record) { handle(r.Partition, r.Offset, r.Key, r.Value) }
	if j.Traced {
		tracer := kotel.NewTracer()
		opts = append(opts, f.tracing(tracer))
		process = func(r *kgo.Record) {
			_, span := tracer.WithProcessSpan(r)
			handle(r.Partition, r.Offset, r.Key, r.Value)
			span.End()
		}
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	if j.Pool {
		return f.pool(ctx, cl, handle)
	}
	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		if j.ByPartition {
			f.sideBySide(fetches, process)
		} else {
			fetches.EachRecord(process)
		}
	}
}

// sideBySide gives each partition of a poll a goroutine, and waits for all of them.
func (franz) sideBySide(fetches kgo.Fetches, process func(*kgo.Record)) {
	var partitions sync.WaitGroup
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		partitions.Go(func() { p.EachRecord(process) })
	})
	partitions.Wait()
}

// pool is Ottla's pool with MarkCommitRecords. Its commits do not stop at a record that is still being handled.
func (franz) pool(ctx context.Context, cl *kgo.Client, handle work.Handler) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	records := make(chan *kgo.Record, work.PoolSize)
	defer close(records)
	for range work.PoolSize {
		workers.Go(func() {
			for r := range records {
				handle(r.Partition, r.Offset, r.Key, r.Value)
				cl.MarkCommitRecords(r)
			}
		})
	}

	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { records <- r })
	}
}

func (f franz) openPipeline(j work.Job) (*kgo.GroupTransactSession, error) {
	return kgo.NewGroupTransactSession(f.options(j, kgo.TransactionalID(j.Group), kgo.ConsumerGroup(j.Group),
		kgo.ConsumeTopics(j.Input), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
}

func (f franz) Pipeline(ctx context.Context, j work.Job, p *work.Progress) error {
	s, err := f.openPipeline(j)
	if err != nil {
		return err
	}
	var acks work.Acks
	done := func(_ *kgo.Record, err error) { acks.Add(1, err) }
	for !p.Done() {
		if err := s.Begin(); err != nil {
			return err
		}
		n := 0
		for end := time.Now().Add(work.CommitEvery); time.Now().Before(end); {
			poll, cancel := context.WithDeadline(ctx, end)
			fetches := s.PollFetches(poll)
			cancel()
			if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				return err
			}
			fetches.EachRecord(func(r *kgo.Record) {
				n++
				s.Produce(ctx, &kgo.Record{Topic: j.Output, Key: r.Key, Value: p.Transform(r.Value)}, done)
			})
		}
		committed, err := s.End(ctx, kgo.TryCommit)
		if err := errors.Join(err, acks.Await(0)); err != nil {
			return err
		}
		if committed {
			p.Committed(n)
		}
	}
	return nil
}
