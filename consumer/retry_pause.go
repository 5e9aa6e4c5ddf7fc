package consumer

import "slices"

// Pause holds its partitions' records in retry topics: their engine takes them as usual, and sets them aside. Retries
// in place go on, because a handler may pause its partition and resume it from the retry. The caller holds the
// engine's g.Mu. The application's consumer never takes that of the retry topics while it holds its own.

// holdPaused moves the records of paused partitions from u to e.held.
func (e *engine) holdPaused(u *unit) {
	if !e.delayed {
		return
	}
	held := &unit{}
	u.jobs = slices.DeleteFunc(u.jobs, func(j job) bool {
		paused := e.isPaused(j)
		if paused {
			held.jobs = append(held.jobs, j)
		}
		return paused
	})
	if len(held.jobs) > 0 {
		e.held = append(e.held, held)
		e.Group.Changed.Notify() // a revocation does not wait for them
	}
}

func (e *engine) isPaused(j job) bool { return e.owner.group.Paused(j.rec.TopicPartition()) }

// releaseResumed schedules the held records whose partition was resumed or has gone to another member.
func (e *engine) releaseResumed() {
	e.held = slices.DeleteFunc(e.held, func(u *unit) bool {
		resumed := slices.ContainsFunc(u.jobs, func(j job) bool { return !e.isPaused(j) })
		resumed = resumed && !e.owner.closing.Load() // Close gives up paused partitions, which is no Resume
		if resumed {
			e.retryQueue = append(e.retryQueue, u)
		}
		return resumed || !u.prune()
	})
	e.spawn()
}

// heldRecords returns how many records of the claim wait for Resume.
func (t *runTracker) heldRecords() (n int) {
	for _, u := range t.e.held {
		n += u.count(t)
	}
	return n
}

// count returns how many of u's records the claim still has.
func (u *unit) count(t *runTracker) (n int) {
	for i := range u.jobs {
		if j := &u.jobs[i]; j.cl == t && t.Work.Has(j.seq) {
			n++
		}
	}
	return n
}
