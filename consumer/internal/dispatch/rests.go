package dispatch

import (
	"slices"
	"sort"
	"time"
)

// This file decides how many calls may run while another system refuses some (consumer.Busy). Each refusal rests one
// worker, so as many continue as that system takes.
//
// At the limit, each worker that returns causes one more refusal. With a backoff for each worker, the refusals would
// thus grow with Concurrency. So the workers return one at a time, and the interval between two follows the results: it
// grows with each refusal, and shrinks with each success. The tests of rests_test.go have chosen the numbers.
const (
	shortestRest = 100 * time.Millisecond
	// The returns of all workers are spread over their delay, within these bounds. Many APIs send "Retry-After: 1".
	// Workers that returned together would get one burst a second, which may be a tenth of the rate.
	shortestSpread = 250 * time.Millisecond
	longestSpread  = time.Second

	// The interval is intervalUnit times the square of the pressure. A refusal adds one to the pressure, and a success
	// multiplies it by relief. So a member with few successes gains more from one than a member with many, and members
	// that share a rate get similar parts of it.
	intervalUnit    = 10 * time.Millisecond
	longestInterval = 10 * time.Second
	relief          = 0.8

	// calmAfter is how long no call must be refused, after a worker has returned, for the limit to count as gone.
	calmAfter = 10 * time.Second
)

// A rest keeps one worker from its next call.
type rest[T any] struct {
	until time.Time // at least
	topic *Topic[T] // for which it counts as a running call, so that other topics get the free workers first
	cause uint64    // refusal.first of the unit that was refused, or zero
}

// rests has the resting workers of a queue.
type rests[T any] struct {
	list       []rest[T]     // sorted by their ends
	delay      time.Duration // of the last refusal
	pressure   float64
	returnedAt time.Time // from when the interval counts
	testing    bool      // a worker has returned since the last refusal
	keptSince  time.Time // see giveWay
}

// Resting returns how many workers rest.
func (q *Queue[T]) Resting() int { return len(q.rests.list) }

// Working returns for how many workers the queue needs records. While all rest, that is still one, whose record can show
// whether only the refused ones have met a limit.
func (q *Queue[T]) Working() int { return max(q.cfg.Workers-q.Resting(), 1) }

// allRest reports whether no call can start before a rest ends.
func (q *Queue[T]) allRest() bool { return q.Resting() >= max(q.cfg.Workers, 1) }

// allowed returns how many of n calls may start beside the resting workers.
func (q *Queue[T]) allowed(n int) int {
	if q.Resting() == 0 {
		return n
	}
	return min(n, max(q.cfg.Workers-q.Resting()-q.running, 0))
}

// interval returns the time between the returns of two workers.
func (q *Queue[T]) interval() time.Duration {
	spread := min(max(q.rests.delay, shortestSpread), longestSpread)
	least := min(spread/time.Duration(q.cfg.Workers), shortestRest)
	wanted := time.Duration(q.rests.pressure * q.rests.pressure * float64(intervalUnit))
	return min(max(wanted, least), longestInterval)
}

// restWorker rests the worker of a refused call, for delay or longer.
func (q *Queue[T]) restWorker(now time.Time, u *Unit[T], delay time.Duration) {
	r := &q.rests
	// When a limit is reached, all running calls are refused. That says no more than one of them does.
	if r.testing && q.interval() < longestInterval {
		r.pressure++
	}
	r.testing, r.delay = false, delay

	q.addRest(rest[T]{until: now.Add(max(delay, shortestRest)), topic: q.TopicOf(u), cause: u.refusal.first})
	q.giveWay(now, u)
}

func (q *Queue[T]) addRest(r rest[T]) {
	list := q.rests.list
	at := sort.Search(len(list), func(i int) bool { return list[i].until.After(r.until) })
	q.rests.list = slices.Insert(list, at, r)
	q.runnable.addToTopic(r.topic, 1)
}

// Under a limit on calls at once, a worker that has finished a call takes the free slot again within microseconds.
// Other members would never get one. So a member that loses none of its slots leaves some of them free now and then.
const (
	giveWayFor   = time.Second
	giveWayShare = 4  // one in so many slots
	giveWayCost  = 25 // a member that is alone loses one in so many calls
)

// giveWay rests further workers if only returning ones have been refused for long. u has just been refused.
func (q *Queue[T]) giveWay(now time.Time, u *Unit[T]) {
	r := &q.rests
	atLimit := q.limit.lasts(now) && q.allowed(1) == 0
	if u.followsSuccess || !atLimit || q.running < 2 {
		r.keptSince = now
		return
	}
	slots := (q.running + giveWayShare - 1) / giveWayShare
	if now.Sub(r.keptSince) < giveWayFor*time.Duration(giveWayCost*slots)/time.Duration(q.running) {
		return
	}

	r.keptSince, r.returnedAt = now, now.Add(giveWayFor)
	for range slots {
		q.addRest(rest[T]{until: now, topic: q.TopicOf(u)})
	}
}

// shorten lets the workers return first that one record has rested. Its delay was not meant for other records.
func (r *rests[T]) shorten(now time.Time, cause uint64) {
	for i := range r.list {
		if x := &r.list[i]; x.cause == cause && x.until.After(now) {
			x.until = now
		}
	}
	slices.SortStableFunc(r.list, func(a, b rest[T]) int { return a.until.Compare(b.until) })
}

// endRests lets the workers return whose time has come, and sets the alarm for the next.
func (q *Queue[T]) endRests(now time.Time) {
	r := &q.rests
	for len(r.list) > 0 {
		if !q.limit.lasts(now) {
			r.pressure = 0
		}
		at := later(r.list[0].until, r.returnedAt.Add(q.interval()))
		if !q.dueOrSetAlarm(now, at) {
			return
		}

		// A late timer must not slow thousands of workers down, but an interval that has shrunk earns no burst.
		r.returnedAt = later(at, now.Add(-intervalUnit))
		r.testing = true
		q.runnable.addToTopic(r.list[0].topic, -1)
		r.list = r.list[1:]
		q.retryRefused(func(u *Unit[T]) bool { return u.refusal.count < u.refusal.usual })
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
