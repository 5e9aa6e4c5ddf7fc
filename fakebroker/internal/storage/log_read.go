package storage

import (
	"errors"
	"io"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// readRetries is how many attempts a read makes when segments are deleted or truncated under it.
const readRetries = 3

// Read returns at most maxBytes of batches, beginning with the batch that contains the offset from. It returns only
// batches below bound, and only from one segment, so more may be available. The bytes are not copied: call
// Records.Release when done.
//
// As in Kafka, the first batch is whole or missing. With minOne it is returned even if it exceeds maxBytes. It may
// begin below from, and the client skips those records. The last batch may be partial: the client drops it and fetches
// it again.
//
// An offset outside [log start, log end] is OffsetOutOfRange. An offset at or after the bound returns no records and no
// error.
func (l *Log) Read(from int64, maxBytes int, bound Bound, minOne bool) (FetchData, error) {
	l.ensureOpen()
	for try := 1; ; try++ {
		l.mu.Lock()
		p, readable := l.viewLocked(), l.readable(bound)
		l.mu.Unlock()
		d, err := l.read(&p, from, maxBytes, bound, minOne)
		d.Readable = readable
		if err == nil || CodeOf(err) == errcode.OffsetOutOfRange || p.ended != nil {
			return d, err
		}
		// A segment may have been truncated or deleted meanwhile, so retry.
		if try == readRetries {
			return d, l.readFailed("read", err)
		}
	}
}

// readFailed classifies a read error. A damaged batch fails only the reads that reach it. A disk error takes the log
// offline.
func (l *Log) readFailed(op string, err error) error {
	if ended := l.usable(); ended != nil {
		return ended
	}
	code := errcode.CorruptMessage
	switch {
	case vfs.IsOutOfFiles(err):
		return l.failWrite(op, err)
	case errors.Is(err, errVanished), errors.Is(err, vfs.ErrClosed):
		code = errcode.KafkaStorageError // all attempts failed; the client can retry
	case errors.Is(err, errBadBatch), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, record.ErrCorrupt),
		errors.Is(err, record.ErrInvalid), errors.Is(err, compress.ErrCorrupt):
	case errors.Is(err, compress.ErrTooLarge): // another broker has stored it
		code = errcode.MessageTooLarge
	default:
		return l.fail(op, err)
	}
	return &Error{Code: code, Message: op + " of " + l.partition.String(), Err: err}
}

func (l *Log) read(p *published, from int64, maxBytes int, bound Bound, minOne bool) (FetchData, error) {
	limit := p.limit(bound)
	d := FetchData{NextOffset: from, LogStartOffset: p.start, HighWatermark: p.highWatermark,
		LastStableOffset: p.lastStable(), LogEndOffset: p.end}
	if p.ended != nil {
		return d, p.ended
	}
	if from < p.start || from > p.end {
		return d, refuse(errcode.OffsetOutOfRange, "offset %d of %s is outside of the log, which holds %d to %d",
			from, l.partition, p.start, p.end)
	}
	if from >= limit {
		return d, nil
	}
	for i := p.find(from); i < len(p.segments); i++ {
		err := p.segments[i].read(&d, region{from: from, limit: limit, end: p.segmentEnd(i), size: p.size(i), maxBytes: maxBytes, minOne: minOne})
		if err == io.EOF {
			continue // compaction left nothing at or after from in this segment
		}
		if err == nil && bound == BoundStable && d.Records.Len > 0 {
			d.Aborted, err = l.aborted(p, i, from, d.NextOffset)
		}
		if err != nil {
			d.Records.Release()
			d.Records = Records{}
		}
		return d, err
	}
	return d, nil
}

// limit returns the exclusive upper offset of a read with this bound.
func (p *published) limit(bound Bound) int64 {
	switch bound {
	case BoundHighWatermark:
		return p.highWatermark
	case BoundStable:
		return p.lastStable()
	default:
		return p.end
	}
}

// segmentEnd returns the offset after segment i.
func (p *published) segmentEnd(i int) int64 {
	if i+1 < len(p.segments) {
		return p.segments[i+1].base
	}
	return p.end
}

// size returns how many bytes of segment i belong to this view. It excludes later appends, which lie beyond every limit
// of the view.
func (p *published) size(i int) int64 {
	if i == len(p.segments)-1 {
		return p.activeSize
	}
	return p.segments[i].size.Load()
}

