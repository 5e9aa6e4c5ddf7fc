package producer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/producer/internal/tally"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Submit puts a record into the buffer and returns. Later it calls done with the result, exactly once. If done is nil
// and the record fails, the producer logs a warning, and the next [Producer.Flush] and [Producer.Close] return a
// [*LostError].
//
// Submit waits if the buffer is full, or if the producer has no metadata for the topic yet. It gives up when ctx is
// done or max.block.ms has passed. If Submit returns an error, the record was not written ([ErrNotWritten]), and done
// is not called. Once Submit has returned nil, canceling ctx has no effect on the record.
//
// Callbacks run one at a time, and in record order within each partition. They must be quick. They may call Submit, but
// not [Producer.Send], [Producer.Flush] or Close.
func (p *Producer) Submit(ctx context.Context, r Record, done func(Ack, error)) error {
	return p.submit(ctx, &r, done, 0)
}

func (p *Producer) submit(ctx context.Context, r *Record, done func(Ack, error), txn uint64) error {
	return p.admit(ctx, r, &submission{done: done, txn: txn, wait: true})
}

// admit is the way of each record into the buffer.
func (p *Producer) admit(ctx context.Context, r *Record, s *submission) error {
	r, err := p.prepare(ctx, r, s)
	if err == nil {
		err = p.enqueue(ctx, r, s)
	}
	if err != nil {
		p.reject(r, s, err)
	}
	return err
}

// prepare checks ctx, and returns the record as the interceptors have changed it.
func (p *Producer) prepare(ctx context.Context, r *Record, s *submission) (*Record, error) {
	switch {
	case ctx.Err() != nil:
		return r, notWritten(fmt.Errorf("send to %s: %w", r.Topic, p.explain(context.Cause(ctx), r.Topic)))
	case len(p.cfg.Interceptors) == 0:
		return r, nil
	}
	s.x = &interceptedRecord{record: *r}
	return &s.x.record, p.intercept(ctx, s.x)
}

// reject reports a record that has failed outside a batch.
func (p *Producer) reject(r *Record, s *submission, err error) {
	if p.cfg.stopOnFailure && (!s.try || !invitesRetry(err)) {
		p.stopAt(fmt.Errorf("a record for topic %s: %w", r.Topic, err))
	}
	p.countFailed(r.Topic, 1, failedWarning, err)
	if x := s.x; x != nil {
		part, _ := x.record.Partition()
		ack := Ack{Topic: x.record.Topic, Partition: part, Offset: -1, Timestamp: x.record.Timestamp}
		p.notifyInterceptors(x, ack, err)
	}
}

// TrySubmit is like [Producer.Submit], but never waits. It returns [ErrBufferFull] if the buffer is full. It returns
// [ErrTopicPending] if the topic's metadata is not known yet; call [Producer.Warm] first to prevent that.
func (p *Producer) TrySubmit(r Record, done func(Ack, error)) error {
	return p.admit(context.Background(), &r, &submission{done: done, try: true})
}

// Send sends a record and waits until it is acknowledged. Like [Producer.Submit], it may first wait for buffer space
// and for the topic's metadata. The records of concurrent calls are sent together in the same requests.
//
// If ctx is done before the record has been sent, Send removes it from the buffer and returns [ErrNotWritten]. If ctx
// is done when the record may already have reached a broker, Send returns [ErrOutcomeUnknown]. With [StopOnFailure],
// Send never removes a record from the buffer, so it also returns ErrOutcomeUnknown for a record that is still
// buffered.
func (p *Producer) Send(ctx context.Context, r Record) (Ack, error) { return p.send(ctx, r, 0) }

