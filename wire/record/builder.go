package record

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// Stamp says who sends a batch and what kind of batch it is. Seal writes it into the header. Zero is a valid producer id, so
// start from NoProducer.
type Stamp struct {
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	Transactional bool
	Control       bool
}

// NoProducer returns the stamp of a batch without idempotence: id, epoch and sequence are -1.
func NoProducer() Stamp {
	return Stamp{ProducerID: NoProducerID, ProducerEpoch: NoProducerEpoch, BaseSequence: NoSequence}
}

func (s Stamp) attributes() (a int16) {
	if s.Transactional {
		a |= AttrTransactional
	}
	if s.Control {
		a |= AttrControl
	}
	return a
}

// Builder writes one magic 2 batch. It encodes each record directly after the previous one, in one buffer, so it does
// not allocate while the buffer has capacity. The zero value is ready after Reset. A Builder belongs to one goroutine
// at a time.
//
//	b.Reset(buf) ; b.TryAppend(...)* ; batch := b.Seal(stamp)          // or SealCompressed
type Builder struct {
	buf      []byte
	start    int // where the batch begins in buf
	baseTime int64
	maxTime  int64
	next     int64 // offset delta of the next record
	count    int32
	attrs    int16
	fixed    bool // baseTime was given by StartAt
}

// NewBuilder returns a Builder that appends a batch to dst, see Reset.
func NewBuilder(dst []byte) *Builder {
	b := new(Builder)
	b.Reset(dst)
	return b
}

// Reset starts a new batch after the bytes of dst, which do not change. The Builder uses the buffer until Seal. If the free
// capacity of dst is large enough for the batch, nothing is copied or allocated.
func (b *Builder) Reset(dst []byte) {
	n := len(dst)
	*b = Builder{buf: append(dst, make([]byte, HeaderSize)...), start: n, maxTime: NoTimestamp, baseTime: NoTimestamp}
}

// Release returns the buffer without sealing the batch, for a pool. The Builder is empty after that.
func (b *Builder) Release() []byte {
	buf := b.buf
	*b = Builder{}
	return buf
}

// Room returns how many more bytes fit into the buffer without growing it.
func (b *Builder) Room() int { return cap(b.buf) - len(b.buf) }

// MoveTo copies the batch to the end of dst, continues there and returns the old buffer. With it a caller can take buffers from a
// pool. dst should have the capacity for the rest of the batch.
func (b *Builder) MoveTo(dst []byte) (old []byte) {
	old = b.buf
	n := len(dst)
	b.buf = append(dst, b.buf[b.start:]...)
	b.start = n
	return old
}

// StartAt sets the base timestamp (ms). Call it before the first record. By default it is the timestamp of the first record.
func (b *Builder) StartAt(baseTimestamp int64) { b.baseTime, b.fixed = baseTimestamp, true }

// SetDeleteHorizon marks the batch as compaction does (KIP-534). The base timestamp field is then the horizon in ms, and the
// timestamps of the records count from it. Call it before the first record.
func (b *Builder) SetDeleteHorizon(ms int64) {
	b.StartAt(ms)
	b.attrs |= AttrDeleteHorizon
}

// EndAt sets the last offset delta of the batch, at or after that of its last record. Compaction uses it to keep the batch's
// range of offsets. Call it after the last record.
func (b *Builder) EndAt(lastOffsetDelta int32) { b.next = int64(lastOffsetDelta) + 1 }

// Count returns the number of records appended.
func (b *Builder) Count() int32 { return b.count }

// Size returns the size of the batch in bytes, if it was sealed uncompressed now.
func (b *Builder) Size() int { return len(b.buf) - b.start }

// BaseTimestamp returns the timestamp (ms) from which the records' are counted, NoTimestamp if there are no records.
func (b *Builder) BaseTimestamp() int64 { return b.baseTime }

// SizeOf returns how many bytes Append would add to the batch.
func (b *Builder) SizeOf(timestamp int64, key, value []byte, headers []Header) int {
	base := b.baseTime
	if b.count == 0 && !b.fixed {
		base = timestamp
	}
	body := bodySize(timestamp-base, b.next, key, value, headers)
	return uvarintLen(zigzag(int64(body))) + body
}

