package dispatch

import (
	"math"
	"slices"
	"time"
)

// The driver may hold the later records of a partition back, with Partition.StartsBefore. They wait here, first attempts
// and retries alike, and take no worker.

// unadmitted is all that waits for Readmit.
type unadmitted[T any] struct {
	partitions []*Partition[T]
	units      []*Unit[T]
	stopped    bool // one of those partitions starts no record at all
}

// ending is the record at which the driver ends; see Queue.EndAt. in is nil while there is none.
type ending[T any] struct {
	in  *Partition[T]
	seq uint64
}

// EndAt lets only the records start that come before one of a partition. The driver has to cut its streaks.
func (q *Queue[T]) EndAt(p *Partition[T], seq uint64) { q.ending = ending[T]{p, seq} }

// startsBefore returns the sequence number below which the partition's records may start.
func (q *Queue[T]) startsBefore(p *Partition[T]) uint64 {
	limit := uint64(math.MaxUint64)
	if p.StartsBefore != nil {
		limit = p.StartsBefore()
	}
	switch q.ending.in {
	case nil:
		return limit
	case p:
		return min(limit, q.ending.seq)
	}
	return 0
}

// admitsNext reports whether the partition's next runnable record may start.
func (q *Queue[T]) admitsNext(p *Partition[T]) bool { return p.Work.NextSeq() < q.startsBefore(p) }

// admit is admitsNext, and keeps a partition that has to wait.
func (q *Queue[T]) admit(p *Partition[T]) bool {
	if q.admitsNext(p) {
		return true
	}
	if !p.unadmitted {
		p.unadmitted = true
		q.unadmitted.partitions = append(q.unadmitted.partitions, p)
	}
	q.unadmitted.stopped = q.unadmitted.stopped || q.startsBefore(p) == 0
	return false
}

// admitted reports whether one of the unit's records may start. A batch cannot leave the others out, or the records of
// a key could change their order.
func (q *Queue[T]) admitted(u *Unit[T]) bool {
	for i := range u.Jobs {
		if j := &u.Jobs[i]; j.Seq < q.startsBefore(j.From) {
			return true
		}
	}
	return false
}

// holdUnadmitted empties a unit of retries that may not start.
func (q *Queue[T]) holdUnadmitted(u *Unit[T]) {
	if len(u.Jobs) > 0 && !q.admitted(u) {
		q.unadmitted.units = append(q.unadmitted.units, &Unit[T]{Jobs: u.Jobs})
		u.Jobs = nil
	}
}

// Readmit lines up the records that may start now. Call it when Partition.StartsBefore may have risen.
func (q *Queue[T]) Readmit(now time.Time) {
	partitions := q.unadmitted.partitions
	q.unadmitted.partitions, q.unadmitted.stopped = nil, false
	for _, p := range partitions {
		p.unadmitted = false
		if p.Claim.Startable() {
			q.Enqueue(now, p)
		}
	}

	q.unadmitted.units = slices.DeleteFunc(q.unadmitted.units, func(u *Unit[T]) bool {
		admitted := u.prune() && q.admitted(u)
		if admitted {
			q.retries = append(q.retries, u)
		}
		return admitted || len(u.Jobs) == 0
	})
}

// Stopped reports whether a partition has records, and may start none until Readmit. More records are of no use then.
func (q *Queue[T]) Stopped() bool { return q.unadmitted.stopped }
