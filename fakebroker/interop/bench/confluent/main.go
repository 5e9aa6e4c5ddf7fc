// Command confluent runs the benchmark's jobs with confluent-kafka-go. It is a module of its own, because that client
// is large and needs a C compiler. The benchmark builds it.
package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

func main() {
	work.Main(func(j work.Job, m *work.Meter) error { return work.Do(confluent{}, j, m) })
	fmt.Println("This program is started by the benchmark: go run -C fakebroker/interop ./bench")
}

type confluent struct{}

// config adds the settings of the connection to c.
func config(j work.Job, c kafka.ConfigMap) *kafka.ConfigMap {
	c["bootstrap.servers"], c["socket.nagle.disable"] = j.Addr, true
	if j.CA != "" {
		c["security.protocol"], c["ssl.ca.pem"] = "ssl", j.CA
	}
	return &c
}

type producer struct {
	*kafka.Producer
	topic string
}

func (confluent) Producer(j work.Job, acks *work.Acks) (work.Producer, error) {
	return newProducer(j, acks)
}

func newProducer(j work.Job, acks *work.Acks) (*producer, error) {
	c := kafka.ConfigMap{"enable.idempotence": true, "compression.type": j.Codec, "go.delivery.report.fields": "none"}
	if !j.Defaults {
		c["linger.ms"], c["batch.size"] = int(j.Linger.Milliseconds()), 1_000_000
		c["queue.buffering.max.messages"] = work.InFlight
	}
	if j.Kind == work.Pipeline {
		c["transactional.id"] = j.Group
	}
	p, err := kafka.NewProducer(config(j, c))
	if err != nil {
		return nil, err
	}
	go func() { // ends with the process
		for e := range p.Events() {
			if m, ok := e.(*kafka.Message); ok {
				acks.Add(1, m.TopicPartition.Error)
			}
		}
	}()
	// Without this, the first record can wait a second for the topic's metadata.
	_, err = p.GetMetadata(&j.Output, false, 60_000)
	return &producer{p, j.Output}, err
}

// produce waits while the queue is full. The outcome goes to done, or without one to Events.
func (p *producer) produce(key, value []byte, done chan kafka.Event) error {
	m := &kafka.Message{Key: key, Value: value}
	m.TopicPartition = kafka.TopicPartition{Topic: &p.topic, Partition: kafka.PartitionAny}
	for {
		err := p.Produce(m, done)
		if e, ok := err.(kafka.Error); !ok || e.Code() != kafka.ErrQueueFull {
			return err
		}
		time.Sleep(500 * time.Microsecond)
	}
}

func (p *producer) Submit(key, value []byte) error { return p.produce(key, value, nil) }

// Flush leaves the last records to the linger. The library's Flush polls, which would add to its CPU time.
func (p *producer) Flush() error { return nil }

func (p *producer) Send(key, value []byte) error {
	done := make(chan kafka.Event, 1)
	if err := p.produce(key, value, done); err != nil {
		return err
	}
	return (<-done).(*kafka.Message).TopicPartition.Error
}

func newConsumer(j work.Job) (*kafka.Consumer, error) {
	cfg := kafka.ConfigMap{
		"group.id": j.Group, "auto.offset.reset": "earliest", "enable.auto.commit": j.Kind == work.Consume,
		"fetch.queue.backoff.ms": 10, // by default it pauses for a second when its queue is full
	}
	if j.Group == "" {
		cfg["group.id"], cfg["enable.auto.commit"] = "unused", false
	}
	c, err := kafka.NewConsumer(config(j, cfg))
	if err != nil {
		return nil, err
	}
	if j.Group != "" {
		return c, c.Subscribe(j.Input, nil)
	}
	all := make([]kafka.TopicPartition, j.Partitions)
	for p := range all {
		all[p] = kafka.TopicPartition{Topic: &j.Input, Partition: int32(p), Offset: 0}
	}
	return c, c.Assign(all)
}

// poll returns the next record, or nil if none comes within wait.
func poll(c *kafka.Consumer, wait time.Duration) (*kafka.Message, error) {
	switch e := c.Poll(max(1, int(wait.Milliseconds()))).(type) {
	case *kafka.Message:
		return e, e.TopicPartition.Error
	case kafka.Error:
		if e.IsFatal() {
			return nil, e
		}
	}
	return nil, nil
}

func (confluent) Consume(_ context.Context, j work.Job, handle work.Handler) error {
	c, err := newConsumer(j)
	for err == nil {
		var m *kafka.Message
		m, err = poll(c, 100*time.Millisecond)
		if m != nil && err == nil {
			handle(m.TopicPartition.Partition, int64(m.TopicPartition.Offset), m.Key, m.Value)
		}
	}
	return err
}

func (confluent) Pipeline(ctx context.Context, j work.Job, progress *work.Progress) error {
	var acks work.Acks
	p, err := newProducer(j, &acks)
	if err != nil {
		return err
	}
	if err := p.InitTransactions(ctx); err != nil {
		return err
	}
	c, err := newConsumer(j) // it reads committed records by default
	for err == nil && !progress.Done() {
		err = errors.Join(p.transact(ctx, c, progress), acks.Await(0))
	}
	return err
}

// transact runs one transaction.
func (p *producer) transact(ctx context.Context, c *kafka.Consumer, progress *work.Progress) error {
	if err := p.BeginTransaction(); err != nil {
		return err
	}
	n, last := 0, map[int32]kafka.TopicPartition{}
	for left, end := work.CommitEvery, time.Now().Add(work.CommitEvery); left > 0; left = time.Until(end) {
		m, err := poll(c, left)
		if m != nil && err == nil {
			n++
			last[m.TopicPartition.Partition] = m.TopicPartition
			err = p.Submit(m.Key, progress.Transform(m.Value))
		}
		if err != nil {
			return err
		}
	}
	if n > 0 {
		var next []kafka.TopicPartition
		for _, position := range last {
			position.Offset++
			next = append(next, position)
		}
		member, err := c.GetConsumerGroupMetadata()
		if err != nil {
			return err
		}
		if err := p.SendOffsetsToTransaction(ctx, next, member); err != nil {
			return err
		}
	}
	if err := p.CommitTransaction(ctx); err != nil {
		return err
	}
	progress.Committed(n)
	return nil
}
