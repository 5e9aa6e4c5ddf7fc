package dispatch

import "slices"

// Pause holds its partitions' records in retry topics: they are taken as usual, and set aside. Retries in place go on,
// because a handler may pause its partition and resume it from the retry.

// holdPaused moves the records of paused partitions from u to q.held.
func (q *Queue[T]) holdPaused(u *Unit[T]) {
	if q.cfg.Delay == nil {
		return
	}
	pausedRetries := &Unit[T]{}
	u.Jobs = slices.DeleteFunc(u.Jobs, func(j Job[T]) bool {
		paused := q.cfg.Delay.Paused(&j.Record)
		if paused {
			pausedRetries.Jobs = append(pausedRetries.Jobs, j)
		}
		return paused
	})
	if len(pausedRetries.Jobs) > 0 {
		q.pausedRetries = append(q.pausedRetries, pausedRetries)
	}
}

// ReleaseResumed schedules the held records whose partition is no longer paused, and drops the obsolete ones. Close
// gives up paused partitions, which is no Resume; closing says so.
func (q *Queue[T]) ReleaseResumed(closing func() bool) {
	q.pausedRetries = slices.DeleteFunc(q.pausedRetries, func(u *Unit[T]) bool {
		resumed := slices.ContainsFunc(u.Jobs, func(j Job[T]) bool { return !q.cfg.Delay.Paused(&j.Record) })
		resumed = resumed && !closing()
		if resumed {
			q.retries = append(q.retries, u)
		}
		return resumed || !u.prune()
	})
}

// PausedRetries returns how many records of the partition wait for Resume.
func (q *Queue[T]) PausedRetries(p *Partition[T]) (n int) {
	for _, u := range q.pausedRetries {
		n += u.count(p)
	}
	return n
}
