package dispatch

import (
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// This file decides when a refused record gets its next call. That is not at once, or one record would rest all idle
// workers. It waits for a sign of room: a later call succeeds, or a rest ends. The record that was refused first then
// gets that worker.
//
// A record that later calls keep passing has met a limit of its own, such as its tenant's. It then waits by itself with
// a backoff, and rests no worker.
const (
	// After so many refusals of a record, other records get the returning workers first. If all workers rest, nothing
	// could pass it otherwise. The number rises with the pressure: under a low rate, most calls of any record are refused.
	fewestRefusals, mostRefusals = 3, 12
	// aloneAfter is how often a record is passed before it waits by itself.
	aloneAfter = 3
	// otherTopicAfter is how seldom a record of another topic counts as passing. Its handler may call another system.
	otherTopicAfter = time.Second
)

var aloneBackoff = machine.Backoff{First: shortestRest, Most: longestInterval}

// refusal is the history of a unit whose last call was refused.
type refusal struct {
	first    uint64 // the number of its first refused call
	last     uint64 // Queue.calls at its last refusal
	count    int
	usual    int // the count from which other records go first
	passed   int // how often a later call has succeeded; from aloneAfter on, each refusal counts
	passedAt time.Time
}

func (r *refusal) alone() bool { return r.passed >= aloneAfter }

// A Limit describes a series of refusals that have rested workers.
type Limit struct {
	Err      error // of the last refusal; nil if there is no such series
	Since    time.Time
	AllSince time.Time // since when each call has been refused, or zero
	FullAt   time.Time // when a refusal last left no worker free, or zero

	until time.Time // the series is over unless a call is refused by then
}

func (l Limit) lasts(now time.Time) bool { return now.Before(l.until) }

// outageAfter is how long all calls must be refused to count as an outage. Under a low rate, all workers rest between
// any two successes.
const outageAfter = 10 * time.Second

// IsOutage reports whether the other system has accepted nothing for long.
func (l Limit) IsOutage(now time.Time) bool {
	return !l.AllSince.IsZero() && now.Sub(l.AllSince) >= outageAfter
}

// Limit returns the current series of refusals.
func (q *Queue[T]) Limit(now time.Time) Limit {
	if !q.limit.lasts(now) {
		return Limit{}
	}
	return q.limit
}

// noteResult applies the result of a call with the first n records of u to the rests, and to the refused records.
func (q *Queue[T]) noteResult(now time.Time, u *Unit[T], n int, s *retry.Summary) {
	accepted := acceptedIn(u.Jobs[:n], s)
	q.afterSuccess = accepted > 0 && s.Refused == nil
	if accepted > 0 {
		u.refusal = refusal{}
		q.rests.pressure *= math.Pow(relief, float64(accepted))
		q.limit.AllSince = time.Time{}
		q.pass(now, u)
	}
	if s.Refused != nil {
		q.noteRefusal(now, u, s)
	}

	q.endRests(now)
	if q.Resting()+len(q.refused) == 0 && !q.limit.lasts(now) {
		q.limit, q.rests = Limit{}, rests[T]{}
	}
}

// acceptedIn returns how many requests the other system has accepted in a call. A failure shows that it has room, too.
// If it has refused only a part of a batch, its limit counts records.
func acceptedIn[T any](call []Job[T], s *retry.Summary) (n int) {
	if s.Refused == nil && s.Conclusive && s.Down == nil {
		return 1
	}
	for i := range call {
		if call[i].Handled {
			n++
		}
	}
	return n
}

// pass gives the worker of an accepted call to a record that was refused before that call began.
func (q *Queue[T]) pass(now time.Time, by *Unit[T]) {
	passed := q.retryRefused(func(u *Unit[T]) bool {
		counts := q.TopicOf(u) == q.TopicOf(by) || now.Sub(u.refusal.passedAt) >= otherTopicAfter
		return u.refusal.last < by.call && counts
	})
	if passed != nil {
		passed.refusal.passed++
		passed.refusal.passedAt = now
	}
}

func (q *Queue[T]) noteRefusal(now time.Time, u *Unit[T], s *retry.Summary) {
	r := &u.refusal
	if r.count == 0 {
		r.first, r.passedAt = u.call, now
		r.usual = min(fewestRefusals+int(q.rests.pressure), mostRefusals)
	}
	r.count++
	r.last = q.calls
	if r.passed == aloneAfter && q.Resting() > 0 {
		q.rests.shorten(now, r.first)
		q.limit.until = q.calmAt(now)
	}
	if r.alone() {
		r.passed++
		return
	}

	q.restWorker(now, u, s.Delay)
	l := &q.limit
	if !l.lasts(now) {
		*l = Limit{Since: now}
	}
	if q.running == 0 && l.AllSince.IsZero() { // a call that still runs has probably been accepted
		l.AllSince = now
	}
	if q.allowed(1) == 0 {
		l.FullAt = now
	}
	l.Err = s.Refused
	l.until = q.calmAt(now)
}

// calmAt returns when the limit counts as gone, unless another call is refused. At least one worker rests.
func (q *Queue[T]) calmAt(now time.Time) time.Time {
	longest := q.rests.list[q.Resting()-1]
	return later(now, longest.until).Add(q.interval() + calmAfter)
}

// holdRefused schedules a unit with a record that was refused.
func (q *Queue[T]) holdRefused(now time.Time, u *Unit[T], s *retry.Summary) {
	switch {
	case u.refusal.alone():
		backoff := aloneBackoff.Exact(u.refusal.passed - aloneAfter)
		q.backOff(now, u, &retry.Summary{Wait: max(s.Wait, s.Delay, backoff)})
	case s.Wait > 0: // another record of its batch has failed
		q.backOff(now, u, s)
	default:
		q.refused = append(q.refused, u)
	}
}

// retryRefused lines a refused unit up as a retry, and returns it. Of those that fit, it takes the one that was refused
// first. It returns nil if none fits.
func (q *Queue[T]) retryRefused(fits func(*Unit[T]) bool) *Unit[T] {
	best := -1
	for i, u := range q.refused {
		if (best < 0 || u.refusal.first < q.refused[best].refusal.first) && fits(u) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}

	u := q.refused[best]
	q.refused = slices.Delete(q.refused, best, best+1)
	q.lineUp(u)
	return u
}

// pendingRefused returns how many refused units have outlasted their rest. They get the workers that have no other work.
func (q *Queue[T]) pendingRefused() int { return max(len(q.refused)-q.Resting(), 0) }

// Refused yields the records that wait for their next call after a refusal.
func (q *Queue[T]) Refused(yield func(*Job[T]) bool) {
	for _, list := range [][]*Unit[T]{q.refused, q.waiting, q.retries} {
		for _, u := range list {
			for i := range u.Jobs {
				if j := &u.Jobs[i]; u.refusal.count > 0 && retry.IsBusy(j.Err) && !yield(j) {
					return
				}
			}
		}
	}
}
