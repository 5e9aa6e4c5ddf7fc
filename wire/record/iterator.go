package record

import (
	"iter"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// Record is a record that was read. Key, Value and the values of the headers point into the batch, or into the buffer with the
// decompressed records. nil is null.
type Record struct {
	Offset     int64
	Timestamp  int64 // ms; NoTimestamp in magic 0
	Key, Value []byte
	Headers    Headers
	Attributes int8 // the record's own in magic 2: unused so far
}

// ReadOptions says how Open reads a batch. The zero value checks the checksum and reads only uncompressed batches.
type ReadOptions struct {
	// Decompressor is needed for compressed batches; without it they end in ErrUnsupported.
	Decompressor *compress.Decompressor
	// Limit is how large the decompressed records may be, in bytes; 0 means compress.ClientLimit.
	Limit int
	// Buffer, if not nil, gets the decompressed records appended. The records alias it, so reuse it only when they are
	// no longer needed. With nil, memory of the right size is allocated.
	Buffer []byte
	// SkipCRC leaves out the checksum (check.crcs=false, or Validate was called before).
	SkipCRC bool
}

// Iterator reads the records of a batch of any magic. It does not allocate. Open and Reset make one. It belongs to one goroutine.
type Iterator struct {
	data   []byte // the records, decompressed
	pos    int    // index after the last record that was read
	left   int32
	count  int32
	header BatchHeader
	stamp  bool // all records have header.MaxTimestamp
	legacy bool
	base   int64 // legacy: added to the offsets inside a compressed message
	inner  bool  // legacy: data is the content of a compressed message
	plain  []byte
	err    error
	at     place // of the last record that was read
}

// place locates the parts of a record in Iterator.data. It has no pointers, so writing it needs no GC write barrier.
// That saves a sixth of the cost of reading a small record.
type place struct {
	offset, timestamp int64
	key, value        span
	headers           span
	headerCount       int32
	attributes        int8
}

// span is a range of Iterator.data. from is -1 for null.
type span struct{ from, to int }

func (s span) of(data []byte) []byte {
	if s.from < 0 {
		return nil
	}
	return data[s.from:s.to:s.to]
}

// Open starts to read a batch. batch must be exactly one batch, as Next returns it. Open verifies the checksum,
// decompresses the records and checks their count against the bytes. The error matches ErrCorrupt, ErrInvalid,
// ErrUnsupported, compress.ErrCorrupt or compress.ErrTooLarge.
func Open(batch []byte, o ReadOptions) (Iterator, error) {
	var it Iterator
	err := it.Reset(batch, o)
	return it, err
}

// Reset is Open for an Iterator that exists.
func (it *Iterator) Reset(batch []byte, o ReadOptions) error {
	*it = Iterator{}
	it.err = it.open(batch, o)
	if it.err != nil {
		it.left = 0
	}
	return it.err
}

func (it *Iterator) open(batch []byte, o ReadOptions) error {
	if o.SkipCRC {
		if size, _, err := Peek(batch); err != nil || size != len(batch) {
			return corruptf("%d bytes are not one batch", len(batch))
		}
	} else if err := Validate(batch); err != nil {
		return err
	}
	if batch[offMagic] < 2 {
		return it.openLegacy(batch, o)
	}
	if len(batch) < HeaderSize {
		return corruptf("%d bytes are less than a header", len(batch))
	}
	it.header = readHeader(batch)
	it.stamp = it.header.LogAppendTime()
	it.count = it.header.Count
	if it.count < 0 {
		return it.fail(-1, "record count %d", it.count)
	}
	if it.count == 0 {
		return nil // compaction keeps empty batches for their sequence numbers; Kafka ignores the rest
	}
	it.data = batch[HeaderSize:]
	if codec := it.header.Codec(); codec != compress.None {
		plain, err := decompress(codec, it.data, it.header.Magic, o)
		if err != nil {
			return &RecordError{Offset: it.header.BaseOffset, Index: -1, Err: err}
		}
		it.plain, it.data = plain, plain[len(o.Buffer):]
	}
	if int(it.count) > len(it.data)/MinRecordSize {
		return it.fail(-1, "record count %d, but %d bytes of records hold %d at most", it.count, len(it.data),
			len(it.data)/MinRecordSize)
	}
	it.left = it.count
	return nil
}

func decompress(codec compress.Codec, src []byte, magic int8, o ReadOptions) ([]byte, error) {
	switch {
	case !codec.Valid():
		return nil, unsupportedf("%s in attributes", codec)
	case codec == compress.Zstd && magic < 2:
		return nil, unsupportedf("zstd in a message of magic %d", magic)
	case o.Decompressor == nil:
		return nil, unsupportedf("%s: opened without a decompressor", codec)
	case codec == compress.Lz4 && magic == 0:
		return o.Decompressor.AppendLegacyLz4(o.Buffer, src, o.Limit)
	default:
		return o.Decompressor.Append(o.Buffer, codec, src, o.Limit)
	}
}

// Header returns the header of the batch. For magic 0 and 1 it has the fields that these formats know; BaseOffset and Count are
// then those of the records inside.
func (it *Iterator) Header() BatchHeader { return it.header }

// Err returns the error that ended the iteration early. It is nil if all records were read, or if there are more.
func (it *Iterator) Err() error { return it.err }

// Decompressed returns the buffer with the decompressed records: ReadOptions.Buffer, made longer. It is nil for an uncompressed
// batch. The records keep the whole capacity of the buffer in memory.
func (it *Iterator) Decompressed() []byte { return it.plain }

// Left returns how many records are left.
func (it *Iterator) Left() int { return int(it.left) }

// Next returns the next record. If ok is false, there is none; Err says whether that is an error.
func (it *Iterator) Next() (r Record, ok bool) {
	if !it.Advance() {
		return Record{}, false
	}
	r = Record{Offset: it.at.offset, Timestamp: it.at.timestamp, Headers: it.Headers(), Attributes: it.at.attributes}
	r.Key, r.Value = it.KeyValue()
	return r, true
}

// All yields the records that are left. Check Err afterwards.
func (it *Iterator) All() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for r, ok := it.Next(); ok && yield(r); r, ok = it.Next() {
		}
	}
}

