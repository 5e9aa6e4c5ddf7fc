package producer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// txn.Session.Transform keeps a record from the call of its handler until a commit, and submits it again after an abort.
// So it takes the steps of Submit one by one: Intercept and Check once, and Enqueue for each transaction. txn.Writer
// does the same.

// Intercept returns what the interceptors make of r. end passes them its outcome, and is nil if there are none.
func (t *transactional) Intercept(ctx context.Context, r *Record) (_ *Record, end func(Ack, error), err error) {
	if len(t.cfg.Interceptors) == 0 {
		return r, nil, nil
	}
	x := &interceptedRecord{record: cloneRecord(*r)} // it waits for OnEnd, and must not keep a fetch response alive
	end = func(ack Ack, err error) {
		if err != nil {
			ack = noAck(x.record.Topic)
		}
		t.notifyInterceptors(x, ack, err)
	}
	return &x.record, end, t.intercept(ctx, x)
}

func cloneRecord(r Record) Record {
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i].Value = bytes.Clone(h.Value)
	}
	return r
}

// Check returns an error if no retry could make Enqueue take r. It waits, briefly, only for a partition that r names and
// the metadata lacks.
func (t *transactional) Check(ctx context.Context, r *Record) error {
	known := t.knownTopic(r.Topic)
	switch {
	case known != nil:
	case r.Topic == "":
		return notWritten(errNoTopic)
	case !wire.ValidTopicName(r.Topic):
		return notWritten(fmt.Errorf("%w: %.300q is not a legal topic name: up to 249 of [a-zA-Z0-9._-]",
			errcode.InvalidTopicException, r.Topic))
	}
	if size := maxSize(r); size > t.recordSize || int64(size) > t.cfg.BufferMemory {
		if err := t.checkSize(r); err != nil {
			return fmt.Errorf("topic %s: %w", r.Topic, err)
		}
	}

	at, named := r.Partition()
	exists := known != nil && at >= 0 && at < known.view.Load().Partitions
	if !named || exists {
		return nil
	}
	return t.checkPartition(ctx, r.Topic, at)
}

// CheckCopy is Check for a copy of a record that Kafka has accepted, such as a dead letter. The producer's limit is meant
// for the program's own records, so a larger copy is no error: large says that it needs EnqueueLarge.
func (t *transactional) CheckCopy(ctx context.Context, r *Record) (large bool, err error) {
	err = t.Check(ctx, r)
	if !errors.Is(err, ErrRecordTooLarge) {
		return false, err
	}
	if size := record.HeaderSize + maxSize(r); int64(size) > t.cfg.BufferMemory {
		return false, notWritten(fmt.Errorf("%w: record of %d bytes for topic %s exceeds buffer.memory %d; raise it with "+
			"txn.Producer(producer.BufferMemory)", ErrRecordTooLarge, size, r.Topic, t.cfg.BufferMemory))
	}
	return true, nil
}

// checkPartition fails only if fresh metadata lacks the partition. An outage must not make a record look wrong.
func (p *Producer) checkPartition(ctx context.Context, name string, at int32) error {
	ctx, cancel := context.WithTimeout(ctx, min(staleWait, p.cfg.MaxBlock/2))
	defer cancel()
	t, err := p.currentTopic(ctx, name)
	if err != nil {
		return nil
	}
	p.awaitPartition(ctx, t, at)
	if ctx.Err() != nil {
		t.lackedAt.Store(nil)
		return nil
	}
	if view := t.view.Load(); at < 0 || at >= view.Partitions {
		return p.noSuchPartition(view, at, true)
	}
	return nil
}

// Place returns the partition of a record that Check has accepted, or partition.Sticky if any will do. It waits for the
// topic.
func (t *transactional) Place(ctx context.Context, r *Record) (int32, error) {
	known, err := t.currentTopic(ctx, r.Topic)
	if err != nil {
		return 0, err
	}
	at, named := r.Partition()
	if !named {
		at = t.cfg.Partitioner.Partition(known.view.Load(), r.Key, r.Value)
		if at == partition.Sticky {
			return at, nil
		}
	}
	if at >= known.view.Load().Partitions { // it may be new
		t.awaitPartition(ctx, known, at)
	}
	if view := known.view.Load(); at < 0 || at >= view.Partitions {
		return 0, t.noSuchPartition(view, at, named)
	}
	return at, nil
}

// Enqueue is Submit without the interceptors.
func (t *transactional) Enqueue(ctx context.Context, txn uint64, r *Record, done func(Ack, error)) error {
	return t.enqueue(ctx, r, &submission{done: done, txn: txn, wait: true})
}

// EnqueueLarge is Enqueue for a record whose size only its topic limits. It compresses the record, which may have come in
// a compressed batch. Every service that supports a codec supports gzip.
func (t *transactional) EnqueueLarge(ctx context.Context, txn uint64, r *Record, done func(Ack, error)) error {
	return t.enqueue(ctx, r, &submission{done: done, txn: txn, wait: true, large: true})
}

// CountFailed counts and logs n records that the owner has given up; see Hooks.Resends.
func (t *transactional) CountFailed(topic string, n int, err error) {
	t.countFailed(topic, n, failedWarning, err)
}

// Waits returns what the producer's records wait for, without the delay of the client's list.
func (t *transactional) Waits() []client.Wait { return t.waits() }

// TakeThrottle returns the longest throttle time of the responses since its last call.
func (t *transactional) TakeThrottle() time.Duration { return time.Duration(t.throttle.Swap(0)) }
