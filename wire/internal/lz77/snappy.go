//go:build !purego

package lz77

import (
	"encoding/binary"
	"math/bits"
)

// A snappy block is its decompressed size as a varint, and then elements. Bits 0-1 of the first byte are the kind:
//
//	0  literals    bits 2-7 count - 1, or 60..63 if that follows in 1..4 bytes, little endian · literals
//	1  near match  bits 2-4 length - 4, bits 5-7 bits 8-10 of the distance · bits 0-7 of the distance
//	2  match       bits 2-7 length - 1 · uint16 distance, little endian
const (
	snappyNear        = 1
	snappyMatch       = 2
	snappyFewLiterals = 60
	snappyMaxLength   = 64
	snappyGap         = 2
)

// Snappy writes src, which must be below 4 GiB, as one snappy block to the start of dst, and returns its size. It may
// overwrite SnappyBound(len(src)) bytes, and panics if dst is shorter. dst and src must not overlap.
func (e *Encoder) Snappy(dst, src []byte) int {
	_ = dst[SnappyBound(len(src))-1]
	start := outputOf(dst)
	out := start.skip(binary.PutUvarint(dst, uint64(len(src))))
	out, done := e.snappyMatches(out, inputOf(src), len(src)-margin)
	rest := src[done:]
	if len(rest) > 0 {
		out = out.snappyCount(len(rest))
	}
	n := out.since(start)
	return n + copy(dst[n:], rest)
}

// snappyMatches writes all elements up to the last match, and returns the position up to which they cover the input.
//
// A match takes at least a byte less than it covers. That pays for the first byte of the literals before it, and only
// more than 60 literals need up to 4 others. So the output for p bytes of input is at most p + p/15, or 1 more before
// the match. With 5 bytes for the size and 16 that the writes overshoot, that is within SnappyBound.
func (e *Encoder) snappyMatches(out output, in input, limit int) (output, int) {
	e.reset(in, limit)
	for done := 0; ; {
		from, at, distance := e.search(in, done, limit, snappyGap)
		if distance == 0 {
			return out, done
		}
		if n := from - done; n > snappyFewLiterals {
			out = out.snappyCount(n).copy(in, done, n)
		} else if n > 0 {
			out = out.put8(byte(n-1)<<2).copy(in, done, n) // snappyCount, without the call
		}
		for { // matches that follow each other without literals
			done = in.matchEnd(at, distance, limit)
			length := done - from
			for ; length > snappyMaxLength; length -= snappyMaxLength - minMatch { // leaves more than minMatch
				out = out.put(snappyFar(snappyMaxLength-minMatch, distance), 3)
			}
			out = out.put(snappyShortest(length, distance))
			if done > limit {
				return out, done
			}
			v := in.load64(done)
			distance = e.swap(v, done)
			if !in.repeats(uint32(v), done, distance) {
				break
			}
			from, at = done, done
		}
	}
}

// snappyCount begins an element of n literals, at least one.
func (o output) snappyCount(n int) output {
	if n <= snappyFewLiterals {
		return o.put8(byte(n-1) << 2)
	}
	width := (bits.Len32(uint32(n-1)) + 7) >> 3
	return o.put8(byte(snappyFewLiterals-1+width)<<2).put(uint32(n-1), width)
}

func snappyFar(length, distance int) uint32 { return uint32(distance<<8 | (length-1)<<2 | snappyMatch) }

// snappyShortest returns the element for a match of minMatch to snappyMaxLength bytes, and its size. It computes both
// kinds, so that the compiler needs no branch. The processor could not predict one.
func snappyShortest(length, distance int) (uint32, int) {
	element, size := snappyFar(length, distance), 3
	near := uint32(distance&0xff<<8 | distance>>8<<5 | (length-minMatch)<<2 | snappyNear)
	if (length-minMatch)>>3|distance>>11 == 0 {
		element, size = near, 2
	}
	return element, size
}
