package consumer

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// runTracker is a claim as Run and RunBatches see it. A record is done when its handler has succeeded, or when it is in
// a retry or dead-letter topic.
type runTracker struct {
	buffer
	e              *engine
	handling       context.Context // passed to handlers; ends with the claim, or with Run
	cancelHandling context.CancelCauseFunc
	part           dispatch.Partition[Record] // its place in the queue
	confirmed      map[int64]bool             // unfinished records that the application has committed, by offset

	drainBegan time.Time
	drainUntil time.Time // no call starts after it
	drainRest  int       // see evenRest
}

// A drain waits for the calls that run. The next owner would repeat what is finished after an unfinished record, so a
// drain also starts the calls that close such gaps. But a hot or failing key can have hundreds, and the whole group may
// be waiting. So they start only for drainGrace, plus drainCalls times the longest call that succeeds meanwhile. While
// calls succeed side by side, no single key is to blame, and that time begins anew, up to drainLimit. If the keys are
// used evenly, they have merely drifted apart, and the drain lasts until the gaps are closed.
const (
	drainGrace = 5 * time.Second
	drainCalls = 3
	drainLimit = 20 * time.Second // leaves Close the time to commit
	evenKeys   = 5                // no key has more than one in so many records
)

func (e *engine) track(b buffer) tracker {
	t := &runTracker{buffer: b, e: e, confirmed: map[int64]bool{}}
	t.maxRecords, t.maxBytes = e.bufferLimits()
	t.part = dispatch.Partition[Record]{Claim: t, Work: t.work}
	t.handling, t.cancelHandling = context.WithCancelCause(e.ctx)
	return t
}

func trackerOf(j *job) *runTracker { return j.From.Claim.(*runTracker) }

func (t *runTracker) add(list []Record, size, more int) {
	e, now := t.e, time.Now()
	if e.batch == nil && !e.delayed {
		t.makeRoom(size / len(list))
		t.work.Add(list, size, e.queue.Quick() && e.open() && len(list)+more >= streak.Worth)
	} else {
		t.addTimed(now, list)
	}
	t.changed(now)
	e.spawn(now)
}

// makeRoom lets the buffer hold a record of that size for each worker, also when it is half empty. All buffers together
// stay within what the consumer may fetch ahead.
func (t *runTracker) makeRoom(recordSize int) {
	e := t.e
	wanted := 2 * int64(min(e.run.Concurrency, t.maxRecords)) * int64(recordSize)
	if wanted > int64(t.maxBytes) && e.c.cfg.fitsPartitionBytes() {
		t.maxBytes = max(e.c.cfg.MaxPartitionBytes, int(min(wanted, int64(e.c.driver.Limit()/2/len(e.trackers)))))
	}
}

// addTimed adds records with the time of their arrival, or in a retry topic with the time when they are due.
func (t *runTracker) addTimed(now time.Time, list []Record) {
	for i := range list {
		r, at := &list[i], now
		if t.e.delayed {
			at = t.e.wakeTime(r, now)
		}
		key, size, next := describeRecord(r)
		t.work.OfferAt(at, key, *r, size, next)
	}
}

// changed frees the buffer of finished records, and lines up those that may start now. It does nothing once the
// partition is lost, or its drain has timed out.
func (t *runTracker) changed(now time.Time) {
	if t.active() {
		t.throttle(t.work.Bytes())
		t.e.queue.Enqueue(now, &t.part)
	}
	if t.e.delayed {
		noteHead(t.e.strays, t)
	}
}

func (t *runTracker) wake() {
	now := time.Now()
	if !t.e.open() {
		t.e.cutStreaks(now)
		t.Group.Wake()
	}
	t.e.releaseResumed(now)
}

// releaseResumed schedules the held records whose partition was resumed or has gone to another member.
func (e *engine) releaseResumed(now time.Time) {
	e.queue.ReleaseResumed(e.owner.closing.Load)
	e.spawn(now)
}

// Startable implements dispatch.Claim.
func (t *runTracker) Startable() bool {
	return t.active() && t.handling.Err() == nil && (!t.draining || time.Now().Before(t.drainUntil))
}

// Reading implements dispatch.Claim.
func (t *runTracker) Reading() bool { return !t.draining }

func (t *runTracker) handlerContext() context.Context { return t.handling }
func (t *runTracker) meter() *seam.TopicMeter         { return t.Cell.Meter }

