package consumer

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// Which records Run and RunBatches start, and when. g.mu is held in all functions of this file, except where a timer calls.
//
//	claim's Work ──take──▶ handler ──▶ finished
//	                        ▲   ├──failed──▶ waiting ──backoff──┐
//	                        │   ├──outage──▶ parked ──its end───┤
//	                        │   └──halved───────────────────────┤
//	                        └───────────── again ◀──────────────┘
//
// Records count as running in their Work all the way, so later records with their keys wait.

// unit is records that were taken together and are not finished: one with Run, a batch with RunBatches.
type unit struct {
	jobs  []job
	probe bool // its call finds out whether the outage is over
	long  bool // it waits for longer than a rebalance should
}

// job is one record of a unit.
type job struct {
	cl       *claim
	seq      uint64
	offset   int64  // in the claim's partition
	rec      Record // as the handler gets it
	attempts int    // that have failed
	err      error  // of the last one
	stage    int    // how many retry topics it has been written to
	due      time.Time
	foreign  bool // another group has written it to the retry topic
	cut      bool // the batch was halved behind it
	done     bool // in the call that has just ended
}

// add puts a record that was just taken into a unit.
func (e *engine) add(u *unit, cl *claim, taken *machine.Job[Record]) {
	u.jobs = append(u.jobs, job{})
	j := &u.jobs[len(u.jobs)-1]
	j.cl, j.seq, j.offset, j.rec = cl, taken.Seq, taken.Item.Offset, taken.Item
	if e.delayed {
		e.unwrap(j)
	}
}

// next are the records for the next call.
func (u *unit) next() []job {
	for i := range u.jobs {
		if u.jobs[i].cut {
			return u.jobs[:i+1]
		}
	}
	return u.jobs
}

// prune drops records that are not wanted any more, after a Seek or a rebalance. It tells whether some are left.
func (u *unit) prune() bool {
	u.jobs = slices.DeleteFunc(u.jobs, func(j job) bool { return !j.cl.startable() || !j.cl.work.Has(j.seq) })
	return len(u.jobs) > 0
}

// resume makes u the first unit of a queue.
func (u *unit) resume(queue *[]*unit) {
	*u = *(*queue)[0]
	(*queue)[0] = nil
	*queue = (*queue)[1:]
	u.prune()
}

// startable tells whether a handler may get records of the claim.
func (c *claim) startable() bool {
	return c.work != nil && c.alive() && c.state.State() <= machine.ClaimDraining && c.handling.Err() == nil
}

// turn lets a claim that has records to start be served.
func (e *engine) turn(cl *claim) {
	if e.serve != nil {
		cl.signal()
		return
	}
	e.enqueue(cl)
	e.spawn()
}

// enqueue puts a claim at the end of turns if it has a record to start.
func (e *engine) enqueue(cl *claim) {
	if cl.work.Ready() && !cl.queued && (!e.delayed || e.reached(cl.work.Backlog().At)) {
		cl.queued = true
		e.turns = append(e.turns, cl)
	}
}

func (e *engine) nextTurn() *claim {
	cl := e.turns[0]
	if len(e.turns) <= 16 { // moving a few costs less than the new array that the next append would need
		e.turns = e.turns[:copy(e.turns, e.turns[1:])]
	} else {
		e.turns = e.turns[1:]
	}
	cl.queued = false
	return cl
}

// reached tells whether a time has come. If not, the engine looks again then.
func (e *engine) reached(at time.Time) bool {
	wait := time.Until(at)
	if wait <= 0 {
		return true
	}
	if !e.stopping && (e.alarmAt.IsZero() || at.Before(e.alarmAt)) {
		if e.alarmAt = at; e.alarm == nil {
			e.alarm = time.AfterFunc(wait, e.ring)
		} else {
			e.alarm.Reset(wait)
		}
	}
	return false
}

