package pump

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

const (
	heldBackAfter = 30 * time.Second // how long one record may block commits before an event
	heldBackAgain = 5 * time.Minute  // interval between two such events about a partition
)

// head is the oldest unfinished record of a claim, as of the last check.
type head struct {
	seq     uint64
	since   time.Time // when it was first seen; zero if there was none
	warning wait.Every
	why     progress.Obstacle // its Err is nil unless the record holds the partition back
}

// WarnHeldBack follows the oldest unfinished record. If it stays the same, that is a wait with the text and the error of
// why, and later an event. An empty text means that the partition is merely slow. g.Mu is held.
func (b *Buffer[T]) WarnHeldBack(now time.Time, why func(first machine.Job[T]) (string, error)) {
	first, ok := b.Work.First()
	h := &b.head
	if !ok {
		b.Rest()
		return
	}
	if h.since.IsZero() || h.seq != first.Seq {
		*h = head{seq: first.Seq, since: now, warning: h.warning}
	}
	if now.Sub(h.since) < progress.ReportAfter {
		return
	}

	reason, err := why(first)
	if reason == "" { // as during an attempt between two backoffs, which leaves the last reason true
		return
	}
	if b.Full {
		reason = "the buffer is full, so no more is read; " + reason
	}
	text := fmt.Sprintf("offset %d has been unfinished for %s, and nothing after it is committed; %s",
		b.from.offsetOf(&first.Item), now.Sub(h.since).Round(time.Second), reason)

	held := fmt.Errorf("one record holds a partition back: %s %s", b.TopicPartition, text)
	h.why = progress.At(b.TopicPartition, h.since, "processing", held)
	if err != nil {
		h.why = progress.At(b.TopicPartition, h.since, "handler", fmt.Errorf("%w: %w", held, err))
	}
	if now.Sub(h.since) >= heldBackAfter && h.warning.Due(now, heldBackAgain) {
		b.Group.Note(machine.NoticeHeldBack, b.TopicPartition, text, err)
	}
}

// HangsAfter returns how long a handler call has lasted when it counts as hanging. Handlers that often take
// progress.ReportAfter are merely slow, so it is twice as long as any call that has succeeded. g.Mu is held.
func (p *Pump[T]) HangsAfter() time.Duration { return max(progress.ReportAfter, 2*p.Longest) }

// HandlerHangs is the reason for a record whose handler call hangs.
const HandlerHangs = "its handler has not returned; give the handler a time limit"

// Rest makes the time for which the oldest record has held the partition back begin anew.
func (b *Buffer[T]) Rest() { b.head = head{warning: b.head.warning} }
