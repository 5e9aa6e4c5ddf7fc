package fetch

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// This file counts what the consumer has of each topic, for memory.Topics. It counts with and without a budget.

// topicStock has the sums over the partitions of one topic, in bytes.
type topicStock struct {
	cells   map[*Cell]bool // protected by Driver.mu
	keptUp  bool           // see memory.Topic; protected by Driver.mu
	arrived time.Time      // of its last chunk, until watchTopics has seen that finished; protected by Driver.mu

	fetched, readable    atomic.Int64 // chunks that the reader has not finished; those of partitions that are not paused
	unfinished, runnable atomic.Int64 // records in the buffers of a pump; see memory.Stock
	recordBytes          atomic.Int64 // the mean size in the last batch
	low                  atomic.Int64 // memory.Topics.Low at the last plan; zero if that held no topic back

	expansion ahead.Expansion // for the partitions that have none of their own yet; belongs to the reader
}

func (t *topicStock) held() int64 { return t.unfinished.Load() + t.fetched.Load() }

// all returns what the consumer has of the topic. Driver.mu is held.
func (t *topicStock) all(s memory.Topics) memory.Topic {
	held := t.held()
	return memory.Topic{Ready: t.runnable.Load() + t.readable.Load(), Held: held, Holds: s.Holds(held), KeptUp: t.keptUp}
}

// decoded is all without the chunks.
func (t *topicStock) decoded(s memory.Topics) memory.Topic {
	part := t.all(s)
	part.Ready, part.Held = t.runnable.Load(), t.unfinished.Load()
	return part
}

// joinTopic makes a new cell count for its topic. d.mu is held.
func (d *Driver) joinTopic(c *Cell) {
	if d.topics[c.Topic] == nil {
		d.topics[c.Topic] = &topicStock{cells: map[*Cell]bool{}}
	}
	c.topicStock = d.topics[c.Topic]
	c.topicStock.cells[c] = true
	d.severalTopics.Store(len(d.topics) > 1)
}

// leaveTopic undoes joinTopic. d.mu is held.
func (d *Driver) leaveTopic(c *Cell) {
	delete(c.topicStock.cells, c)
	if len(c.topicStock.cells) == 0 {
		delete(d.topics, c.Topic)
	}
	d.severalTopics.Store(len(d.topics) > 1)
}

// watchTopics is called for each plan that holds topics back. It notes which have kept up, and when each runs out.
// d.mu is held.
func (d *Driver) watchTopics() memory.Topics {
	for _, t := range d.topics {
		if t.held() > 0 {
			continue
		}
		if !t.arrived.IsZero() {
			t.keptUp, t.arrived = time.Since(t.arrived) < memory.Quickly, time.Time{}
		}
		t.keptUp = t.keptUp || !d.lags(t)
	}
	s := d.topicState()
	for _, t := range d.topics {
		t.low.Store(s.Low(t.all(s)))
	}
	d.small.watching = true
	return s
}

// unwatchTopics is called for any other plan. d.mu is held.
func (d *Driver) unwatchTopics() {
	if !d.small.watching {
		return
	}
	d.small.watching = false
	for _, t := range d.topics {
		t.keptUp = false
		t.low.Store(0)
	}
}

// lags reports whether a partition of the topic may have unread records. d.mu is held.
func (d *Driver) lags(t *topicStock) bool {
	for c := range t.cells {
		if end := d.machine.Of(c.TopicPartition).End; end < 0 || c.offset.Load() < end {
			return true
		}
	}
	return false
}

// topicState returns the present state of all topics. d.mu is held.
func (d *Driver) topicState() memory.Topics {
	s := memory.Topics{Use: d.use(), Ahead: d.prefetch.limit}
	for _, t := range d.topics {
		s.Add(t.all(s))
	}
	return s
}

// addFetched counts the bytes of a chunk; a negative value releases them. Driver.mu is held.
func (c *Cell) addFetched(bytes int) {
	c.fetched += int64(bytes)
	c.topicStock.fetched.Add(int64(bytes))
	if !c.paused() {
		c.topicStock.readable.Add(int64(bytes))
	}
}

// noteRecordBytes learns the size of the records from a batch that was just opened.
func (rd *Reading) noteRecordBytes() {
	mean := max(rd.plain, int64(rd.cursor.size)) / int64(max(rd.It.Left(), 1))
	rd.Cell.recordBytes.Store(mean)
	rd.Cell.topicStock.recordBytes.Store(mean)
}

// Supply is the part that one buffer of a pump has in the sums of its topic. It is not safe for concurrent use.
type Supply struct {
	d                    *Driver
	cell                 *Cell
	unfinished, runnable int64
}

// NewSupply returns the supply of an empty buffer.
func (d *Driver) NewSupply(c *Cell) Supply { return Supply{d: d, cell: c} }

// Set notes which records the buffer has now.
func (s *Supply) Set(left memory.Stock) {
	t, size := s.cell.topicStock, s.cell.recordBytes.Load()
	unfinished, runnable := memory.Cost(left.Unfinished, size), memory.Cost(left.Runnable, size)
	released := s.unfinished - unfinished
	if released != 0 {
		t.unfinished.Add(-released)
		s.unfinished = unfinished
	}
	if change := runnable - s.runnable; change != 0 {
		s.runnable = runnable
		s.d.wakeForTopic(t, t.runnable.Add(change), change)
	}
	if released > 0 {
		s.d.wakeForShare(t, released)
	}
}

// wakeForShare is called when records of so many bytes are finished. A topic whose running calls hold its whole share
// has got no fetch when it ran out, and gets it now.
func (d *Driver) wakeForShare(t *topicStock, released int64) {
	low, held := t.low.Load(), t.held()
	if held < low && held+released >= low {
		signal(d.wake)
	}
}

// wakeForTopic is called when a topic's runnable bytes have changed by so much. If it now runs out, it gets decoded or
// fetched.
func (d *Driver) wakeForTopic(t *topicStock, runnable, change int64) {
	low := t.low.Load()
	if change > 0 || runnable >= low {
		return
	}
	fellBelow := func(bytes int64) bool { return bytes < low && bytes-change >= low }
	if fellBelow(runnable) || fellBelow(runnable+t.readable.Load()) {
		signal(d.wake) // the plan also wakes the reader
	}
}

// noteArrival is called before a chunk is queued. d.mu is held.
func (d *Driver) noteArrival(t *topicStock) {
	if len(d.topics) == 1 {
		return
	}
	t.arrived = time.Now()
	if t.runnable.Load()+t.readable.Load() == 0 {
		d.arrival.Store(true)
	}
}

// TakeArrival reports whether records have arrived, since the last call, for one of several topics that had none ready.
// A pump that reads only when it runs out of records must read now, or they would wait for the other topics.
func (d *Driver) TakeArrival() bool { return d.arrival.Load() && d.arrival.Swap(false) }
