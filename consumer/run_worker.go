package consumer

import (
	"context"
	"errors"
	"slices"
	"time"
)

// worker is one goroutine of Run, as the stall watch sees it.
type worker struct {
	id     string // of the goroutine
	claim  *claim
	offset int64 // of its record, or the first of its batch
	since  time.Time
	told   bool
}

// before reports whether w has been at its record for longer than another worker at its own.
func (w *worker) before(other *worker) bool {
	if c := w.since.Compare(other.since); c != 0 {
		return c < 0
	}
	if c := compare(w.claim.TopicPartition, other.claim.TopicPartition); c != 0 {
		return c < 0
	}
	return w.offset < other.offset
}

// process handles records until there is none that may be started.
func (e *engine) process() {
	w, u := &worker{id: goroutineID()}, &unit{}
	g := e.g
	g.mu.Lock()
	e.fresh--
	e.workers[w] = struct{}{}
	for e.take(u) {
		call := u.next()
		for i := range call {
			call[i].cl.calls++
		}
		ctx, release := call[0].cl.handling, func() {}
		if len(call) > 1 {
			ctx, release = e.batchContext(call)
		}
		var o outcome
		if e.slots == nil || e.awaitSlot(ctx) {
			w.claim, w.offset, w.since, w.told = call[0].cl, call[0].offset, time.Now(), false
			g.mu.Unlock()
			o = e.handle(ctx, w, u, call)
			g.mu.Lock()
			w.claim = nil
		}
		release()
		e.finished(u, call, &o)
	}
	e.leave(w)
	g.mu.Unlock() // not deferred: a handler that panics does so without the lock
}

// awaitSlot keeps two engines together within Concurrency. g.mu is held, except while it waits.
func (e *engine) awaitSlot(ctx context.Context) bool {
	e.g.mu.Unlock()
	defer e.g.mu.Lock()
	select {
	case e.slots <- struct{}{}:
		return true
	case <-ctx.Done():
	case <-e.live.Done():
	}
	return false
}

// leave ends a worker. g.mu is held.
func (e *engine) leave(w *worker) {
	delete(e.workers, w)
	e.running--
}

// errNoReturn is the failure of a handler that has ended its goroutine.
var errNoReturn = errors.New("the handler ended its goroutine without returning (runtime.Goexit, as FailNow of a test does)")

// handle makes one call of the handler. If that does not return, its goroutine ends here, and the records have failed for good;
// a panic goes on to end the process. No lock is held.
func (e *engine) handle(ctx context.Context, w *worker, u *unit, call []job) (o outcome) {
	returned := false
	defer func() {
		if e.slots != nil {
			<-e.slots
		}
		if returned {
			return
		}
		e.g.mu.Lock()
		defer e.g.mu.Unlock()
		if ctx.Err() == nil {
			o.end = &RecordError{call[0].rec, call[0].attempts + 1, errNoReturn}
		}
		e.leave(w)
		e.finished(u, call, &o) // starts a worker for what this one would have done next
	}()
	if e.delayed && e.passOn(ctx, call, &o) {
		returned = true
		return o
	}
	err := e.invoke(ctx, call)
	switch {
	case err == nil:
		for i := range call {
			call[i].done = true
		}
		o.answered = true
	case ctx.Err() == nil:
		e.judge(ctx, call, err, &o)
	}
	returned = true
	return o
}

// invoke calls the application.
func (e *engine) invoke(ctx context.Context, call []job) error {
	if e.batch == nil {
		return e.each(withAttempt(ctx, call[0].attempts+1), call[0].rec)
	}
	batch, attempts := make([]Record, len(call)), 0
	for i := range call {
		batch[i], attempts = call[i].rec, max(attempts, call[i].attempts)
	}
	err := e.batch(withAttempt(ctx, attempts+1), batch)
	if list, ok := err.(BatchErrors); ok && len(list) == 0 {
		return nil
	}
	return err
}

// finished takes the outcome of a call, and leaves u empty. g.mu is held.
func (e *engine) finished(u *unit, call []job, o *outcome) {
	e.g.asked.Add(1)
	if e.g.engine != e { // Run has left this handler behind
		u.jobs = nil
		return
	}
	last := -1 // of the records that stay
	for i := range call {
		j := &call[i]
		j.cl.calls--
		switch cl := j.cl; {
		case !j.done:
			last = i
		case cl.work != nil && cl.alive() && cl.final == nil: // else lost, or given up without waiting any longer
			cl.work.Finish(j.seq)
			cl.weigh()
			e.enqueue(cl)
		}
	}
	if o.end != nil && slices.ContainsFunc(call, func(j job) bool { return j.cl.startable() }) {
		e.fail(o.end)
	}
	e.followOutage(call[0].cl.TopicPartition, u.probe, o)
	if (last >= 0 || len(call) < len(u.jobs)) && !e.stopping {
		if last >= 0 {
			call[last].cut = true
		}
		e.keep(&unit{jobs: slices.DeleteFunc(u.jobs, func(j job) bool { return j.done })}, o)
		u.jobs = nil
	}
	u.jobs = u.jobs[:0]
	if e.spawn(); e.g.draining.Load() > 0 || e.stopping {
		e.g.poke()
	}
	if e.g.c.cfg.UntilEnd {
		e.g.c.driver.Look()
	}
}
