package clients

import (
	"context"
	"errors"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// kafkaGo has no idempotent producer, so its figures are for a weaker guarantee.
type kafkaGo struct{}

type kafkaGoProducer struct {
	w      *kafka.Writer
	acks   *work.Acks
	queued []kafka.Message // a call for 200 records is much cheaper than 200 calls
	sent   int
}

func (kafkaGo) Producer(j work.Job, acks *work.Acks) (work.Producer, error) {
	codecs := map[string]kafka.Compression{"lz4": kafka.Lz4, "zstd": kafka.Zstd, "snappy": kafka.Snappy}
	w := &kafka.Writer{
		Addr: kafka.TCP(j.Addr), Transport: &kafka.Transport{TLS: j.TLS()}, Topic: j.Output,
		RequiredAcks: kafka.RequireAll, Async: j.Kind != work.Send,
		BatchTimeout: max(j.Linger, time.Millisecond), // also with Defaults: its own would make each Send take a second
		Compression:  codecs[j.Codec],
		Completion:   func(batch []kafka.Message, err error) { acks.Add(len(batch), err) },
	}
	if !j.Defaults && j.Kind == work.Produce { // a batch allocates room for BatchSize records, however few come
		w.BatchSize, w.BatchBytes = min(10_000, work.InFlight/j.Partitions, 1_000_000/j.Size), 1_000_000
	}
	if j.Keys != "" {
		w.Balancer = &kafka.Hash{}
	}
	perCall := 200
	if j.Kind == work.Latency {
		perCall = 1
	}
	return &kafkaGoProducer{w: w, acks: acks, queued: make([]kafka.Message, 0, perCall)}, nil
}

func (p *kafkaGoProducer) Submit(key, value []byte) error {
	p.queued = append(p.queued, kafka.Message{Key: key, Value: value})
	if len(p.queued) < cap(p.queued) {
		return nil
	}
	return p.Flush()
}

func (p *kafkaGoProducer) Flush() error {
	p.sent += len(p.queued)
	if err := p.acks.Await(p.sent - work.InFlight); err != nil { // the writer has no limit of its own
		return err
	}
	err := p.w.WriteMessages(context.Background(), p.queued...)
	p.queued = p.queued[:0]
	return err
}

func (p *kafkaGoProducer) Send(key, value []byte) error {
	return p.w.WriteMessages(context.Background(), kafka.Message{Key: key, Value: value})
}

// Consume has one reader in a group, and otherwise a reader for each partition.
func (kafkaGo) Consume(ctx context.Context, j work.Job, handle work.Handler) error {
	cfg := kafka.ReaderConfig{
		Brokers: []string{j.Addr}, Dialer: &kafka.Dialer{TLS: j.TLS()}, Topic: j.Input, StartOffset: kafka.FirstOffset,
		MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 500 * time.Millisecond, QueueCapacity: 1000,
	}
	readers := j.Partitions
	if j.Group != "" {
		readers = 1
		cfg.GroupID = j.Group
		cfg.CommitInterval = time.Second
	}
	failed := make(chan error, readers)
	for cfg.Partition = range readers {
		r := kafka.NewReader(cfg)
		go func() { // ends with the process
			for {
				m, err := r.ReadMessage(ctx)
				if err != nil {
					failed <- err
					return
				}
				handle(int32(m.Partition), m.Offset, m.Key, m.Value)
			}
		}()
	}
	return <-failed
}

func (kafkaGo) Pipeline(context.Context, work.Job, *work.Progress) error {
	return errors.New("kafka-go has no transactions")
}
