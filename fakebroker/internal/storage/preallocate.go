package storage

import (
	"bytes"
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// With preallocate=true, a new segment's file has segment.bytes from the start. The zeros after the batches count
// neither for readers nor for the segment's size. They are truncated when the segment is rolled or closed.
//
//	.log  [batch][batch][batch]0000000000000000000000000
//	                           ^ size                   ^ segment.bytes
//
// After a crash, recovery truncates the zeros without a warning, because nothing was lost. A power cut can also turn
// unflushed batches into zeros. Then the next segment, if any, begins after this one's end, and is deleted too.

// preallocated returns the initial file size of a new segment.
func (c *LogConfig) preallocated() int64 {
	if !c.Preallocate {
		return 0
	}
	return int64(c.SegmentBytes)
}

// reserve preallocates the file of a new segment.
func (s *segment) reserve(size int64) error {
	s.reserved = size > 0
	if !s.reserved {
		return nil
	}
	return s.log.file.Reserve(size)
}

// releaseUnused truncates the file after the last batch.
func (s *segment) releaseUnused() error {
	if !s.reserved && !s.torn {
		return nil
	}
	err := s.log.file.Truncate(s.size.Load())
	if err == nil {
		s.reserved, s.torn = false, false
	}
	return err
}

// zerosToSee is how many consecutive zeros show that the rest of a file was never written.
const zerosToSee = 64 << 10

// unwritten reports whether the file has only zeros from pos on. It reads at most zerosToSee bytes.
func (s *segment) unwritten(pos int64) bool {
	b := make([]byte, min(zerosToSee, s.size.Load()-pos))
	if n, _ := s.log.file.ReadAt(b, pos); n < len(b) {
		return false
	}
	return len(bytes.TrimLeft(b, "\x00")) == 0
}

// truncateFile truncates the file at pos and syncs it at once. Otherwise, after a kill the next process would see
// nothing to repair, and a later power cut would bring the rest back.
func (s *segment) truncateFile(pos int64) error {
	if err := errors.Join(s.log.file.Truncate(pos), s.log.file.Sync()); err != nil {
		return err
	}
	s.size.Store(pos)
	return nil
}

// truncateZeros removes the preallocated zeros of a rolled segment that was flushed up to end. They remain if a power
// cut came before the file's truncation was durable.
func (s *segment) truncateZeros(end int64) error {
	c := s.cursorAt(0)
	defer c.release()
	next := s.base
	err := c.each(func(h *record.BatchHeader) { next = h.NextOffset() })
	if errors.Is(err, errBadBatch) && next == end && s.unwritten(c.pos) {
		return s.truncateFile(c.pos)
	}
	return nil // reads report any other damage
}

// lengthOfLog returns the size of a .log file without its preallocated zeros. The file must not be written meanwhile.
func lengthOfLog(name string, size int64) (int64, error) {
	f, err := vfs.OSFS{}.Open(name, vfs.ReadOnly)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	s := segment{log: newHandle(f)}
	s.size.Store(size)
	if size < record.HeaderSize || !s.unwritten(size-record.HeaderSize) {
		return size, nil
	}
	c := s.cursorAt(0)
	defer c.release()
	err = c.each(func(*record.BatchHeader) {})
	if errors.Is(err, errBadBatch) && s.unwritten(c.pos) {
		return c.pos, nil
	}
	return size, nil
}
