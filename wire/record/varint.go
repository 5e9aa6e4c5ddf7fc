package record

import "math/bits"

// The record format uses the zig-zag varints of Protocol Buffers. Package wire has them too; these versions are tuned
// for per-record loops.

func zigzag(v int64) uint64 { return uint64(v<<1) ^ uint64(v>>63) }

func unzigzag(u uint64) int64 { return int64(u>>1) ^ -int64(u&1) }

// uvarintLen is the encoded size of u: 7 bits a byte, at least one byte. (9n+64)/64 equals ceil(n/7) for n in 1..64.
func uvarintLen(u uint64) int { return (9*bits.Len64(u|1) + 64) / 64 }

func varintLen(v int64) int { return uvarintLen(zigzag(v)) }

// putUvarint writes u at b[i:], which must be long enough, and returns the index after it.
func putUvarint(b []byte, i int, u uint64) int {
	for u >= 0x80 {
		b[i] = byte(u) | 0x80
		u >>= 7
		i++
	}
	b[i] = byte(u)
	return i + 1
}

// varintWord returns the varint of a number below 8192 as a little-endian word, and its size in bytes.
func varintWord(v uint64) (word uint64, size int) {
	if v < 64 {
		return v << 1, 1
	}
	return v<<1&0x7f | 0x80 | v>>6<<8, 2
}

// readVarint reads a varint of at most 5 bytes at b[i:]. It returns the index after it, or -1 if the varint is
// truncated or too long. Like Kafka, it ignores the excess bits of the fifth byte.
func readVarint(b []byte, i int) (int32, int) {
	var u uint32
	for shift := uint(0); shift < 35; shift += 7 {
		if uint(i) >= uint(len(b)) {
			return 0, -1
		}
		c := b[i]
		i++
		u |= uint32(c&0x7f) << shift
		if c < 0x80 {
			return int32(u>>1) ^ -int32(u&1), i
		}
	}
	return 0, -1
}

// notShort is what readShort returns for a longer varint. It is above all its other values.
const notShort = 1 << 20

// readShort reads a varint of at most 3 bytes at b[i:], which must have 3 bytes. It returns the index after it. The
// compiler inlines it.
func readShort(b []byte, i int) (int, int) {
	u := int(b[i])
	if u >= 0x80 {
		i++
		u += int(b[i])<<7 - 0x80
		if u >= 1<<14 {
			i++
			u = min(u+int(b[i])<<14-1<<14, 2*notShort)
		}
	}
	return u>>1 ^ -(u & 1), i + 1
}

// readVarlong is readVarint for 64 bits and at most 10 bytes.
func readVarlong(b []byte, i int) (int64, int) {
	var u uint64
	for shift := uint(0); shift < 70; shift += 7 {
		if uint(i) >= uint(len(b)) {
			return 0, -1
		}
		c := b[i]
		i++
		u |= uint64(c&0x7f) << shift
		if c < 0x80 {
			return unzigzag(u), i
		}
	}
	return 0, -1
}
