package fetch

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// evict drops the buffered data of partitions that are paused or at their end offset; it is fetched again later.
// Otherwise those partitions could hold the whole memory budget, and starve the others. Partly read chunks are dropped
// only if begun is set, because Run pauses partitions often and briefly. d.mu is held.
func (d *Driver) evict(begun bool) {
	d.evictCells(func(c *Cell) bool { return c.paused() || c.atEnd() }, begun)
}

// evictAfter evicts what an event has made evictable, while a fetch waits for memory. d.mu is held.
func (d *Driver) evictAfter(ev machine.Event) {
	switch ev := ev.(type) {
	case machine.FetchReceived:
		d.evict(false)
	case machine.Paused:
		if c := d.cells[ev.TopicPartition]; c != nil {
			d.evictCell(c, false)
		}
	}
}

func (d *Driver) evictCells(which func(*Cell) bool, begun bool) {
	for _, c := range d.queue.cells(which) {
		d.evictCell(c, begun)
	}
}

func (d *Driver) evictCell(c *Cell, begun bool) {
	goes := func(it *item) bool { return begun || it.reading == nil }
	var first *item
	bytes, chunks := 0, 0
	for _, it := range c.items {
		switch {
		case !goes(it):
			continue
		case it.Chunk == nil:
			return // an error or a new position is queued, and must keep its place
		case first == nil:
			first = it
		}
		bytes += len(it.Chunk.Records)
		chunks++
	}
	if first == nil {
		return
	}
	from := first.Chunk.From
	if rd := first.reading; rd != nil && rd.From > from.Offset {
		from = machine.Position{Offset: rd.From, Epoch: -1} // the cell may have the epoch of the next batch already
	}
	if first.Chunk.TopicID == d.machine.Of(c.TopicPartition).TopicID && d.machine.Rewind(c.TopicPartition, first.Generation, from, bytes, chunks) {
		d.dropItems(c, goes)
		if !c.paused() && !d.evicted[c] { // at its end offset: pause it, or it is fetched and evicted in a loop
			d.evicted[c] = true
			d.machine.Step(time.Now(), machine.Paused{TopicPartition: c.TopicPartition})
		}
	}
}

// resumeEvicted resumes partitions that were evicted at their end offset, once that end no longer applies. d.mu is
// held.
func (d *Driver) resumeEvicted() {
	maps.DeleteFunc(d.evicted, func(c *Cell, _ bool) bool {
		current := d.cells[c.TopicPartition] == c
		if current && !c.paused() {
			ev := machine.Event(machine.Resumed{TopicPartition: c.TopicPartition})
			if c.atEnd() {
				ev = machine.Paused{TopicPartition: c.TopicPartition} // the application may have resumed it
			}
			d.machine.Step(time.Now(), ev)
		}
		return !current || !c.atEnd()
	})
}

// dropOlderTopics drops a deleted topic's chunks that are queued before a move to the new topic. The move can overtake
// them while the partition is paused or at its end offset. Their offsets would then count as the new topic's. d.mu is
// held.
func (d *Driver) dropOlderTopics(move *item) {
	c := move.cell
	before := slices.Clone(c.items[:slices.Index(c.items, move)])
	for _, it := range before {
		if it.Chunk == nil || it.Chunk.TopicID == move.TopicID {
			continue
		}
		d.machine.Step(time.Now(), machine.Drained{TopicPartition: c.TopicPartition, Generation: it.Generation,
			Bytes: len(it.Chunk.Records)})
		signal(d.wake)
		d.queue.remove(it)
		d.drop(it)
	}
}
