package record

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// Messages of magic 0 and 1 (before Kafka 0.11), read only. A "batch" is one message:
//
//	0 int64 offset · 8 int32 size · 12 uint32 CRC-32 of what follows · 16 int8 magic · 17 int8 attributes
//	· magic 1: 18 int64 timestamp · int32 key length, -1 null · key · int32 value length, -1 null · value
//
// attributes: bits 0-2 codec, bit 3 LogAppendTime (magic 1). With a codec, the value holds a compressed set of messages of
// the same magic; the outer offset is that of the last one. Inside, magic 0 has absolute offsets and magic 1 offsets
// relative to the first (KIP-31).
const (
	legacyCRC        = 12
	legacyAttributes = 17
	legacyTimestamp  = 18
	legacyMinSize    = LogOverhead + minLegacySize
)

// ParseAny reads the header of a whole batch of any magic, without verifying the checksum. For a message of magic 0 or
// 1, the producer fields are -1, Count is 1, and the timestamps are the message's. BaseOffset is its offset, which for
// a compressed message is that of the last record inside.
func ParseAny(batch []byte) (BatchHeader, error) {
	size, magic, err := Peek(batch)
	if err != nil {
		return BatchHeader{}, err
	}
	if magic == 2 {
		return ParseHeader(batch)
	}
	if size > len(batch) {
		return BatchHeader{}, ErrPartial
	}
	h := BatchHeader{
		BaseOffset:           offsetOf(batch),
		Length:               int32(size - LogOverhead),
		PartitionLeaderEpoch: NoLeaderEpoch,
		Magic:                magic,
		CRC:                  binary.BigEndian.Uint32(batch[legacyCRC:]),
		Attributes:           int16(batch[legacyAttributes] & (AttrCodecMask | AttrLogAppendTime)),
		BaseTimestamp:        NoTimestamp,
		MaxTimestamp:         NoTimestamp,
		ProducerID:           NoProducerID,
		ProducerEpoch:        NoProducerEpoch,
		BaseSequence:         NoSequence,
		Count:                1,
	}
	if magic == 0 {
		h.Attributes &= AttrCodecMask
		return h, nil
	}
	if size < legacyMinSize+8 {
		return h, corruptf("message at offset %d has %d bytes, less than magic 1 needs (%d)", h.BaseOffset, size,
			legacyMinSize+8)
	}
	h.BaseTimestamp = int64(binary.BigEndian.Uint64(batch[legacyTimestamp:]))
	h.MaxTimestamp = h.BaseTimestamp
	return h, nil
}

func validateLegacy(batch []byte, magic int8) error {
	if magic == 1 && len(batch) < legacyMinSize+8 {
		return corruptf("message at offset %d has %d bytes, less than magic 1 needs (%d)",
			offsetOf(batch), len(batch), legacyMinSize+8)
	}
	want, got := binary.BigEndian.Uint32(batch[legacyCRC:]), crc32.ChecksumIEEE(batch[offMagic:])
	if want != got {
		return corruptf("message at offset %d, %d bytes: CRC-32 is %08x, header says %08x",
			offsetOf(batch), len(batch), got, want)
	}
	return nil
}

// openLegacy prepares reading a message: itself, or the set inside it, which is walked once to learn offsets and count.
func (it *Iterator) openLegacy(batch []byte, o ReadOptions) error {
	h, err := ParseAny(batch)
	if err != nil {
		return err
	}
	it.legacy = true
	it.header = h
	it.data = batch
	it.count = 1
	it.left = 1
	codec := h.Codec()
	if codec == compress.None {
		return nil
	}
	it.stamp = h.LogAppendTime()
	_, value, err := legacyFields(batch, h.Magic)
	if err != nil {
		return it.fail(-1, "%v", err)
	}
	if value.from < 0 {
		return it.fail(-1, "compressed message without a value")
	}
	plain, err := decompress(codec, value.of(batch), h.Magic, o)
	if err != nil {
		return &RecordError{Offset: h.BaseOffset, Index: -1, Err: err}
	}
	it.plain = plain
	it.data = plain[len(o.Buffer):]
	it.inner = true
	return it.walkInner(o.SkipCRC)
}