func (t *runTracker) returned(now time.Time, j *job, o *outcome) {
	if j.Done && t.active() {
		t.work.Finish(j.Seq)
	}
	delete(t.confirmed, j.Offset)
	if t.draining && j.Handled {
		t.extendDrain(drainGrace + drainCalls*o.took)
		lasted := now.Sub(t.drainBegan).Truncate(time.Second)
		if t.part.Calling() {
			t.extendDrain(min(lasted+drainGrace, drainLimit))
		}
		if limit := t.evenLimit(o.took); t.drainRest > 0 && time.Duration(t.drainRest)*o.took < limit {
			t.extendDrain(min(lasted+drainGrace+drainCalls*o.took.Truncate(time.Second), limit))
		}
	}
	t.changed(now)
	t.settled()
}

// evenLimit returns for how long calls of that length may start in a drain of evenly used keys. In Close, the last of them
// must return in time.
func (t *runTracker) evenLimit(call time.Duration) time.Duration {
	limit := t.e.c.cfg.Group.drain()
	if t.e.owner.closing.Load() {
		return min(limit, t.e.c.cl.Config().CloseTimeout/10*9-drainCalls*call)
	}
	return limit
}

// extendDrain lets calls start for at least that long after the drain began.
func (t *runTracker) extendDrain(d time.Duration) {
	if until := t.drainBegan.Add(d); until.After(t.drainUntil) {
		t.drainUntil = until
		time.AfterFunc(time.Until(until), t.Group.Wake)
	}
}

func (t *runTracker) waitsOnPurpose(now time.Time) bool {
	return t.e.queue.Delayed(now, &t.part) || t.e.queue.Gathering(now, &t.part)
}

func (t *runTracker) Status() claims.Status {
	defer t.lock()()
	s := t.status()
	q, now := t.e.queue, time.Now()
	s.Calling = t.part.Calling()
	s.Finished = t.part.Finished()
	s.WaitsOnPurpose = t.waitsOnPurpose(now) || q.Deferred(&t.part)
	s.Delayed = q.Delayed(now, &t.part)

	// A drain does not sit out a backoff that ends after it, nor a long one that the handler has chosen.
	longestWait := min(t.drainUntil.Sub(now), t.e.run.RetryBackoffMax)
	s.Busy = s.Calling || (t.e.open() && t.Startable() && q.MayFinish(&t.part, now.Add(longestWait)))
	if s.Busy && t.draining && !s.Calling {
		_, misfit := t.e.c.retrier.Misfits()[t.TopicPartition] // only the next version of the program can finish that
		s.Busy = !misfit
	}
	return s
}

// Confirm implements claims.Unordered.
func (t *runTracker) Confirm(offset int64) bool {
	defer t.lock()()
	if t.part.Obsolete() {
		return false
	}

	now := time.Now()
	t.work.Spread() // a streak does not show which of its records runs
	t.changed(now)
	t.e.spawn(now)
	t.confirmed[offset] = true
	return true
}

// Confirmed implements claims.Unordered.
func (t *runTracker) Confirmed() position {
	defer t.lock()()
	frontier := t.work.Frontier()
	maps.DeleteFunc(t.confirmed, func(offset int64, _ bool) bool { return offset < frontier.Offset })
	if t.work.Work.Len() == 0 {
		return frontier
	}
	return t.work.FrontierWith(func(r *Record) bool { return t.confirmed[r.Offset] })
}

func (t *runTracker) Drain() {
	defer t.lock()()
	t.drain(t.e.flushes())
	t.drainBegan, t.drainRest = time.Now(), t.evenRest()
	t.extendDrain(cmp.Or(t.e.c.cfg.Group.DrainTimeout, drainGrace))
	t.e.spawn(t.drainBegan)
}

// evenRest returns how many calls in a row close the gaps: the unfinished records of the key that is furthest behind.
// It returns zero if that key is a hot one.
func (t *runTracker) evenRest() (longest int) {
	counts := map[string]int{}
	t.work.FrontierWith(func(r *Record) bool {
		if r.Key != nil {
			counts[string(r.Key)]++
			longest = max(longest, counts[string(r.Key)])
		}
		return true
	})
	if longest*evenKeys > t.work.Len() {
		return 0
	}
	return longest
}

func (t *runTracker) Reset() {
	defer t.lock()()
	t.reset()
	clear(t.confirmed)
	t.e.queue.Reset(&t.part)
}

func (t *runTracker) Close(cause error) {
	defer t.lock()()
	t.close()
	t.cancelHandling(cause)
}
