package txn

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/internal/writing"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Send writes all records or none, and waits for the commit. Once it has returned, you may reuse the records and their
// byte slices. Its result is one of these:
//
//	nil                          all records are committed
//	producer.ErrNotWritten       none is committed, or ever will be; sending them again is safe
//	producer.ErrOutcomeUnknown   all or none are committed; the error also matches this package's ErrOutcomeUnknown
//
// A bad record, a missing topic, a missing ACL or a canceled ctx fails only its own call. If a call begins after another
// has returned, its records come after those of the other in each partition.
//
// Send retries temporary failures until ctx is done, or delivery.timeout.ms (2 minutes) has passed. Before that, it waits
// up to max.block.ms (60 s) for its topics, and for buffer space. If ctx is done while the records are in a transaction,
// Send waits up to 100 ms more for its end, and may still return nil.
func (w *Writer) Send(ctx context.Context, records ...producer.Record) error {
	c := &writerCall{result: make(chan writing.Result, 1)}
	c.Owner = c
	out, cause := w.send(ctx, c, records)
	err := w.sendError(out, cause)
	w.checks.finish(c, records, err)
	return err
}

// writerCall is one call of Send.
type writerCall struct {
	writing.Call
	records []producer.Record           // as the interceptors have changed them; copies from Join on
	ends    []func(producer.Ack, error) // of the interceptors, for each record that they have seen
	acks    []producer.Ack              // set with the commit, if there are interceptors
	result  chan writing.Result         // capacity 1: each Join has one result
}

func (w *Writer) send(ctx context.Context, c *writerCall, records []producer.Record) (writing.Outcome, error) {
	if err := w.checks.admit(ctx, c, records); err != nil {
		return writing.NotWritten, err
	}
	defer w.checks.room.release(c.Bytes)
	if len(records) == 0 {
		return writing.Committed, nil
	}

	ctx, cancel := context.WithTimeoutCause(ctx, w.cfg.Producer.DeliveryTimeout, producer.ErrDeliveryTimeout)
	defer cancel()
	for whyNot := w.whyNoLeader; ; whyNot = w.whyUnavailable { // the first round needs no lock
		if err := w.awaitTargets(ctx, c.Targets, whyNot); err != nil {
			return writing.NotWritten, err
		}
		if !w.join(c) {
			return writing.NotWritten, errWriterClosed
		}
		if r := w.await(ctx, c); r.Outcome != writing.Returned {
			return r.Outcome, r.Err
		}
		if err := w.checks.awaitTopics(ctx, c.records); err != nil {
			return writing.NotWritten, err
		}
	}
}

func (w *Writer) whyNoLeader(to writing.Target) error {
	if !w.checks.lacksLeader(to) {
		return nil
	}
	return &client.OpError{Op: "Produce", Topic: to.Topic, Partition: to.Partition, Err: errcode.LeaderNotAvailable}
}

func (w *Writer) whyUnavailable(to writing.Target) error {
	w.mu.Lock()
	stall := w.m.Stall(to.Topic)
	w.mu.Unlock()
	return cmp.Or(stall, w.whyNoLeader(to))
}

// awaitTargets waits until the partitions can take records. Inside a transaction, that wait would hold up all other calls.
func (w *Writer) awaitTargets(ctx context.Context, targets []writing.Target, whyNot func(writing.Target) error) error {
	for _, to := range targets {
		for why := whyNot(to); why != nil; why = whyNot(to) {
			w.step(func() { w.m.Unavailable(time.Now(), to, why) })
			w.cl.RefreshMetadata()
			select {
			case <-time.After(watchEvery):
			case <-w.checks.open.Done():
				return errWriterClosed
			case <-ctx.Done():
				return fmt.Errorf("%w; the last attempt said: %w", context.Cause(ctx), why)
			}
		}
	}
	return nil
}

func (w *Writer) join(c *writerCall) (joined bool) {
	w.step(func() {
		joined = !w.closing
		if joined {
			w.m.Join(time.Now(), &c.Call)
		}
	})
	return joined
}

// cancelGrace is how long a canceled call waits for the transaction that has its records. A healthy transaction ends
// sooner, so a client that hangs up causes neither an abort nor an unknown outcome.
const cancelGrace = 100 * time.Millisecond

// await returns the result of a call that has joined.
func (w *Writer) await(ctx context.Context, c *writerCall) (r writing.Result) {
	select {
	case r = <-c.result:
		return r
	case <-ctx.Done():
	}

	w.step(func() { w.m.Cancel(time.Now(), &c.Call) })
	cause := w.explain(ctx)
	select {
	case r = <-c.result:
	case <-time.After(cancelGrace):
		w.step(func() { w.m.Leave(time.Now(), &c.Call, isStalled(cause)) })
		r = <-c.result // at once, or when the transaction has seen that its ctx is done
	}
	if r.Outcome == writing.Returned {
		r.Outcome = writing.NotWritten
	}
	if r.Err == nil {
		r.Err = cause
	}
	return r
}
