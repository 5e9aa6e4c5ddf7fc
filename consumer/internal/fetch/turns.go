package fetch

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/memory"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file applies the decisions of package memory to the reader and to the fetches.

// turns says who must be woken when memory is freed or the demand changes. Both happen for single records, without
// Driver.mu. So a goroutine sets its field first, and then looks once more at what it would wait for.
type turns struct {
	demand      atomic.Uint32 // a memory.Demand
	readerWaits atomic.Bool   // the reader has left a chunk undecoded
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
	if d.turns.readerWaits.Swap(false) {
		signal(d.ready)
	}
	if d.turns.rationed.Load() {
		signal(d.changed)
	}
}

// wakeForRoom is called when memory was freed.
func (d *Driver) wakeForRoom() {
	if d.turns.readerWaits.Load() && !d.use().Short() {
		d.turns.readerWaits.Store(false)
		signal(d.ready)
	}
	if d.turns.lacksRoom.Load() && d.room() >= d.turnBytes() {
		signal(d.wake)
	}
}

// wakeForPartition is called when a partition has finished its records, so that it may be exempt from turns.
func (d *Driver) wakeForPartition() {
	if d.turns.readerWaits.Load() {
		signal(d.ready)
	}
	if d.turns.rationed.Load() {
		signal(d.changed)
	}
}

// mustWait reports whether an item stays undecoded for now.
func (d *Driver) mustWait(it *item) bool {
	if d.mayDecode(it) {
		return false
	}
	d.turns.readerWaits.Store(true)
	return !d.mayDecode(it)
}

func (d *Driver) mayDecode(it *item) bool {
	if d.demand() != memory.Saturated || it.Chunk == nil {
		return true
	}
	return d.use().MayDecode(it.Chunk.Next.Offset - it.Chunk.From.Offset + it.cell.unfinished.Load())
}

// firstReadable is queue.firstDue without the partitions that must wait. d.mu is held.
func (d *Driver) firstReadable() *item {
	it := d.queue.firstDue()
	if it == nil || !d.mustWait(it) {
		return it
	}
	for it = it.next; it != nil; it = it.next {
		if it == it.cell.items[0] && it.due() && d.mayDecode(it) {
			break
		}
	}
	return it
}

// yields puts the current chunk back if it must wait, and reports whether it did.
func (r *Reader) yields() bool {
	if !r.d.mustWait(r.cur.item) {
		return false
	}
	r.cur.waited = true
	r.giveBack()
	return true
}

// turnIsOver reports whether another partition goes before the next batch of the current chunk.
func (r *Reader) turnIsOver() bool {
	rd := r.cur
	return r.d.demand() != memory.Unlimited && len(rd.cursor.rest) > 0 && (rd.waited || r.d.use().Short())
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
	return int64(max(most/2, min(d.opts.MinBytes, most), 1))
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
	if d.resident.budget == 0 {
		return
	}
	room := d.room()
	scarce := room < 2*int64(d.opts.Machine.MaxBytes) // that much can be in flight
	switch {
	case scarce && d.hasWork():
		d.turns.rationed.Store(true)
		d.step(machine.Rationed{Room: int(min(room, math.MaxInt32)), Turn: int(d.turnBytes()), HasWork: d.hasUnfinished})
		d.turns.lacksRoom.Store(room < d.turnBytes())
	case d.turns.rationed.Swap(false):
		d.step(machine.Rationed{})
		d.turns.lacksRoom.Store(false)
	}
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

// hasUnfinished is machine.Rationed.HasWork. d.mu is held.
func (d *Driver) hasUnfinished(tp machine.TopicPartition) bool {
	return d.cells[tp].unfinished.Load() > 0
}
