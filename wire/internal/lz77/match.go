//go:build !purego

package lz77

import "math/bits"

// A position is an index into the block. These rules keep every read inside it:
//
//  1. limit is the size of the block minus margin. Only positions up to limit are looked up, so a match starts there
//     at the latest. Nothing reads more than 16 bytes from a position up to limit.
//  2. A distance from swap is never larger than its position. So the candidate is in the block, at or before the
//     position, and can be read wherever the position can.
const (
	minMatch = 4
	// margin also keeps lz4's rules for the end of a block: the last match starts at least 12 bytes before it, and the
	// last 5 bytes are literals. See matchEnd.
	margin = 17
	// tableBits makes a table of 32 KiB, which fits a first-level cache. A larger one is no faster and saves 1 %.
	tableBits = 14
	// hashFactor is an odd number, shifted so that the product depends on the low 5 bytes only. With 4 bytes, matches
	// are too short on source code. With 6, short words are missed.
	hashFactor = 0x85ebca87b1 << 24
	// skipShift makes the search faster where nothing matches: its step grows by 1 for every 128 literals.
	skipShift = 7
	// smallBlock is the size up to which it is cheaper to clear single slots than the whole table.
	smallBlock = 256
)

// Encoder compresses blocks. The zero value is ready. It belongs to one goroutine.
type Encoder struct {
	// table has, for a hash, the low 16 bits of the last position with that hash. An entry is only a hint: it may be
	// of other bytes, or more than 64 KiB old. The bytes are always compared.
	table [1 << tableBits]uint16
}

func (e *Encoder) slot(v uint64) *uint16 { return &e.table[v*hashFactor>>(64-tableBits)] }

// reset sets every slot that the block can use to position 0. Rule 2 depends on that.
func (e *Encoder) reset(in input, limit int) {
	if limit > smallBlock {
		clear(e.table[:])
		return
	}
	for at := 0; at <= limit; at++ {
		*e.slot(in.load64(at)) = 0
	}
}

// swap enters a position, whose bytes are v, and returns the distance to the position that it replaces. Positions are
// entered in rising order, and the true distance modulo 65536 is no larger than the true one. That gives rule 2.
// The result 0 means no candidate.
func (e *Encoder) swap(v uint64, at int) int {
	slot := e.slot(v)
	distance := uint16(at) - *slot
	*slot = uint16(at)
	return int(distance)
}

// repeats reports whether v, the minMatch bytes at a position, also stand so far before it.
func (in input) repeats(v uint32, at, distance int) bool {
	return in.load32(at-distance) == v && distance != 0
}

// search finds the first match after the position done, where the last one ended. The match covers from..at+minMatch
// at least, with done <= from <= at <= limit. If there is none, distance is 0.
//
// It tries two positions and then leaves out gap positions. That loses little, because a match that is found late is
// extended backwards. search is a function of its own so that its loop keeps all variables in registers.
func (e *Encoder) search(in input, done, limit, gap int) (from, at, distance int) {
	base := done - (gap+1)<<skipShift
	for at = done + 1; ; at += (at - base) >> skipShift {
		if at >= limit {
			return 0, 0, 0
		}
		v := in.load64(at)
		distance = e.swap(v, at)
		second := e.swap(v>>8, at+1)
		if in.repeats(uint32(v), at, distance) {
			break
		}
		at, distance = at+1, second
		if in.repeats(uint32(v>>8), at, distance) {
			break
		}
	}
	from = at
	for stop := max(done, distance); from > stop && in.load8(from-1) == in.load8(from-1-distance); {
		from--
	}
	return from, at, distance
}

// matchEnd returns the position after a match that was found at at. It compares 8 bytes at a time, from limit+minMatch
// at the latest. So the result is at most limit+12, which is 5 bytes before the end of the block.
func (in input) matchEnd(at, distance, limit int) int {
	for at += minMatch; ; {
		if x := in.load64(at) ^ in.load64(at-distance); x != 0 {
			return at + bits.TrailingZeros64(x)>>3
		}
		at += 8
		if at > limit {
			return at
		}
	}
}
