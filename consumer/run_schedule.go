package consumer

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// This file decides which records Run and RunBatches start, and when. The caller holds g.Mu, except in timer callbacks.
//
//	claim's Work ──take──▶ handler ──▶ finished
//	                        ▲   ├──failed──▶ waiting ──backoff──┐
//	                        │   ├──outage──▶ parked ──its end───┤
//	                        │   └──batch split──────────────────┤
//	                        └────────── retryQueue ◀────────────┘
//
// A record counts as running in its machine.Work all this time, so later records with its key wait. Quick handlers take
// a shortcut; see run_streak.go.

// unit is a set of unfinished records that were taken together: one record with Run, a batch with RunBatches.
type unit struct {
	jobs   []job
	streak *streak.Streak[Record] // if set, the worker goes on with the records after its only job
	probe  bool                   // its handler call tests whether the outage is over
	long   bool                   // its backoff is too long for a rebalance to wait for
	asked  bool                   // the handler has chosen its backoff
}

// job is one record of a unit.
type job struct {
	retry.Suspect
	cl         *runTracker
	seq        uint64
	offset     int64  // in the claim's partition
	rec        Record // as the handler gets it
	attempts   int    // failed attempts so far
	err        error  // error of the last attempt
	stage      int    // how many retry topics it has been written to
	due        time.Time
	foreign    bool   // another group wrote it to the retry topic
	sentBackBy string // the group of a foreign record that Redrive has sent, or ""
	raw        bool   // it is a retry that has yet to pass the interceptors
	splitAfter bool   // the batch is split after this record
	alone      bool   // it gets handler calls of its own
	done       bool   // finished in the last handler call
}

// add appends a record that was taken from a claim's work to u.
func (e *engine) add(u *unit, t *runTracker, taken *machine.Job[Record]) {
	u.jobs = append(u.jobs, job{})
	j := &u.jobs[len(u.jobs)-1]
	e.turns++
	j.cl, j.Turn = t, e.turns
	j.seq = taken.Seq
	j.offset = taken.Item.Offset
	j.rec = taken.Item
	if e.delayed {
		e.unwrap(j)
		j.rec.claim = t.Incarnation // CommitRecords knows a retry by it
	}
}

// next returns the records for the next handler call: those up to the first split.
func (u *unit) next() []job {
	for i := range u.jobs {
		if u.jobs[i].alone {
			return u.jobs[:max(i, 1)]
		}
		if u.jobs[i].splitAfter {
			return u.jobs[:i+1]
		}
	}
	return u.jobs
}

// prune drops records that a Seek or a rebalance has made obsolete. It reports whether any are left.
func (u *unit) prune() bool {
	u.jobs = slices.DeleteFunc(u.jobs, func(j job) bool { return !j.cl.startable() || !j.cl.Work.Has(j.seq) })
	return len(u.jobs) > 0
}

// resume pops the first unit of queue into u, and prunes it.
func (u *unit) resume(queue *[]*unit) {
	*u = *(*queue)[0]
	(*queue)[0] = nil
	*queue = (*queue)[1:]
	u.prune()
}

// enqueue appends a claim to runQueue if it has a runnable record. Call it after each change of the claim's work.
func (e *engine) enqueue(t *runTracker) {
	if t.Work.Exposed() {
		e.streaks.watch(t)
	}
	joinsQueue := t.Work.Ready() && !t.queued && !t.obsolete
	if joinsQueue && (!e.delayed || e.dueOrSetAlarm(t.Work.Backlog().At)) {
		t.queued = true
		e.runQueue = append(e.runQueue, t)
	}
}

func (e *engine) dequeue() *runTracker {
	t := e.runQueue[0]
	if len(e.runQueue) <= 16 { // copying a few is cheaper than the allocation that the next append would need
		e.runQueue = e.runQueue[:copy(e.runQueue, e.runQueue[1:])]
	} else {
		e.runQueue = e.runQueue[1:]
	}
	t.queued = false
	return t
}

// dueOrSetAlarm reports whether at has passed. If not, it sets the alarm for that time.
func (e *engine) dueOrSetAlarm(at time.Time) bool {
	wait := time.Until(at)
	if wait <= 0 {
		return true
	}
	if !e.Stopping && (e.alarmAt.IsZero() || at.Before(e.alarmAt)) {
		e.alarmAt = at
		if e.alarm == nil {
			e.alarm = time.AfterFunc(wait, e.onAlarm)
		} else {
			e.alarm.Reset(wait)
		}
	}
	return false
}

