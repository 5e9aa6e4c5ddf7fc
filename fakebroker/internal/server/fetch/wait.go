package fetch

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A delayedFetch is a fetch in the purgatory. It compares only byte counters, and after a change only that of the
// changed partition: a follower may fetch thousands.
type delayedFetch struct {
	f  *fetch
	op purgatory.Operation
	// In the order of the keys; the keys of the signal and the session follow.
	parts []awaitedPartition
	late  map[*cachedPartition]*awaitedPartition // idle partitions of the session that have changed
	bytes int                                    // the sum over parts and late
	few   [4]awaitedPartition
}

type awaitedPartition struct {
	*partition
	bytes int // the size that a read would have returned at the last check
}

// wait calls readAndRespond again when enough has been appended, an error has occurred, or the time is up.
func (f *fetch) wait(left time.Duration) {
	f.ctx.release() // keep no files open while waiting; the fetch reads again afterwards
	w := &delayedFetch{f: f}
	w.parts = slices.Grow(w.few[:0], len(f.ctx.parts))
	keys := make([]*replica.Partition, 0, len(f.ctx.parts)+2)
	for i := range f.ctx.parts {
		if fp := &f.ctx.parts[i]; fp.p != nil && fp.result.code == errcode.None && !fp.withheld {
			w.parts, keys = append(w.parts, awaitedPartition{partition: fp}), append(keys, fp.p.Replica)
		}
	}
	if f.signal != nil {
		keys = append(keys, f.signal.Key())
	}
	if s := f.ctx.session; s != nil {
		keys = append(keys, &s.key)
	}
	w.op.Try, w.op.TryKey = w.arrived, w.arrivedAt
	w.op.Done = func(o purgatory.Outcome) {
		if o != purgatory.Satisfied {
			f.maxWait = 0
		}
		f.request.Resume(f.readAndRespond)
	}
	f.handler.replicas.Watch(&w.op, left, keys...)
}

// arrived reports whether the wait is over.
func (w *delayedFetch) arrived() bool {
	for i := range len(w.parts) + 1 {
		if w.arrivedAt(i) {
			return true
		}
	}
	return false
}

// arrivedAt is arrived when only the i-th key has changed.
func (w *delayedFetch) arrivedAt(i int) bool {
	f := w.f
	if f.signal != nil && f.signal.Count() != f.signalCount {
		f.lost = true
		return true
	}
	if i >= len(w.parts) {
		return f.ctx.incremental && w.arrivedLate()
	}
	return w.look(&w.parts[i])
}

// arrivedLate checks the idle partitions of the session that have changed.
func (w *delayedFetch) arrivedLate() bool {
	var few [2]partition
	changed, current := w.f.ctx.takeChanged(few[:0])
	if !current {
		w.f.lost = true
		return true
	}
	for _, fp := range changed {
		a := w.late[fp.cached]
		if a == nil {
			if w.late == nil {
				w.late = make(map[*cachedPartition]*awaitedPartition)
			}
			a = &awaitedPartition{partition: new(fp)}
			w.late[fp.cached] = a
		}
		if w.look(a) {
			return true
		}
	}
	return false
}

// look counts the bytes that a partition has now, and reports whether the wait is over.
func (w *delayedFetch) look(a *awaitedPartition) bool {
	f := w.f
	if a.p == nil || a.p.MayRead(a.currentEpoch, f.leaderOnly()) != errcode.None {
		f.lost = true
		return true
	}
	now := min(a.result.size+int(a.p.Log.Readable(f.bound)-a.readable), int(a.maxBytes))
	w.bytes += now - a.bytes
	a.bytes = now
	return w.bytes > 0 && w.bytes >= f.minBytes
}
