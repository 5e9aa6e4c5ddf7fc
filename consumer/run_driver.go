package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
)

// This file drives the queue of Run and RunBatches. It has their goroutines and timers, and they take g.Mu only here.

// open reports whether handler calls may still start. g.Mu is held.
func (e *engine) open() bool { return !e.Stopping && e.Live.Err() == nil }

// spawn starts workers for the runnable records, up to Concurrency, and sets the timers that the queue needs. Call it
// after each change of the queue. g.Mu is held.
func (e *engine) spawn(now time.Time) {
	n := 0
	if e.open() {
		n = e.queue.Pending(now)
	}
	for e.running < e.run.Concurrency && n > e.fresh {
		e.running++
		e.fresh++
		e.Handlers.Go(e.process) // ends when nothing is left to start
	}
	e.c.driver.SetBusy(n > e.fresh || (e.c.retrier.InOutage() && !e.Stopping))
	if len(e.queue.Watched()) > 0 {
		e.streaks.setTimer()
	}
	at := e.queue.Alarm()
	if e.Stopping || at.Equal(e.alarmAt) {
		return
	}
	e.alarmAt = at
	if e.alarm == nil {
		e.alarm = time.AfterFunc(at.Sub(now), e.onAlarm)
	} else {
		e.alarm.Reset(at.Sub(now))
	}
}

// onAlarm schedules the records that have become due.
func (e *engine) onAlarm() {
	e.Group.Mu.Lock()
	defer e.Group.Mu.Unlock()
	if e.Stopping {
		return
	}
	now := time.Now()
	e.alarmAt = time.Time{}
	e.queue.Wake(now)
	if e.delayed {
		for _, t := range e.trackers() {
			if t.Startable() {
				e.queue.Enqueue(now, &t.part)
			}
		}
	}
	e.spawn(now)
}

func (e *engine) onStreakCheck() {
	e.Group.Mu.Lock()
	defer e.Group.Mu.Unlock()
	if !e.Stopping {
		now := time.Now()
		e.streaks.check(now)
		e.spawn(now)
	}
}

// stop is Pump.Stop, and ends the timers and the streaks.
func (e *engine) stop(err error) error {
	e.Group.Mu.Lock()
	defer e.Group.Mu.Unlock()
	err = e.Stop(err)
	for _, timer := range []*time.Timer{e.alarm, e.streaks.timer} {
		if timer != nil {
			timer.Stop()
		}
	}
	e.streaks.cutAll(time.Now())
	return err
}

// process is a worker's goroutine. It calls the handler until no record is runnable.
func (e *engine) process() {
	w, u := &worker{id: goroutine.ID()}, &unit{}
	e.Group.Mu.Lock()
	e.fresh--
	e.workers[w] = struct{}{}
	w.since = time.Now()
	for e.take(w.since, u) || e.readAndTake(w, u) {
		call := u.Call()
		first := trackerOf(&call[0])
		ctx, release := first.handling, func() {}
		if len(call) > 1 {
			ctx, release = e.batchContext(call)
		}
		var o outcome
		if e.slots == nil || e.awaitSlot(ctx, w) {
			w.claim, w.offset = first, call[0].Offset
			w.streak, w.batch = u.Streak, call[1:]
			w.reported = false
			e.Group.Mu.Unlock()
			e.handleOrExit(ctx, w, u, call, &o)
			e.Group.Mu.Lock()
			w.claim, w.batch = nil, nil
		}
		release()
		w.since = time.Now() // one reading of the clock serves the end of this call and the start of the next
		e.finished(w.since, u, call, &o)
	}
	e.leave(w)
	e.Group.Mu.Unlock() // not deferred: the lock is not held when a handler panics
}

// take fills u with a worker's next records. It returns false if there are none. g.Mu is held.
func (e *engine) take(now time.Time, u *unit) bool {
	took := e.open() && e.queue.Take(now, u)
	if e.delayed {
		e.Group.WakeDrains() // a revocation does not wait for records that were set aside until Resume
	}
	e.spawn(now)
	return took
}

// leave unregisters a worker. g.Mu is held.
func (e *engine) leave(w *worker) {
	delete(e.workers, w)
	e.running--
}

// awaitSlot waits until fewer than Concurrency handlers run, counting those of the retry topics. g.Mu is held, except
// while it waits.
func (e *engine) awaitSlot(ctx context.Context, w *worker) (got bool) {
	e.Group.Mu.Unlock()
	select {
	case e.slots <- struct{}{}:
		got = true
	case <-ctx.Done():
	case <-e.Live.Done():
	}
	e.Group.Mu.Lock()
	w.since = time.Now()
	return got
}

// handleOrExit is handle. If the handler calls runtime.Goexit, Run ends with a RecordError. A panic is not recovered.
// No lock is held.
func (e *engine) handleOrExit(ctx context.Context, w *worker, u *unit, call []job, o *outcome) {
	returned := false
	defer func() {
		if e.slots != nil {
			<-e.slots
		}
		if returned {
			return
		}
		e.Group.Mu.Lock()
		defer e.Group.Mu.Unlock()
		if ctx.Err() == nil {
			o.end = &RecordError{call[0].Record, call[0].Attempts + 1, pump.ErrNoReturn}
		}
		e.leave(w)
		e.finished(time.Now(), u, call, o) // starts another worker in place of this one
	}()
	e.handle(ctx, w, u, call, o)
	returned = true
}

// lendReader lends the reader to the workers if that pays, and waits until it is back. The pump calls it.
func (e *engine) lendReader() error {
	br := &e.borrowed
	e.Group.Mu.Lock()
	on := br.pays()
	if on {
		br.on, br.used = true, true
		e.streaks.setTimer()
	}
	e.Group.Mu.Unlock()
	if !on {
		return nil
	}
	return <-br.returned
}

// readAndTake is take for a worker that has found no records. It reads more while the reader is lent. g.Mu is held,
// except while it reads.
func (e *engine) readAndTake(w *worker, u *unit) bool {
	br := &e.borrowed
	for br.on && !br.reading {
		if !br.pays() {
			br.end()
			break
		}
		br.reading, br.used = true, true
		e.fresh++ // so that the records start no other worker
		e.Group.Mu.Unlock()
		more, err := br.read()
		e.Group.Mu.Lock()
		e.fresh--
		br.reading, br.on = false, br.on && more
		if !br.on {
			br.returned <- err
		}
		w.since = time.Now()
		if e.take(w.since, u) {
			return true
		}
	}
	return false
}
