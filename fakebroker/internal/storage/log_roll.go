package storage

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// rollIfDue rolls a new segment if the active one is full or too old, its index is full, or the new offsets are too far
// from its base.
func (l *Log) rollIfDue(bytes int, v *validated, cfg *LogConfig, now time.Time) error {
	first, last := v.headers[0].BaseOffset, v.headers[len(v.headers)-1].LastOffset()
	if !l.rollDue(int64(bytes), last, v.maxTimestamp, cfg, now) {
		return nil
	}
	base := max(first, l.end)
	if fitsRelative(l.active().base, last) {
		base = l.end // keep a follower's compaction gap inside a segment: between segments it would look like data loss
	}
	return l.roll(base, now)
}

func (l *Log) rollDue(bytes, lastOffset, maxTimestamp int64, cfg *LogConfig, now time.Time) bool {
	s := l.active()
	size := s.size.Load()
	if size > cfg.segmentLimit()-bytes || !fitsRelative(s.base, lastOffset) || size+bytes > math.MaxInt32 {
		return size > 0 || !fitsRelative(s.base, lastOffset)
	}
	if x := s.idx.Load(); x != nil && x.full(cfg.SegmentIndexBytes) {
		return true
	}
	if size == 0 {
		return false
	}
	waited := millis(now) - s.created
	if base, ok := s.rollingBase(); ok && maxTimestamp >= 0 {
		waited = maxTimestamp - base
	}
	return waited > cfg.maxSegmentMs()-l.rollJitter
}

// maxSegmentMs returns the age at which an append rolls the active segment. The cleaner never compacts that segment, so
// max.compaction.lag.ms limits its age too.
func (c *LogConfig) maxSegmentMs() int64 {
	if c.CleanupCompact {
		return min(c.SegmentMs, c.MaxCompactionLagMs)
	}
	return c.SegmentMs
}

// roll closes the active segment and starts one at base. The next Flush or Tick flushes the old segment, so that an
// append does not wait for it. Only a compacted log syncs here; see syncBeforeRoll.
func (l *Log) roll(base int64, now time.Time) error {
	old := l.active()
	if base == old.base {
		if old.size.Load() == 0 {
			return nil
		}
		return fmt.Errorf("storage: segment %d of %s cannot be followed by one at the same offset", old.base, l.partition)
	}
	x, err := old.index()
	if err != nil {
		return err
	}
	x.complete()
	if err := old.releaseUnused(); err != nil {
		return err
	}
	if err := l.syncBeforeRoll(old); err != nil {
		return err
	}
	l.epochsFile.optional.Store(false)
	if err := l.saveEpochs(); err != nil {
		return err
	}
	old.needsSync.Store(true)
	l.producers.mapEnd = max(l.producers.mapEnd, base)
	if err := l.postpone("snapshot", l.takeSnapshot()); err != nil {
		return err
	}
	s, err := l.createSegment(base, now)
	if err != nil {
		return err
	}
	l.drawJitter()
	l.publish(append(slices.Clip(l.segments), s), max(l.end, base), 0)
	return nil
}

// syncBeforeRoll makes the active segment of a compacted log durable before the next one exists. Otherwise a power cut
// could lose its end and keep the next segment. Recovery would take that gap for compaction, and the replica would lack
// those records for ever.
func (l *Log) syncBeforeRoll(old *segment) error {
	if (!l.config.Load().CleanupCompact && l.lockedCompaction() == (Compaction{})) || l.RecoveryPoint() >= l.end {
		return nil
	}
	return l.failWrite("roll", errors.Join(old.log.file.Sync(), l.fs.SyncDir(l.dir)))
}

// drawJitter decides how much earlier than segment.ms the segment is rolled,
// so that the partitions of a broker do not all roll at once.
func (l *Log) drawJitter() {
	l.rollJitter = 0
	if limit := min(l.config.Load().SegmentJitterMs, l.config.Load().SegmentMs); limit > 0 && l.jitter != nil {
		l.rollJitter = l.jitter(limit)
	}
}

// Roll begins a new segment unless the active one is empty.
func (l *Log) Roll(now time.Time) error {
	l.ensureOpen()
	return l.write(func() error {
		if l.active().size.Load() == 0 {
			return nil
		}
		return l.failWrite("roll", l.roll(l.end, now))
	})
}

// takeSnapshot writes the producer state at mapEnd, unless the newest snapshot is at that offset. The next flush syncs
// the file, so that an append does not wait for it.
func (l *Log) takeSnapshot() error {
	p := l.producers
	if p.mapEnd <= p.lastSnap {
		return nil
	}
	name := segmentFile(l.dir, p.mapEnd, snapshotSuffix)
	if err := vfs.WriteFile(l.fs, name, checkpoint.AppendProducerSnapshot(nil, p.snapshot())); err != nil {
		_ = l.fs.Remove(name) // a partial file would be reported as corrupt
		return err
	}
	p.lastSnap = p.mapEnd
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unsyncedSnapshots = append(l.unsyncedSnapshots, name)
	return nil
}

// syncSnapshots makes the producer snapshots durable. Recovery trusts every snapshot below the recovery point. So a
// power cut must not restore an old snapshot of records that were truncated and rewritten.
func (l *Log) syncSnapshots() error {
	names := l.takeUnsyncedSnapshots()
	for i, name := range names {
		if err := vfs.SyncFile(l.fs, name); err != nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.unsyncedSnapshots = append(l.unsyncedSnapshots, names[i:]...)
			return err
		}
	}
	return nil
}

func (l *Log) takeUnsyncedSnapshots() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	names := l.unsyncedSnapshots
	l.unsyncedSnapshots = nil
	return names
}
