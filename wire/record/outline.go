package record

import (
	"errors"
	"io"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// Outline has the parts of a record that a broker validates: everything but the bytes of its key, value and headers.
type Outline struct {
	Index     int32 // in the batch, from 0
	Offset    int64
	Timestamp int64 // ms
	NullKey   bool
	Size      int // bytes, without the length field itself
}

// wholeSize is the decompressed size up to which Outlines decodes a batch in one piece. That is faster, and covers most
// batches.
const wholeSize = 4 << 20

// Outlines yields the records of a magic 2 batch in order until yield returns false. It checks the format as an Iterator does.
// However large the records of a compressed batch are, at most a few MiB of them are in memory, see compress.Stream.
// o.Decompressor must be set; o.Buffer is not used.
func Outlines(batch []byte, o ReadOptions, yield func(*Outline) bool) error {
	if len(batch) > offMagic && batch[offMagic] < 2 {
		return unsupportedf("magic %d, a broker takes 2 only", batch[offMagic])
	}
	var r reading
	defer r.close()
	it, err := r.open(batch, o)
	if r.stream != nil {
		return r.walk(yield)
	}
	return it.outlines(err, yield)
}

// reading is the state of reading one batch, either from scratch memory or from a stream.
type reading struct {
	walker
	it      Iterator
	d       *compress.Decompressor
	scratch *compress.Buffer
}

func (r *reading) open(batch []byte, o ReadOptions) (*Iterator, error) {
	limit := o.Limit
	if limit <= 0 {
		limit = compress.ClientLimit
	}
	r.d = o.Decompressor
	if limit > wholeSize && len(batch) > HeaderSize {
		if h := readHeader(batch); h.Codec() != compress.None && compress.Estimate(h.Codec(), batch[HeaderSize:]) > wholeSize {
			if o.SkipCRC || Validate(batch) == nil {
				r.header, r.stream = h, r.d.Stream(h.Codec(), batch[HeaderSize:], limit)
				return &r.it, nil
			}
		}
	}
	r.scratch = r.d.Borrow()
	o.Buffer, o.Limit = r.scratch.B, min(limit, wholeSize)
	err := r.it.Reset(batch, o)
	if r.it.plain != nil {
		r.scratch.B = r.it.plain // it may have grown
	}
	if limit > wholeSize && errors.Is(err, compress.ErrTooLarge) {
		r.stream, r.header = r.d.Stream(r.it.header.Codec(), batch[HeaderSize:], limit), r.it.header
		err = nil
	}
	return &r.it, err
}

func (r *reading) close() {
	if r.scratch != nil {
		r.d.Return(r.scratch)
	}
	if r.stream != nil {
		r.stream.Close()
	}
}

func (it *Iterator) outlines(err error, yield func(*Outline) bool) error {
	if err != nil {
		return err
	}
	var out Outline
	for at := it.pos; it.Advance(); at = it.pos {
		out = Outline{Index: out.Index, Offset: it.at.offset, Timestamp: it.at.timestamp, NullKey: it.at.key.from < 0, Size: it.pos - at - 1}
		for out.Size+varintLen(int64(out.Size)) > it.pos-at {
			out.Size--
		}
		if !yield(&out) {
			return nil
		}
		out.Index++
	}
	return it.err
}

// walker reads records from the pieces of a stream.
type walker struct {
	stream *compress.Stream
	header BatchHeader
	piece  []byte
	before int // bytes before piece
	pos    int // in piece
	err    error
}

func (w *walker) walk(yield func(*Outline) bool) error {
	if w.header.Count < 0 {
		return w.fail(-1, invalidf("record count %d", w.header.Count))
	}
	var out Outline
	for ; out.Index < w.header.Count; out.Index++ {
		if !w.record(&out) {
			return w.failure(out.Index)
		}
		if !yield(&out) {
			return nil
		}
	}
	if _, more := w.next(); more {
		return w.fail(w.header.Count-1, invalidf("bytes after the last record"))
	}
	if !errors.Is(w.err, io.EOF) {
		return w.failure(-1)
	}
	return nil
}

// failure returns why a record could not be read: the stream's error, or that the record is malformed.
func (w *walker) failure(index int32) error {
	if w.err == nil || errors.Is(w.err, io.EOF) {
		return w.fail(index, invalidf("malformed, or cut off after %d bytes", w.read()))
	}
	return w.fail(-1, w.err)
}

func (w *walker) fail(index int32, err error) error {
	return &RecordError{Offset: w.header.BaseOffset, Index: index, Err: err}
}

// read returns how many bytes have been read.
func (w *walker) read() int { return w.before + w.pos }

// next returns the next byte.
func (w *walker) next() (byte, bool) {
	if w.pos == len(w.piece) && !w.fill() {
		return 0, false
	}
	w.pos++
	return w.piece[w.pos-1], true
}

func (w *walker) fill() bool {
	w.before += len(w.piece)
	w.piece, w.err = w.stream.Next()
	w.pos = 0
	return w.err == nil
}

// varint reads a number of at most so many bytes.
func (w *walker) varint(most int) (int64, bool) {
	var u uint64
	for i := range most {
		c, ok := w.next()
		if !ok {
			return 0, false
		}
		u |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			return unzigzag(u), true
		}
	}
	return 0, false
}

// field skips a length-prefixed field, which must not extend past end. null reports a negative length.
func (w *walker) field(end int) (null, ok bool) {
	n, ok := w.varint32()
	if !ok || n > end-w.read() {
		return false, false
	}
	return n < 0, n < 0 || w.skip(n)
}

func (w *walker) varint32() (int, bool) {
	n, ok := w.varint(5)
	return int(int32(n)), ok // spare bits of the fifth byte are ignored, as everywhere
}

func (w *walker) skip(n int) bool {
	for n > len(w.piece)-w.pos {
		n -= len(w.piece) - w.pos
		if !w.fill() {
			return false
		}
	}
	w.pos += n
	return true
}

// head reads the fields of a record before its key into out, and returns where the record ends. See Iterator.Advance
// for the format.
func (w *walker) head(out *Outline) (end int, ok bool) {
	h := &w.header
	length, ok := w.varint32()
	if !ok || length < MinRecordSize-1 {
		return 0, false
	}
	end = w.read() + length
	out.Size = length
	_, ok = w.next()
	if !ok { // attributes
		return 0, false
	}
	time, ok := w.varint(10)
	if !ok {
		return 0, false
	}
	delta, ok := w.varint32()
	if !ok {
		return 0, false
	}
	out.Offset, out.Timestamp = h.BaseOffset+int64(delta), h.BaseTimestamp+time
	if h.LogAppendTime() {
		out.Timestamp = h.MaxTimestamp
	}
	return end, true
}

// record reads one record into out.
func (w *walker) record(out *Outline) bool {
	end, ok := w.head(out)
	if !ok {
		return false
	}
	out.NullKey, ok = w.field(end)
	if !ok {
		return false
	}
	_, ok = w.field(end)
	if !ok {
		return false
	}
	headers, ok := w.varint32()
	if !ok || headers < 0 || headers > (end-w.read())/2 {
		return false
	}
	for range headers {
		if null, ok := w.field(end); !ok || null {
			return false
		}
		if _, ok := w.field(end); !ok {
			return false
		}
	}
	return w.read() == end
}
