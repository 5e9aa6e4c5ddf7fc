package storage

import (
	"errors"
	"io"
	"slices"

	"github.com/ottla-kafka/ottla/wire/record"
)

// Index files have no checksums. After a clean shutdown they are not checked, so that startup reads no logs. Instead,
// entries are verified against the log when they are used:
//
//	file        what must hold                                            when it is checked
//	.index      the batch at the position ends at or before the offset    on each lookup
//	.timeindex  the batch at the offset has the timestamp                 on each search by time, and before
//	                                                                      retention deletes a segment
//	.txnindex   it lists the aborted transactions that the batches show   on the first read_committed read
//
// An entry that does not match is ignored, and the result comes from the log. The next repairIndexes rewrites the
// segment's index files.

// scanFrom returns a cursor at an entry of the offset index. If the entry does not match the log, the cursor is at the
// position otherwise.
func (s *segment) scanFrom(x *segmentIndex, e OffsetEntry, otherwise, end int64) (_ *cursor, fits bool) {
	if e.Position < 0 {
		x.damaged.Store(true)
		return newCursor(s.log.file, otherwise, end), false
	}
	c := newCursor(s.log.file, int64(e.Position), end)
	if e == (OffsetEntry{}) {
		return c, true
	}
	var h record.BatchHeader
	if err := c.peek(&h); err == nil && h.LastOffset() <= s.base+int64(e.RelativeOffset) {
		return c, true
	}
	c.release()
	if p := int64(e.Position); p < end || p >= s.log.file.Size() { // else the entry is for a batch that is being appended
		x.damaged.Store(true)
	}
	return newCursor(s.log.file, otherwise, end), false
}

// matchesTimeEntry reports whether the batch at the entry's offset has the entry's timestamp.
func (s *segment) matchesTimeEntry(x *segmentIndex, e TimeEntry) (bool, error) {
	if s.size.Load() == 0 {
		return false, nil // compaction removed the batch, and only the entry keeps its age
	}
	var h record.BatchHeader
	_, err := s.position(s.base+int64(e.RelativeOffset), s.size.Load(), &h)
	if err != nil && err != io.EOF {
		return false, err
	}
	if err == io.EOF || h.MaxTimestamp != e.Timestamp {
		x.damaged.Store(true)
		return false, nil
	}
	return true, nil
}

// confirmTimestamp returns a segment's largest timestamp according to its batches. It scans from the batch that the
// time index names, or from the start if that entry is wrong. Retention calls it before it deletes a segment by age.
func (s *segment) confirmTimestamp(claimed int64) (int64, error) {
	x, err := s.index()
	if err != nil {
		return 0, err
	}
	largest, offset := x.largest()
	if largest < 0 || s.size.Load() == 0 {
		return claimed, nil // the records have no timestamps, or compaction removed them
	}
	fits, err := s.matchesTimeEntry(x, TimeEntry{Timestamp: largest, RelativeOffset: int32(offset - s.base)})
	if err != nil {
		return 0, err
	}
	if !fits {
		largest, offset = noTimestamp, s.base
	}
	var h record.BatchHeader
	pos, err := s.position(offset, s.size.Load(), &h)
	if err != nil {
		return 0, err
	}
	c := s.cursorAt(pos)
	defer c.release()
	err = c.each(func(h *record.BatchHeader) { largest = max(largest, h.MaxTimestamp) })
	return largest, err
}

// verifiedTxns returns the index of segment i, with correct aborted transactions. The first call after startup compares
// them with the batches. Concurrent callers wait for that.
func (l *Log) verifiedTxns(p *published, i int) (*segmentIndex, error) {
	s := p.segments[i]
	x, err := s.index()
	if err != nil {
		return nil, err
	}
	if x.unverified.Load() {
		l.verifyLock.acquire()
		defer l.verifyLock.release()
		if x.unverified.Load() {
			end := p.segmentEnd(i)
			have, err := l.abortedIn(p, i)
			switch {
			case errors.Is(err, errBadBatch):
				x.unverified.Store(false) // the log itself is damaged, so use the index file as it is
			case err != nil:
				return nil, err
			default:
				changed, err := x.verifyTxns(have, end)
				if err != nil {
					return nil, err
				}
				if changed && !l.config.Load().CleanupCompact { // compaction may leave obsolete entries in the file
					l.partitionLogger().Warn("the transaction index did not fit the log and was rebuilt", "segment", s.base)
				}
			}
		}
	}
	return x, nil
}

// abortedIn returns the aborted transactions that end in segment i. It replays the batches from the last producer
// snapshot at or before the segment.
func (l *Log) abortedIn(p *published, i int) ([]TxnEntry, error) {
	s := p.segments[i]
	state := newProducerState(l.partition)
	from, err := l.restoreBelow(state, p.dir, s.base)
	if err != nil {
		return nil, err
	}
	var aborted []TxnEntry
	for j := p.find(from); j <= i; j++ {
		var h record.BatchHeader
		pos, err := p.segments[j].position(from, p.size(j), &h)
		if err == io.EOF {
			continue
		}
		if err != nil {
			return nil, err
		}
		r := batchReader{f: p.segments[j].log.file, pos: pos, end: p.size(j), controlOnly: true}
		err = replayBatches(&r, state.update, func(h *record.BatchHeader, m record.EndTxn) {
			if done := state.updateMarker(h, m); done.aborted && j == i {
				aborted = append(aborted, done.TxnEntry)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return aborted, nil
}

// restoreBelow restores state from the newest valid snapshot at or below offset. It returns the offset at which replay
// must begin.
func (l *Log) restoreBelow(state *producerState, dir string, offset int64) (int64, error) {
	offsets, err := snapshots(l.fs, dir)
	if err != nil {
		return 0, err
	}
	for _, at := range slices.Backward(offsets) {
		if at > offset {
			continue
		}
		if entries, err := readSnapshot(l.fs, dir, at); err == nil {
			state.restore(entries, at, 0, l.expirationMs)
			return at, nil
		}
	}
	return 0, nil
}

// repairIndexes rebuilds the index files that were found not to match their segments.
func (l *Log) repairIndexes() error {
	for _, s := range l.view().segments {
		if x := s.idx.Load(); x == nil || !x.damaged.Load() {
			continue
		}
		err := l.exclusive(func() error { return l.repairSegment(s) })
		if err != nil {
			return err
		}
	}
	return nil
}

// repairSegment rebuilds the indexes of s. The caller holds flushLock and writeLock.
func (l *Log) repairSegment(s *segment) error {
	p := l.view()
	i := p.find(s.base)
	if p.segments[i] != s || l.isBeingReplaced(s) {
		return nil // the segment was deleted or replaced
	}
	x, err := s.rebuildIndex()
	if err == nil {
		var aborted []TxnEntry
		aborted, err = l.abortedIn(&p, i)
		x.replaceTxns(aborted)
	}
	if err != nil {
		return l.readFailed("rebuild of the indexes", err)
	}
	s.idx.Store(x)
	l.partitionLogger().Warn("the index files of a segment did not fit its log and were rebuilt", "segment", s.base)
	return l.postpone("index", x.save(true))
}
