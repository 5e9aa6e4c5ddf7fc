package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/producer"
)

// This file is the consumer's side of txn.Session.Transform, which is Run with a handler that returns records. The
// engine passes those to the claim of their input, and package claims commits both in transactions.

type (
	transformEach  = func(context.Context, Record) ([]producer.Record, error)
	transformBatch = func(context.Context, []Record) ([][]producer.Record, error)
)

// transform is the part of a plan that Run lacks. None of its methods names the engine or a job, for the reason given
// at newEngine.
type transform struct {
	*claims.Transform
	// each is the handler of single records, inside the middleware. It is nil for batches.
	each outputCall
}

// runTransform implements seam.Transform. handle is a transformEach or a transformBatch.
func runTransform(ctx context.Context, c *Consumer, session claims.Transactor, handle any, opts []RunOption) error {
	shared, end := claims.NewTransform(c.cl, session)
	defer end()
	t := &transform{Transform: shared}
	p := plan{run: new(DefaultRunOptions()), transform: t}

	var err error
	switch handle := handle.(type) {
	case transformEach:
		err = c.applyRunOptions(ctx, p.run, opts)
		t.each = t.wrapEach(c, handle)
	case transformBatch:
		err = c.applyBatchOptions(ctx, p.run, opts)
		p.batch = c.wrapBatch(t.collectBatch(handle))
	}
	if err != nil {
		return err
	}
	if err := checkTransform(c, p.run); err != nil {
		return fmt.Errorf("consumer: Transform: %w", err)
	}

	err = c.run(ctx, p)
	if failure := context.Cause(t.Failed); failure != nil && !errors.Is(err, failure) {
		return errors.Join(failure, err)
	}
	return err
}

func checkTransform(c *Consumer, o *RunOptions) error {
	switch {
	case c.shares():
		return fmt.Errorf("a transaction cannot acknowledge the records of a share group; use Group: %w", ErrSharing)
	case o.aside != 0:
		return errors.New("SetAside does not work here, because output waits for the earlier records of its partition; " +
			"use RetryTopic")
	case o.Producer != nil:
		return errors.New("RunOptions.Producer must be nil, because the session writes dead letters and retries in its " +
			"transactions; pass the producer's options to txn.Producer")
	}
	return cmp.Or(c.needGroup(), c.cfg.checkKeepOffsetsInTransactions())
}

var errPanicked = errors.New("consumer: Transform: an interceptor has panicked, or has ended its goroutine")

// watchTransform lets a failure of the transform end the engine, until stop is called. If a panic has skipped the
// engine's end, stop removes its pump: the next reader would otherwise begin after the records whose output is held.
// No lock is held.
func (e *engine) watchTransform() (stop func()) {
	unwatch := context.AfterFunc(e.transform.Failed, func() {
		failure := context.Cause(e.transform.Failed)
		e.mu.Lock()
		defer e.mu.Unlock()
		e.fail(failure)
		for _, t := range trackersOf[*runTracker](&e.pump) {
			t.cancelHandling(failure) // their output could not be committed
		}
	})
	return func() {
		unwatch()
		if e.c.group.Installed(&e.pump) {
			e.transform.Fail(errPanicked)
			_ = e.c.group.Uninstall(e.ctx, e.stopWorkers(errPanicked))
		}
	}
}

// readmit starts the records for whose output a commit has made room. No lock is held.
func (e *engine) readmit() {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	e.queue.Readmit(now)
	e.spawn(now)
}

// holdLetters is deliverLetters for a transform: a dead letter or a retry record is the output of its input record.
// It has to keep that record's bytes, so it does not pass the producer's interceptors.
func (e *engine) holdLetters(ctx context.Context, jobs []*job, letters []producer.Record) []error {
	errs := make([]error, len(jobs))
	for i, j := range jobs {
		errs[i] = e.transform.Session.CheckLetter(ctx, &letters[i])
		claims.Discard(outputOf(j))
		out := &output.Output{}
		out.Add(&letters[i])
		j.Result = out
	}
	return errs
}

func outputOf(j *job) *output.Output {
	o, _ := j.Result.(*output.Output)
	return o
}

// finishWithOutput finishes a record that is done, and passes its output to the claim. A record that is not done, or
// that a seek or a rebalance has dropped, has no output. The pump's mutex is held.
func (t *runTracker) finishWithOutput(now time.Time, j *job) {
	out := outputOf(j)
	j.Result = nil
	counts := t.active() && t.work.Has(j.Seq) && t.e.transform.Failed.Err() == nil
	if !j.Done || !counts {
		claims.Discard(out)
		return
	}

	if out != nil {
		out.Next = position{Offset: j.Offset + 1, Epoch: j.Record.LeaderEpoch}
	}
	t.work.Finish(j.Seq)
	unfinished := uint64(output.All)
	if first, some := t.work.First(); some {
		unfinished = first.Seq
	}
	t.held.Finished(now, j.Seq, out, unfinished)
}

// waitingOutput returns the wait of output that earlier records have held back for long. Its Err is nil if there is none.
// No single record need be to blame, as with a hot key, so it names the oldest one of now. The pump's mutex is held.
func (t *runTracker) waitingOutput(now time.Time) progress.Obstacle {
	since := t.held.AheadSince()
	first, some := t.work.First()
	if !some || since.IsZero() || now.Sub(since) < progress.ReportAfter {
		return progress.Obstacle{}
	}

	state := "it waits for a worker, or for its next attempt"
	if w := t.workerWith(first.Item.Offset); w != nil {
		state = fmt.Sprintf("its call has run for %s", now.Sub(w.since).Round(time.Millisecond))
	}
	err := fmt.Errorf("output has waited for %s for earlier records of its partition, now for %s offset %d; %s",
		now.Sub(since).Round(time.Second), t.TopicPartition, first.Item.Offset, state)
	return progress.At(t.TopicPartition, since, "processing", err)
}
