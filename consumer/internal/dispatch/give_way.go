package dispatch

import "time"

// Under a limit on calls at once, a worker that has finished a call takes the free slot again within microseconds.
// Other members would never get one. Such a member sees that only its returning workers are refused. It then leaves
// some slots free now and then, and tests for more less often than a member without a slot does.
const (
	holdsAfter   = 2 * time.Second
	holderTests  = 2 * longestInterval
	giveWayFor   = longestInterval + shortestRest
	giveWayShare = 4  // one in so many slots
	giveWayCost  = 25 // a member that is alone loses one in so many calls
)

// holding says since when a member has lost none of its slots.
type holding struct{ since, confirmedAt, gaveWayAt time.Time }

// noteHolding takes the refusal of u, whose worker rests already.
func (q *Queue[T]) noteHolding(now time.Time, u *Unit[T]) {
	r := &q.rests
	atLimit := q.limit.lasts(now) && q.allowed(1) == 0
	if u.followsSuccess || !atLimit || q.running == 0 {
		r.holding = holding{since: now, gaveWayAt: now}
	} else if now.Sub(r.holding.since) >= holdsAfter {
		r.holding.confirmedAt = now
		r.pausedUntil = now.Add(holderTests)
	}
}

// giveWay may rest some workers, among them that of u, whose call has just been accepted. So at least that slot is free
// for the whole time, however long the calls take.
func (q *Queue[T]) giveWay(now time.Time, u *Unit[T]) {
	r := &q.rests
	held := q.running + 1
	slots := (held + giveWayShare - 1) / giveWayShare
	every := giveWayFor * time.Duration(giveWayCost*slots) / time.Duration(held)
	if now.Sub(r.holding.confirmedAt) > holderTests || now.Sub(r.holding.gaveWayAt) < every {
		return
	}

	r.holding.gaveWayAt, r.pausedUntil = now, now.Add(giveWayFor)
	q.afterSuccess = false
	for range slots {
		q.addRest(rest[T]{since: now, until: now, topic: q.TopicOf(u)})
	}
}
