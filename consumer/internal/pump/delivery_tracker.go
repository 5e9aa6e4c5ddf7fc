package pump

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientmachine "github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// An Acknowledger is where a Delivery came from. Its methods are safe for concurrent use, and do not block.
type Acknowledger interface {
	Acknowledge(t Ticket, kind machine.AnswerKind)
	Context() context.Context
}

// A Ticket names one delivery of a record in a consumer group.
type Ticket struct {
	seq      uint64 // of the record in machine.Work
	releases int    // how often it had been released before
	offset   int64
}

// A Handle acknowledges one delivery.
type Handle struct {
	From   Acknowledger // nil in the zero handle
	Ticket Ticket
}

// Acknowledge does nothing for the zero handle.
func (h Handle) Acknowledge(kind machine.AnswerKind) {
	if h.From != nil {
		h.From.Acknowledge(h.Ticket, kind)
	}
}

// Count returns how often the record was delivered in a consumer group, including this time.
func (h Handle) Count() int { return h.Ticket.releases + 1 }

// deliveryTracker is a claim as Deliveries sees it. A record is done when it is accepted or rejected. In its work, an
// open delivery is a running record, and a released one has failed. Keys play no part.
type deliveryTracker[T any] struct {
	Buffer[T]
	d        *deliverer[T]
	releases map[uint64]release // of unfinished records, by their sequence; most have no entry
	due      []uint64           // released records whose backoff has passed, in that order
	taken    uint64             // one more than the highest sequence that was delivered

	inFresh, inReleased place[T]

	// finished is one more than the sequence that was finished last. A deferred Release after Accept needs no lock.
	finished atomic.Uint64

	oldest Ticket    // the oldest record at the last check
	since  time.Time // since when that delivery has been open; zero if there was none
}

// release is the history of a record that was released.
type release struct {
	count   int
	first   time.Time
	waiting bool // it has not been delivered again yet
}

// releasesOf returns how often an unfinished record was released.
func (t *deliveryTracker[T]) releasesOf(seq uint64) int {
	if len(t.releases) == 0 {
		return 0
	}
	return t.releases[seq].count
}

func (t *deliveryTracker[T]) Add(list []T, _, _ int) {
	for i := range list {
		_, size, next := t.from.Describe(&list[i])
		t.Work.Offer(nil, list[i], size, next)
	}
	t.d.schedule(t)
}

func (t *deliveryTracker[T]) Busy() bool    { return t.Work.Running() > 0 && !t.Group.Idle }
func (t *deliveryTracker[T]) resting() bool { return t.Paused && t.Work.Running() == 0 }
func (t *deliveryTracker[T]) Resumed()      { t.d.schedule(t) }

func (t *deliveryTracker[T]) Status() claims.Status {
	s := t.Buffer.Status()
	s.Resting = t.resting()
	if len(t.releases) > 0 && !s.Resting {
		s.Problem = t.releasedForTooLong(time.Now())
	}
	return s
}

// releasedForTooLong describes the oldest record if it was first released MaxPollInterval ago.
func (t *deliveryTracker[T]) releasedForTooLong(now time.Time) string {
	first, ok := t.Work.First()
	r := t.releases[first.Seq]
	age := now.Sub(r.first)
	if !ok || r.count == 0 || age < t.Group.Config.MaxPollInterval {
		return ""
	}
	return fmt.Sprintf("offset %d was released %d times in %s, and nothing after it is committed",
		t.from.offsetOf(&first.Item), r.count, age.Round(time.Second))
}

func (t *deliveryTracker[T]) Reset() {
	t.Buffer.Reset()
	clear(t.releases)
	t.due = nil
}

func (t *deliveryTracker[T]) delivering() bool  { return !t.Paused && t.Reading() && t.Active() }
func (t *deliveryTracker[T]) hasFresh() bool    { return t.Work.Ready() && t.delivering() }
func (t *deliveryTracker[T]) hasReleased() bool { return len(t.due) > 0 && t.delivering() }

// deliverReleased opens the released record that has been due longest, and returns how often it was released.
func (t *deliveryTracker[T]) deliverReleased(add func(*T, Handle)) int {
	seq := t.due[0]
	t.due = t.due[1:]
	r := t.releases[seq]
	r.waiting = false
	t.releases[seq] = r
	t.Work.Again(seq) // it is older than all new records
	t.deliver(add)
	return r.count
}