// onAlarm is the alarm's callback. It schedules the records that have become due.
func (e *engine) onAlarm() {
	e.Group.Mu.Lock()
	defer e.Group.Mu.Unlock()
	e.alarmAt = (time.Time{})
	if e.Stopping {
		return
	}
	if e.delayed {
		for _, t := range e.trackers() {
			if t.startable() {
				e.enqueue(t)
			}
		}
	}
	e.spawn()
}

func (e *engine) stopTimers() {
	for _, t := range e.waiting {
		t.Stop()
	}
	if e.alarm != nil {
		e.alarm.Stop()
	}
	if e.streaks.timer != nil {
		e.streaks.timer.Stop()
	}
}

// pending returns a lower bound of the handler calls that could start now.
func (e *engine) pending() int {
	if e.Stopping || e.Live.Err() != nil {
		return 0
	}
	if e.outage.On() && (e.probing || !e.dueOrSetAlarm(e.outage.Next())) {
		return 0
	}
	n := len(e.parked) + len(e.retryQueue)
	if e.batch == nil {
		n += len(e.runQueue)
	} else if e.batchDue() {
		n++
	}
	if e.outage.On() {
		return min(n, 1)
	}
	return n
}

// spawn starts workers for the runnable records, up to Concurrency. Call it whenever records may have become runnable.
func (e *engine) spawn() {
	n := e.pending()
	for e.running < e.run.Concurrency && n > e.fresh {
		e.running++
		e.fresh++
		e.Handlers.Go(e.process) // ends when nothing is left to start
	}
	e.c.driver.SetBusy(n > e.fresh || (e.outage.On() && !e.Stopping))
}

// take fills u with a worker's next records. It returns false if there are none.
func (e *engine) take(u *unit) bool {
	for len(u.jobs) == 0 && e.pending() > 0 {
		switch {
		case e.outage.On() && e.suspected:
			e.takeSuspect(u)
		case len(e.parked) > 0: // only a record that failed in the outage can show that it is over
			u.resume(&e.parked)
		case len(e.retryQueue) > 0:
			u.resume(&e.retryQueue)
		case e.batch != nil:
			e.gather(u)
		default:
			e.takeOne(u)
		}
		e.holdPaused(u)
	}
	u.probe = len(u.jobs) > 0 && e.outage.On()
	if u.probe {
		e.probing = true
	}
	e.spawn()
	return len(u.jobs) > 0
}

// takeOne takes one record, or a streak, from the next partition in runQueue.
func (e *engine) takeOne(u *unit) {
	t := e.dequeue()
	if !t.startable() || (e.delayed && !e.dueOrSetAlarm(t.Work.Backlog().At)) {
		return
	}
	if !e.streaks.allowed() {
		t.Work.Spread()
	}
	u.streak = t.Work.Begin()
	if u.streak != nil {
		e.add(u, t, &machine.Job[Record]{Item: *u.streak.Item()}) // it gets its sequence when the streak ends
	} else if j, ok := t.Work.Take(); ok {
		e.add(u, t, &j)
	}
	e.enqueue(t)
}

// requeue schedules the next attempt of unfinished records: at once, after a backoff, or after the outage.
func (e *engine) requeue(u *unit, o *outcome) {
	switch {
	case o.Down != nil:
		e.parked = append(e.parked, u)
	case o.Wait == 0:
		e.retryQueue = append(e.retryQueue, u)
	default:
		u.long = o.Wait > min(e.run.RetryBackoffMax, e.Group.Config.DrainTimeout)
		u.asked = o.Asked
		e.waiting[u] = time.AfterFunc(o.Wait, func() {
			e.Group.Mu.Lock()
			defer e.Group.Mu.Unlock()
			delete(e.waiting, u)
			if !e.Stopping {
				e.retryQueue = append(e.retryQueue, u)
				e.spawn()
			}
		})
	}
}

// blocked reports whether a rebalance should not wait for a claim, because its records wait for an outage, a long
// backoff or Resume.
func (e *engine) blocked(t *runTracker) bool {
	switch {
	case e.outage.On():
		return true
	case t.Work.Ready():
		return false
	case t.heldRecords() > 0:
		return true
	}
	for u := range e.waiting {
		if u.long && slices.ContainsFunc(u.jobs, func(j job) bool { return j.cl == t && t.Work.Has(j.seq) }) {
			return true
		}
	}
	return false
}
