package fetch

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file applies the decisions of package memory to the reader and to the fetches.

// turns says who must be woken when memory is freed or the demand changes. Both happen for single records, without
// Driver.mu. So a goroutine sets its field first, and then looks once more at what it would wait for.
type turns struct {
	demand      atomic.Uint32 // a memory.Demand
	readerWaits atomic.Uint32 // the memory.Pressure under which the reader has left a chunk undecoded
	rationed    atomic.Bool   // the last plan had a machine.Rationed
	lacksRoom   atomic.Bool   // it has left no room for a turn
}

func (d *Driver) demand() memory.Demand { return memory.Demand(d.turns.demand.Load()) }

// SetDemand says whether the application needs more records. It has no effect without a budget.
func (d *Driver) SetDemand(to memory.Demand) {
	if d.resident.budget == 0 || d.demand() == to {
		return
	}
	d.turns.demand.Store(uint32(to))
	if to == memory.Saturated {
		return
	}
	if d.turns.readerWaits.Swap(0) > 0 || d.turns.rationed.Load() {
		signal(d.ready) // if the reader finds nothing, it ends the rationing
	}
}

// wakeForRoom is called when memory was freed.
func (d *Driver) wakeForRoom() {
	if under := d.turns.readerWaits.Load(); under > 0 && d.pressure() < memory.Pressure(under) {
		d.turns.readerWaits.Store(0)
		signal(d.ready)
	}
	if d.turns.lacksRoom.Load() && d.room() >= d.turnBytes() {
		signal(d.wake)
	}
}

// wakeForPartition is called when a partition needs more records than before. If it has none left, its lag may be small.
func (d *Driver) wakeForPartition(left memory.Stock) {
	if d.turns.readerWaits.Load() > 0 {
		signal(d.ready)
	}
	if left.Unfinished == 0 && d.turns.rationed.Load() {
		signal(d.changed)
	}
}

// pressure returns how much the reader has to save now.
func (d *Driver) pressure() memory.Pressure {
	if d.demand() != memory.Saturated {
		return memory.None
	}
	return d.use().Pressure()
}

// isSmall is machine.Rationed.IsSmall. A topic that has brought no batch yet counts as having small records. d.mu is
// held.
func (d *Driver) isSmall(tp machine.TopicPartition, unread int64) bool {
	c := d.cells[tp]
	return d.use().IsSmall(unread+c.unfinished.Load(), c.topicStock.recordBytes.Load(), len(d.cells))
}

// mayDecode reports whether the reader may go on with an item. d.mu is held.
func (d *Driver) mayDecode(it *item, inBatch bool, under memory.Pressure, topics memory.Topics) bool {
	c, stock := it.cell, it.cell.stock()
	if it.Chunk == nil || c.stale(it.Generation) || stock.MayDecode(under, inBatch) {
		return true
	}
	if topics.Several() && topics.Serves(c.topicStock.decoded(topics)) {
		return true
	}
	return stock.RunsOut() && d.isSmall(c.TopicPartition, d.machine.Of(c.TopicPartition).End-c.offset.Load())
}

// firstReadable is queue.firstDue without the partitions that must wait. d.mu is held.
func (d *Driver) firstReadable() *item {
	it, under := d.queue.firstDue(), d.pressure()
	if it == nil && d.rationIsOver() {
		signal(d.changed)
	}
	if it == nil || under == memory.None {
		return it
	}

	d.turns.readerWaits.Store(uint32(under))
	under = min(under, d.pressure())
	topics := d.topicState()
	for ; it != nil; it = it.next {
		inBatch := it.reading != nil && it.reading.open
		if it == it.cell.items[0] && it.due() && d.mayDecode(it, inBatch, under, topics) {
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
	return !r.d.mayDecode(r.cur.item, r.cur.open, under, r.d.topicState())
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
	if r.d.demand() == memory.Unlimited || len(r.cur.cursor.rest) == 0 {
		return false
	}
	return r.cur.waited || r.mustWait(r.d.use().Pressure())
}

// endTurn puts the current partition behind all others.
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

// turnBytes returns the least room that is worth a fetch of backlogs. A broker would hold a fetch below fetch.min.bytes.
func (d *Driver) turnBytes() int64 {
	most := d.opts.Machine.MaxBytes
	return int64(max(most/4, min(d.opts.MinBytes, most), 1))
}

// room returns how many bytes of backlogs may be fetched while the application has work.
func (d *Driver) room() int64 {
	if d.prefetch.bytes.Load() >= d.prefetch.limit && d.budgetLimitsPrefetch() {
		return 0
	}
	return d.use().Room(d.turnBytes())
}

// budgetLimitsPrefetch reports whether the budget, and not fetch.max.bytes, says how far the consumer fetches ahead.
func (d *Driver) budgetLimitsPrefetch() bool { return d.prefetch.limit/2 >= d.resident.budget/4 }

// hasWork reports whether a pump can go on without another fetch. d.mu is held.
func (d *Driver) hasWork() bool {
	demand := d.demand()
	return demand == memory.Saturated || (demand == memory.Hungry && d.queue.firstDue() != nil)
}

// TakesTurns reports whether backlogs wait at the brokers until the application has made room for them.
func (d *Driver) TakesTurns() bool { return d.turns.rationed.Load() }

// ration tells the machine how much its next plan may fetch. d.mu is held.
func (d *Driver) ration() {
	var room int64
	takesTurns := false
	if d.resident.budget > 0 {
		room = d.room()
		scarce := room < 2*int64(d.opts.Machine.MaxBytes) // that much can be in flight
		takesTurns = scarce && d.hasWork()
	}
	wasRationed := d.turns.rationed.Load() || d.small.only
	first := takesTurns && d.firstFetchIsDue()
	d.small.only = first || d.fetchesWouldWait(takesTurns)
	if !takesTurns && !d.small.only && !wasRationed {
		return
	}

	d.turns.rationed.Store(takesTurns)
	d.turns.lacksRoom.Store(takesTurns && room < d.turnBytes())
	var ration machine.Rationed
	if takesTurns {
		ration = machine.Rationed{Room: int(min(room, math.MaxInt32)), Turn: int(d.turnBytes()), IsSmall: d.isSmall}
	}
	switch {
	case d.small.only:
		ration = d.onlySmall(d.watchTopics(), first)
	case takesTurns && len(d.topics) > 1:
		ration.IsSmall = d.smallOrServed(d.watchTopics())
	default:
		d.unwatchTopics()
	}
	d.step(ration)
	if d.rationIsOver() {
		signal(d.wake)
	}
}

// rationIsOver reports whether the application has run out of work since the last plan. d.mu is held.
func (d *Driver) rationIsOver() bool { return d.turns.rationed.Load() && !d.hasWork() }

// awaitRoom makes sure that there is another plan once the fetches of the last one leave room for a turn.
func (d *Driver) awaitRoom() {
	if d.turns.rationed.Load() {
		if d.room() < d.turnBytes() {
			d.turns.lacksRoom.Store(true)
		}
		d.wakeForRoom()
	}
}
