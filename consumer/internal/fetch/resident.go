package fetch

import (
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// This file counts the memory that fetched records really take, for package memory. It counts nothing without a budget.

// resident is this consumer's part of memory.Use.
type resident struct {
	budget       int64 // zero if there is none
	own, decoded atomic.Int64
}

// Budget returns client.MemoryBudget, or zero.
func (d *Driver) Budget() int64 { return d.resident.budget }

func (d *Driver) use() memory.Use {
	r := &d.resident
	return memory.Use{Budget: r.budget, Client: d.budget.Resident().Load(), Own: r.own.Load(), Decoded: r.decoded.Load()}
}

// addResident counts bytes of a response; a negative value releases them.
func (d *Driver) addResident(bytes int64) {
	if d.resident.budget == 0 || bytes == 0 {
		return
	}
	d.resident.own.Add(bytes)
	d.budget.Resident().Add(bytes)
	if bytes < 0 {
		d.wakeForRoom()
	}
}

// addDecoded is addResident for all other memory.
func (d *Driver) addDecoded(bytes int64) {
	d.resident.decoded.Add(bytes)
	d.addResident(bytes)
}

// A block is a response or a decompressed batch. It is resident until the reader and all records that point into it are
// done. It is nil without a budget.
type block struct {
	d       *Driver
	bytes   int64
	decoded bool
	users   atomic.Int32
}

// newBlock returns a block with one user.
func (d *Driver) newBlock(bytes int64, decoded bool) *block {
	if d.resident.budget == 0 {
		return nil
	}
	b := &block{d: d, bytes: bytes, decoded: decoded}
	b.users.Store(1)
	b.count(bytes)
	return b
}

func (b *block) count(bytes int64) {
	if b.decoded {
		b.d.addDecoded(bytes)
	} else {
		b.d.addResident(bytes)
	}
}

func (b *block) leave() {
	if b != nil && b.users.Add(-1) == 0 {
		b.count(-b.bytes)
	}
}

// Footprint is the memory of the records of one partition that the reader has passed to a pump. It is not safe for
// concurrent use.
type Footprint struct {
	d     *Driver
	cell  *Cell
	spans []span
	slots int64 // see memory.Slots
}

// A span is consecutive records of one batch.
type span struct {
	end int64  // offset after the last one
	in  *block // nil if they are copies
	own int64  // bytes outside the block
}

// NewFootprint returns an empty footprint, or nil without a budget.
func (d *Driver) NewFootprint(c *Cell) *Footprint {
	if d.resident.budget == 0 {
		return nil
	}
	return &Footprint{d: d, cell: c}
}

// Add notes records of the open batch, up to the offset end. They point into it if pinned is set, and have own bytes of
// other memory.
func (f *Footprint) Add(rd *Reading, end int64, pinned bool, own int) {
	s := span{end: end, own: int64(own)}
	if pinned {
		s.in = rd.decompressed
		if s.in == nil {
			s.in = rd.Chunk.Owner.(*charge).resident
		}
		s.in.users.Add(1)
	}
	f.spans = append(f.spans, s)
	f.d.addDecoded(s.own)
}

// Update notes which records are left, none below the offset done, and that their slots have that many bytes.
func (f *Footprint) Update(left memory.Stock, done, slots int64) {
	change, n := slots-f.slots, 0
	f.slots = slots
	for ; n < len(f.spans) && (left.Unfinished == 0 || f.spans[n].end <= done); n++ {
		f.spans[n].in.leave()
		change -= f.spans[n].own
	}
	f.spans = slices.Delete(f.spans, 0, n)
	if change != 0 {
		f.d.addDecoded(change)
	}

	before := f.cell.stock()
	f.cell.unfinished.Store(left.Unfinished)
	f.cell.runnable.Store(left.Runnable)
	if left.NeedsMore(before) {
		f.d.wakeForPartition(left)
	}
}

func (c *Cell) stock() memory.Stock {
	return memory.Stock{Unfinished: c.unfinished.Load(), Runnable: c.runnable.Load()}
}
