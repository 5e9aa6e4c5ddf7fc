package fetch

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/memory"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file lets the partitions take turns in being decoded, as package memory decides.

// topicsToDecode is topicState with memory.Topics.Expected. Driver.mu is held.
func (d *Driver) topicsToDecode() memory.Topics {
	s := d.topicState()
	if !s.MayGetCrowded() {
		return s
	}
	for name := range d.machine.ExpectedTopics(time.Now().Add(-memory.ExpectFor)) {
		if t := d.topics[name]; !t.keptUp && !s.Holds(t.held()) {
			s.Expected++
		}
	}
	return s
}

// mayDecode reports whether the reader may continue with an item. Driver.mu is held.
func (r *Reader) mayDecode(it *item, under memory.Pressure, topics memory.Topics) bool {
	c := it.cell
	if it.Chunk == nil || c.stale(it.Generation) {
		return true
	}
	p := c.snapshot(topics, 0)
	p.Topic.Ready, p.Topic.Held = c.topicStock.runnable.Load(), c.topicStock.unfinished.Load() // without the chunks

	// The lag matters only then. The reader may check thousands of partitions, so it saves the lookup otherwise.
	if p.RunsOut() {
		p.Unread = r.d.machine.Of(c.TopicPartition).End - c.offset.Load()
	}
	return topics.MayDecode(under, p, it.reading != nil && it.reading.open)
}

// firstReadable is queue.firstDue without the partitions that must wait. Driver.mu is held.
func (r *Reader) firstReadable() *item {
	d := r.d
	it, under := d.queue.firstDue(), d.pressure()
	if it == nil && d.rationIsOver() {
		signal(d.changed)
	}
	if it == nil || under == memory.None {
		return it
	}

	d.readerWaits.Store(uint32(under))
	under = min(under, d.pressure())
	topics := d.topicsToDecode()
	for ; it != nil; it = it.next {
		if it == it.cell.items[0] && it.due() && r.mayDecode(it, under, topics) {
			break
		}
	}
	return it
}

// mustWait reports whether the rest of the current chunk stays undecoded for now.
func (r *Reader) mustWait(under memory.Pressure) bool {
	if under == memory.None {
		return false
	}
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	return !r.mayDecode(r.cur.item, under, r.d.topicsToDecode())
}

// yields puts the current chunk back if it must wait, and reports whether it did.
func (r *Reader) yields() bool {
	if !r.mustWait(r.d.pressure()) {
		return false
	}
	r.cur.waited = true
	r.giveBack()
	return true
}

// turnIsOver reports whether another partition goes before the next batch of the current chunk.
func (r *Reader) turnIsOver() bool {
	if memory.Demand(r.d.demand.Load()) == memory.Unlimited || len(r.cur.cursor.rest) == 0 {
		return false
	}
	return r.cur.waited || r.mustWait(r.d.state().Pressure())
}

// endTurn puts the current partition after all others in the queue.
func (r *Reader) endTurn() {
	c := r.cur.Cell
	r.cur.waited = false
	r.cur.It = record.Iterator{} // or it would keep the closed batch in memory
	r.giveBack()

	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	for _, it := range slices.Clone(c.items) {
		r.d.queue.remove(it)
		r.d.queue.pushBack(it)
	}
}
