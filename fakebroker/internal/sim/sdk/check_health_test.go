//go:build explore

package sdk

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// While the cluster is left alone, the explorer knows all that keeps a consumer from its work. So Health must report
// each of these causes, and nothing else.

const (
	stuckLimit     = 12 * sec // Health samples every 5 s, and needs two samples
	rebalanceLimit = 12 * sec
	settleTime     = maxPollInterval + 10*sec
	manyLetters    = 100 // in a row, without a success

	defaultPollInterval = 5 * time.Minute // of a consumer without a group
)

// settled reports whether nothing has lately disturbed the cluster, and no member has gone.
func (w *world) settled() bool {
	for broker := range int32(w.brokers()) {
		if !w.undisturbed(broker+1, settleTime) {
			return false
		}
	}
	return time.Since(w.closedAt) >= settleTime && !w.program.has("stream")
}

// watchFalseAlarm checks that a wait that the program chose, or for another system, does not look like a fault.
func (w *world) watchFalseAlarm(r *reader) {
	reading, now := r.reading(), time.Now()
	var down, polling bool
	var calm time.Duration
	w.locked(func() {
		down, polling = now.Before(r.downUntil.Add(stuckLimit)), reading && !r.resting
		slow := now.Before(r.slowUntil.Add(sec))
		failing := r.failing || r.lastErr != nil || len(r.unserved) > 0
		waits := w.active("unready") != nil || (w.hasGroup() && !polling)
		if slow || failing || waits || !w.settled() {
			r.excusedAt = now
		}
		calm = now.Sub(r.excusedAt)
		if len(r.pausedAt) > 0 {
			r.pauseSeenAt = now
		}
	})
	if !polling {
		r.unreadAt = now
	}
	// A member that does not read holds up the rebalances of the others.
	others := slices.ContainsFunc(w.readersOf(r.sub), func(m *reader) bool { return now.Sub(m.excusedAt) < stuckLimit })
	if calm < stuckLimit || others {
		return
	}
	w.reach("check: no false alarm")
	cause := w.chosenWait(r, down, polling)
	steady := now.Sub(r.unreadAt) >= stuckLimit // Stuck includes the time between two calls
	switch h := r.c.Health(); {
	case h.Outage > 0 && now.Sub(r.pauseSeenAt) < stuckLimit: // a paused partition cannot probe the other system
	case h.Outage > 0 && !down:
		w.fail("truth: Health reports an outage that is over", r.way.How, "%+v", h)
	case steady && h.Stuck >= stuckLimit && h.Outage == 0: // the manual's liveness probe
		w.fail("truth: a consumer that waits on purpose is stuck", cause, "%+v", h)
	case len(h.Problems) > 0 && !down && len(h.Halted) == 0:
		w.fail("truth: Health has a problem without a cause", cause, "%+v", h)
	}
}

func (w *world) chosenWait(r *reader, down, polling bool) string {
	switch {
	case down:
		return "outage"
	case !polling:
		return "between two calls"
	case w.BatchWait > 0 && r.way.How == "RunBatches":
		return "BatchWait"
	}
	return ""
}

// watchHungHandler checks that Stuck shows a handler that hangs while no other one finishes.
func (w *world) watchHungHandler(r *reader) {
	var hung *call
	w.locked(func() {
		quiet := min(time.Since(r.active), time.Since(w.stepAt)) >= stuckLimit
		if len(r.calls) > 0 && quiet && time.Since(r.calls[0].began) >= stuckLimit && !r.sub.rewound {
			hung = r.calls[0]
		}
	})
	if hung == nil || w.shares() || w.program.has("pause") || w.program.has("down") || !w.settled() {
		return
	}
	w.reach("check: Health knows of a hung handler")
	if h := r.c.Health(); h.Stuck == 0 && h.OK {
		cause := ""
		if hung.retry {
			cause = "retry"
		}
		w.fail("truth: Health hides a hung handler", cause, "it has had its record for %v: %+v",
			time.Since(hung.began), h)
	}
}

