package consumer

import (
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// A bufferTracker is a tracker that a pump fills with records.
type bufferTracker[T any] interface {
	claims.Tracker
	base() *buffer[T]
	// add adds the next records of the partition, which have that size together. About more others follow at once.
	add(list []T, bytes, more int)
}

// buffer holds the unfinished records of one claim, and applies backpressure. It is the common part of the
// bufferTrackers, and is protected by Group.Mu.
type buffer[T any] struct {
	*claims.Claim
	from *pumpSource[T]
	work *streak.Work[T]

	maxRecords, maxBytes int        // see sink.bufferLimits
	charged              int        // bytes of work that are charged to the memory budget
	pins                 fetch.Pins // the responses that the records keep in memory
	full                 bool       // see updateThrottle
	refusing             bool       // see refuse
	head                 head       // see warnHeldBack
}

// bufferOf returns the buffer of a claim, or nil if no pump fills it.
func bufferOf[T any](cl *claims.Claim) *buffer[T] {
	if t, ok := cl.Tracker.(bufferTracker[T]); ok {
		return t.base()
	}
	return nil
}

func (b *buffer[T]) base() *buffer[T] { return b }
func (b *buffer[T]) Resumed()         {}

func (b *buffer[T]) Status() claims.Status { return claims.Status{Waiting: b.work.Len(), Full: b.full} }

// active reports whether results still count. They do not once the partition is lost, its drain has timed out, or
// the pump has ended.
func (b *buffer[T]) active() bool { return bufferOf[T](b.Claim) == b && b.Alive() }

func (b *buffer[T]) Frontier() position {
	if b.Reading() {
		b.advanceFrontier()
	}
	return b.work.Frontier()
}

// advanceFrontier moves the frontier up to the reader's position when no record is outstanding. That skips transaction
// markers and compacted records. It is safe because fetched records are added under group.Mu. Do not call it after a
// drain has dropped records.
func (b *buffer[T]) advanceFrontier() {
	if b.work.Len() == 0 {
		b.work.Pass(b.Cell.Position())
	}
}

func (b *buffer[T]) Drain() {
	b.advanceFrontier()
	b.work.Drain()
	b.updateThrottle()
}

func (b *buffer[T]) Reset() {
	b.work.Restart()
	b.updateThrottle()
}

func (b *buffer[T]) Close(error) {
	b.charge(0)
	b.pins.Clear()
}

// updateThrottle applies backpressure after each change of b.work. It pauses the partition when the buffer is full, and
// resumes it when half of the buffer is free.
func (b *buffer[T]) updateThrottle() {
	records, bytes := b.work.Len(), b.work.Bytes()
	if bytes > b.charged || bytes <= b.charged-b.charged/16 { // not for each record: the budget has a lock
		b.charge(bytes)
		b.unpin()
	}
	overHalf := records > b.maxRecords/2 || bytes > b.maxBytes/2
	full := records >= b.maxRecords || bytes >= b.maxBytes
	if now := full || (b.full && overHalf); now != b.full {
		b.full = now
		b.Throttle(now || b.refusing)
	}
}

// refuse pauses the partition for as long as this buffer lasts.
func (b *buffer[T]) refuse() {
	b.refusing = true
	b.Throttle(true)
}

// charge sets how many bytes of the memory budget the unfinished records take.
func (b *buffer[T]) charge(bytes int) {
	b.Group.Config.Driver.Charge(int64(bytes - b.charged))
	b.charged = bytes
}

// unpin forgets the responses whose records are all done.
func (b *buffer[T]) unpin() {
	if b.work.Len() == 0 {
		b.pins.Clear()
	} else {
		b.pins.Release(b.work.Frontier().Offset)
	}
}

// trackersOf returns the trackers of one kind, sorted by partition. g.Mu is held.
func trackersOf[K claims.Tracker](g *claims.Group) (list []K) {
	for _, cl := range g.Sorted() {
		if t, ok := cl.Tracker.(K); ok {
			list = append(list, t)
		}
	}
	return list
}
