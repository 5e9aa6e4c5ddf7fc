package fetch

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// starvedAfter is how long a fetch waits for memory before partly read chunks are evicted too.
const starvedAfter = 2 * time.Second

// awaitMemory reserves memory for a fetch from the client's budget, and waits if necessary. While the application is
// idle, it evicts what it can. If that does not help, the fetch is in the table of waits.
func (d *Driver) awaitMemory(f *machine.Fetch, bytes int64) error {
	granted := make(chan error, 1)
	go func() { granted <- d.budget.Acquire(d.ctx, bytes) }() // ends before this function
	tick := time.NewTicker(starvedAfter)
	defer tick.Stop()
	fetches, moved := d.budget.Fetches(), time.Now()
	var share int32 // of this fetch in d.starved
	defer func() { d.starved.Add(-share) }()
	work := seam.Track(d.cl, client.Wait{Role: "consumer", Group: d.opts.Group, Broker: d.cl.BrokerName(f.Broker),
		Partition: -1, Cause: "processing", Hint: "raise client.MemoryBudget, or look for handlers that do not finish"})
	defer work.Moved()
	for {
		select {
		case err := <-granted:
			return err
		case <-tick.C:
		}
		// Other fetches may merely have reserved the memory. Then one of them makes room within fetch.max.wait.ms.
		if n := d.budget.Fetches(); n != fetches {
			fetches, moved = n, time.Now()
			d.starved.Add(-share)
			share = 0
		} else if share == 0 && time.Since(moved) > f.MaxWait {
			share = 1
			d.starved.Add(share)
		}
		d.mu.Lock()
		applicationIdle := d.applicationIdle()
		if applicationIdle {
			d.evict(true)
		}
		d.mu.Unlock()
		if applicationIdle {
			used, limit := d.budget.Used()
			work.Waiting(fmt.Errorf("a fetch of %v waits for memory: %d of %d bytes are used",
				d.fetchedFrom(f.Broker), used, limit))
		} else {
			work.Moved()
		}
	}
}

// Starved reports whether a fetch waits for memory, and no fetch of the client has got any for seconds. Records that
// wait for more should then continue.
func (d *Driver) Starved() bool { return d.starved.Load() > 0 }

// fetchedFrom names the first few partitions that are fetched from a broker.
func (d *Driver) fetchedFrom(broker int32) (names []string) {
	for _, p := range d.Partitions() {
		if p.Source == broker && !p.Paused && len(names) < 10 {
			names = append(names, p.TopicPartition.String())
		}
	}
	return names
}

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
