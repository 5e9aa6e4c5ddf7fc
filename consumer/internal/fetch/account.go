package fetch

import (
	"math"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// account is the one place where a consumer counts its bytes, and where it learns whether the application needs more.
// Both change for single records, so it has no lock. Instead, a goroutine that is about to wait sets its field first, and
// then looks once more at what it would wait for.
type account struct {
	// These have capacity 1.
	wake    chan struct{} // wakes the planning goroutine
	changed chan struct{} // like wake, for changes of single partitions; see GatherFor
	ready   chan struct{} // wakes the reader

	budget *seam.Budget // the part of the client's memory budget that fetching may use
	limits memory.State // only the fields that never change
	pool   *pool        // recycled response buffers; nil without Options.Reuse

	partitionBytes int64 // max.partition.fetch.bytes
	chosenAhead    int64 // limits.Ahead, before a budget has lowered it

	fetched, pinned, own, decoded atomic.Int64 // see sums

	demand  atomic.Uint32 // a memory.Demand
	busy    atomic.Bool   // see SetBusy
	readers atomic.Int64  // see SetReaders

	severalTopics atomic.Bool
	takesTurns    atomic.Bool   // of the last plan
	lacksRoom     atomic.Bool   // that plan has left no room for a turn
	readerWaits   atomic.Uint32 // the memory.Pressure under which the reader has left a chunk undecoded
}

// open prepares the account of a new driver, in place because it has atomics.
func (a *account) open(o *Options) {
	a.wake, a.changed = make(chan struct{}, 1), make(chan struct{}, 1)
	a.ready = make(chan struct{}, 1)
	a.budget, a.partitionBytes = seam.BudgetOf(o.Client).ForFetching(), int64(o.Machine.MaxPartitionBytes)
	l := &a.limits
	l.Budget = max(o.Client.Config().MemoryBudget, 0)
	l.MaxBytes, l.MinBytes = int64(o.Machine.MaxBytes), int64(o.MinBytes)
	l.Ahead, a.chosenAhead = 2*max(l.MaxBytes, a.partitionBytes), 2*max(int64(o.ChosenMaxBytes), a.partitionBytes)
	if o.Reuse {
		a.pool = &pool{}
	}
}

// signal sends on a channel of capacity 1 without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// sums is a set of the sums in which some bytes count. Each sum has its own limit.
type sums uint8

const (
	inBudget   sums = 1 << iota // the client's budget, for which fetches and producers wait
	inFetched                   // memory.State.Fetched
	inPinned                    // responses that waiting records point into; see Reading.MayPin
	inResident                  // memory.Use.Own and Client, which are counted only under a budget
	inDecoded                   // memory.Use.Decoded

	unprocessed = inBudget | inFetched   // what the reader or a handler has yet to finish
	decoded     = inResident | inDecoded // resident memory that is no response
)

// add counts bytes; a negative value releases them. It never waits, so it may exceed the client's budget.
func (a *account) add(in sums, bytes int64) {
	if bytes == 0 {
		return
	}
	if in&inBudget != 0 {
		a.chargeBudget(bytes)
	}
	if in&inFetched != 0 {
		if now := a.fetched.Add(bytes); now < a.limits.Ahead && now-bytes >= a.limits.Ahead {
			signal(a.wake)
		}
	}
	if in&inPinned != 0 {
		a.pinned.Add(bytes)
	}
	if in&inResident == 0 || a.Budget() == 0 {
		return
	}

	if in&inDecoded != 0 {
		a.decoded.Add(bytes)
	}
	a.own.Add(bytes)
	a.budget.Resident().Add(bytes)
	if bytes < 0 {
		a.wakeForRoom()
	}
}

func (a *account) chargeBudget(bytes int64) {
	if bytes > 0 {
		a.budget.Charge(bytes)
	} else if bytes < 0 {
		a.budget.Release(-bytes)
	}
}

// Charge counts the keys and values of records that wait for handlers; a negative value releases them.
func (a *account) Charge(bytes int64) { a.add(unprocessed, bytes) }

// ChargeAside is Charge for records that are set aside. They do not count as fetched ahead, or they would stop the fetches
// for other keys. A derived budget has grown for them, so there they are no reason to save memory either.
func (a *account) ChargeAside(bytes int64) {
	in := inBudget
	if !a.budget.Derived() {
		in |= inResident
	}
	a.add(in, bytes)
}

// state returns the part of a snapshot that needs no lock. That is enough for the fields of a memory.Decision that are
// about bytes, and for its Pressure.
func (a *account) state() memory.State {
	s := a.limits
	s.Client, s.Own = a.budget.Resident().Load(), a.own.Load()
	s.Decoded, s.Fetched = a.decoded.Load(), a.fetched.Load()
	s.Demand, s.Busy = memory.Demand(a.demand.Load()), a.busy.Load()
	s.Several, s.TookTurns = a.severalTopics.Load(), a.takesTurns.Load()
	return s
}

// pressure returns how much the reader has to save now. The reader calls it for each batch, so it is quick without a budget.
func (a *account) pressure() memory.Pressure {
	if a.Budget() == 0 {
		return memory.None
	}
	return memory.Decide(a.state()).Pressure
}

func (a *account) hasRoomForTurn() bool {
	d := memory.Decide(a.state())
	return d.Room >= d.Turn
}

// atLimit reports whether the consumer has fetched as far ahead as it may.
func (a *account) atLimit() bool { return a.fetched.Load() >= a.limits.Ahead }

// wakeForRoom is called when memory was freed.
func (a *account) wakeForRoom() {
	if under := a.readerWaits.Load(); under > 0 && a.pressure() < memory.Pressure(under) {
		a.readerWaits.Store(0)
		signal(a.ready)
	}
	if a.lacksRoom.Load() && a.hasRoomForTurn() {
		signal(a.wake)
	}
}

// awaitRoom makes sure that there is another plan once the fetches of the last one leave room for a turn.
func (a *account) awaitRoom() {
	if a.TakesTurns() {
		if !a.hasRoomForTurn() {
			a.lacksRoom.Store(true)
		}
		a.wakeForRoom()
	}
}

// SetDemand says whether the application needs more records. It has no effect without a budget.
func (a *account) SetDemand(to memory.Demand) {
	if a.Budget() == 0 || a.demand.Load() == uint32(to) {
		return
	}
	a.demand.Store(uint32(to))
	if to != memory.Saturated && (a.readerWaits.Swap(0) > 0 || a.TakesTurns()) {
		signal(a.ready) // if the reader finds nothing, it ends the turns
	}
}

// SetBusy says whether records wait for a free handler. Then the application has work although the reader has none.
func (a *account) SetBusy(busy bool) {
	if a.busy.Load() == busy {
		return
	}
	a.busy.Store(busy)
	if a.atLimit() && (!busy || a.severalTopics.Load()) { // a parked fetch may go now, perhaps as a small one
		signal(a.wake)
	}
}

// SetReaders says how many handlers have a partition of their own. None of them may wait for another, so each gets
// small fetches above the limit.
func (a *account) SetReaders(n int) { a.readers.Store(int64(n)) }

// Budget returns client.MemoryBudget, or zero.
func (a *account) Budget() int64 { return a.limits.Budget }

// TakesTurns reports whether backlogs wait at the brokers until the application has made room for them.
func (a *account) TakesTurns() bool { return a.takesTurns.Load() }

// Limit returns how many bytes the consumer fetches ahead.
func (a *account) Limit() int { return int(min(a.limits.Ahead, math.MaxInt32)) }

// Share returns how many bytes one reader may hold of a partition.
func (a *account) Share() int {
	return int(max(min(a.limits.Ahead/max(a.readers.Load(), 1), a.partitionBytes), 1))
}

// MostOpen returns how many bytes of deliveries the application may have open. It may wait for a number of them before it
// acknowledges any, so a derived budget does not lower this limit.
func (a *account) MostOpen() int {
	if !a.budget.Derived() {
		return a.Limit()
	}
	return int(min(a.chosenAhead, math.MaxInt32))
}

// openStep is the unit in which NoteOpen counts, so that it does not take the budget's lock for each record.
const openStep = 256 << 10

// NoteOpen takes a change of those bytes. A derived budget grows by them.
func (a *account) NoteOpen(before, now int) {
	if steps := now/openStep - before/openStep; steps != 0 && a.budget.Derived() {
		a.budget.Grow(int64(steps) * openStep)
	}
}
