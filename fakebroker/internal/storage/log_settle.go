package storage

import (
	"errors"
	"io"
	"time"

	"github.com/ottla-kafka/ottla/wire/record"
)

// Startup time does not depend on the size of a log, because the last entry of the offset index points close to the
// end. That also holds after an unclean shutdown: the data below the recovery point was flushed together with its
// index.
//
//	.log  [batch][batch][batch][batch][batch][batch][batch]
//	                    ^ last entry         ^ recovery point
//	      ───────── trusted ────────────────►◄── recovered ──

// endsAt reports whether a segment ends at the recovery point and its index files cover all of it. Such a segment needs
// no recovery.
func (s *segment) endsAt(recoveryPoint int64) bool {
	x, err := openSegmentIndex(s.place, s.size.Load())
	if err != nil || (x.offsets.len() > 0 && !s.matchesOffsetEntry(x.offsets.last)) {
		return false
	}
	// The indexes may have entries for truncated records.
	timesBeyond := x.times.len() > 0 && s.base+int64(x.times.last.RelativeOffset) >= recoveryPoint
	txnsBeyond := x.txns.len() > 0 && x.txns.last.LastOffset >= recoveryPoint
	if timesBeyond || txnsBeyond {
		return false
	}
	c := s.cursorAt(int64(x.offsets.last.Position))
	defer c.release()
	var h record.BatchHeader
	for next := s.base; next <= recoveryPoint; next = h.NextOffset() {
		if err := c.peek(&h); err != nil || h.MaxTimestamp > x.maxTimestamp {
			if err != io.EOF || next != recoveryPoint {
				return false
			}
			s.next = next
			s.idx.Store(x)
			return true
		}
		c.skip(&h)
	}
	return false
}

// completeIndex rebuilds the indexes of a segment that was rolled after its last flush, because its time index may lack
// the final entry. A damaged batch is ignored here; reads report it.
func (s *segment) completeIndex(end int64) error {
	if s.endsAt(end) {
		return nil
	}
	if err := s.truncateZeros(end); err != nil {
		return err
	}
	x, err := s.rebuildIndex()
	if errors.Is(err, errBadBatch) {
		return nil
	}
	if err == nil {
		s.idx.Store(x)
		s.needsSync.Store(true)
	}
	return err
}

// flushedIndex returns the index of the batches below the recovery point, and the position of its last entry. It
// returns nil if there is no valid index. Entries after the recovery point may be garbage, and are dropped.
func (s *segment) flushedIndex(recoveryPoint int64) (*segmentIndex, int64) {
	if recoveryPoint <= s.base {
		return nil, 0
	}
	x, err := loadSegmentIndex(s.place, s.size.Load())
	if err != nil || x.truncate(recoveryPoint) != nil {
		return nil, 0
	}
	if x.forgetTimes() != nil {
		return nil, 0
	}
	if x.offsets.len() == 0 {
		return x, 0
	}
	if !s.matchesOffsetEntry(x.offsets.last) {
		return nil, 0
	}
	return x, int64(x.offsets.last.Position)
}

// matchesOffsetEntry reports whether the batch at the entry's position ends with the entry's offset.
func (s *segment) matchesOffsetEntry(e OffsetEntry) bool {
	h, err := s.headerAt(int64(e.Position))
	return err == nil && h.LastOffset() == s.base+int64(e.RelativeOffset)
}

// Settle writes almost everything that Close would write, and keeps the log open. The next startup on this directory is
// then fast, even if the process is killed. Appends continue meanwhile.
func (l *Log) Settle(now time.Time) error {
	if l.unopened.Load() != nil {
		return l.usable()
	}
	l.flushLock.acquire()
	defer l.flushLock.release()
	err := l.write(func() error {
		if x := l.active().idx.Load(); x != nil {
			x.complete()
		}
		if err := l.active().releaseUnused(); err != nil {
			return l.failWrite("flush", err)
		}
		return l.replaceSnapshot()
	})
	if err != nil {
		return err
	}
	return l.flush(now, false)
}

// replaceSnapshot takes a producer snapshot. It removes the previous one, unless that is at a segment's base offset.
// The caller holds writeLock.
func (l *Log) replaceSnapshot() error {
	old := l.producers.lastSnap
	if err := l.takeSnapshot(); err != nil {
		return l.postpone("snapshot", err)
	}
	if l.producers.lastSnap == old || l.segments[l.find(old)].base == old {
		return nil
	}
	return l.postpone("snapshot", l.removeSnapshot(old))
}

// Settle is Log.Settle for all logs, and brings the checkpoint files up to date. A log with a disk error is left as it is.
func (m *Manager) Settle(now time.Time) {
	for l := range m.Logs() {
		_ = l.Settle(now)
	}
	m.Checkpoint()
}
