package clients

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

type saramaClient struct{}

func (saramaClient) config(j work.Job) *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Net.TLS.Enable, c.Net.TLS.Config = j.CA != "", j.TLS()
	c.Producer.RequiredAcks, c.Producer.Idempotent = sarama.WaitForAll, true
	c.Net.MaxOpenRequests = 1 // sarama refuses idempotence with more
	c.Producer.Return.Successes = true
	c.Producer.MaxMessageBytes = 1_000_000
	if !j.Defaults && j.Linger > 0 {
		c.Producer.Flush.Frequency, c.Producer.Flush.Bytes = j.Linger, 1_000_000
	}
	if j.Keys == "" {
		c.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	}
	c.Producer.Compression = map[string]sarama.CompressionCodec{
		"lz4": sarama.CompressionLZ4, "zstd": sarama.CompressionZSTD, "snappy": sarama.CompressionSnappy,
	}[j.Codec]
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	return c
}

// saramaProducer has one of sarama's two producers.
type saramaProducer struct {
	topic string
	async sarama.AsyncProducer
	sync  sarama.SyncProducer
}

func (s saramaClient) Producer(j work.Job, acks *work.Acks) (work.Producer, error) {
	if j.Kind == work.Send {
		p, err := sarama.NewSyncProducer([]string{j.Addr}, s.config(j))
		return &saramaProducer{topic: j.Output, sync: p}, err
	}
	return newSaramaProducer(j, s.config(j), acks)
}

func newSaramaProducer(j work.Job, cfg *sarama.Config, acks *work.Acks) (*saramaProducer, error) {
	p, err := sarama.NewAsyncProducer([]string{j.Addr}, cfg)
	if err != nil {
		return nil, err
	}
	go func() { // both end with the process
		for range p.Successes() {
			acks.Add(1, nil)
		}
	}()
	go func() {
		for err := range p.Errors() {
			acks.Add(1, err)
		}
	}()
	return &saramaProducer{topic: j.Output, async: p}, nil
}

func (p *saramaProducer) message(key, value []byte) *sarama.ProducerMessage {
	m := &sarama.ProducerMessage{Topic: p.topic, Value: sarama.ByteEncoder(value)}
	if key != nil {
		m.Key = sarama.ByteEncoder(key)
	}
	return m
}

func (p *saramaProducer) Submit(key, value []byte) error {
	p.async.Input() <- p.message(key, value)
	return nil
}

// Flush has nothing to call: sarama sends when the linger is over.
func (p *saramaProducer) Flush() error { return nil }

func (p *saramaProducer) Send(key, value []byte) error {
	_, _, err := p.sync.SendMessage(p.message(key, value))
	return err
}

// saramaMember is a member of a group. Sarama calls it in a goroutine for each partition.
type saramaMember func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage)

func (saramaMember) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f saramaMember) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		f(s, m)
	}
	return nil
}

// run returns an error at the first rebalance, because no other member ever joins.
func (f saramaMember) run(ctx context.Context, j work.Job, cfg *sarama.Config) error {
	g, err := sarama.NewConsumerGroup([]string{j.Addr}, j.Group, cfg)
	if err != nil {
		return err
	}
	return errors.Join(errors.New("the session has ended"), g.Consume(ctx, []string{j.Input}, f))
}

func (s saramaClient) Consume(ctx context.Context, j work.Job, handle work.Handler) error {
	cfg := s.config(j)
	if j.Group != "" {
		return saramaMember(func(session sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
			handle(m.Partition, m.Offset, m.Key, m.Value)
			session.MarkMessage(m, "")
		}).run(ctx, j, cfg)
	}
	cfg.Consumer.Return.Errors = true
	c, err := sarama.NewConsumer([]string{j.Addr}, cfg)
	if err != nil {
		return err
	}
	failed := make(chan error, j.Partitions)
	for p := range int32(j.Partitions) {
		go func() { // ends with the process
			partition, err := c.ConsumePartition(j.Input, p, sarama.OffsetOldest)
			if err != nil {
				failed <- err
				return
			}
			go func() { failed <- <-partition.Errors() }()
			for m := range partition.Messages() {
				handle(m.Partition, m.Offset, m.Key, m.Value)
			}
		}()
	}
	return <-failed
}

// Pipeline has all partitions feed one loop, which owns the transactions.
func (s saramaClient) Pipeline(ctx context.Context, j work.Job, progress *work.Progress) error {
	cfg := s.config(j)
	cfg.Producer.Transaction.ID, cfg.Producer.Return.Successes = j.Group, false
	cfg.Consumer.IsolationLevel, cfg.Consumer.Offsets.AutoCommit.Enable = sarama.ReadCommitted, false
	var acks work.Acks
	p, err := newSaramaProducer(j, cfg, &acks)
	if err != nil {
		return err
	}
	type input struct {
		*sarama.ConsumerMessage
		session sarama.ConsumerGroupSession
	}
	inputs, failed := make(chan input, 1024), make(chan error, 1)
	member := saramaMember(func(s sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) { inputs <- input{m, s} })
	go func() { failed <- member.run(ctx, j, cfg) }()
	for !progress.Done() {
		if err := p.async.BeginTxn(); err != nil {
			return err
		}
		var in input
		n, next := 0, map[int32]int64{}
		for end := time.After(work.CommitEvery); end != nil; {
			select {
			case in = <-inputs:
				n++
				next[in.Partition] = in.Offset + 1
				p.async.Input() <- p.message(in.Key, progress.Transform(in.Value))
			case err := <-failed:
				return err
			case <-end:
				end = nil
			}
		}
		if err := errors.Join(p.commit(j, in.session, next), acks.Await(0)); err != nil {
			return err
		}
		progress.Committed(n)
	}
	return nil
}

// commit ends a transaction with the next offset of each partition that it has read.
func (p *saramaProducer) commit(j work.Job, session sarama.ConsumerGroupSession, next map[int32]int64) error {
	offsets := map[string][]*sarama.PartitionOffsetMetadata{}
	for partition, offset := range next {
		position := &sarama.PartitionOffsetMetadata{Partition: partition, Offset: offset}
		offsets[j.Input] = append(offsets[j.Input], position)
	}
	if len(next) > 0 {
		member := sarama.NewConsumerGroupMetadataFromSession(session, j.Group, nil)
		if err := p.async.AddOffsetsToTxnWithGroupMetadata(offsets, member); err != nil {
			return err
		}
	}
	return p.async.CommitTxn()
}