// Append adds a record at the next offset. The timestamp is in ms; a nil key or value is null, an empty one is not.
// The arguments are copied. Call Size or SizeOf, or use TryAppend, to keep a batch within a limit; a batch beyond 2 GiB
// panics.
func (b *Builder) Append(timestamp int64, key, value []byte, headers []Header) {
	b.append(timestamp, b.next, 0, key, value, headers, math.MaxInt32)
}

// TryAppend is Append with a limit. If the batch would become larger than limit bytes, TryAppend returns false and the batch does
// not change. It allocates nothing while limit is within the buffer's capacity.
func (b *Builder) TryAppend(limit int, timestamp int64, key, value []byte, headers []Header) bool {
	// Most records of a producer have no headers, a short key, and numbers that take one or two bytes each. Everything
	// before their key then fits into one word.
	timeDelta := uint64(timestamp - b.baseTime)
	if len(headers) > 0 || b.count == 0 || len(value) == 0 || len(key) >= 64 ||
		timeDelta|uint64(b.next)|uint64(len(value)+shortOverhead+64) >= 1<<13 {
		return b.append(timestamp, b.next, 0, key, value, headers, limit)
	}
	keySize := uint64(len(key)) << 1
	if key == nil {
		keySize = 1 // zig-zag of -1
	}
	valueSize, valueBytes := varintWord(uint64(len(value)))
	offset, offsetBytes := varintWord(uint64(b.next))
	time, timeBytes := varintWord(timeDelta)
	head := 1 + timeBytes + offsetBytes + 1
	body := head + len(key) + valueBytes + len(value) + 1
	length, lengthBytes := varintWord(uint64(body))
	n := len(b.buf)
	end := n + lengthBytes + body
	if end-b.start > limit || end > cap(b.buf) {
		return b.append(timestamp, b.next, 0, key, value, headers, limit)
	}
	b.buf = b.buf[:end]
	b.maxTime = max(b.maxTime, timestamp)
	b.count++
	b.next++

	p := b.buf[n:]
	word := keySize<<(8*offsetBytes&63) | offset
	word = word<<(8*timeBytes&63) | time
	word = word<<(8*(lengthBytes+1)&63) | length // the attributes are zero
	binary.LittleEndian.PutUint64(p, word)       // with a value, a record has at least 8 bytes
	p = p[lengthBytes+head:]
	if len(key) > 0 {
		p = p[copy(p, key):]
	}
	binary.LittleEndian.PutUint16(p, uint16(valueSize))
	p[len(p)-1] = 0 // no headers
	copy(p[valueBytes:], value)
	return true
}

// shortOverhead is the most that the body of such a record has beside key and value.
const shortOverhead = 1 + 2 + 2 + 1 + 2 + 1

// AppendAt is Append with a given offset delta, which must be above the previous one. A compacted log has such gaps.
// attributes is the record's attributes byte, which Kafka does not use yet.
func (b *Builder) AppendAt(offsetDelta int32, attributes int8, timestamp int64, key, value []byte, headers []Header) {
	if int64(offsetDelta) < b.next {
		panic(fmt.Sprintf("record: offset delta %d after %d", offsetDelta, b.next-1))
	}
	b.append(timestamp, int64(offsetDelta), attributes, key, value, headers, math.MaxInt32)
}

func (b *Builder) append(timestamp, offsetDelta int64, attrs int8, key, value []byte, headers []Header, limit int) bool {
	base := b.baseTime
	if b.count == 0 && !b.fixed {
		base = timestamp
	}
	timeDelta := zigzag(timestamp - base)
	body := bodySize(timestamp-base, offsetDelta, key, value, headers)
	total := uvarintLen(zigzag(int64(body))) + body
	n := len(b.buf)
	if n-b.start+total > limit {
		if limit == math.MaxInt32 {
			panic("record: batch larger than 2 GiB")
		}
		return false
	}
	if cap(b.buf)-n < total {
		b.buf = grow(b.buf, total)
	}
	b.buf = b.buf[:n+total]
	p := b.buf[n : n+total]

	i := putUvarint(p, 0, zigzag(int64(body)))
	p[i] = byte(attrs)
	i = putUvarint(p, i+1, timeDelta)
	i = putUvarint(p, i, zigzag(offsetDelta))
	i = putBytes(p, i, key)
	i = putBytes(p, i, value)
	if len(headers) == 0 {
		p[i] = 0
	} else {
		putHeaders(p, i, headers)
	}

	if b.count == 0 || timestamp > b.maxTime {
		b.maxTime = timestamp
	}
	b.baseTime = base
	b.count++
	b.next = offsetDelta + 1
	return true
}

