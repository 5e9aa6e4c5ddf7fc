package storage

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// compacted is a new segment that compaction is writing.
type compacted struct {
	*segment
	x     *segmentIndex
	size  int64
	since int // bytes since the last index entry
}

func newCompacted(l *Log, base int64, now time.Time) (*compacted, error) {
	s, err := openSegment(l, base, logSuffix+cleanedSuffix, vfs.Create|vfs.Truncated, now)
	if err != nil {
		return nil, err
	}
	return &compacted{segment: s, x: newSegmentIndex(s.place)}, nil
}

// append writes whole batches.
func (c *compacted) append(batches []byte, interval int32) error {
	if c.size+int64(len(batches)) > math.MaxInt32 {
		return fmt.Errorf("%w: compacted, the segments from offset %d on have more than 2 GiB", errBadBatch, c.base)
	}
	if _, err := c.log.file.Append(batches); err != nil {
		return err
	}
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		c.x.addBatch(&h, c.size, &c.since, interval)
		c.size += int64(h.Size())
		batches = batches[h.Size():]
	}
	return nil
}

// finish writes the indexes and syncs all files. The transaction index is rebuilt from the remaining batches, because a
// consumer that is given an aborted transaction waits for its marker.
func (c *compacted) finish(l *Log, old []*segment, aborts bool) error {
	if c.size == 0 { // an empty segment keeps the age of its former records
		for _, o := range old {
			newest, err := o.largestTimestamp()
			if err != nil {
				return err
			}
			c.x.maxTimestamp = max(c.x.maxTimestamp, newest)
		}
	}
	c.x.complete()
	c.idx.Store(c.x)
	c.segment.size.Store(c.size)
	if aborts {
		p := l.view()
		at, err := p.replace(old, c.segment)
		if err != nil {
			return err
		}
		aborted, err := l.abortedIn(&p, at)
		if err != nil {
			return err
		}
		c.x.replaceTxns(aborted)
	}
	if c.x.txns.len() == 0 {
		c.idx.Store(nil) // reloaded on demand; a reloaded transaction index would need verification
	}
	return errors.Join(c.log.file.Sync(), c.x.saveAs(cleanedSuffix, true))
}

// replace compacts segments into one. end is the offset after them.
func (p *pass) replace(old []*segment, end int64) error {
	p.uncommitted = end > p.highWatermark
	c, err := newCompacted(p.log, old[0].base, p.at)
	if err != nil {
		return err
	}
	for _, s := range old {
		if err = p.filterInto(c, s); err != nil {
			break
		}
		p.before += s.size.Load()
	}
	p.after += c.size
	if err == nil {
		err = c.finish(p.log, old, p.aborts)
	}
	if err == nil {
		err = p.log.recordCompaction(Compaction{Purged: p.purged, Reached: p.reached(end)})
	}
	if err == nil {
		err = p.log.swap(old, c.segment)
	}
	if errors.Is(err, errSwapPending) {
		return err // the log keeps the old segments and the new one open
	}
	if err != nil {
		c.log.release()
		if p.log.usable() == nil {
			c.drop()
		}
		return err
	}
	release(old) // without a lock: freeing a large file takes a while
	return nil
}

// filterInto writes the batches that are kept of s to c.
func (p *pass) filterInto(c *compacted, s *segment) error {
	interval := p.log.config.Load().IndexIntervalBytes
	write := func() error {
		err := c.append(p.out, interval)
		if err == nil {
			err = p.spend(len(p.out))
		}
		p.out = p.out[:0]
		return err
	}
	err := p.each(s, func(h *record.BatchHeader, batch []byte) (err error) {
		p.out, err = p.filter(p.out, h, batch)
		if err == nil && len(p.out) >= p.buffer {
			err = write()
		}
		return err
	})
	if err == nil && len(p.out) > 0 {
		err = write()
	}
	return err
}
