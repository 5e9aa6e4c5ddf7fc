package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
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
// retry, or its handler does not return. It also cancels retries for partitions that are gone. g.mu is held.
func (e *engine) warnHeldBack(now time.Time) {
	if e.stopping {
		return
	}
	failed := map[*claim]*job{} // the oldest record in backoff, for each claim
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
	for _, cl := range e.g.sorted() {
		if cl.work == nil {
			continue
		}
		first, ok := cl.work.First()
		h := &cl.head
		switch {
		case !ok || e.outage.On() || cl.asleep():
			h.since = time.Time{}
		case h.since.IsZero() || h.seq != first.Seq:
			h.seq, h.since = first.Seq, now
		case now.Sub(h.since) >= heldBackAfter:
			why, err := cl.whyHeldBack(first.Seq, failed[cl], e.hangs(cl, first.Item.Offset, now))
			if why != "" && h.warning.Due(now, heldBackAgain) {
				text := fmt.Sprintf("offset %d has been unfinished for %s, and nothing after it is committed; %s", first.Item.Offset, now.Sub(h.since).Round(time.Second), why)
				e.owner.note(machine.NoticeHeldBack, cl.TopicPartition, text, err)
			}
		}
	}
}

// hangs reports whether one handler call has had the record at offset for heldBackAfter. Handlers that often take that
// long are merely slow, so the call must also have lasted twice as long as any that has succeeded. g.mu is held.
func (e *engine) hangs(cl *claim, offset int64, now time.Time) bool {
	limit := max(heldBackAfter, 2*e.longest)
	if cl.current != nil {
		return cl.current.Item.Offset == offset && now.Sub(cl.currentSince) >= limit
	}
	for w := range e.workers {
		if w.claim != nil && now.Sub(w.since) >= limit && w.has(cl, offset) {
			return true
		}
	}
	return false
}

// whyHeldBack describes why the claim's oldest record is unfinished, and what helps. It returns "" if the partition is
// merely slow.
func (c *claim) whyHeldBack(first uint64, failed *job, hangs bool) (string, error) {
	full := ""
	if c.throttled {
		full = "the buffer is full, so no more is read; "
	}
	finished := c.work.Len() - c.work.Running() - c.work.Backlog().Offered
	switch {
	case failed != nil && failed.seq == first:
		return fmt.Sprintf("%sit waits for attempt %d; use RetryTopic for long waits, or Unavailable if another system is down", full, failed.attempts+1), failed.err
	case c.throttled && finished > 0 && !c.work.Ready():
		return full + "its handler has not returned; give the handler a time limit, or raise Buffer", nil
	case hangs:
		return full + "its handler has not returned; give the handler a time limit", nil
	}
	return "", nil
}