func (p *Producer) send(ctx context.Context, r Record, txn uint64) (Ack, error) {
	w := p.newWaiter()
	s := submission{done: w.call, w: w, txn: txn, wait: true}
	if err := p.admit(ctx, &r, &s); err != nil {
		p.waiters.Put(w)
		return noAck(r.Topic), err
	}
	if w.await(ctx) {
		ack, err := w.ack, w.err
		w.resume()
		p.waiters.Put(w)
		return ack, err
	}
	// The waiter does not return to the pool: its batch or the withdraw call may still refer to it after Send returns.
	p.loop.withdrawAndWait(w)
	w.resume()
	if !w.withdrawn {
		return w.ack, w.err
	}
	err := gaveUp(w.outcome, r.Topic, seam.Explain(p.cl, context.Cause(ctx), w.waitedFor))
	if w.outcome != machine.NotWritten {
		s.x = nil // OnEnd runs when the batch completes
	}
	p.reject(&r, &s, err)
	return noAck(r.Topic), err
}

// SendAll sends every record of the sequence, waits for the results, and returns how many records were acknowledged.
// The error says how many failed and gives the first ten reasons. SendAll stops reading the sequence when a record
// cannot be submitted. If ctx is done before all results have arrived, acked counts only the records that were
// acknowledged by then.
func (p *Producer) SendAll(ctx context.Context, records iter.Seq[Record]) (acked int, err error) {
	return p.sendAll(ctx, records, 0)
}

func (p *Producer) sendAll(ctx context.Context, records iter.Seq[Record], txn uint64) (acked int, err error) {
	if err := context.Cause(ctx); err != nil {
		err = notWritten(fmt.Errorf("send all: %w", err))
		p.stopAt(err)
		return 0, err
	}
	var c tally.Results[Ack]
	done := c.Done // bound once, not for each record
	n := 0
	var stop error
	for r := range records {
		stop = p.submit(ctx, &r, done, txn)
		if stop != nil {
			break
		}
		n++
	}
	if flushErr := p.flush(ctx); flushErr != nil {
		return c.Result(n, errors.Join(stop, flushErr))
	}
	return c.Result(n, stop)
}

// gaveUp returns the error for a record whose ctx has ended while it waited for its result.
func gaveUp(o machine.Outcome, topic string, cause error) error {
	return failed(o, fmt.Errorf("send to %s: ctx ended: %w", topic, cause))
}

// waiter is the state of one call of Send. It is pooled together with its channel and its callback.
type waiter struct {
	p    *Producer
	call func(Ack, error) // w.complete, bound once
	done chan struct{}    // one signal

	batch     *batch // has the record; nil once its result is on the way
	entry     int    // of the record in batch
	ack       Ack
	err       error
	finished  atomic.Bool // completed or withdrawn
	returning bool        // counted in loop.returning
	withdrawn bool
	outcome   machine.Outcome
	waitedFor client.Wait // with withdrawn
}

func (p *Producer) newWaiter() *waiter {
	w, _ := p.waiters.Get().(*waiter)
	if w == nil {
		w = &waiter{p: p, done: make(chan struct{}, 1)}
		w.call = w.complete
	}
	w.batch = nil
	w.returning = false
	w.withdrawn = false
	w.err = nil
	w.finished.Store(false)
	return w
}

// complete is the record's callback. It wakes Send.
func (w *waiter) complete(a Ack, err error) {
	if w.finished.Swap(true) {
		return // withdrawn: Send has already returned
	}
	w.ack, w.err = a, err
	w.done <- struct{}{}
}

// await waits for the record's result. It returns false if ctx ends first.
func (w *waiter) await(ctx context.Context) bool {
	ended := ctx.Done()
	if ended == nil { // a select costs more
		<-w.done
		return true
	}
	select {
	case <-w.done:
		return true
	case <-ended:
		return false
	}
}

// resume tells the loop that Send is running again; see loop.holdSeals.
func (w *waiter) resume() {
	if l := w.p.loop; w.returning && l.returning.Add(-1) == 0 && l.holding.Load() {
		l.control(func() {})
	}
}

