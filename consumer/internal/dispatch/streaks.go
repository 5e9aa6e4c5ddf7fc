package dispatch

import (
	"slices"
	"time"
)

// To the queue a streak is one handler call, and the streak's last record is the record of that call.

// mayStreak reports whether the queue can have streaks at all. Records of retry topics are due one by one.
func (q *Queue[T]) mayStreak() bool { return q.cfg.Batch == nil && q.cfg.Delay == nil }

// Quick reports whether streaks may begin now. In an outage only single records test the other system. Under a
// limit, each result counts.
func (q *Queue[T]) Quick() bool {
	return q.mayStreak() && q.pace.Quick() && !q.cfg.Outage.InOutage() && q.limit.Err == nil
}

// NotePace counts handler calls that took that long together.
func (q *Queue[T]) NotePace(calls int, took time.Duration) {
	if q.mayStreak() {
		q.pace.Note(calls, took, max(q.runnable.count, len(q.watched)))
	}
}

// Watched returns the partitions in which a slow call could hold up records with other keys. While there are any, the
// driver calls CheckStreaks every streak.CheckEvery.
func (q *Queue[T]) Watched() []*Partition[T] { return q.watched }

// CheckStreaks spreads the records behind slow calls. It returns the partitions that are no longer watched, whose work
// may have changed.
func (q *Queue[T]) CheckStreaks() (changed []*Partition[T]) {
	q.watched = slices.DeleteFunc(q.watched, func(p *Partition[T]) bool {
		p.Work.Check()
		p.watched = p.Work.Exposed()
		if !p.watched {
			changed = append(changed, p)
		}
		return !p.watched
	})
	return changed
}
