package consumer

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// runTracker is a claim as Run and RunBatches see it. A record is done when its handler has succeeded, or when it is in
// a retry or dead-letter topic.
type runTracker struct {
	pump.Buffer[Record]
	e              *engine
	handling       context.Context // passed to handlers; ends with the claim, or with Run
	cancelHandling context.CancelCauseFunc

	calls    int  // records that are inside a handler right now
	obsolete bool // those are from before a reset; their keys are unknown, so all new records wait for them
	queued   bool // the claim is in engine.runQueue
	watched  bool // the claim is in streaks.watched
}

func (e *engine) Track(cl *claims.Claim) pump.Tracker[Record] {
	t := &runTracker{e: e}
	t.Work = streak.NewWork(cl.Done(), false, &e.streaks.shared)
	t.handling, t.cancelHandling = context.WithCancelCause(e.Ctx)
	return t
}

// trackers returns the claims that the engine reads, sorted.
func (e *engine) trackers() []*runTracker { return pump.TrackersOf[*runTracker](e.Group) }

func (t *runTracker) Add(list []Record, bytes, more int) {
	e := t.e
	if e.batch != nil || e.delayed {
		t.addTimed(list)
	} else {
		t.Work.Add(list, bytes, e.streaks.allowed() && len(list)+more >= streak.Worth)
	}
	e.enqueue(t)
	e.spawn()
}

// addTimed adds records with the time of their arrival, or in a retry topic with the time when they are due.
func (t *runTracker) addTimed(list []Record) {
	now := time.Now()
	for i := range list {
		r, at := &list[i], now
		if t.e.delayed {
			at = t.e.wakeTime(r, now)
		}
		key, size, next := describeRecord(r)
		t.Work.OfferAt(at, key, *r, size, next)
	}
}

// startable reports whether a handler may get records of the claim.
func (t *runTracker) startable() bool {
	return t.Active() && t.Machine.State() <= machine.ClaimDraining && t.handling.Err() == nil
}

// returned counts a record as having left its handler.
func (t *runTracker) returned() {
	t.calls--
	if t.calls == 0 && t.obsolete {
		t.obsolete = false
		t.e.enqueue(t)
	}
}

func (t *runTracker) Busy() bool {
	return t.calls > 0 || (!t.e.Stopping && t.Work.Len() > 0 && !t.e.blocked(t))
}

func (t *runTracker) resting() bool { return t.asleep() || t.gathering() }

// asleep reports whether the claim is of a retry topic, and its records only wait until they are due, or for Resume.
func (t *runTracker) asleep() bool {
	if !t.e.delayed {
		return false
	}
	held := t.heldRecords()
	nothingDue := t.Work.Backlog().At.After(time.Now()) || (held > 0 && !t.Work.Ready())
	return t.Work.Running() == held && nothingDue
}

// deferred reports whether the claim's records only wait for the delays of RetryAfter.
func (t *runTracker) deferred() bool {
	if t.calls > 0 || t.Work.Running() == 0 || t.Work.Ready() {
		return false
	}
	n := 0
	for u := range t.e.waiting {
		if u.asked {
			n += u.count(t)
		}
	}
	return n == t.Work.Running()
}

func (t *runTracker) Resumed() { t.e.releaseResumed() }

// gathering reports whether the claim's records only wait for their batch to fill.
func (t *runTracker) gathering() bool {
	waits := t.e.batch != nil && t.Work.Running() == 0 && t.Work.Ready()
	return waits && time.Since(t.Work.Backlog().At) < t.e.run.BatchWait
}

func (t *runTracker) Drain() {
	if t.e.flushes() {
		t.AdvanceFrontier()
	} else {
		t.Buffer.Drain()
	}
	if t.e.batch != nil {
		t.e.spawn()
	}
}

func (t *runTracker) Status() claims.Status {
	s := t.Buffer.Status()
	s.Resting = t.resting() || t.deferred()
	s.Asleep = t.asleep()
	return s
}

func (t *runTracker) Reset() {
	t.Buffer.Reset()
	t.obsolete = t.calls > 0
	if t.obsolete && t.queued {
		t.queued = false
		t.e.runQueue = slices.DeleteFunc(t.e.runQueue, func(other *runTracker) bool { return other == t })
	}
}

func (t *runTracker) Close(cause error) {
	t.Buffer.Close(cause)
	t.cancelHandling(cause)
}
