package consumer

import (
	"context"
	"sort"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/share"
)

// acquiredRun is consecutive records of a share group, as the origin of an engine's jobs. Several records are one streak,
// with one context and one acknowledgement. When that streak ends or is cut, the run keeps the record that has started,
// and each later one becomes a run of its own. The engine's mutex protects it once it is offered.
type acquiredRun struct {
	e            *engine
	acquisitions []share.Acquisition
	source       recordSource // has their records; nil once the queue has those, so that a retry does not keep it
	first        int          // the index of the first one there
	topicMeter   *seam.TopicMeter
	part         dispatch.Partition[Record]

	handling    context.Context // for the handler; ends with the lock of the record that the run keeps
	endHandling context.CancelCauseFunc
	// locks ends with the lock of any of the records. With one record it is handling. A streak has its own, because the lock
	// of a later record must not cancel the running call.
	locks    context.Context
	endLocks context.CancelCauseFunc
	unwatch  func() bool // set while the records are kept together
}

func newAcquiredRun(e *engine, run []share.Acquisition, source recordSource, first int) *acquiredRun {
	a := &acquiredRun{e: e, acquisitions: run, source: source, first: first}
	a.part.Claim = a
	a.handling, a.endHandling = context.WithCancelCause(e.ctx)
	a.locks, a.endLocks = a.handling, a.endHandling
	if len(run) > 1 {
		a.locks, a.endLocks = context.WithCancelCause(context.Background())
	}
	return a
}

func (a *acquiredRun) topic() string { return share.PartitionOf(&a.acquisitions[0]).Topic }

func (a *acquiredRun) indexOf(offset int64) int {
	return sort.Search(len(a.acquisitions), func(i int) bool { return a.acquisitions[i].Offset >= offset })
}

func acquisitionOf(j *job) *share.Acquisition { return acquisitionAt(j, j.Offset) }

func acquisitionAt(j *job, offset int64) *share.Acquisition {
	a := j.From.Claim.(*acquiredRun)
	return &a.acquisitions[a.indexOf(offset)]
}

// offer adds the records to the queue.
func (a *acquiredRun) offer(now time.Time) {
	e := a.e
	if len(a.acquisitions) == 1 {
		e.queue.Offer(&a.part, a.source, a.first, share.Count(&a.acquisitions[0])-1)
		a.source = nil
		return
	}

	a.part.Work = machine.NewWork[Record](position{}, machine.Unordered)
	a.part.Work.Add(machine.NewRun(a.source, a.first, len(a.acquisitions)), machine.InStreaks)
	e.queue.Enqueue(now, &a.part)
	a.unwatch = context.AfterFunc(a.locks, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		now := time.Now()
		a.split(now)
		e.spawn(now)
	})
}

func (a *acquiredRun) changed(now time.Time) {
	if a.unwatch != nil && !a.part.Work.KeepsStreaks() {
		a.split(now)
	}
}

// split accepts the records that the streak has finished, and offers those that have not started one by one.
func (a *acquiredRun) split(now time.Time) {
	if a.unwatch == nil {
		return
	}
	a.unwatch()
	a.unwatch = nil

	w := a.part.Work
	w.Cut()
	unfinished, _ := w.First()
	i := a.indexOf(unfinished.Item.Offset)
	share.AcceptAll(a.acquisitions[:i])
	if w.Running() > 0 {
		share.WatchAgain(a.acquisitions[i:i+1], a.endHandling)
		i++
	} else {
		a.endHandling(nil)
	}
	w.Drain()

	for ; i < len(a.acquisitions); i++ {
		own := newAcquiredRun(a.e, a.acquisitions[i:i+1], a.source, a.first+i)
		own.topicMeter = a.topicMeter
		share.WatchAgain(own.acquisitions, own.endLocks)
		own.offer(now)
	}
	a.source = nil
}

// Startable is also false between the loss of any lock and the split that follows it.
func (a *acquiredRun) Startable() bool {
	return a.handling.Err() == nil && (a.unwatch == nil || a.locks.Err() == nil)
}

func (a *acquiredRun) Reading() bool                   { return true }
func (a *acquiredRun) handlerContext() context.Context { return a.handling }
func (a *acquiredRun) ownership() context.Context      { return a.locks }
func (a *acquiredRun) meter() *seam.TopicMeter         { return a.topicMeter }

func (a *acquiredRun) returned(now time.Time, j *job, o *outcome) {
	a.split(now)
	switch l := acquisitionOf(j); {
	case j.Handled:
		share.Acknowledge(l, machine.Accept)
	case !j.Done:
		detachJob(j) // it may wait for long, and no budget counts its batch
		if w := a.part.Work; w != nil {
			w.Buffered(dropBytes)
		}
	case o.fate == jobRejected:
		share.Acknowledge(l, machine.Reject)
	case o.fate == jobMoved:
		share.Moved(l)
	default:
		share.Release(l, o.Wait)
	}
}
