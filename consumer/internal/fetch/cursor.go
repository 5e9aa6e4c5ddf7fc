package fetch

import (
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/ahead"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// cursor iterates over the batches of one chunk.
type cursor struct {
	rest      []byte
	filter    machine.AbortedFilter
	committed bool // read_committed: skip aborted transactions
	options   record.ReadOptions
	opener    ahead.Opener
	size      int   // of the open batch, in bytes
	costly    bool  // the open batch is worth another core; never in the old formats, magic 0 and 1
	finished  int64 // offset after the last finished batch; -1 if none
	opened    int64 // offset after the open batch; -1 if unknown
}

func newCursor(chunk *machine.Chunk, o *Options) cursor {
	c := cursor{rest: chunk.Records, committed: o.ReadCommitted, finished: -1, opened: -1}
	c.options, c.opener = o.readOptions(), o.Processor.Opener()
	if c.committed {
		c.filter = machine.NewAbortedFilter(chunk.Aborted)
	}
	return c
}

func (o *Options) readOptions() record.ReadOptions {
	return record.ReadOptions{Decompressor: o.Decompressor, Limit: o.MaxDecompressed, SkipCRC: !o.CheckCRC}
}

// nextBatch returns the next batch that has records for the application, or nil at the end of the chunk. After an error
// here or in open, finished is where the corrupt batch starts, and nextBatchOffset where the following one does.
func (c *cursor) nextBatch(from int64) ([]byte, error) {
	c.finished = max(c.finished, c.opened)
	for len(c.rest) > 0 {
		batch, rest, err := record.Next(c.rest)
		if err != nil {
			c.rest, c.opened = nil, -1
			return nil, wrap(err)
		}
		c.rest, c.opened = rest, -1
		c.size, c.costly = len(batch), false
		if h, err := record.ParseHeader(batch); err == nil { // not with the old formats, magic 0 and 1
			c.opened, c.costly = h.NextOffset(), ahead.Worth(&h)
			skip, err := c.skip(batch, h, from)
			if err != nil {
				return nil, err
			}
			if skip {
				c.finished = c.opened
				continue
			}
		}
		return batch, nil
	}
	return nil, nil
}

// open resets it to a batch that nextBatch has returned.
func (c *cursor) open(it *record.Iterator, batch []byte) error {
	return wrap(c.opener(it, batch, c.options))
}

// smallBatch is the size up to which the steps for a batch cost a pump about as much as those for its records.
const smallBatch = 8 << 10

// smallFollows reports whether nextBatch would return the very next batch, and whether that is small, begins before the
// offset until, and has the attributes and the leader epoch of the open one.
func (c *cursor) smallFollows(open *record.BatchHeader, until int64) bool {
	batch, _, err := record.Next(c.rest)
	if err != nil || len(batch) > smallBatch {
		return false
	}
	h, err := record.ParseHeader(batch)
	alike := h.Magic == open.Magic && h.Attributes == open.Attributes && h.PartitionLeaderEpoch == open.PartitionLeaderEpoch
	if err != nil || !alike {
		return false
	}
	return h.Count > 0 && h.BaseOffset < until && !c.aborted(h)
}

// aborted reports whether read_committed skips a data batch. It may be called twice for one.
func (c *cursor) aborted(h record.BatchHeader) bool {
	return c.committed && c.filter.Batch(h.ProducerID, h.LastOffset(), h.Transactional())
}

// nextBatchOffset returns the offset at which the batch after the current one begins, or -1. It prefers that batch's
// own base offset, since the current header may be corrupt.
func (c *cursor) nextBatchOffset() int64 {
	if next := baseOffset(c.rest); next >= 0 {
		return next
	}
	return c.opened
}

// skip reports whether a batch holds nothing for the application.
func (c *cursor) skip(batch []byte, h record.BatchHeader, from int64) (bool, error) {
	switch {
	case h.Control():
		return true, c.marker(batch, h)
	case c.aborted(h), h.Count == 0:
		return true, c.check(batch)
	}
	return h.NextOffset() <= from, nil // a response may begin below the requested offset
}

// check verifies the CRC of a batch that is skipped, because its header decides which other batches are skipped.
func (c *cursor) check(batch []byte) error {
	if c.options.SkipCRC {
		return nil
	}
	return wrap(record.Validate(batch))
}

// marker passes a control batch to the filter of aborted transactions. KRaft's control records have no effect there.
func (c *cursor) marker(batch []byte, h record.BatchHeader) error {
	if err := c.check(batch); err != nil {
		return err
	}
	if !c.committed || h.Count == 0 {
		return nil
	}
	_, t, _, err := record.ReadControl(batch)
	if err != nil {
		return wrap(err)
	}
	c.filter.Marker(h.ProducerID, h.LastOffset(), t == record.ControlAbort)
	return nil
}

// wrap marks the error of a batch as corruption, unless the batch is only too large.
func wrap(err error) error {
	if err == nil || machine.TooLarge(err) {
		return err
	}
	return fmt.Errorf("%w: %w", machine.ErrCorrupt, err)
}