// enqueue chooses the record's partition and appends the record there.
func (p *Producer) enqueue(ctx context.Context, r *Record, s *submission) error {
	if p.stopped.Load() != nil {
		return p.refusalAfterStop()
	}
	t := p.knownTopic(r.Topic)
	if t == nil {
		var err error
		t, err = p.learnTopic(ctx, r.Topic, s.wait)
		if err != nil {
			return err
		}
	}
	s.size = maxSize(r)
	if (s.size > p.recordSize || int64(s.size) > p.cfg.BufferMemory) && !s.large {
		if err := p.checkSize(r); err != nil {
			return err
		}
	}
	for {
		pt, err := p.choosePartition(ctx, t, r, s)
		if err != nil {
			p.mem.Put(s.chunk)
			return err
		}
		res := pt.add(p, r, s)
		if res == 0 {
			return nil
		}
		if res&batchChanged != 0 {
			p.loop.notify(pt, res, s.opened, s.w != nil)
		}
		switch {
		case res&producerClosed != 0:
			return notWritten(ErrClosed)
		case res&txnClosed != 0:
			return notWritten(hooks.ErrOver)
		case res&needsMemory == 0:
			return nil
		case !s.wait:
			return p.explainFull(p.bufferFullError(s.need), r.Topic)
		}
		s.chunk, err = p.waitForMemory(ctx, s.need, r.Topic)
		if err != nil {
			return err
		}
	}
}

// waitForMemory blocks until need bytes are free, for at most max.block.ms. Meanwhile batches for idle brokers ignore
// linger.ms.
func (p *Producer) waitForMemory(ctx context.Context, need int, topic string) ([]byte, error) {
	began := time.Now()
	bounded, cancel := p.blocking(ctx, p.bufferFullError(need))
	defer cancel()
	defer p.loop.raise(&p.loop.needsMemory)()
	chunk, err := p.mem.Wait(bounded, need)
	p.meter.BlockedNanos.Add(int64(time.Since(began)))
	switch {
	case err == nil:
		return chunk, nil
	case errors.Is(err, buffer.ErrClosed), p.closed.Load():
		return nil, notWritten(ErrClosed)
	case errors.Is(err, ErrBufferFull):
		return nil, p.explainFull(err, topic)
	}
	err = p.explainFull(err, topic)
	return nil, notWritten(fmt.Errorf("%w: waited %s for %d bytes: %w", ErrBufferFull, time.Since(began).Round(time.Millisecond), need, err))
}

func (p *Producer) bufferFullError(need int) error {
	used, limit := p.mem.Used()
	return fmt.Errorf("%w: %w: records that wait for their acknowledgement take %d of %d bytes (producer.BufferMemory, buffer.memory), "+
		"and this one needs %d more (max.block.ms %s)", ErrNotWritten, ErrBufferFull, used, limit, need, p.cfg.MaxBlock)
}

// checkSize compares the exact size of a record with max.request.size and buffer.memory. It is called only if the upper
// bound exceeds one of them.
func (p *Producer) checkSize(r *Record) error {
	size := exactSize(r)
	if size > p.recordSize && p.recordSize != p.cfg.MaxRequestSize {
		return notWritten(fmt.Errorf("%w: record of %d bytes exceeds %d; ObjectStorage allows larger requests, but for a larger record "+
			"set MaxRequestSize, and max.message.bytes of the topic", ErrRecordTooLarge, size, p.recordSize))
	}
	if size > p.cfg.MaxRequestSize {
		return notWritten(fmt.Errorf("%w: record of %d bytes exceeds max.request.size %d; "+
			"raise it with producer.MaxRequestSize, and raise max.message.bytes of the topic",
			ErrRecordTooLarge, size, p.cfg.MaxRequestSize))
	}
	if int64(size) > p.cfg.BufferMemory {
		return notWritten(fmt.Errorf("%w: record of %d bytes exceeds buffer.memory %d; raise it with producer.BufferMemory",
			ErrRecordTooLarge, size, p.cfg.BufferMemory))
	}
	return nil
}

// exactSize returns the size of a batch that holds only r, header included. Kafka compares that size with
// max.request.size.
func exactSize(r *Record) int {
	var b record.Builder
	b.Reset(nil)
	return b.Size() + b.SizeOf(0, r.Key, r.Value, r.Headers.wire())
}