// ring is called by the alarm.
func (e *engine) ring() {
	e.g.mu.Lock()
	defer e.g.mu.Unlock()
	if e.alarmAt = (time.Time{}); e.stopping {
		return
	}
	if e.delayed {
		for _, cl := range e.g.sorted() {
			if cl.startable() {
				e.enqueue(cl)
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
}

// pending is how many calls could begin now, at least.
func (e *engine) pending() int {
	if e.stopping || e.live.Err() != nil || e.outage.On() && (e.probing || !e.reached(e.outage.Next())) {
		return 0
	}
	n := len(e.parked) + len(e.again)
	if e.batch == nil {
		n += len(e.turns)
	} else if e.ripe() {
		n++
	}
	if e.outage.On() {
		return min(n, 1)
	}
	return n
}

// spawn starts goroutines while there is work for them and there are not too many. It follows each change of what may be started.
func (e *engine) spawn() {
	n := e.pending()
	for e.running < e.run.Concurrency && n > e.fresh {
		e.running++
		e.fresh++
		e.handlers.Go(e.process) // ends when nothing is left to start
	}
	e.g.c.driver.SetBusy(n > e.fresh || e.outage.On() && !e.stopping)
}

// take fills u with the records for a worker; false if there are none.
func (e *engine) take(u *unit) bool {
	for len(u.jobs) == 0 && e.pending() > 0 {
		switch {
		case len(e.parked) > 0: // only a record that has met the outage can tell that it is over
			u.resume(&e.parked)
		case len(e.again) > 0:
			u.resume(&e.again)
		case e.batch != nil:
			e.gather(u)
		default:
			e.takeOne(u)
		}
	}
	if u.probe = len(u.jobs) > 0 && e.outage.On(); u.probe {
		e.probing = true
	}
	e.spawn()
	return len(u.jobs) > 0
}

// takeOne starts the next record, partitions taking turns.
func (e *engine) takeOne(u *unit) {
	cl := e.nextTurn()
	if !cl.startable() || e.delayed && !e.reached(cl.work.Backlog().At) {
		return
	}
	if j, ok := cl.work.Take(); ok {
		e.add(u, cl, &j)
		e.enqueue(cl)
	}
}

// keep puts records that are not done where they wait for their next call.
func (e *engine) keep(u *unit, o *outcome) {
	switch {
	case o.down != nil:
		e.parked = append(e.parked, u)
	case o.wait == 0:
		e.again = append(e.again, u)
	default:
		u.long = o.wait > min(e.run.RetryBackoffMax, e.g.cfg.drain())
		e.waiting[u] = time.AfterFunc(o.wait, func() {
			e.g.mu.Lock()
			defer e.g.mu.Unlock()
			if delete(e.waiting, u); !e.stopping {
				e.again = append(e.again, u)
				e.spawn()
			}
		})
	}
}

// followOutage begins, prolongs or ends an outage after a call.
func (e *engine) followOutage(tp TopicPartition, probe bool, o *outcome) {
	if probe {
		e.probing = false
	}
	switch {
	case o.down != nil:
		if now := time.Now(); e.outage.Failed(now, probe, o.delay) {
			e.owner.noteOutage(tp, e.outage.Age(now), o.down)
		}
	case probe && o.answered:
		e.owner.noteOutageEnded(tp, e.outage.Age(time.Now()))
		e.outage, e.again, e.parked = retry.Outage{}, append(e.again, e.parked...), nil
	}
}

func (c *Consumer) noteOutage(tp TopicPartition, age time.Duration, err error) {
	c.note(machine.NoticeOutage, tp, fmt.Sprintf("down for %s; no attempt is counted", age.Round(time.Second)), err)
}

func (c *Consumer) noteOutageEnded(tp TopicPartition, age time.Duration) {
	c.note(machine.NoticeOutageEnded, tp, fmt.Sprintf("it was down for %s", age.Round(time.Millisecond)), nil)
}

// drain follows the end of a claim's reading: it drops the records that the next owner is to process.
func (e *engine) drain(cl *claim) {
	if !e.flushes() {
		cl.work.Drain()
	}
	if e.batch != nil {
		e.spawn()
	}
}

// blocked tells whether waiting for a claim would only delay a rebalance: its records wait for an outage, or for a distant retry.
func (e *engine) blocked(cl *claim) bool {
	switch {
	case cl.calls > 0:
		return false
	case e.outage.On():
		return true
	case cl.work.Ready():
		return false
	}
	for u := range e.waiting {
		if u.long && slices.ContainsFunc(u.jobs, func(j job) bool { return j.cl == cl && cl.work.Has(j.seq) }) {
			return true
		}
	}
	return false
}
