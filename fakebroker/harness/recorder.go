package harness

import (
	"context"
	"errors"
	"sync"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/history"
	"github.com/ottla-kafka/ottla/producer"
)

// Recorder records in a history.Log what one process does with the clients of this module:
//
//	r := harness.Record(log, "worker-1")
//	c, err := consumer.New(cl, append(r.Consumer("billing", consumer.ReadCommitted), consumer.Topics("orders"))...)
//	err = r.Pipe(ctx, session, c, func(ctx context.Context, tx *harness.Tx, rec consumer.Record) error {
//		return tx.Submit(ctx, invoice(rec), nil)
//	})
//
// Call the methods of Process for everything else, such as Crashed. Use one Recorder for each goroutine that sends.
type Recorder struct {
	*history.Process
	// Value returns the text that identifies a record. Nil: the value itself. See history.Process.Send.
	Value func(value []byte) string

	mu     sync.Mutex
	polled map[consumer.TopicPartition]struct{} // partitions whose position may have to move back
	last   *Tx                                  // the last transaction, whose outcome may become known later
}

// Record returns a recorder for one process.
func Record(log *history.Log, process string) *Recorder {
	return &Recorder{Process: log.Process(process), polled: map[consumer.TopicPartition]struct{}{}}
}

func (r *Recorder) value(v []byte) string {
	if r.Value != nil {
		return r.Value(v)
	}
	return string(v)
}

// Submit calls p.Submit and records it.
func (r *Recorder) Submit(ctx context.Context, p *producer.Producer, rec producer.Record, done func(producer.Ack, error)) error {
	call := r.Process.Send(rec.Topic, r.value(rec.Value))
	return submitted(call, p.Submit(ctx, rec, recordResult(call, done)))
}

// Send calls p.Send and records it.
func (r *Recorder) Send(ctx context.Context, p *producer.Producer, rec producer.Record) (producer.Ack, error) {
	call := r.Process.Send(rec.Topic, r.value(rec.Value))
	ack, err := p.Send(ctx, rec)
	recordResult(call, nil)(ack, err)
	return ack, err
}

// submitted fails a call if Submit did not accept its record.
func submitted(call *history.SendCall, err error) error {
	if err != nil {
		call.Fail(err)
	}
	return err
}

// recordResult returns a callback that ends call with the producer's result, and then calls done.
func recordResult(call *history.SendCall, done func(producer.Ack, error)) func(producer.Ack, error) {
	return func(ack producer.Ack, err error) {
		switch {
		case err == nil:
			call.OK(ack.Partition, ack.Offset)
		case errors.Is(err, producer.ErrNotWritten):
			call.Fail(err)
		default:
			call.Info(err)
		}
		if done != nil {
			done(ack, err)
		}
	}
}

// Consumer returns options for one consumer. They record its records and its partitions. group is empty for a consumer
// without a group. The options set OnAssigned, OnRevoked and OnLost. If you need these yourself, put yours after them and
// call Assigned, Revoked and Lost.
func (r *Recorder) Consumer(group string, level consumer.IsolationLevel) []consumer.Option {
	opts := []consumer.Option{consumer.Isolation(level), consumer.Intercept(func(rec *consumer.Record) { r.recordDelivery(rec, level) })}
	if group == "" {
		return opts
	}
	return append(opts, consumer.Group(group),
		consumer.OnAssigned(func(_ context.Context, parts []consumer.TopicPartition) {
			var list []history.Offset
			for _, tp := range parts {
				list = append(list, history.Offset{TopicPartition: history.TopicPartition(tp), Offset: history.Unknown})
			}
			r.Assigned(group, list...)
		}),
		consumer.OnRevoked(func(_ context.Context, parts []consumer.TopicPartition) { r.Revoked(group, names(parts)...) }),
		consumer.OnLost(func(_ context.Context, parts []consumer.TopicPartition, _ error) { r.Lost(group, names(parts)...) }))
}

// recordDelivery records one record that the consumer delivers.
func (r *Recorder) recordDelivery(rec *consumer.Record, level consumer.IsolationLevel) {
	r.mu.Lock()
	r.polled[rec.TopicPartition()] = struct{}{}
	r.mu.Unlock()
	as := history.ReadCommitted
	if level == consumer.ReadUncommitted {
		as = history.ReadUncommitted
	}
	r.Poll(as, history.Read{TopicPartition: history.TopicPartition(rec.TopicPartition()), Offset: rec.Offset, Value: r.value(rec.Value)})
}

// rewound records that the consumer's positions go back.
func (r *Recorder) rewound() {
	r.mu.Lock()
	var parts []history.Offset
	for tp := range r.polled {
		parts = append(parts, history.Offset{TopicPartition: history.TopicPartition(tp), Offset: history.Unknown})
	}
	clear(r.polled)
	r.mu.Unlock()
	if parts != nil {
		r.Moved(parts...)
	}
}

func names(parts []consumer.TopicPartition) []history.TopicPartition {
	var list []history.TopicPartition
	for _, tp := range parts {
		list = append(list, history.TopicPartition(tp))
	}
	return list
}