// bodySize returns the value of a record's length field: the size of everything after it.
func bodySize(timeDelta, offsetDelta int64, key, value []byte, headers []Header) int {
	n := 1 + varintLen(timeDelta) + varintLen(offsetDelta) + bytesSize(key) + bytesSize(value)
	if len(headers) == 0 {
		return n + 1
	}
	return n + headersSize(headers)
}

func bytesSize(p []byte) int {
	if p == nil {
		return 1
	}
	return uvarintLen(uint64(len(p))<<1) + len(p)
}

func putBytes(dst []byte, i int, p []byte) int {
	if p == nil {
		dst[i] = 1 // zig-zag of -1
		return i + 1
	}
	i = putUvarint(dst, i, uint64(len(p))<<1)
	return i + copy(dst[i:], p)
}

func headersSize(headers []Header) int {
	n := varintLen(int64(len(headers)))
	for i := range headers {
		n += uvarintLen(uint64(len(headers[i].Key))<<1) + len(headers[i].Key) + bytesSize(headers[i].Value)
	}
	return n
}

func putHeaders(dst []byte, i int, headers []Header) {
	i = putUvarint(dst, i, zigzag(int64(len(headers))))
	for h := range headers {
		i = putUvarint(dst, i, uint64(len(headers[h].Key))<<1)
		i += copy(dst[i:], headers[h].Key)
		i = putBytes(dst, i, headers[h].Value)
	}
}

// grow returns buf with capacity for n more bytes. It at least doubles, so that appending stays cheap.
func grow(buf []byte, n int) []byte {
	bigger := make([]byte, len(buf), max(2*cap(buf), len(buf)+n, 1024))
	copy(bigger, buf)
	return bigger
}

// Seal writes the header and returns the uncompressed batch, with base offset 0 and leader epoch -1, as a producer sends it.
// PatchBase sets both. The bytes are those of the Builder's buffer; Release returns the buffer. You can seal again with another
// stamp, or call Reseal on the bytes.
func (b *Builder) Seal(s Stamp) []byte {
	batch := b.buf[b.start:len(b.buf):len(b.buf)]
	b.putHeader(batch, s, compress.None)
	return batch
}

// SealCompressed compresses the records with c, appends the whole batch to dst and returns dst. The Builder does not change. If
// compression makes the batch larger, it is compressed all the same, as in Kafka. If c is nil or its codec is None, the records
// are copied as they are.
func (b *Builder) SealCompressed(dst []byte, s Stamp, c *compress.Compressor) []byte {
	n := len(dst)
	codec := compress.None
	if c != nil {
		codec = c.Codec()
	}
	dst = append(dst, b.buf[b.start:b.start+HeaderSize]...)
	if records := b.buf[b.start+HeaderSize:]; codec == compress.None {
		dst = append(dst, records...)
	} else {
		dst = c.Append(dst, records)
	}
	b.putHeader(dst[n:], s, codec)
	return dst
}

func (b *Builder) putHeader(batch []byte, s Stamp, codec compress.Codec) {
	h := BatchHeader{
		Length:               int32(len(batch) - LogOverhead),
		PartitionLeaderEpoch: NoLeaderEpoch,
		Magic:                2,
		Attributes:           b.attrs | int16(codec) | s.attributes(),
		LastOffsetDelta:      int32(b.next - 1),
		BaseTimestamp:        b.baseTime,
		MaxTimestamp:         b.maxTime,
		ProducerID:           s.ProducerID,
		ProducerEpoch:        s.ProducerEpoch,
		BaseSequence:         s.BaseSequence,
		Count:                b.count,
	}
	h.Put(batch)
	putChecksum(batch)
}