// Offset returns the offset of the record that Advance went to.
func (it *Iterator) Offset() int64 { return it.at.offset }

// Timestamp returns the current record's timestamp in ms, or NoTimestamp in magic 0.
func (it *Iterator) Timestamp() int64 { return it.at.timestamp }

// KeyValue returns the current record's key and value. nil is null.
func (it *Iterator) KeyValue() (key, value []byte) {
	return it.at.key.of(it.data), it.at.value.of(it.data)
}

// Spans returns where the current record's key and value are in Data. An index of spans has no pointers, so it is smaller
// than one of slices, and the garbage collector does not have to read it.
func (it *Iterator) Spans() (key, value Span) {
	k, v := it.at.key, it.at.value
	return Span{int32(k.from), int32(k.to)}, Span{int32(v.from), int32(v.to)}
}

// Data returns the records of the batch, decompressed.
func (it *Iterator) Data() []byte { return it.data }

// A Span is the place of a key or a value in [Iterator.Data]. It needs a ReadOptions.Limit below 2 GiB.
type Span struct{ from, to int32 }

// Len returns its number of bytes.
func (s Span) Len() int {
	if s.from < 0 {
		return 0
	}
	return int(s.to - s.from)
}

// Of returns those bytes. nil is null.
func (s Span) Of(data []byte) []byte { return span{int(s.from), int(s.to)}.of(data) }

// Headers returns the current record's headers.
func (it *Iterator) Headers() Headers {
	if it.at.headerCount == 0 {
		return Headers{}
	}
	return Headers{raw: it.at.headers.of(it.data), count: it.at.headerCount}
}

// Advance goes to the next record, without making a Record of it: for loops in which every nanosecond counts. If it returns false,
// there is none; Err says whether that is an error.
//
// A record of magic 2, all numbers zig-zag varints:
//
//	length (of what follows) · attributes (1 byte) · timestamp delta (64 bit) · offset delta
//	· key length, -1 null · key · value length · value · header count · { name length, name, value length, value }*
func (it *Iterator) Advance() bool {
	if it.left <= 0 {
		return false
	}
	if it.legacy {
		return it.advanceLegacy()
	}
	if it.advanceShort() {
		return true
	}
	d, i := it.data, it.pos
	// Most varints here have one byte, so each has an inline fast path before the call of readVarint.
	var length, n int32
	if i < len(d) && d[i] < 0x80 {
		length = int32(d[i]>>1) ^ -int32(d[i]&1)
		i++
	} else {
		length, i = readVarint(d, i)
		if i < 0 {
			return it.bad("length is not a varint")
		}
	}
	if int(length) > len(d)-i || length < MinRecordSize-1 {
		return it.bad("length %d, %d bytes are left", length, len(d)-i)
	}
	d = d[:i+int(length)] // no field can reach beyond the record
	it.at.attributes = int8(d[i])
	i++

	var delta int64
	if c := d[i]; c < 0x80 {
		delta = int64(c>>1) ^ -int64(c&1)
		i++
	} else {
		delta, i = readVarlong(d, i)
		if i < 0 {
			return it.bad("timestamp delta is not a varint")
		}
	}
	if it.stamp {
		it.at.timestamp = it.header.MaxTimestamp
	} else {
		it.at.timestamp = it.header.BaseTimestamp + delta
	}
	if i < len(d) && d[i] < 0x80 {
		n = int32(d[i]>>1) ^ -int32(d[i]&1)
		i++
	} else {
		n, i = readVarint(d, i)
		if i < 0 {
			return it.bad("offset delta is not a varint")
		}
	}
	it.at.offset = it.header.BaseOffset + int64(n)
	if !it.fields(d, i) {
		return false
	}
	it.pos = len(d)
	it.left--
	if it.left == 0 && len(d) != len(it.data) {
		return it.bad("%d bytes after the last record", len(it.data)-len(d))
	}
	return true
}

