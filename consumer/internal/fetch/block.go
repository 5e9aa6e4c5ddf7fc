package fetch

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// A block owns the memory of one fetch response, or of one decompressed batch. It has one reference count, from which
// follows in which sums its bytes count. Records that the application keeps after the last reference are not counted.
type block struct {
	account *account
	bytes   int64
	refs    atomic.Int64 // a sum of byReader and byRecords

	decompressed bool
	small        bool        // the response to a small fetch, which has reserved nothing
	kept         atomic.Bool // the application may keep records, so buffer is never reused
	buffer       []byte      // of a response, if it is from the pool
}

// The two kinds of references share one count, so that exactly one goroutine sees each change of countsIn.
const (
	byReader  = 1       // a chunk that is queued or being read, or the open batch
	byRecords = 1 << 32 // an extent of a Footprint
)

// countsIn returns the sums in which the block counts with those references.
func (b *block) countsIn(refs int64) (in sums) {
	if refs%byRecords > 0 {
		in = unprocessed
	}
	switch {
	case refs == 0:
		return 0
	case b.decompressed:
		return in | decoded
	case refs >= byRecords:
		in |= inPinned
	}
	return in | inResident
}

// refer adds a reference, or drops one if change is negative.
func (b *block) refer(change int64) {
	refs := b.refs.Add(change)
	changed := b.countsIn(refs) ^ b.countsIn(refs-change)
	if change > 0 {
		b.account.add(changed, b.bytes)
		return
	}
	b.account.add(changed, -b.bytes)
	if changed&unprocessed != 0 && b.buffer != nil && !b.kept.Load() {
		b.account.pool.put(b.buffer)
	}
}

// newResponse returns the block of a response, with one reference by the reader. It takes the place of the bytes that its
// fetch has reserved. The response has arrived already, so any excess overdraws the budget. That is at most the rest of
// one batch, which brokers send whole.
func (a *account) newResponse(reserved, size int64) *block {
	b := &block{account: a, bytes: size, small: reserved == 0}
	b.refs.Store(byReader)
	a.chargeBudget(size - reserved)
	a.add(inFetched|inResident, size)
	return b
}

func responseOf(c *machine.Chunk) *block { return c.Owner.(*block) }

// MayPin reports whether records of the open batch may wait without being copied. A few bytes of a record keep their
// whole response from being collected, so the size of all pinned responses is limited. A small fetch has come although
// memory is short, so a stuck record must not keep its response.
func (rd *Reading) MayPin() bool {
	b := responseOf(rd.Chunk)
	hasRoom := b.account.pinned.Load() < b.account.limits.Ahead && !b.small
	return rd.decompressed != nil || b.refs.Load() >= byRecords || hasRoom
}

// Footprint is the memory of the records of one partition that the reader has passed to a pump. It is not safe for
// concurrent use.
type Footprint struct {
	account *account
	cell    *Cell
	extents []extent
	slots   int64             // see memory.Slots
	held    map[uint64]*block // see Hold
}

// An extent is consecutive records that point into the same block.
type extent struct {
	end int64  // offset after the last one
	in  *block // nil if they are copies
	own int64  // bytes outside the block
}

// NewFootprint returns an empty footprint.
func (a *account) NewFootprint(c *Cell) Footprint { return Footprint{account: a, cell: c} }

// Add notes records of the open batch, up to the offset end. They point into it if pinned is set, and have own bytes of
// other memory.
func (f *Footprint) Add(rd *Reading, end int64, pinned bool, own int) {
	e := extent{end: end, own: int64(own)}
	if pinned {
		e.in = cmp.Or(rd.decompressed, responseOf(rd.Chunk))
	}
	// Only a budget counts the own bytes, which are released extent by extent.
	if n := len(f.extents); n > 0 && f.extents[n-1].in == e.in && f.account.Budget() == 0 {
		f.extents[n-1].end = end
		return
	}

	if pinned {
		e.in.refer(byRecords)
	}
	f.extents = append(f.extents, e)
	f.account.add(decoded, e.own)
}

// Hold keeps the block of the record at an offset counted beyond Release, until Drop is called with the same id.
func (f *Footprint) Hold(id uint64, offset int64) {
	i := slices.IndexFunc(f.extents, func(e extent) bool { return offset < e.end })
	if i < 0 || f.extents[i].in == nil {
		return
	}
	if f.held == nil {
		f.held = map[uint64]*block{}
	}
	f.held[id] = f.extents[i].in
	f.held[id].refer(byRecords)
}

// Drop ends the Hold with an id, if there is one.
func (f *Footprint) Drop(id uint64) {
	if b := f.held[id]; b != nil {
		b.refer(-byRecords)
		delete(f.held, id)
	}
}

// DropAll ends each Hold.
func (f *Footprint) DropAll() {
	for id := range f.held {
		f.Drop(id)
	}
}

// Release notes that so many records are left, and none of them below the offset done.
func (f *Footprint) Release(left, done int64) {
	n := 0
	for ; n < len(f.extents) && (left == 0 || f.extents[n].end <= done); n++ {
		e := f.extents[n]
		if e.in != nil {
			e.in.refer(-byRecords)
		}
		f.account.add(decoded, -e.own)
	}
	f.extents = slices.Delete(f.extents, 0, n)
}

// Update is Release, and also takes what only a budget needs: the partition's stock, and the bytes of its slots.
func (f *Footprint) Update(left memory.Stock, done, slots int64) {
	a := f.account
	a.add(decoded, slots-f.slots)
	f.slots = slots
	f.Release(left.Unfinished, done)

	before := f.cell.stock()
	f.cell.unfinished.Store(left.Unfinished)
	f.cell.runnable.Store(left.Runnable)
	if !left.NeedsMore(before) {
		return
	}
	if a.readerWaits.Load() > 0 {
		signal(a.ready)
	}
	if left.Unfinished == 0 && a.TakesTurns() { // its lag may be small now, so that it needs no turn
		signal(a.changed)
	}
}