// deliver opens the oldest record that its work has ready.
func (t *deliveryTracker[T]) deliver(add func(*T, Handle)) {
	job, _ := t.Work.Take()
	t.taken = max(t.taken, job.Seq+1)
	item := &t.d.taken
	*item = job.Item
	add(item, Handle{t, Ticket{seq: job.Seq, releases: t.releasesOf(job.Seq), offset: t.from.offsetOf(item)}})
	var none T
	*item = none
}

func (t *deliveryTracker[T]) Context() context.Context { return t.Ending }

// Acknowledge implements Acknowledger. No lock is held.
func (t *deliveryTracker[T]) Acknowledge(at Ticket, kind machine.AnswerKind) {
	if t.finished.Load() != at.seq+1 {
		t.d.acknowledge(t, at, kind)
	}
}

// counts reports whether an acknowledgement may be applied.
func (t *deliveryTracker[T]) counts(at Ticket, kind machine.AnswerKind) bool {
	switch {
	case !t.Work.Has(at.seq) || t.releasesOf(at.seq) != at.releases: // an earlier delivery, or voided by a seek
	case t.Active():
		return true
	case kind == machine.Accept || kind == machine.Reject:
		t.NoteLate(at.offset)
	}
	return false
}

// apply applies an acknowledgement, and reports whether it has closed an open delivery.
func (t *deliveryTracker[T]) apply(at Ticket, kind machine.AnswerKind) bool {
	open := t.Work.Running()
	switch kind {
	case machine.Renew:
		t.d.answered = true
		if at == t.oldest {
			t.since = time.Time{}
			t.Rest()
		}
	case machine.Release:
		t.Work.Fail(at.seq)
	default:
		t.Work.Finish(at.seq)
	}
	if t.Work.Running() == open {
		return false
	}
	t.d.answered = true
	if kind == machine.Release {
		t.deliverAgain(at.seq)
	} else {
		t.finished.Store(at.seq + 1)
		if at.releases > 0 {
			delete(t.releases, at.seq)
		}
		t.UpdateThrottle()
	}
	t.Group.WakeDrains()
	return true
}

// deliverAgain makes a released record deliverable after the default backoff of Run.
func (t *deliveryTracker[T]) deliverAgain(seq uint64) {
	r := t.releases[seq]
	if r.count == 0 {
		r.first = time.Now()
	}
	r.count++
	r.waiting = true
	t.releases[seq] = r
	seam.MeterOf(t.Group.Config.Client).RecordRetries.Add(1)
	t.Cell.Meter.RecordRetries.Add(1)
	backoff := clientmachine.Backoff{First: retry.DefaultBackoff, Most: retry.DefaultBackoffMax}
	time.AfterFunc(wait.Backoff(backoff, r.count, 0), func() { t.d.onDue(t, seq) })
}

// stalled reports the oldest delivery if it has been open for limit.
func (t *deliveryTracker[T]) stalled(now time.Time, limit time.Duration) *claims.Stall {
	first, ok := t.Work.First()
	at := Ticket{seq: first.Seq, releases: t.releasesOf(first.Seq), offset: t.from.offsetOf(&first.Item)}
	switch {
	case !ok || t.Work.Running() == 0 || t.releases[first.Seq].waiting:
		t.since = time.Time{}
	case t.since.IsZero() || at != t.oldest:
		t.since = now
	case now.Sub(t.since) >= limit:
		found := &claims.Stall{TopicPartition: t.TopicPartition, Offset: at.offset, For: now.Sub(t.since)}
		t.since = now // report it again only after another limit
		return found
	}
	t.oldest = at
	return nil
}

func (t *deliveryTracker[T]) whyHeldBack(first uint64) string {
	switch releases := t.releasesOf(first); {
	case first >= t.taken:
		return "" // the application has not requested it yet
	case releases > 0:
		return fmt.Sprintf("it was released %d times; Reject it if it cannot be processed", releases)
	}
	return "its delivery is not acknowledged; call Accept, Release or Reject for each delivery"
}
