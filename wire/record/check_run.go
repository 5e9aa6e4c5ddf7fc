package record

import (
	"encoding/binary"
	"math"
)

// longVarint is what shortVarint returns for a varint of more than three bytes. It fits no length and no offset delta.
const longVarint = 1 << 30

// shortVarint decodes the varint in the low bytes of w, without undoing the zig-zag. It also returns its size.
func shortVarint(w uint32) (u, size int) {
	switch {
	case w&0x80 == 0:
		return int(w & 0x7f), 1
	case w&0x8000 == 0:
		return int(w&0x7f | w>>1&0x3f80), 2
	case w&0x800000 == 0:
		return int(w&0x7f | w>>1&0x3f80 | w>>2&0x1fc000), 3
	}
	return longVarint, 0
}

// takeRun takes the next records of it for as long as they are well-formed, consecutive, and pass c. It has the effect
// of Advance and take, and is faster. It leaves every other record to them, and also the last one, so it reports no
// errors. f must have taken a record before.
func (f *Found) takeRun(it *Iterator, c *Checks) {
	const margin = 8 // bytes after a record, so that a word can be loaded at each of its fields
	if it.stamp {
		return
	}
	lowest, highest := c.MinTimestamp, c.MaxTimestamp
	if lowest == 0 && highest == 0 {
		lowest, highest = math.MinInt64, math.MaxInt64
	}
	d := it.data
	pos := it.pos
	count := int(f.Count)
	for last := count + int(it.left) - 1; count < last && len(d)-pos >= margin; count++ {
		w := binary.LittleEndian.Uint64(d[pos : pos+8 : pos+8]) // must hold all fields before the key
		u, size := shortVarint(uint32(w))                       // length
		if u&1 != 0 || size == 0 || u>>1 > len(d)-pos-size-margin {
			break
		}
		end := pos + size + u>>1
		i := size + 1 // after the attributes

		u, size = shortVarint(uint32(w >> (8 * i & 63)))
		timestamp := it.header.BaseTimestamp + unzigzag(uint64(u))
		i += size
		if size == 0 || timestamp < lowest || timestamp > highest {
			break
		}
		u, size = shortVarint(uint32(w >> (8 * i & 63))) // offset delta
		i += size + pos
		if u != count<<1 || i-pos > 8 || i >= end {
			break
		}
		u, size = shortVarint(binary.LittleEndian.Uint32(d[i : i+4 : i+4])) // key; 1 stands for null
		i += size + u>>1
		if i >= end || (u&1 != 0 && (u != 1 || c.Keys)) {
			break
		}
		u, size = shortVarint(binary.LittleEndian.Uint32(d[i : i+4 : i+4])) // value
		i += size + u>>1
		if i >= end || (u&1 != 0 && u != 1) {
			break
		}
		if (i != end-1 || d[i] != 0) && !areHeaders(d[i:end]) {
			break
		}
		if timestamp > f.MaxTimestamp {
			f.MaxTimestamp, f.MaxTimestampAt = timestamp, f.base+int64(count)
		}
		pos = end
	}
	if taken := int32(count) - f.Count; taken > 0 {
		it.pos, it.left = pos, it.left-taken
		f.Count = int32(count)
		f.LastOffsetDelta = int32(count - 1)
		f.LastOffset = f.base + int64(count-1)
	}
}

// areHeaders reports whether b is exactly a header count and that many headers.
func areHeaders(b []byte) bool {
	count, i := readVarint(b, 0)
	for ; count > 0 && i >= 0; count-- {
		_, _, i = nextHeader(b, i)
	}
	return count == 0 && i == len(b)
}
