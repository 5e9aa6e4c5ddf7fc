package fetch

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
	"github.com/ottla-kafka/ottla/wire"
)

// Cell is the state of one partition that the reading goroutine shares with all others. The reader checks state after
// each record, so that a seek or a pause takes effect at the next one.
type Cell struct {
	machine.TopicPartition
	Meter *seam.TopicMeter

	state           atomic.Uint64             // generation << 1, plus one when paused
	offset          atomic.Int64              // offset of the next record to deliver; -1 if unknown
	epoch           atomic.Int32              // leader epoch of the last delivered record; -1 if unknown
	topic           atomic.Pointer[wire.UUID] // id of the topic that the position belongs to; nil if unknown
	firstTopic      atomic.Pointer[wire.UUID]
	firstInProgress atomic.Int64        // first offset that is delivered and not done, or -1; see MarkInProgress
	end             atomic.Pointer[End] // where the current loop stops, or nil; see Reader.Until
	unfinished      atomic.Int64        // see memory.Stock
	runnable        atomic.Int64
	recordBytes     atomic.Int64 // the mean size in its last batch
	topicStock      *topicStock
	expansion       ahead.Expansion // of its compressed batches; belongs to the reader

	// These are protected by Driver.mu.
	items   []*item // its part of Driver.queue, in order
	pending int     // deliveries of this generation that are queued or being read
	fetched int64   // bytes of the chunks that are queued or being read
	err     error   // why it is halted
}

// nowhere is the unknown position.
var nowhere = machine.Position{Offset: -1, Epoch: -1}

func newCell(tp machine.TopicPartition) *Cell {
	c := &Cell{TopicPartition: tp, topicStock: &topicStock{}}
	c.setPosition(nowhere)
	c.MarkDone()
	return c
}

// Position returns the offset of the next record to deliver, and the epoch of the previous one. Each is -1 if unknown.
func (c *Cell) Position() machine.Position {
	return machine.Position{Offset: c.offset.Load(), Epoch: c.epoch.Load()}
}

func (c *Cell) setPosition(p machine.Position) {
	c.offset.Store(p.Offset)
	c.epoch.Store(p.Epoch)
}

// MarkInProgress marks the records from offset on as in progress. Call it before Took. Done reads the two values in the
// opposite order, so it never counts a record in progress as done.
func (c *Cell) MarkInProgress(offset int64) { c.firstInProgress.Store(offset) }

// MarkDone marks all delivered records as done.
func (c *Cell) MarkDone() { c.firstInProgress.Store(-1) }

// MarkDoneAt undoes MarkInProgress(offset) for a record that was not delivered after all. Earlier records in progress stay so.
func (c *Cell) MarkDoneAt(offset int64) { c.firstInProgress.CompareAndSwap(offset, -1) }

// InProgress reports whether a record is delivered and not done.
func (c *Cell) InProgress() bool { return c.firstInProgress.Load() >= 0 }

// Done returns the position below which all records are done. Its offset is -1 if unknown.
func (c *Cell) Done() machine.Position {
	p := c.Position()
	if h := c.firstInProgress.Load(); h >= 0 && h < p.Offset {
		return machine.Position{Offset: h, Epoch: -1} // the previous record's epoch is not kept
	}
	return p
}

// TopicID returns the id of the topic that the position belongs to, or zero if it is unknown. Read it before the
// position, so that an old topic's offset is never paired with the new topic's id.
func (c *Cell) TopicID() wire.UUID {
	if id := c.topic.Load(); id != nil {
		return *id
	}
	return wire.UUID{}
}

// FirstTopicID returns the id of the topic in which the partition has started. TopicID must have returned an id.
func (c *Cell) FirstTopicID() wire.UUID { return *c.firstTopic.Load() }

// move sets the position, possibly in a new topic of the same name. Driver.mu is held.
func (c *Cell) move(to machine.Position, topic wire.UUID) {
	if old := c.TopicID(); !old.IsZero() && !topic.IsZero() && topic != old {
		c.offset.Store(-1)
		if c.InProgress() {
			c.MarkInProgress(to.Offset) // nothing of the new topic is done
		}
	}
	c.setTopic(topic)
	c.setPosition(to)
}

func (c *Cell) setTopic(id wire.UUID) {
	if !id.IsZero() && id != c.TopicID() {
		c.firstTopic.CompareAndSwap(nil, new(id))
		c.topic.Store(new(id))
	}
}

const pausedBit = 1

// live returns the value of Cell.state in which data of that generation may be delivered.
func live(generation uint32) uint64 { return uint64(generation) << 1 }

// void starts a new generation, which makes all buffered data obsolete. Driver.mu is held.
func (c *Cell) void(generation uint32) {
	c.state.Store(live(generation) | c.state.Load()&pausedBit)
	c.pending = 0
}

// leave counts a delivery as consumed or dropped. Driver.mu is held.
func (c *Cell) leave(generation uint32) {
	if !c.stale(generation) {
		c.pending--
	}
}

// setPaused pauses or resumes the partition. Driver.mu is held.
func (c *Cell) setPaused(on bool) {
	switch {
	case on == c.paused():
	case on:
		c.state.Or(pausedBit)
		c.topicStock.readable.Add(-c.fetched)
	default:
		c.state.And(^uint64(pausedBit))
		c.topicStock.readable.Add(c.fetched)
	}
}

func (c *Cell) paused() bool { return c.state.Load()&pausedBit != 0 }

// stale reports whether a delivery of that generation is obsolete.
func (c *Cell) stale(generation uint32) bool { return c.state.Load()>>1 != uint64(generation) }

func (c *Cell) stock() memory.Stock {
	return memory.Stock{Unfinished: c.unfinished.Load(), Runnable: c.runnable.Load()}
}

// snapshot returns the partition for a decision of package memory. Driver.mu is held.
func (c *Cell) snapshot(s memory.Topics, unread int64) memory.Partition {
	t := c.topicStock
	return memory.Partition{Stock: c.stock(), Unread: unread, RecordBytes: t.recordBytes.Load(), Topic: t.all(s)}
}
