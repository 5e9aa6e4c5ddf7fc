package storage

import (
	"errors"
	"io"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// nothingFound is the result of a search by timestamp that finds no record.
var nothingFound = TimestampOffset{Timestamp: noTimestamp, Offset: noOffset, LeaderEpoch: checkpoint.NoEpoch}

// OffsetForTimestamp returns the first record whose timestamp is at or after ts, with that record's leader epoch. If
// the record is not below bound, the result is (-1, -1).
//
// As in Kafka, only the first segment whose largest timestamp is at least ts is searched. So the result can be (-1, -1)
// although a later segment has a match, until retention deletes that first segment. This happens if its matches all lie
// below the log start offset. It also happens if it is empty, and takes its age from its file or from the records that
// compaction removed.
func (l *Log) OffsetForTimestamp(ts int64, bound Bound) (TimestampOffset, error) {
	return l.search(func(p *published) (TimestampOffset, error) {
		for _, s := range p.segments {
			largest, err := s.largestTimestamp()
			if err != nil {
				return nothingFound, err
			}
			if largest < ts {
				continue
			}
			found, err := l.searchSegment(s, ts, p.start)
			if err != nil || found.Offset >= p.limit(bound) {
				return nothingFound, err
			}
			return found, nil
		}
		return nothingFound, nil
	})
}

// search runs find on a view of the log. Like Read, it retries when a segment is deleted meanwhile.
func (l *Log) search(find func(p *published) (TimestampOffset, error)) (TimestampOffset, error) {
	l.ensureOpen()
	for try := 1; ; try++ {
		p := l.view()
		if p.ended != nil {
			return nothingFound, p.ended
		}
		found, err := find(&p)
		if err == nil {
			return found, nil
		}
		if try == readRetries || (!errors.Is(err, errVanished) && !errors.Is(err, vfs.ErrClosed)) {
			return nothingFound, l.readFailed("search", err)
		}
	}
}

// searchSegment returns the first record at or after the offset start whose timestamp is at or after ts.
func (l *Log) searchSegment(s *segment, ts, start int64) (TimestampOffset, error) {
	x, err := s.index()
	if err != nil {
		return nothingFound, err
	}
	from := start - s.base
	if e, ok, err := x.floorTimestamp(ts); err != nil {
		return nothingFound, err
	} else if ok && int64(e.RelativeOffset) > from {
		if ok, err := s.matchesTimeEntry(x, e); err != nil {
			return nothingFound, err
		} else if ok {
			from = int64(e.RelativeOffset)
		}
	}
	e, err := x.floorOffset(from)
	if err != nil {
		return nothingFound, err
	}
	c, _ := s.scanFrom(x, e, 0, s.size.Load())
	defer c.release()
	var h record.BatchHeader
	for {
		err := c.peek(&h)
		if err == io.EOF {
			return nothingFound, nil
		}
		if err != nil {
			return nothingFound, err
		}
		if h.MaxTimestamp >= ts && h.LastOffset() >= start {
			found, err := l.searchBatch(c, &h, ts, start)
			if err != nil || found.Offset != noOffset {
				return found, err
			}
		}
		c.skip(&h)
	}
}

// searchBatch is searchSegment for the batch at the cursor.
func (l *Log) searchBatch(c *cursor, h *record.BatchHeader, ts, start int64) (TimestampOffset, error) {
	batch := make([]byte, h.Size())
	if err := vfs.ReadFull(c.f, batch, c.pos); err != nil {
		return nothingFound, err
	}
	found := nothingFound
	o := record.ReadOptions{Decompressor: l.codecs.decompressor, Limit: compress.BrokerLimit}
	err := record.Outlines(batch, o, func(r *record.Outline) bool {
		if r.Timestamp >= ts && r.Offset >= start {
			found = TimestampOffset{Timestamp: r.Timestamp, Offset: r.Offset, LeaderEpoch: h.PartitionLeaderEpoch}
			return false
		}
		return true
	})
	return found, err
}

// MaxTimestampOffset returns the first record with the log's largest timestamp (ListOffsets -3, KIP-734). The caller
// checks it against the request's isolation level.
func (l *Log) MaxTimestampOffset() (TimestampOffset, error) {
	return l.search(func(p *published) (TimestampOffset, error) {
		largest, in := noTimestamp, -1
		for i, s := range p.segments {
			x, err := s.index()
			if err != nil {
				return nothingFound, err
			}
			if ts, _ := x.largest(); ts > largest {
				largest, in = ts, i
			}
		}
		if in < 0 {
			return nothingFound, nil
		}
		return l.searchSegment(p.segments[in], largest, p.start)
	})
}
