// Package turns decides in which order the concurrent calls of Session.Do get the session. It is pure: times are
// arguments, and the session's lock protects a Queue.
//
// Calls go in the order of their arrival, as behind a lock. So no call fails while that order has time for all. A
// call that would miss its deadline may pass those that have time to spare, so that a burst fails no urgent call. That
// at most doubles the number of transactions for which any call waits.
//
// In an overload, that order would give each call its turn just before its deadline, and none would commit. So once a
// call has missed its deadline, the queue skips the calls that have too little time left. They keep their position, and
// still get the turn if transactions become quicker, or if no other call has more time. While the queue is too long
// for any order, a call needs three quarters of its time. Callers then wait little, and slow transactions commit too.
package turns

import (
	"slices"
	"time"
)

const (
	// overloadTurns is for how many transactions a missed deadline counts. If the overload lasts longer, finding that out
	// may waste one transaction, so at most one in a hundred.
	overloadTurns = 100
	// samples is how many transactions predict the time of the next one.
	samples = 32
)

// Call is one call of Do.
type Call struct {
	Arrived  time.Time
	Deadline time.Time // zero if it has none
	Owner    any       // opaque data of the driver

	skipped bool // a later call has gone first, because this one had too little time
	yields  int  // so many more urgent calls may pass it
}

func (c *Call) expired(now time.Time) bool { return !c.Deadline.IsZero() && !now.Before(c.Deadline) }

// hasTime reports whether a call should begin a transaction that may take that long. It gets a quarter more, for
// jitter. A call that still has three quarters of its time always should: its caller expects a quicker transaction.
func (c *Call) hasTime(now time.Time, takes time.Duration) bool {
	return c.Deadline.IsZero() || c.Deadline.Sub(now) >= min(takes*5/4, c.Deadline.Sub(c.Arrived)*3/4)
}

// isCrowdedOut reports whether the waiting calls together need more than this call's whole time.
func (c *Call) isCrowdedOut(backlog time.Duration) bool { return backlog > c.Deadline.Sub(c.Arrived) }

// Queue has the calls that have not begun their transactions. The zero value is an empty queue.
type Queue struct {
	waiting []*Call // in the order of arrival; each is a blocked goroutine, which bounds them
	holder  *Call   // has the turn, and so watches the session; one of waiting, or nil if that is empty

	running *Call // its transaction has no result yet; may be nil
	began   time.Time
	took    []time.Duration // of the last transactions; at most samples

	overloadLeft int // for so many more transactions, calls may be skipped
}

// Holder returns the call that has the turn, or nil. Join, Yield and Leave may change it.
func (q *Queue) Holder() *Call { return q.holder }

// Join adds a call at the end.
func (q *Queue) Join(c *Call) {
	c.yields = len(q.waiting)
	q.waiting = append(q.waiting, c)
	if q.holder == nil {
		q.holder = c
	}
}

// Yield gives the turn to the call that should begin now. The holder calls it when the session is free.
func (q *Queue) Yield(now time.Time) {
	next := q.next(now)
	for _, c := range q.waiting[:next] {
		c.skipped = true
	}

	line := q.waiting[next:]
	urgent := q.urgent(now, line)
	for _, c := range line[:urgent] {
		c.yields--
	}
	q.holder = line[urgent]
}

// urgent returns the index of the first call that is in time only if it goes now, provided that all calls before it can
// wait. Otherwise it returns 0.
func (q *Queue) urgent(now time.Time, line []*Call) int {
	usual, mean := q.usual(), q.mean()
	for i, c := range line {
		itsTurn := now.Add(time.Duration(i) * mean)
		switch {
		case c.hasTime(now, usual) && !c.hasTime(itsTurn, usual):
			return i
		case c.yields == 0, c.hasTime(now, usual) && !c.hasTime(itsTurn.Add(usual), usual):
			return 0
		}
	}
	return 0
}

// usual returns the time within which most transactions end. A rare slow one must not make quick calls look hopeless.
func (q *Queue) usual() time.Duration {
	if len(q.took) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(q.took))[len(q.took)*7/8]
}

// next returns the index of the first call that has time, or else of the one with the most.
func (q *Queue) next(now time.Time) (best int) {
	if q.overloadLeft == 0 || len(q.took) == 0 {
		return 0
	}
	usual, backlog := q.usual(), q.backlog()
	for i, c := range q.waiting {
		takes := usual
		if c.isCrowdedOut(backlog) {
			takes = backlog
		}
		if c.hasTime(now, takes) {
			return i
		}
		if c.Deadline.After(q.waiting[best].Deadline) {
			best = i
		}
	}
	return best
}

// Begun records that the holder has begun its transaction.
func (q *Queue) Begun(now time.Time) { q.running, q.began = q.holder, now }

// Leave removes a call that has begun its transaction, or has given up.
func (q *Queue) Leave(now time.Time, c *Call) {
	// A skipped call may have failed only because it was skipped. If that always counted, the skipping would never end.
	if c.expired(now) && (!c.skipped || c.isCrowdedOut(q.backlog())) {
		q.overloadLeft = overloadTurns
	}

	i := slices.Index(q.waiting, c)
	q.waiting = slices.Delete(q.waiting, i, i+1)
	switch {
	case len(q.waiting) == 0:
		q.holder = nil
	case q.holder == c:
		q.holder = q.waiting[0]
	}
}

// backlog returns how long the transactions of all waiting calls would take.
func (q *Queue) backlog() time.Duration { return q.mean() * time.Duration(len(q.waiting)) }

func (q *Queue) mean() (mean time.Duration) {
	for _, d := range q.took {
		mean += d / time.Duration(len(q.took))
	}
	return mean
}

// Finished records that the session's transaction has ended, or that its caller has left it in doubt.
func (q *Queue) Finished(now time.Time) {
	if q.running == nil { // it is not from Do, or was in doubt before
		return
	}
	if len(q.took) == samples {
		q.took = slices.Delete(q.took, 0, 1)
	}
	q.took = append(q.took, now.Sub(q.began))

	q.overloadLeft = max(q.overloadLeft-1, 0)
	if q.running.expired(now) {
		q.overloadLeft = overloadTurns
	}
	q.running = nil
}
