package storage

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// errBadBatch means that no valid batch begins at a position of a log.
var errBadBatch = errors.New("storage: no sound batch")

// scanWindow is how many bytes a cursor reads at once. It equals the default index interval, so a lookup takes one or
// two reads.
const scanWindow = 4096

// cursor iterates over the batch headers in [pos, end) of a segment, without reading the records. It belongs to one
// goroutine. release returns it to a pool.
type cursor struct {
	f        vfs.File
	pos, end int64

	buf    []byte // the window: f's bytes from winAt on
	winAt  int64
	slicer vfs.Slicer // f's bytes are in memory: the window is a view of them
	slices [4][]byte
	space  [scanWindow]byte
}

var cursors = sync.Pool{New: func() any { return new(cursor) }}

func newCursor(f vfs.File, pos, end int64) *cursor {
	c := cursors.Get().(*cursor)
	c.f = f
	c.pos = pos
	c.end = end
	c.buf = nil
	c.slicer, _ = vfs.AsSlicer(f)
	return c
}

// cursorAt returns a cursor over the segment's visible bytes from pos on.
func (s *segment) cursorAt(pos int64) *cursor { return newCursor(s.log.file, pos, s.size.Load()) }

// headerAt returns the header of the batch at pos; see cursor.peek.
func (s *segment) headerAt(pos int64) (h record.BatchHeader, err error) {
	c := s.cursorAt(pos)
	defer c.release()
	err = c.peek(&h)
	return h, err
}

func (c *cursor) release() {
	c.f = nil
	c.slicer = nil
	c.buf = nil
	clear(c.slices[:])
	cursors.Put(c)
}

// peek parses the header of the batch at pos, or returns io.EOF at end. A batch that is invalid or extends past end is
// an errBadBatch.
func (c *cursor) peek(h *record.BatchHeader) error {
	if c.pos >= c.end {
		return io.EOF
	}
	if c.end-c.pos < record.HeaderSize {
		return fmt.Errorf("%w at position %d: %d bytes are less than a header", errBadBatch, c.pos, c.end-c.pos)
	}
	at := c.pos - c.winAt
	if at < 0 || at+record.HeaderSize > int64(len(c.buf)) {
		if err := c.fetch(); err != nil {
			return err
		}
		at = 0
	}
	return parseStored(c.buf[at:], c.pos, c.end, h)
}

// fetch moves the window to pos.
func (c *cursor) fetch() error {
	n := min(scanWindow, c.end-c.pos)
	c.winAt = c.pos
	if c.slicer != nil {
		got := c.slicer.Slices(c.slices[:0], c.pos, int(n))
		if len(got) > 0 && len(got[0]) >= record.HeaderSize {
			c.buf = got[0]
			return nil
		}
		n = record.HeaderSize // the header spans two memory blocks
	}
	if err := vfs.ReadFull(c.f, c.space[:n], c.pos); err != nil {
		c.buf = nil
		return err
	}
	c.buf = c.space[:n]
	return nil
}

// skip advances past the batch that peek returned.
func (c *cursor) skip(h *record.BatchHeader) { c.pos += int64(h.Size()) }

// each calls f for the remaining batches, with the cursor at that batch. After an error the cursor is at the batch that
// caused it.
func (c *cursor) each(f func(*record.BatchHeader)) error {
	var h record.BatchHeader
	err := c.peek(&h)
	for ; err == nil; err = c.peek(&h) {
		f(&h)
		c.skip(&h)
	}
	if err == io.EOF {
		return nil
	}
	return err
}

// find moves to the first batch whose last offset is at or above offset.
func (c *cursor) find(offset int64, h *record.BatchHeader) (pos int64, err error) {
	for {
		if err := c.peek(h); err != nil {
			return c.pos, err
		}
		if h.LastOffset() >= offset {
			return c.pos, nil
		}
		c.skip(h)
	}
}

// parseStored parses the header of a stored batch. It checks that the header is valid and that the batch fits into
// [pos, end).
func parseStored(b []byte, pos, end int64, h *record.BatchHeader) error {
	var err error
	*h, err = record.ParseHeader(b)
	if err != nil {
		return fmt.Errorf("%w at position %d: %w", errBadBatch, pos, err)
	}
	fits := h.Size() >= record.HeaderSize && int64(h.Size()) <= end-pos
	validOffsets := h.LastOffsetDelta >= 0 && h.BaseOffset >= 0
	if h.Magic != 2 || !fits || !validOffsets {
		return fmt.Errorf("%w at position %d: magic %d, %d bytes where %d are left, offsets %d to %d",
			errBadBatch, pos, h.Magic, h.Size(), end-pos, h.BaseOffset, h.LastOffset())
	}
	return nil
}
