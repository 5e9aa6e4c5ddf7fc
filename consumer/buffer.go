package consumer

import (
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// A bufferTracker is a tracker that a pump fills with records.
type bufferTracker interface {
	claims.Tracker
	base() *buffer
	// add adds the next records of the partition, which have that size together. About more others follow at once.
	add(list []Record, bytes, more int)
}

// buffer holds the unfinished records of one claim, and applies backpressure. It is the common part of the
// bufferTrackers, and is protected by Group.Mu.
type buffer struct {
	*claims.Claim
	c    *Consumer
	work *streak.Work[Record]

	maxRecords, maxBytes int        // see sink.bufferLimits
	charged              int        // bytes of work that are charged to the memory budget
	pins                 fetch.Pins // the responses that the records keep in memory
	full                 bool       // see updateThrottle
	refusing             bool       // see refuse
	head                 head       // see warnHeldBack
}

// bufferOf returns the buffer of a claim, or nil if no pump fills it.
func bufferOf(cl *claims.Claim) *buffer {
	if t, ok := cl.Tracker.(bufferTracker); ok {
		return t.base()
	}
	return nil
}

func (b *buffer) base() *buffer { return b }
func (b *buffer) Resumed()      {}

func (b *buffer) Status() claims.Status { return claims.Status{Waiting: b.work.Len(), Full: b.full} }

// active reports whether results still count. They do not once the partition is lost, its drain has timed out, or
// the pump has ended.
func (b *buffer) active() bool { return bufferOf(b.Claim) == b && b.Alive() }

func (b *buffer) Frontier() position {
	if b.Reading() {
		b.advanceFrontier()
	}
	return b.work.Frontier()
}

// advanceFrontier moves the frontier up to the reader's position when no record is outstanding. That skips transaction
// markers and compacted records. It is safe because fetched records are added under group.Mu. Do not call it after a
// drain has dropped records.
func (b *buffer) advanceFrontier() {
	if b.work.Len() == 0 {
		b.work.Pass(b.Cell.Position())
	}
}

func (b *buffer) Drain() {
	b.advanceFrontier()
	b.work.Drain()
	b.updateThrottle()
}

func (b *buffer) Reset() {
	b.work.Restart()
	b.updateThrottle()
}

func (b *buffer) Close(error) {
	b.charge(0)
	b.pins.Clear()
}

// updateThrottle applies backpressure after each change of b.work. It pauses the partition when the buffer is full, and
// resumes it when half of the buffer is free.
func (b *buffer) updateThrottle() {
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
func (b *buffer) refuse() {
	b.refusing = true
	b.Throttle(true)
}

// charge sets how many bytes of the memory budget the unfinished records take.
func (b *buffer) charge(bytes int) {
	b.c.driver.Charge(int64(bytes - b.charged))
	b.charged = bytes
}

// unpin forgets the responses whose records are all done.
func (b *buffer) unpin() {
	if b.work.Len() == 0 {
		b.pins.Clear()
	} else {
		b.pins.Release(b.work.Frontier().Offset)
	}
}

// describeRecord returns what machine.Work needs to know of a record.
func describeRecord(r *Record) (key []byte, size int, next position) {
	return r.Key, sizeOf(r), position{Offset: r.Offset + 1, Epoch: r.LeaderEpoch}
}

// sizeOf returns the bytes of a record's key, value and headers.
func sizeOf(r *Record) int {
	size := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		size += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return size
}

// trackersOf returns the trackers of one kind, sorted by partition. g.Mu is held.
func trackersOf[T claims.Tracker](g *claims.Group) (list []T) {
	for _, cl := range g.Sorted() {
		if t, ok := cl.Tracker.(T); ok {
			list = append(list, t)
		}
	}
	return list
}
