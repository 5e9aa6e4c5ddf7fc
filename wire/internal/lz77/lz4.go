//go:build !purego

package lz77

// An lz4 block is a series of sequences. The last one ends after its literals.
//
//	token: bits 4-7 count of literals, 0-3 length of the match - 4 · [more count] · literals
//	· uint16 distance, little endian · [more length]
//
// If a half of the token is 15, more bytes follow and are added to it, up to the first that is not 255.
const (
	lz4More = 15
	lz4Gap  = 1
)

// LZ4 writes src as one lz4 block to the start of dst, and returns its size. It may overwrite LZ4Bound(len(src)) bytes,
// and panics if dst is shorter. dst and src must not overlap.
func (e *Encoder) LZ4(dst, src []byte) int {
	_ = dst[LZ4Bound(len(src))-1]
	start := outputOf(dst)
	out, done := e.lz4Matches(start, inputOf(src), len(src)-margin)
	rest := src[done:]
	out = out.put8(byte(min(len(rest), lz4More) << 4))
	if len(rest) >= lz4More {
		out = out.lz4Length(len(rest))
	}
	n := out.since(start)
	return n + copy(dst[n:], rest)
}

// lz4Matches writes all sequences but the last, and returns the position up to which they cover the input.
//
// A match takes at least a byte less than it covers, with its token. That pays for the first byte of "more count". So
// the output for p bytes of input is at most p + p/255, or 2 more before the match. The writes overshoot by at most 16
// bytes, and only while margin bytes of input are left. All of that is within LZ4Bound.
func (e *Encoder) lz4Matches(out output, in input, limit int) (output, int) {
	e.reset(in, limit)
	for done := 0; ; {
		from, at, distance := e.search(in, done, limit, lz4Gap)
		if distance == 0 {
			return out, done
		}
		literals := from - done
		token, high := out, byte(literals<<4)
		out = out.skip(1)
		if literals >= lz4More {
			out, high = out.lz4Length(literals), lz4More<<4
		}
		out = out.copy(in, done, literals)
		for { // matches that follow each other without literals
			done = in.matchEnd(at, distance, limit)
			out = out.put(uint32(distance), 2)
			if length := done - from - minMatch; length < lz4More {
				token.put8(high | byte(length))
			} else {
				token.put8(high | lz4More)
				out = out.lz4Length(length)
			}
			if done > limit {
				return out, done
			}
			v := in.load64(done)
			distance = e.swap(v, done)
			if !in.repeats(uint32(v), done, distance) {
				break
			}
			from, at = done, done
			token = out
			high = 0
			out = out.skip(1)
		}
	}
}

// lz4Length writes the part of a count or length n that the token cannot hold.
func (o output) lz4Length(n int) output {
	for n -= lz4More; n >= 255; n -= 255 {
		o = o.put8(255)
	}
	return o.put8(byte(n))
}
