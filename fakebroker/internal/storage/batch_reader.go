package storage

import (
	"cmp"
	"fmt"
	"io"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// readAhead is the default number of bytes that a batchReader reads at once.
const readAhead = 256 << 10

// batchReader reads whole batches in order, from pos to end. Recovery, replay and compaction use it.
type batchReader struct {
	f        vfs.File
	pos, end int64
	// check verifies each batch's checksum. A mismatch is an errBadBatch.
	check bool
	// controlOnly reads the bytes of control batches only. Of other batches it returns just the header.
	controlOnly bool
	ahead       int // bytes to read at once; 0 means readAhead

	buf   []byte
	bufAt int64
}

// next returns the next batch and advances, or returns io.EOF at end. Invalid bytes are an errBadBatch, and the
// position does not change. The returned bytes are valid until the next call.
func (r *batchReader) next() (h record.BatchHeader, batch []byte, err error) {
	if r.pos >= r.end {
		return h, nil, io.EOF
	}
	if r.end-r.pos < record.HeaderSize {
		return h, nil, fmt.Errorf("%w at position %d: %d bytes are less than a header", errBadBatch, r.pos, r.end-r.pos)
	}
	b, err := r.bytes(record.HeaderSize)
	if err != nil {
		return h, nil, err
	}
	if err := parseStored(b, r.pos, r.end, &h); err != nil {
		return h, nil, err
	}
	if r.controlOnly && !h.Control() {
		r.pos += int64(h.Size())
		return h, nil, nil
	}
	batch, err = r.bytes(h.Size())
	if err != nil {
		return h, nil, err
	}
	if r.check {
		if err := record.Validate(batch); err != nil {
			return h, nil, fmt.Errorf("%w at position %d: %w", errBadBatch, r.pos, err)
		}
	}
	r.pos += int64(h.Size())
	return h, batch, nil
}

// bytes returns n bytes from pos. The caller has checked that they lie before end.
func (r *batchReader) bytes(n int) ([]byte, error) {
	at := r.pos - r.bufAt
	if r.buf == nil || at < 0 || at+int64(n) > int64(len(r.buf)) {
		want := int(min(int64(max(n, cmp.Or(r.ahead, readAhead))), r.end-r.pos))
		if cap(r.buf) < want {
			r.buf = make([]byte, want)
		}
		r.buf = r.buf[:want]
		r.bufAt = r.pos
		at = 0
		if err := vfs.ReadFull(r.f, r.buf, r.pos); err != nil {
			r.buf = r.buf[:0]
			return nil, err
		}
	}
	return r.buf[at : at+int64(n)], nil
}
