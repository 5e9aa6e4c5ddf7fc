package dispatch

import "time"

// The order of runnable gives a free worker to the topic with the fewest calls, but takes none back. A topic whose calls
// hang until their timeout would get each idle worker, and the others would wait for one of those timeouts. So the topics
// that spend much of their time in such failures share half of the workers. Each keeps one, which shows its recovery.
//
// One success does not end that, or the backlog of a topic whose calls only partly hang would take all workers at once.
// A slow failure is a debt, which the time of the topic's other calls pays off.

const (
	// slowFailure is how long a failing call must take to be a burden on the other topics.
	slowFailure = time.Second
	// debtFactor times the duration of such a call is its debt. A topic owes that of two at most, so that it recovers soon.
	debtFactor = 3
)

// Failing reports whether the topic has a debt.
func (t *Topic[T]) Failing() bool { return t.debt > 0 }

// failingTopics counts the calls of the topics that are failing.
type failingTopics struct {
	calls, workers int
	haveHalf       bool // as of the last update
}

// update reports whether haveHalf has changed, and with it the order of the topics.
func (f *failingTopics) update() (changed bool) {
	before := f.haveHalf
	f.haveHalf = f.calls > 0 && takesHalf(f.calls, f.workers)
	return f.haveHalf != before
}

// capped reports whether the topic has a worker, and the failing topics have their half. Below that, it has the usual place.
func (t *Topic[T]) capped() bool {
	yields := t.Failing() && t.calls > 0
	return yields && t.all != nil && t.all.haveHalf
}

// Topics returns how many topics have joined the queue.
func (q *Queue[T]) Topics() int { return len(q.runnable.byName) }

// capped reports whether the topic gets no further worker. One that is alone burdens no other.
func (q *Queue[T]) capped(t *Topic[T]) bool {
	return t.capped() && q.Topics() > 1
}

func takesHalf(calls, workers int) bool { return 2*calls >= workers }

// newIsCapped reports whether only capped topics have new records. They come last in the heap.
func (q *Queue[T]) newIsCapped() bool {
	return q.runnable.failing.haveHalf && q.runnable.count > 0 && q.capped(q.runnable.topics[0])
}

// retryIsCapped reports whether the next retry is of a capped topic.
func (q *Queue[T]) retryIsCapped() bool {
	if len(q.retries) == 0 || !q.runnable.failing.haveHalf {
		return false
	}
	q.promoteRetry()
	u := q.retries[0]
	return len(u.Jobs) > 0 && q.capped(q.TopicOf(u))
}

// Yield takes the failure of a call that gives up its worker before Requeue. Otherwise its topic could get that worker again.
func (q *Queue[T]) Yield(now time.Time, u *Unit[T], refused bool) { q.noteFailing(now, u, refused) }

// noteFailing takes the end of a call. A refusal is no slow failure, because it has rested its worker.
func (q *Queue[T]) noteFailing(now time.Time, u *Unit[T], refused bool) {
	t, took := q.TopicOf(u), now.Sub(u.accountedUntil)
	u.accountedUntil = now
	debt := max(t.debt-took, 0)
	if !u.Jobs[0].Handled && !refused && took >= slowFailure {
		debt = min(t.debt+debtFactor*took, max(t.debt, 2*debtFactor*took))
	}
	if t.Failing() == (debt > 0) {
		t.debt = debt
		return
	}
	calls := t.calls
	q.runnable.addToTopic(t, -calls)
	t.debt = debt
	q.runnable.addToTopic(t, calls)
}
