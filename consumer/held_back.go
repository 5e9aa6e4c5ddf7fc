package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

const (
	heldBackAfter = 30 * time.Second // how long one record may block commits before a warning
	heldBackAgain = 5 * time.Minute  // interval between two such warnings about a partition
)

// head is the oldest unfinished record of a claim, as of the last check.
type head struct {
	seq     uint64
	since   time.Time // when it was first seen; zero if there was none
	warning wait.Every
}

// warnHeldBack warns about records that keep their partition from being committed. Such a record waits for a
// retry, or its handler does not return. It also cancels retries for partitions that are gone. g.Mu is held.
func (e *engine) warnHeldBack(now time.Time) {
	if e.stopping {
		return
	}
	failed := map[*runTracker]*job{} // the oldest record in backoff, for each claim
	for u, timer := range e.waiting {
		if !u.prune() {
			timer.Stop()
			delete(e.waiting, u)
		}
		for i := range u.jobs {
			if j := &u.jobs[i]; failed[j.cl] == nil || j.seq < failed[j.cl].seq {
				failed[j.cl] = j
			}
		}
	}
	for _, t := range e.trackers() {
		if e.outage.On() || t.resting() {
			t.head.since = time.Time{}
			continue
		}
		t.warnHeldBack(e.owner, now, func(first machine.Job[Record]) (string, error) {
			if topic := e.letterTopic(t, first.Item.Offset); topic != "" {
				return "it has failed, and topic " + topic + " has not taken it yet; check that the topic exists", nil
			}
			return t.whyHeldBack(first.Seq, failed[t], e.hangs(t, first.Item.Offset, now))
		})
	}
}

// warnHeldBack follows the oldest unfinished record. If it stays the same for heldBackAfter, c gets an event with the
// text and the error of why. An empty text means that the partition is merely slow. g.Mu is held.
func (b *buffer) warnHeldBack(c *Consumer, now time.Time, why func(first machine.Job[Record]) (string, error)) {
	first, ok := b.work.First()
	h := &b.head
	switch {
	case !ok:
		h.since = time.Time{}
	case h.since.IsZero() || h.seq != first.Seq:
		h.seq, h.since = first.Seq, now
	case now.Sub(h.since) >= heldBackAfter:
		reason, err := why(first)
		if reason == "" || !h.warning.Due(now, heldBackAgain) {
			return
		}
		if b.full {
			reason = "the buffer is full, so no more is read; " + reason
		}
		text := fmt.Sprintf("offset %d has been unfinished for %s, and nothing after it is committed; %s",
			first.Item.Offset, now.Sub(h.since).Round(time.Second), reason)
		c.note(machine.NoticeHeldBack, b.TopicPartition, text, err)
	}
}

// hangsAfter returns how long a handler call has lasted when it counts as hanging. Handlers that often take
// heldBackAfter are merely slow, so it is twice as long as any call that has succeeded. g.Mu is held.
func (p *pump) hangsAfter() time.Duration { return max(heldBackAfter, 2*p.longest) }

// hangs reports whether the handler call with the record at offset hangs. g.Mu is held.
func (e *engine) hangs(t *runTracker, offset int64, now time.Time) bool {
	for w := range e.workers {
		if w.claim != nil && now.Sub(w.since) >= e.hangsAfter() && w.has(t, offset) {
			return true
		}
	}
	return false
}

const handlerHangs = "its handler has not returned; give the handler a time limit"

// whyHeldBack describes why the claim's oldest record is unfinished, and what helps.
func (t *runTracker) whyHeldBack(first uint64, failed *job, hangs bool) (string, error) {
	finished := t.work.Len() - t.work.Running() - t.work.Backlog().Offered
	switch {
	case failed != nil && failed.seq == first:
		const advice = "use RetryTopic for long waits, or Unavailable if another system is down"
		return fmt.Sprintf("it waits for attempt %d; %s", failed.attempts+1, advice), failed.err
	case t.obsolete:
		return "it waits for a call from before the last Seek; give the handler a time limit", nil
	case t.full && finished > 0 && !t.work.Ready():
		return handlerHangs + ", or raise Buffer", nil
	case hangs:
		return handlerHangs, nil
	}
	return "", nil
}

// check implements sink.
func (e *engine) check(watch *claims.StallWatch, now time.Time) (*claims.Stall, string) {
	watch.ForgetLoop()
	e.releaseResumed()
	e.warnHeldBack(now)
	var slowest *worker
	for w := range e.workers {
		overdue := w.claim != nil && !w.reported && now.Sub(w.since) >= watch.Limit
		if overdue && (slowest == nil || w.startedBefore(slowest)) {
			slowest = w
		}
	}
	if w := slowest; w != nil {
		w.reported = true
		return &claims.Stall{TopicPartition: w.claim.TopicPartition, Offset: w.current(), For: now.Sub(w.since)}, w.id
	}
	return nil, ""
}
