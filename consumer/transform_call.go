package consumer

import (
	"context"
	"errors"
	"sync"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/producer"
)

// This file calls the handler of a transform, and brings its output past the middleware, which knows only errors. No
// lock of the engine is held.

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

// An attempt collects the output while the middleware has a record or a batch. That may call the handler any number of
// times, also from a goroutine which outlasts it. A call drops the output of its records when it begins, and sets it when
// it succeeds.
type attempt struct {
	mu      sync.Mutex
	outputs []*output.Output // one for each record; nil once the attempt has ended
	batch   batchIndex       // does not change
}

// begin returns an attempt with so many records, and the ctx in which the handler finds it.
func (t *transform) begin(ctx context.Context, records int) (context.Context, *attempt) {
	a := &attempt{outputs: make([]*output.Output, records)}
	return context.WithValue(ctx, t, a), a
}

var errForeignContext = errors.New("consumer: Transform: a middleware has called the handler with a ctx that does not " +
	"derive from its own, so the output cannot reach its record; use context.WithoutCancel to detach a call")

// attemptOf returns the attempt that a call belongs to.
func (t *transform) attemptOf(ctx context.Context) (*attempt, error) {
	a, found := ctx.Value(t).(*attempt)
	if !found {
		return nil, t.misuse(errForeignContext)
	}
	return a, nil
}

// misuse ends the transform for a mistake of the program, before the record can be committed. It is not enough to
// return the error, which a middleware or the dead-letter topic could swallow.
func (t *transform) misuse(err error) error {
	t.Fail(err)
	return err
}

// set replaces the output of one record.
func (a *attempt) set(i int, out *output.Output) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.outputs != nil {
		a.outputs[i], out = out, a.outputs[i]
	}
	claims.Discard(out)
}

func (a *attempt) end() (outputs []*output.Output) {
	a.mu.Lock()
	defer a.mu.Unlock()
	outputs, a.outputs = a.outputs, nil
	return outputs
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
		a.set(0, nil)
		out, err := direct(ctx, &r, nil)
		if err == nil {
			a.set(0, out)
		}
		return err
	})
	return func(ctx context.Context, r *Record, _ *output.Output) (*output.Output, error) {
		ctx, a := t.begin(ctx, 1)
		err := wrapped(ctx, *r)
		return a.end()[0], err
	}
}

// invoke is engine.invoke, and leaves the output of each record in its job.
func (t *transform) invoke(ctx context.Context, e *engine, u *unit, call []job) (left []Record, err error) {
	switch j := &call[0]; {
	case u.Streak != nil:
		return nil, t.runStreak(ctx, e, u.Streak, j)
	case t.each != nil:
		j.Result, err = t.each(withAttempt(ctx, j.Attempts+1), &j.Record, nil)
		return nil, err
	}

	ctx, a := t.begin(ctx, len(call))
	a.batch = indexBatch(call)
	left, err = e.invokeBatch(ctx, call)
	for i, out := range a.end() {
		call[i].Result = out
	}
	return left, err
}

// runStreak is engine.runStreak. The output of each record but the last goes straight to the claim.
func (t *transform) runStreak(ctx context.Context, e *engine, records *streak.Streak[Record], j *job) error {
	defer e.endStreak(records, j)
	tracker, next := trackerOf(j), records.Next
	spare := &output.Output{}
	for {
		r := records.Item()
		out, err := t.each(ctx, r, spare)
		if out != nil {
			_, _, out.Next = describeRecord(r)
		}
		ended := ctx.Err() != nil || e.live.Err() != nil || tracker.Ownership.Err() != nil
		failed := err != nil || t.Failed.Err() != nil
		if failed || ended || !tracker.held.FinishInStreak(out, next) {
			j.Result = out
			return err
		}
	}
}
