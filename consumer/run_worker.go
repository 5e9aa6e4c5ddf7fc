package consumer

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// worker is what stall detection knows of one goroutine of Run.
type worker struct {
	id       string // of the goroutine
	claim    *runTracker
	offset   int64                  // of its record, or the first of its batch
	streak   *streak.Streak[Record] // if set, it knows the record in place of offset
	batch    []job                  // after the first record; others than the worker may read only From and Offset
	since    time.Time
	reported bool
	writing  atomic.Pointer[string] // the topic that it writes letters to, after its handler has returned
}

// current returns the offset of the worker's record, or the first of its batch.
func (w *worker) current() int64 {
	if w.streak != nil {
		return w.streak.Started().Offset
	}
	return w.offset
}

// has reports whether the worker's handler call has a certain record.
func (w *worker) has(t *runTracker, offset int64) bool {
	for i := range w.batch {
		if w.batch[i].From == &t.part && w.batch[i].Offset == offset {
			return true
		}
	}
	return w.claim == t && w.current() == offset
}

// startedBefore reports whether w started its record before other did. Partition and offset break ties.
func (w *worker) startedBefore(other *worker) bool {
	if c := w.since.Compare(other.since); c != 0 {
		return c < 0
	}
	if c := TopicPartition.Compare(w.claim.TopicPartition, other.claim.TopicPartition); c != 0 {
		return c < 0
	}
	return w.current() < other.current()
}

// handle calls the handler once, and carries out what follows a failure. No lock is held.
func (e *engine) handle(ctx context.Context, w *worker, u *unit, call []job, o *outcome) {
	o.by = w
	if (e.delayed && e.divertRetries(ctx, call, o)) || e.skipOwnLetters(call) {
		return
	}
	began := time.Since(e.c.createdAt) // cheaper than time.Now, which reads two clocks
	left, err := e.invoke(ctx, u, call)
	o.took = time.Since(e.c.createdAt) - began
	switch {
	case err == nil:
		for i := range call {
			call[i].Done, call[i].Handled = true, true
		}
		e.c.retrier.Succeeded()
		o.Conclusive = true
	case ctx.Err() == nil:
		e.handleFailure(ctx, call, left, err, o)
	}
}

// invoke calls the application's handler, with the attempt number in ctx. left is the batch as a handler of RunBatches
// has left it.
func (e *engine) invoke(ctx context.Context, u *unit, call []job) (left []Record, err error) {
	if u.Streak != nil {
		first := u.Streak.Item().Offset
		err = e.streaks.run(ctx, u.Streak, &call[0])
		if call[0].Offset != first {
			e.c.retrier.Succeeded()
		}
		return nil, err
	}
	if e.batch == nil {
		return nil, e.each(withAttempt(ctx, call[0].Attempts+1), call[0].Record)
	}
	batch, attempts := make([]Record, len(call)), 0
	for i := range call {
		batch[i], attempts = call[i].Record, max(attempts, call[i].Attempts)
	}
	err = e.batch(withAttempt(ctx, attempts+1), batch)
	if list, ok := err.(BatchErrors); ok && len(list) == 0 {
		return batch, nil
	}
	return batch, err
}

// finished applies the outcome of a handler call, and leaves u empty. g.Mu is held.
func (e *engine) finished(now time.Time, u *unit, call []job, o *outcome) {
	e.Group.Tick()
	e.c.retrier.Report(call[0].Record.TopicPartition(), u.Probe, &o.Summary)
	if !e.Group.FedBy(&e.Pump) { // Run has returned without waiting for this stalled handler
		u.Jobs, u.Streak = nil, nil
		return
	}
	e.streaks.returned(now, u, o.took, trackerOf(&call[0]).Cell.Meter)
	if call[0].Done {
		e.Longest = max(e.Longest, o.took)
	}
	for i := range call {
		j := &call[i]
		e.queue.Returned(now, j)
		if t := trackerOf(j); j.Done && t.Active() {
			t.Work.Finish(j.Seq)
			t.changed(now)
		}
	}
	if o.end != nil && slices.ContainsFunc(call, func(j job) bool { return j.From.Claim.Startable() }) {
		e.fail(o.end)
	}
	if o.Down != nil {
		e.streaks.cutAll(now)
	}
	if e.Stopping {
		u.Jobs = u.Jobs[:0]
	} else {
		e.queue.Requeue(now, u, len(call), &o.Summary)
	}
	e.spawn(now)
	e.Group.WakeDrains()
	if e.c.cfg.UntilEnd {
		e.c.driver.WakeReader()
	}
}
