package consumer

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/producer"
)

// This file calls the handler of a transform. No lock of the engine is held.

// prepare copies the records that a call has returned. It fails if the producer would reject one of them, so that no
// transaction has to. ctx is that of the call, in which interceptors find its span. It reuses out, unless that is nil.
func (t *transform) prepare(ctx context.Context, records []producer.Record, out *output.Output) (*output.Output, error) {
	if len(records) == 0 {
		return nil, nil
	}
	if out == nil {
		out = &output.Output{}
	}

	out.Reset()
	for i := range records {
		r, end, err := t.Session.Prepare(ctx, &records[i])
		if err != nil {
			claims.Discard(out)
			return nil, err
		}
		out.Add(r)
		if end != nil {
			observers := out.Observed()
			observers.Ends = append(observers.Ends, end)
			observers.Acks = append(observers.Acks, producer.Ack{})
		}
	}
	return out, nil
}

// An outputCall returns the output of a record. It may return spare, which may be nil.
type outputCall func(ctx context.Context, r *Record, spare *output.Output) (*output.Output, error)

// wrapEach returns transform.each for a handler.
func (t *transform) wrapEach(c *Consumer, handle transformEach) outputCall {
	direct := func(ctx context.Context, r *Record, spare *output.Output) (*output.Output, error) {
		records, err := handle(ctx, *r)
		if err != nil {
			return nil, err
		}
		return t.prepare(ctx, records, spare)
	}
	if len(c.cfg.Middleware) == 0 {
		return direct
	}

	wrapped := c.wrap(func(ctx context.Context, r Record) error {
		a, err := t.attemptOf(ctx)
		if err != nil {
			return err
		}
		defer a.callEnded(ctx, a.callBegins(), 0)
		out, err := direct(ctx, &r, nil)
		if err == nil {
			a.set(0, out, nil)
		}
		return err
	})
	return func(ctx context.Context, r *Record, _ *output.Output) (*output.Output, error) {
		ctx, a := t.begin(ctx, 1)
		err := wrapped(ctx, *r)
		return a.end()[0].out, err
	}
}

// invokeTransform is invoke, and leaves the output of each record in its job.
func (w *worker) invokeTransform(ctx context.Context) (left []Record, err error) {
	t, call := w.e.transform, w.call
	if j := &call[0]; t.each != nil {
		j.Result, err = t.each(withAttempt(ctx, j.Attempts+1), &j.Record, nil)
		return nil, err
	}

	batch := batchOf(call)
	ctx, a := t.begin(ctx, len(batch))
	a.batch = indexBatch(batch)
	err = w.callBatch(ctx, batch)

	outputs, rejected := make([]any, len(batch)), BatchErrors{}
	for i, result := range a.end() {
		outputs[i] = result.out
		if result.rejected != nil {
			rejected[i] = result.rejected
		}
	}
	for i := range call {
		j := &call[i]
		j.Result = outputs[0]
		if j.Streak != nil {
			j.Result = outputs[:j.Len()]
		}
		outputs = outputs[j.Len():]
	}
	return batch, withRejected(err, rejected, len(batch))
}