// shortHead is the most that advanceShort reads before the key: the attributes and four varints.
const shortHead = 1 + 4*3

// advanceShort is Advance for the usual record: it has no headers, each of its varints has at most three bytes, and it
// is not the last one. For any other record, also a malformed one, it returns false and stays where it is.
func (it *Iterator) advanceShort() bool {
	d, start := it.data, it.pos
	if it.left == 1 || len(d)-start < shortHead {
		return false
	}
	length, i := readShort(d, start)
	end, attributes := i+length, d[i]
	delta, i := readShort(d, i+1)
	offset, i := readShort(d, i)
	keyLength, i := readShort(d, i)
	key := span{-1, -1}
	if keyLength >= 0 {
		key = span{i, i + keyLength}
		i += keyLength
	}
	largest := max(length, delta, offset, keyLength) // notShort is above every short varint
	if largest == notShort || end > len(d) || len(d)-i < 3 {
		return false
	}
	valueLength, i := readShort(d, i)
	value := span{-1, -1}
	if valueLength >= 0 {
		value = span{i, i + valueLength}
		i += valueLength
	}
	// Without headers, only their count is left: one byte of zero.
	if valueLength == notShort || i != end-1 || d[i] != 0 {
		return false
	}
	at := &it.at
	at.offset, at.timestamp = it.header.BaseOffset+int64(offset), it.header.BaseTimestamp+int64(delta)
	if it.stamp {
		at.timestamp = it.header.MaxTimestamp
	}
	at.key = key
	at.value = value
	at.headerCount = 0
	at.attributes = int8(attributes)
	it.pos = end
	it.left--
	return true
}

// fields finds key, value and headers at d[i:], which must fill d exactly.
func (it *Iterator) fields(d []byte, i int) bool {
	var n int32
	if i < len(d) && d[i] < 0x80 {
		n = int32(d[i]>>1) ^ -int32(d[i]&1)
		i++
	} else {
		n, i = readVarint(d, i)
		if i < 0 {
			return it.bad("key length is not a varint")
		}
	}
	if n >= 0 {
		if int(n) > len(d)-i {
			return it.bad("key length %d, %d bytes are left", n, len(d)-i)
		}
		it.at.key = span{i, i + int(n)}
		i += int(n)
	} else {
		it.at.key.from = -1
	}
	if i < len(d) && d[i] < 0x80 {
		n = int32(d[i]>>1) ^ -int32(d[i]&1)
		i++
	} else {
		n, i = readVarint(d, i)
		if i < 0 {
			return it.bad("value length is not a varint")
		}
	}
	if n >= 0 {
		if int(n) > len(d)-i {
			return it.bad("value length %d, %d bytes are left", n, len(d)-i)
		}
		it.at.value = span{i, i + int(n)}
		i += int(n)
	} else {
		it.at.value.from = -1
	}
	// Fast path: the record ends with a header count of zero.
	if i == len(d)-1 && d[i] == 0 {
		it.at.headerCount = 0
		return true
	}
	return it.findHeaders(d, i)
}

// findHeaders checks the headers at d[i:], which must fill d exactly, and leaves them encoded.
func (it *Iterator) findHeaders(d []byte, i int) bool {
	count, i := readVarint(d, i)
	if i < 0 {
		return it.bad("header count is not a varint")
	}
	// A header takes two bytes at least: both lengths.
	if count < 0 || int(count) > (len(d)-i)/2 {
		return it.bad("header count %d, %d bytes are left", count, len(d)-i)
	}
	raw := d[i:]
	end := 0
	for h := range count {
		_, _, end = nextHeader(raw, end)
		if end < 0 {
			return it.bad("header %d of %d is malformed", h, count)
		}
	}
	if end != len(raw) {
		return it.bad("%d bytes after the last field", len(raw)-end)
	}
	it.at.headers, it.at.headerCount = span{i, len(d)}, count
	return true
}

// bad ends the iteration at the record being read.
func (it *Iterator) bad(format string, args ...any) bool {
	index := it.count - it.left
	if it.left == 0 {
		index--
	}
	it.left = 0
	it.err = it.fail(index, format, args...)
	return false
}

func (it *Iterator) fail(index int32, format string, args ...any) error {
	return &RecordError{Offset: it.header.BaseOffset, Index: index, Err: invalidf(format, args...)}
}