// aborted returns the aborted transactions that overlap [from, to). It reads the transaction indexes from segment i on,
// until an entry shows that the list is complete. The order is that of the markers, as in Kafka, so one producer's
// transactions are sorted by first offset.
func (l *Log) aborted(p *published, i int, from, to int64) ([]AbortedTxn, error) {
	found := []AbortedTxn{}
	for ; i < len(p.segments); i++ {
		x, err := l.verifiedTxns(p, i)
		if err != nil {
			return nil, err
		}
		var complete bool
		found, complete, err = x.aborted(found, from, to)
		if err != nil {
			return nil, err
		}
		if complete {
			break
		}
	}
	return found, nil
}

// region is the part of a segment that a read requests.
type region struct {
	from, limit int64 // offsets
	end         int64 // offset after the segment
	size        int64 // bytes of the segment up to end
	maxBytes    int
	minOne      bool
}

// read puts the batches of the region into d. It returns io.EOF if the segment has nothing at or after r.from.
func (s *segment) read(d *FetchData, r region) error {
	var h record.BatchHeader
	pos, err := s.position(r.from, r.size, &h)
	if err != nil {
		return err
	}
	if h.BaseOffset >= r.limit {
		return nil
	}
	if h.Size() > r.maxBytes {
		if !r.minOne {
			d.TooLarge = true
			return nil
		}
		d.NextOffset = h.NextOffset()
		return s.take(&d.Records, pos, h.Size())
	}
	end, next, err := s.regionEnd(pos, h, r)
	if err != nil {
		return err
	}
	d.NextOffset = next
	return s.take(&d.Records, pos, int(end-pos))
}

// regionEnd returns the end position of a read that begins with the batch first at pos. The read ends at maxBytes, or
// before the first batch at or after the limit. next is the offset after the last whole batch.
func (s *segment) regionEnd(pos int64, first record.BatchHeader, r region) (end, next int64, err error) {
	target := pos + int64(r.maxBytes)
	if target >= r.size && r.limit >= r.end {
		return r.size, r.end, nil // the rest of the segment
	}
	x, err := s.index()
	if err != nil {
		return 0, 0, err
	}
	entry, err := x.floorPosition(target)
	if err != nil {
		return 0, 0, err
	}
	if r.limit < r.end {
		e, err := x.floorOffset(r.limit - s.base)
		if err != nil {
			return 0, 0, err
		}
		switch before, lower := e.Position < entry.Position, e.RelativeOffset < entry.RelativeOffset; {
		case before && lower:
			entry = e
		case before != lower: // the two index entries contradict each other
			x.damaged.Store(true)
			entry = OffsetEntry{}
		}
	}
	next = first.NextOffset()
	afterFirst := pos + int64(first.Size())
	if int64(entry.Position) < afterFirst {
		entry = OffsetEntry{}
	}
	c, fits := s.scanFrom(x, entry, afterFirst, r.size)
	if entry == (OffsetEntry{}) {
		c.pos = afterFirst
	} else if fits {
		next = noOffset
	}
	defer c.release()
	var h record.BatchHeader
	for {
		err := c.peek(&h)
		if err == io.EOF {
			break
		}
		if err != nil {
			return 0, 0, err
		}
		if h.BaseOffset >= r.limit || c.pos+int64(h.Size()) > target {
			if next == noOffset {
				next = h.BaseOffset // the index skipped the batches before this one
			}
			if h.BaseOffset < r.limit {
				return target, next, nil
			}
			break
		}
		next = h.NextOffset()
		c.skip(&h)
	}
	return c.pos, next, nil
}

// take points r at the bytes [pos, pos+n) of the segment. In memory these are slices. On disk it is the file, which
// stays open until Release.
func (s *segment) take(r *Records, pos int64, n int) error {
	if m, ok := vfs.AsSlicer(s.log.file); ok {
		r.Mem = m.Slices(nil, pos, n)
		for _, b := range r.Mem {
			r.Len += len(b)
		}
		if r.Len < n {
			*r = Records{}
			return errVanished
		}
		return nil
	}
	if !s.log.acquire() {
		return errVanished
	}
	r.File = s.log.file
	r.Pos = pos
	r.Len = n
	r.handle = s.log
	return nil
}

// errVanished means that a segment was deleted or truncated during a read.
var errVanished = errors.New("storage: the segment was deleted or truncated during the read")
