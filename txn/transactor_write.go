package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// This file has the methods of a transactor that make transactions.

func (t *transactor) Transact(ctx context.Context, topics []string, records iter.Seq2[*producer.Record, *producer.Ack],
	group string, offsets groupOffsets, owner func() (groupmember.Generation, error)) (again bool, err error) {
	noneLarge := func(yield func(*producer.Record, *producer.Ack, bool) bool) {
		records(func(r *producer.Record, ack *producer.Ack) bool { return yield(r, ack, false) })
	}
	_, again, err = t.Write(ctx, topics, noneLarge, group, offsets, owner)
	return again && !seam.IsRejection(err), err // its caller does not leave the record out
}

func (t *transactor) Write(ctx context.Context, topics []string, records outputRecords, group string,
	offsets groupOffsets, owner func() (groupmember.Generation, error)) (took timing, again bool, err error) {
	s := t.s
	err = t.awaitTopics(ctx, topics)
	if err == nil {
		took, err = t.attempt(ctx, topics, records, group, offsets, owner)
	}

	switch {
	case err == nil:
		t.Idle(group)
		return took, false, nil
	case Class(err) != Abortable || ctx.Err() != nil:
		return took, false, err
	case seam.IsRejection(err): // the consumer leaves the cause out of its next transaction, so a backoff would gain nothing
		return took, true, err
	case refusesList(err, offsets): // the consumer lowers the size of its lists
	case len(topics) > 0 && (isPermanent(err) || errors.Is(err, errRejected)): // offsets alone wait, as those of a consumer do
		s.logPermanent(err)
		return took, false, err
	}
	a := t.abortsOf(group)
	a.count++
	a.work.Waiting(err)
	s.backOff(ctx, a.count, &a.rand)
	return took, true, err
}

// refusesList reports whether err may be about the size of a list of SetAside.
func refusesList(err error, offsets groupOffsets) bool {
	for _, o := range offsets {
		if aside.IsList(o.Metadata) {
			return errors.Is(err, errcode.OffsetMetadataTooLarge)
		}
	}
	return false
}

// awaitTopics waits for the metadata of the records' topics. Inside a transaction, a missing topic would block the
// readers of the others, and the timeout might end the session before transaction.version 2.
func (t *transactor) awaitTopics(ctx context.Context, topics []string) error {
	for _, topic := range topics {
		if _, err := t.s.p.Partitions(ctx, topic); err != nil {
			return cmp.Or(t.s.overErr(t.op), t.s.fail(t.op, Abortable, err))
		}
	}
	return nil
}

