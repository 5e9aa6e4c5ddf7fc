package pump

import (
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// A Tracker is a tracker that a pump fills with records.
type Tracker[T any] interface {
	claims.Tracker
	base() *Buffer[T]
	// Add adds the next records of the partition, which have that size together. About more others follow at once.
	Add(list []T, bytes, more int)
}

// Buffer holds the unfinished records of one claim, and applies backpressure. It is the common part of the
// Trackers, and is protected by Group.Mu.
type Buffer[T any] struct {
	*claims.Claim
	from *Source[T]
	Work *streak.Work[T]

	maxRecords, maxBytes int        // see sink.BufferLimits
	charged              int        // bytes of work that are charged to the memory budget
	pins                 fetch.Pins // the responses that the records keep in memory
	Full                 bool       // see UpdateThrottle
	refusing             bool       // see refuse
	head                 head       // see WarnHeldBack
}

// BufferOf returns the buffer of a claim, or nil if no pump fills it.
func BufferOf[T any](cl *claims.Claim) *Buffer[T] {
	if t, ok := cl.Tracker.(Tracker[T]); ok {
		return t.base()
	}
	return nil
}

func (b *Buffer[T]) base() *Buffer[T] { return b }
func (b *Buffer[T]) Resumed()         {}

func (b *Buffer[T]) Status() claims.Status {
	return claims.Status{Waiting: b.Work.Len(), Full: b.Full, HeldBack: b.head.why}
}

// Active reports whether results still count. They do not once the partition is lost, its drain has timed out, or
// the pump has ended.
func (b *Buffer[T]) Active() bool { return BufferOf[T](b.Claim) == b && b.Alive() }

func (b *Buffer[T]) Frontier() machine.Position {
	if b.Reading() {
		b.AdvanceFrontier()
	}
	return b.Work.Frontier()
}

// AdvanceFrontier moves the frontier up to the reader's position when no record is outstanding. That skips transaction
// markers and compacted records. It is safe because fetched records are added under Group.Mu. Do not call it after a
// drain has dropped records.
func (b *Buffer[T]) AdvanceFrontier() {
	if b.Work.Len() == 0 {
		b.Work.Pass(b.Cell.Position())
	}
}

func (b *Buffer[T]) Drain() {
	b.AdvanceFrontier()
	b.Work.Drain()
	b.UpdateThrottle()
}

func (b *Buffer[T]) Reset() {
	b.Work.Restart()
	b.UpdateThrottle()
}

func (b *Buffer[T]) Close(error) {
	b.charge(0)
	b.pins.Clear()
}

// releaseStep is how many bytes a small buffer gives back to the budget at once, unless that is more than half of it.
const releaseStep = 16 << 10

// UpdateThrottle applies backpressure after each change of b.Work. It pauses the partition when the buffer is full, and
// resumes it when half of the buffer is free.
func (b *Buffer[T]) UpdateThrottle() {
	records, bytes := b.Work.Len(), b.Work.Bytes()
	step := max(b.charged/16, min(b.charged/2, releaseStep))
	if bytes > b.charged || bytes <= b.charged-step { // not for each record: the budget has a lock
		b.charge(bytes)
		b.unpin()
	}
	overHalf := records > b.maxRecords/2 || bytes > b.maxBytes/2
	full := records >= b.maxRecords || bytes >= b.maxBytes
	if now := full || (b.Full && overHalf); now != b.Full {
		b.Full = now
		b.Throttle(now || b.refusing)
	}
}

// refuse pauses the partition for as long as this buffer lasts.
func (b *Buffer[T]) refuse() {
	b.refusing = true
	b.Throttle(true)
}

// charge sets how many bytes of the memory budget the unfinished records take.
func (b *Buffer[T]) charge(bytes int) {
	b.Group.Config.Driver.Charge(int64(bytes - b.charged))
	b.charged = bytes
}

// unpin forgets the responses whose records are all done.
func (b *Buffer[T]) unpin() {
	if b.Work.Len() == 0 {
		b.pins.Clear()
	} else {
		b.pins.Release(b.Work.Frontier().Offset)
	}
}

// TrackersOf returns the trackers of one kind, sorted by partition. g.Mu is held.
func TrackersOf[K claims.Tracker](g *claims.Group) (list []K) {
	for _, cl := range g.Sorted() {
		if t, ok := cl.Tracker.(K); ok {
			list = append(list, t)
		}
	}
	return list
}
