package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// warnHeldBack warns about records that keep their partition from being committed. Such a record waits for a
// retry, or its handler does not return. It also cancels retries for partitions that are gone. g.Mu is held.
func (e *engine) warnHeldBack(now time.Time) {
	if e.Stopping {
		return
	}
	failed := e.queue.OldestInBackoff()
	for _, t := range e.trackers() {
		if e.c.retrier.InOutage() || t.resting(now) || e.queue.Held(&t.part) > 0 {
			t.Rest()
			continue
		}
		t.WarnHeldBack(now, func(first machine.Job[Record]) (string, error) {
			if topic := e.letterTopic(t, first.Item.Offset); topic != "" {
				return "it has failed, and topic " + topic + " has not taken it yet; check that the topic exists", nil
			}
			return t.whyHeldBack(first.Seq, failed[&t.part], e.hangs(t, first.Item.Offset, now))
		})
	}
}

// hangs reports whether the handler call with the record at offset hangs. g.Mu is held.
func (e *engine) hangs(t *runTracker, offset int64, now time.Time) bool {
	for w := range e.workers {
		if w.claim != nil && now.Sub(w.since) >= e.HangsAfter() && w.has(t, offset) {
			return true
		}
	}
	return false
}

// whyHeldBack describes why the claim's oldest record is unfinished, and what helps.
func (t *runTracker) whyHeldBack(first uint64, failed *job, hangs bool) (string, error) {
	finished := t.Work.Len() - t.Work.Running() - t.Work.Backlog().Offered
	switch {
	case failed != nil && failed.Seq == first:
		const advice = "use RetryTopic for long waits, or Unavailable if another system is down"
		return fmt.Sprintf("it waits for attempt %d; %s", failed.Attempts+1, advice), failed.Err
	case t.part.Obsolete():
		return "it waits for a call from before the last Seek; give the handler a time limit", nil
	case t.Full && finished > 0 && !t.Work.Ready():
		return pump.HandlerHangs + ", or raise Buffer", nil
	case hangs:
		return pump.HandlerHangs, nil
	}
	return "", nil
}

// Check implements sink.
func (e *engine) Check(watch *claims.StallWatch, _ time.Time) (*claims.Stall, string) {
	watch.ForgetLoop()
	now := time.Now() // the queue must not see time go back, and the tick may have waited for the lock
	e.releaseResumed(now)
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