// walkInner checks that the decompressed set consists of whole, uncompressed messages of the wrapper's magic, and turns
// the header's numbers into those of the set.
func (it *Iterator) walkInner(skipCRC bool) error {
	last := it.header.BaseOffset
	var first, lastInner int64
	it.count = 0
	for rest := it.data; len(rest) > 0; it.count++ {
		var msg []byte
		var err error
		msg, rest, err = Next(rest)
		if err != nil {
			return it.fail(it.count, "message inside a compressed one: %v", err)
		}
		if int8(msg[offMagic]) != it.header.Magic {
			return it.fail(it.count, "magic %d inside a message of magic %d", msg[offMagic], it.header.Magic)
		}
		if msg[legacyAttributes]&AttrCodecMask != 0 {
			return it.fail(it.count, "compressed message inside a compressed one")
		}
		if !skipCRC {
			if err := validateLegacy(msg, it.header.Magic); err != nil {
				return &RecordError{Offset: it.header.BaseOffset, Index: it.count, Err: err}
			}
		}
		lastInner = offsetOf(msg)
		if it.count == 0 {
			first = lastInner
		}
	}
	if it.count == 0 {
		return it.fail(-1, "compressed message without messages inside")
	}
	if it.header.Magic == 1 {
		it.base = last - lastInner
	}
	it.header.BaseOffset = it.base + first
	it.header.LastOffsetDelta = int32(last - it.header.BaseOffset)
	it.header.Count = it.count
	it.left = it.count
	return nil
}

func (it *Iterator) advanceLegacy() bool {
	msg, from := it.data, it.pos
	if it.inner {
		var err error
		msg, _, err = Next(it.data[from:])
		if err != nil { // cannot happen: walkInner has validated the set
			return it.bad("%v", err)
		}
	}
	key, value, err := legacyFields(msg, it.header.Magic)
	if err != nil {
		return it.bad("%v", err)
	}
	it.at = place{offset: it.base + offsetOf(msg), timestamp: NoTimestamp, key: key.shift(from), value: value.shift(from)}
	switch {
	case it.stamp:
		it.at.timestamp = it.header.MaxTimestamp
	case it.header.Magic == 1:
		it.at.timestamp = int64(binary.BigEndian.Uint64(msg[legacyTimestamp:]))
	}
	it.pos += len(msg)
	it.left--
	return true
}

// legacyFields returns where key and value of a message are. They must fill it exactly.
func legacyFields(msg []byte, magic int8) (key, value span, err error) {
	i := legacyTimestamp
	if magic == 1 {
		if len(msg)-i < 8 {
			return key, value, invalidf("message of %d bytes ends in the timestamp", len(msg))
		}
		i += 8
	}
	key, i, err = legacyBytes(msg, i, "key")
	if err != nil {
		return key, value, err
	}
	value, i, err = legacyBytes(msg, i, "value")
	if err != nil {
		return key, value, err
	}
	if i < len(msg) {
		return key, value, invalidf("%d bytes after the value of a message", len(msg)-i)
	}
	return key, value, nil
}

// legacyBytes reads the length-prefixed field at msg[i:], and returns its span and the index after it.
func legacyBytes(msg []byte, i int, what string) (span, int, error) {
	if len(msg)-i < 4 {
		return span{}, 0, invalidf("%d bytes where the %s length should be", len(msg)-i, what)
	}
	n := int32(binary.BigEndian.Uint32(msg[i:]))
	i += 4
	if n < 0 {
		return span{from: -1}, i, nil
	}
	if int(n) > len(msg)-i {
		return span{}, 0, invalidf("%s length %d, %d bytes are left", what, n, len(msg)-i)
	}
	return span{i, i + int(n)}, i + int(n), nil
}

// shift returns the span moved by n bytes. Null stays null.
func (s span) shift(n int) span {
	if s.from < 0 {
		return s
	}
	return span{s.from + n, s.to + n}
}