// watchMissingWork checks that the log and Health report a consumer that runs and cannot do its job.
func (w *world) watchMissingWork(r *reader) {
	if !r.reading() || !w.settled() {
		return
	}
	var cause string
	var warned bool
	w.locked(func() { cause, warned = w.missingWork(r) })
	if cause == "" {
		return
	}
	w.reach("check: missing work is reported")
	// With UntilEnd there are moments between two calls of Run, and these problems end with their call.
	if h := r.c.Health(); (len(h.Problems) == 0 && h.Reading) || !warned {
		w.fail("silence: a consumer cannot work", cause, "a warning: %t; %+v", warned, h)
	}
}

// missingWork returns why a consumer has not done its job for some time, or "". world.mu is held.
func (w *world) missingWork(r *reader) (cause string, warned bool) {
	r.unserved = slices.DeleteFunc(r.unserved, func(u unserved) bool { return u.claim.Ending().Err() != nil })
	for _, u := range r.unserved {
		tp := u.claim.TopicPartition()
		in := w.waiting(r.sub, tp.Partition)
		if in != nil && min(time.Since(u.since), time.Since(in.at)) >= stuckLimit && r.paused[tp.Partition] == 0 {
			return "a handler of Serve has returned", r.p.notified(u.since, tp.String())
		}
	}
	if w.active("unready") != nil && r.way.runs() && w.writesLetters(r.way) && time.Since(r.began) >= stuckLimit {
		return "the dead-letter topic is missing", r.p.notified(w.began, deadTopic)
	}
	if r.lettersInARow >= manyLetters && time.Since(r.lastLetter) < stuckLimit && !r.lastLetter.Before(r.began) {
		alarm := func(n notice) bool { return strings.HasPrefix(n.text, "ALARM") }
		return "every record becomes a dead letter", slices.ContainsFunc(r.p.notices, alarm)
	}
	return "", false
}

// track notes the events that the checks of calls and of Health need. world.mu is held.
func (r *reader) track(e consumer.Event) {
	switch e.Kind {
	case consumer.EventFailed:
		if strings.Contains(e.Reason, "waits in topic") {
			r.p.done++ // the requests that moved it are no idle loop
		}
	case consumer.EventDeadLetter:
		r.lettersInARow, r.lastLetter = r.lettersInARow+1, time.Now()
		if errors.Is(e.Err, errBroken) && !r.w.NoLimit {
			r.checkBreaker()
		}
	case consumer.EventAssigned, consumer.EventRevoked, consumer.EventLost:
		if e.Topic == inputTopic {
			delete(r.pausedAt, e.Partition)
			delete(r.committedTo, e.Partition)
			delete(r.sought, e.Partition)
		}
	case consumer.EventReset:
		r.p.resets[e.Topic] = true
		delete(r.sought, e.Partition)
	}
}

// watchEvents checks that OnEvent gets each reset that the log has.
func (w *world) watchEvents(p *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ; p.seenNotices < len(p.notices) && time.Since(p.notices[p.seenNotices].at) > 0; p.seenNotices++ {
		text := p.notices[p.seenNotices].text
		found := resetWarning.FindStringSubmatch(text)
		if found != nil && !p.resets[found[1]] {
			w.failLocked("silence: OnEvent misses an event", "", "%s", text)
		}
	}
}

// checkBreaker counts a dead letter of a broken handler. Ten pass before the breaker opens, ten successes let one more
// pass, and each minute allows ten. A letter may be reported in a later minute than it was decided in. w.mu is held.
func (r *reader) checkBreaker() {
	if r.broken == 0 {
		r.firstBroken = time.Now()
	}
	r.broken++
	minutes := int(time.Since(r.firstBroken)/time.Minute) + 2
	if allowed := 10 + 10*minutes + r.successes/10; r.broken > allowed {
		r.w.failLocked("safety: dead letters past the breaker", "", "%d after %d successes, and %d are allowed",
			r.broken, r.successes, allowed)
	}
}