// take waits until the transaction of the other group has ended.
func (t *transactor) take(ctx context.Context) (release func(), err error) {
	select {
	case t.inUse <- struct{}{}:
		return func() { <-t.inUse }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// slowWriting is the time from which fewer requests save more than is gained by sending while records are submitted.
const slowWriting = time.Second

// attempt makes one transaction, and aborts it after an error of class Abortable.
func (t *transactor) attempt(ctx context.Context, topics []string, records outputRecords, group string, offsets groupOffsets,
	owner func() (groupmember.Generation, error)) (timing, error) {
	release, err := t.take(ctx)
	if err != nil {
		return timing{}, err
	}
	defer release()
	source := func() (string, groupmember.Generation, groupOffsets, error) {
		generation, err := owner()
		return group, generation, offsets, err
	}
	lost := func() error {
		_, err := owner()
		return err
	}
	if err := lost(); err != nil {
		return timing{}, err
	}

	tx, err := t.s.begin(ctx, byTransform)
	if err != nil {
		return timing{}, err
	}
	t.last.Store(tx)
	if t.wrote >= slowWriting {
		defer t.requests.FillBatches()()
	}
	tx.addOffsets = func(ctx context.Context, tx *Tx) error { return tx.sendFenced(ctx, source, lost) }
	err = t.submit(ctx, tx, records, storeAck)
	if err == nil {
		err = tx.commitUntilKnown(ctx, &t.abortsOf(group).rand)
	}
	if Class(err) != Abortable {
		took := t.timingOf(tx)
		if len(topics) > 0 {
			t.wrote = took.Writing
		}
		return took, err
	}

	err = worst(err, tx.Abort(ctx))
	if ctx.Err() == nil {
		t.s.logAbort(group, err)
	}
	return timing{}, err
}

// timingOf returns the timing of a transaction that has just been committed.
func (t *transactor) timingOf(tx *Tx) timing {
	t.s.mu.Lock()
	defer t.s.mu.Unlock()
	flushed := cmp.Or(tx.size.flushed, tx.size.began)
	return timing{Writing: flushed.Sub(tx.size.began), Ending: time.Since(flushed), Throttle: t.p.TakeThrottle(),
		Payload: tx.size.bytes.Load(), Rounds: t.requests.Rounds(), Growth: t.s.byteLimit.growth}
}

func (t *transactor) Try(ctx context.Context, records outputRecords) (accepted map[int]bool, named map[int]error, err error) {
	release, err := t.take(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer release()
	tx, err := t.s.begin(ctx, byTransform)
	if err != nil {
		return nil, nil, err
	}

	results := &trialResults{accepted: map[int]bool{}, named: map[int]error{}}
	err = t.submit(ctx, tx, records, results.next)
	flushErr := t.s.p.FlushWait(ctx) // also after an error, for the results of the records that are in flight
	err = cmp.Or(tx.Err(), err, flushErr)
	if abortErr := tx.Abort(ctx); abortErr != nil {
		err = abortErr
	}
	accepted, named = results.take()
	return accepted, named, err
}

// trialResults collects the results of the records of Try. If its ctx ends, some come after it has returned.
type trialResults struct {
	records int

	mu       sync.Mutex
	accepted map[int]bool // nil after take
	named    map[int]error
}

// next returns the callback of the next record.
func (r *trialResults) next(*producer.Ack) func(producer.Ack, error) {
	i := r.records
	r.records++
	return func(_ producer.Ack, err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		switch {
		case r.accepted == nil:
		case err == nil:
			r.accepted[i] = true
		case namesRecord(err):
			r.named[i] = err
		}
	}
}

func (r *trialResults) take() (accepted map[int]bool, named map[int]error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	accepted, r.accepted = r.accepted, nil
	return accepted, r.named
}

// namesRecord reports whether the error of a record's callback is a rejection of that very record.
func namesRecord(err error) bool {
	if errors.As(err, new(*Error)) || errors.As(err, new(*seam.DoomedError)) { // both have another record's code
		return false
	}
	if named, found := errors.AsType[*producer.RecordError](err); found {
		return !named.Other && seam.IsRejection(err)
	}
	// The producer splits such a batch until it has one record.
	return errors.Is(err, errcode.MessageTooLarge) || errors.Is(err, errcode.RecordListTooLarge)
}

// storeAck returns the callback for a record whose acknowledgement belongs into ack, which may be nil.
func storeAck(ack *producer.Ack) func(producer.Ack, error) {
	if ack == nil {
		return nil
	}
	return func(got producer.Ack, _ error) { *ack = got }
}

// errRejected marks a rejection that Prepare could not foresee, such as a wrong choice of the partitioner.
var errRejected = errors.New("the producer rejects output")

func (t *transactor) submit(ctx context.Context, tx *Tx, records outputRecords,
	callback func(*producer.Ack) func(producer.Ack, error)) (err error) {
	size := 0
	records(func(r *producer.Record, ack *producer.Ack, large bool) bool {
		if large {
			err = t.p.EnqueueLarge(ctx, tx.serial, r, callback(ack))
		} else {
			err = t.p.Enqueue(ctx, tx.serial, r, callback(ack))
		}

		switch {
		case err == nil:
			size += sizeOf(r)
		case errors.Is(err, seam.ErrOver) || errors.Is(err, producer.ErrBufferFull):
			err = tx.refused(t.op, err)
		default:
			err = tx.refused(t.op, fmt.Errorf("%w for topic %s: %w", errRejected, r.Topic, err))
		}
		return err == nil
	})
	tx.size.bytes.Add(int64(size))
	return err
}
