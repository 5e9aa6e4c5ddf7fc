package days

import (
	"cmp"
	"slices"
	"time"
)

// A deploy starts a new pod in the middle of the trouble, and then stops the old one.
const (
	DeployAfter = Length / 2
	Overlap     = time.Minute
)

// While the new process of a foreign service joins, records come steadily, so that the rebalance meets a busy service.
const (
	// Joining is longer than the interval of heartbeats, by which the old process learns of the rebalance. It ends before
	// the next burst.
	Joining         = 6 * time.Second
	joiningInterval = 50 * time.Millisecond
)

func (r *Run) deploy() {
	time.Sleep(DeployAfter)
	old := r.pod.Swap(r.newPod())
	old.replaced.Store(true)
	defer old.stop()
	if !r.Service.Foreign {
		time.Sleep(Overlap)
		return
	}

	r.Deployed = r.Now()
	for r.Now() < r.Deployed+Joining {
		r.Feed(1)
		time.Sleep(joiningInterval)
	}
	time.Sleep(r.Deployed + Overlap - r.Now())
	r.awaitWork(old)
	r.Replaced = r.Now()
}

// awaitWork returns when a pod has records in progress, or when it has been idle for a minute.
//
// A call of Done or of the database shows such work. But Done comes too late for a service that writes all records of a
// burst at once. Bursts are alike, so the last ones show how soon that write can end.
func (r *Run) awaitWork(old *pod) {
	time.Sleep(interval - r.Now()%interval) // until the next burst
	old.stopWhenBusy.Store(true)

	limit := time.Minute
	// A transaction whose commit is canceled may still succeed, and the service would never say that it is done.
	if took, ok := r.fastestResult(old); ok && !r.transacts() {
		limit = took - latency
	}
	Sleep(old.ctx, limit)
}

// fastestResult returns the shortest time from a recent burst until a pod had finished one of its records. ok is false
// if the pod has finished none, or if that work took no time.
func (r *Run) fastestResult(of *pod) (took time.Duration, ok bool) {
	var finished []Record
	r.update(func() {
		for _, rec := range r.Records {
			if rec.finisher == of && r.Now()-rec.Made <= Overlap {
				finished = append(finished, *rec)
			}
		}
	})
	if len(finished) == 0 {
		return 0, false
	}
	fastest := slices.MinFunc(finished, func(a, b Record) int { return cmp.Compare(a.Done-a.Made, b.Done-b.Made) })
	return fastest.Done - fastest.Made, fastest.Done-fastest.Due > latency
}
