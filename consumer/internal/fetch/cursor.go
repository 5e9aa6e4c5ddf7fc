package fetch

import (
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// cursor iterates over the batches of one chunk.
type cursor struct {
	rest      []byte
	filter    machine.AbortedFilter
	committed bool // read_committed: skip aborted transactions
	options   record.ReadOptions
	size      int   // of the open batch, in bytes
	finished  int64 // offset after the last finished batch; -1 if none
	opened    int64 // offset after the open batch; -1 if unknown
}

func newCursor(chunk *machine.Chunk, o *Options) cursor {
	c := cursor{rest: chunk.Records, committed: o.ReadCommitted, finished: -1, opened: -1}
	c.options = record.ReadOptions{Decompressor: o.Decompressor, Limit: o.MaxDecompressed, SkipCRC: !o.CheckCRC}
	if c.committed {
		c.filter = machine.NewAbortedFilter(chunk.Aborted)
	}
	return c
}

// next resets it to the next batch that has records for the application. ok is false at the end of the chunk. After an
// error, finished is where the corrupt batch starts, and nextBatchOffset where the following one does.
func (c *cursor) next(it *record.Iterator, from int64) (ok bool, err error) {
	c.finished = max(c.finished, c.opened)
	for len(c.rest) > 0 {
		batch, rest, err := record.Next(c.rest)
		if err != nil {
			c.rest, c.opened = nil, -1
			return false, wrap(err)
		}
		c.rest, c.opened = rest, -1
		if h, err := record.ParseHeader(batch); err == nil { // not with the old formats, magic 0 and 1
			c.opened = h.NextOffset()
			skip, err := c.skip(batch, h, from)
			if err != nil {
				return false, err
			}
			if skip {
				c.finished = c.opened
				continue
			}
		}
		if err := it.Reset(batch, c.options); err != nil {
			return false, wrap(err)
		}
		c.size = len(batch)
		return true, nil
	}
	return false, nil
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
	case c.committed && c.filter.Batch(h.ProducerID, h.LastOffset(), h.Transactional()), h.Count == 0:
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

func wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", machine.ErrCorrupt, err)
}
