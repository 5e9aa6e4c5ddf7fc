package fetch

import (
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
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

// hasKeptUp returns memory.Topic.KeptUp, for a plan that holds topics back. Driver.mu is held.
func (t *topicStock) hasKeptUp(m *machine.Fetcher) bool {
	if t.held() > 0 {
		return t.keptUp
	}
	if !t.arrived.IsZero() {
		t.keptUp, t.arrived = time.Since(t.arrived) < memory.Quickly, time.Time{}
	}
	return t.keptUp || !t.lags(m)
}

// lags reports whether a partition of the topic may have unread records. Driver.mu is held.
func (t *topicStock) lags(m *machine.Fetcher) bool {
	for c := range t.cells {
		if end := m.Of(c.TopicPartition).End; end < 0 || c.offset.Load() < end {
			return true
		}
	}
	return false
}

// hasBacklog reports whether a fetch of the topic would bring records. Driver.mu is held.
func (t *topicStock) hasBacklog(m *machine.Fetcher) bool {
	for c := range t.cells {
		known, at := m.Of(c.TopicPartition), c.offset.Load()
		isFetched := known.Failing.IsZero() && !c.paused() && c.err == nil
		if isFetched && 0 <= at && at < known.End {
			return true
		}
	}
	return false
}

// topicStocks has the topics that the consumer reads, by name. Driver.mu protects it.
type topicStocks map[string]*topicStock

// served returns how many topics would get a small fetch.
func (all topicStocks) served(s memory.Topics) (n int) {
	for _, t := range all {
		if s.Serves(t.all(s)) {
			n++
		}
	}
	return n
}

// join makes a new cell count for its topic. It reports whether there are several topics now.
func (all topicStocks) join(c *Cell) (several bool) {
	if all[c.Topic] == nil {
		all[c.Topic] = &topicStock{cells: map[*Cell]bool{}}
	}
	c.topicStock = all[c.Topic]
	c.topicStock.cells[c] = true
	return len(all) > 1
}

// leave undoes join.
func (all topicStocks) leave(c *Cell) (several bool) {
	delete(c.topicStock.cells, c)
	if len(c.topicStock.cells) == 0 {
		delete(all, c.Topic)
	}
	return len(all) > 1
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
	mean := int64(max(cap(rd.It.Decompressed()), rd.cursor.size) / max(rd.It.Left(), 1))
	rd.Cell.recordBytes.Store(mean)
	rd.Cell.topicStock.recordBytes.Store(mean)
}

// Supply is the part that one buffer of a pump has in the sums of its topic. It is not safe for concurrent use.
type Supply struct {
	wake                 chan struct{} // of the planner
	cell                 *Cell
	unfinished, runnable int64
}

// NewSupply returns the supply of an empty buffer.
func (a *account) NewSupply(c *Cell) Supply { return Supply{wake: a.wake, cell: c} }

// Set notes which records the buffer has now.
func (s *Supply) Set(left memory.Stock) {
	t, size := s.cell.topicStock, s.cell.recordBytes.Load()
	unfinished, runnable := memory.Cost(left.Unfinished, size), memory.Cost(left.Runnable, size)
	released, taken := s.unfinished-unfinished, s.runnable-runnable
	s.unfinished, s.runnable = unfinished, runnable
	if released != 0 {
		t.unfinished.Add(-released)
	}
	if taken != 0 {
		runnable = t.runnable.Add(-taken)
	}

	low := t.low.Load()
	if low == 0 {
		return
	}
	fellBelow := func(bytes, by int64) bool { return bytes < low && bytes+by >= low }
	// A topic that runs out gets decoded or fetched. The plan also wakes the reader.
	runsOut := fellBelow(runnable, taken) || fellBelow(runnable+t.readable.Load(), taken)
	// A topic whose running calls held its whole share has got no fetch when it ran out, and gets it now.
	if runsOut || fellBelow(t.held(), released) {
		signal(s.wake)
	}
}
