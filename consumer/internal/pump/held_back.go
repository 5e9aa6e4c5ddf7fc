package pump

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

// WarnHeldBack follows the oldest unfinished record. If it stays the same for heldBackAfter, there is an event with
// the text and the error of why. An empty text means that the partition is merely slow. g.Mu is held.
func (b *Buffer[T]) WarnHeldBack(now time.Time, why func(first machine.Job[T]) (string, error)) {
	first, ok := b.Work.First()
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
		if b.Full {
			reason = "the buffer is full, so no more is read; " + reason
		}
		text := fmt.Sprintf("offset %d has been unfinished for %s, and nothing after it is committed; %s",
			b.from.offsetOf(&first.Item), now.Sub(h.since).Round(time.Second), reason)
		b.Group.Note(machine.NoticeHeldBack, b.TopicPartition, text, err)
	}
}

// HangsAfter returns how long a handler call has lasted when it counts as hanging. Handlers that often take
// heldBackAfter are merely slow, so it is twice as long as any call that has succeeded. g.Mu is held.
func (p *Pump[T]) HangsAfter() time.Duration { return max(heldBackAfter, 2*p.Longest) }

// HandlerHangs is the reason for a record whose handler call hangs.
const HandlerHangs = "its handler has not returned; give the handler a time limit"

// Rest makes the time for which the oldest record has held the partition back begin anew.
func (b *Buffer[T]) Rest() { b.head.since = time.Time{} }
