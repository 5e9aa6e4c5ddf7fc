package replication

import "github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"

// deleteRecords is DeleteRecords at a leader.
func (r *replica) deleteRecords(offset int64) {
	r.log.raiseStart(offset)
	r.deleting = offset
	r.completeDeletion()
}

// completeDeletion responds to DeleteRecords if its wait is over.
func (r *replica) completeDeletion() {
	w := r.n.w
	switch {
	case r.deleting == 0:
		return
	case r.m.Role() != machine.Leader:
	case r.m.LowWatermark() < r.deleting:
		return
	default:
		w.Sometimes("deletion confirmed")
		w.Note("%d: partition %d is deleted up to %d", r.n.id, r.part, r.deleting)
		w.deleted[r.part] = max(w.deleted[r.part], r.deleting)
	}
	r.deleting = 0
}

// checkDeleted looks at a new leader: it must not serve records whose deletion was confirmed.
func (r *replica) checkDeleted() {
	w := r.n.w
	current := r.m.Registration().LeaderEpoch == w.ctl.parts[r.part].LeaderEpoch
	if deleted := w.deleted[r.part]; current && !w.checker.Unsafe && r.log.start < deleted {
		w.Fail("partition %d: the log of leader %d starts at %d, records were deleted up to %d", r.part, r.n.id, r.log.start, deleted)
	}
}

// checkDeletionEnded looks at a replica when all are settled.
func (r *replica) checkDeletionEnded() {
	if r.deleting > 0 && r.deleting <= r.log.start {
		r.n.w.Fail("partition %d: DeleteRecords up to %d still waits at broker %d, the low watermark is %d", r.part, r.deleting, r.n.id, r.m.LowWatermark())
	}
}
