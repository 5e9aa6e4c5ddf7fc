package storage

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// DeleteOldSegments applies retention and returns the number of deleted segments. It deletes whole segments below the
// log start offset. With cleanup.policy=delete it also deletes those beyond retention.bytes or older than retention.ms.
// It deletes nothing at or above the high watermark. If all segments go, it rolls a new one first. Files are renamed at
// once, and Tick removes them after file.delete.delay.ms.
func (l *Log) DeleteOldSegments(now time.Time) (int, error) {
	l.ensureOpen()
	deleted := 0
	err := l.exclusive(func() error {
		if err := l.finishSwap(); err != nil {
			return err
		}
		n, err := l.deletable(now)
		if err != nil {
			return l.failWrite("retention", err)
		}
		if n == 0 {
			return nil
		}
		if err := l.deleteFirst(n, now); err != nil {
			return l.failWrite("retention", err)
		}
		deleted = n
		if err := l.fs.SyncDir(l.dir); err != nil { // deleted records must not reappear after a power cut
			return l.failWrite("retention", err)
		}
		return l.failWrite("retention", l.removeDeleted(now, false)) // file.delete.delay.ms may be 0
	})
	return deleted, err
}

// deletable returns how many of the oldest segments retention may delete.
func (l *Log) deletable(now time.Time) (int, error) {
	cfg := l.config.Load()
	p := l.view()
	surplus := int64(-1)
	if cfg.CleanupDelete && cfg.RetentionBytes >= 0 {
		surplus = -cfg.RetentionBytes
		for _, s := range p.segments {
			surplus += s.size.Load()
		}
	}
	n := 0
	for i, s := range p.segments {
		size := s.size.Load()
		if p.highWatermark < p.segmentEnd(i) || (i == len(p.segments)-1 && size == 0) {
			break
		}
		below := p.segmentEnd(i) <= p.start && i < len(p.segments)-1
		over := surplus >= 0 && surplus-size >= 0
		old := false
		deletesByAge := cfg.CleanupDelete && cfg.RetentionMs >= 0
		if !below && !over && deletesByAge {
			largest, err := s.largestTimestamp()
			if err != nil {
				return 0, err
			}
			old = millis(now)-largest > cfg.RetentionMs
			if old || largest > millis(now) { // a wrong index would delete the segment early or keep it for ever
				largest, err = s.confirmTimestamp(largest)
				if err != nil {
					return 0, err
				}
				old = millis(now)-largest > cfg.RetentionMs
			}
		}
		if !below && !over && !old {
			break
		}
		surplus -= size
		n++
	}
	return n, nil
}

func (l *Log) deleteFirst(n int, now time.Time) error {
	if n == len(l.segments) {
		if err := l.roll(l.end, now); err != nil {
			return err
		}
	}
	// These segments hold producer state. The snapshot after them must be durable first, or a power cut could lose a
	// marker.
	if err := errors.Join(l.syncSnapshots(), l.fs.SyncDir(l.dir)); err != nil {
		return err
	}
	gone := l.segments[:n]
	kept := slices.Clone(l.segments[n:])
	l.mu.Lock()
	l.segments = kept
	l.raiseStart(kept[0].base)
	l.mu.Unlock()
	var names []string
	for _, s := range gone {
		for _, name := range append(s.files(""), s.file(snapshotSuffix)) {
			if err := renameOrRemove(l.fs, name, name+deletedSuffix); err != nil {
				return err
			}
			names = append(names, name+deletedSuffix)
		}
		s.log.release()
		l.partitionLogger().Info("segment deleted", "base", s.base, "bytes", s.size.Load())
	}
	l.pendingDeletes = append(l.pendingDeletes, deletedFiles{due: addMillis(millis(now), l.config.Load().FileDeleteDelayMs), names: names})
	l.pendingDeleteCount.Store(int64(len(l.pendingDeletes)))
	return nil
}

// renameOrRemove renames a file that is about to be deleted. If the disk is too full for the new name, it removes the
// file at once. A missing file is no error.
func renameOrRemove(fs vfs.FS, name, to string) error {
	err := fs.Rename(name, to)
	if vfs.IsFull(err) {
		err = fs.Remove(name)
	}
	if errors.Is(err, vfs.ErrNotExist) {
		return nil
	}
	return err
}

// removeDeleted removes the files of deleted segments whose delay is over, or all of them. A missing file is no error.
// The caller holds writeLock.
func (l *Log) removeDeleted(now time.Time, all bool) error {
	for len(l.pendingDeletes) > 0 && (all || l.pendingDeletes[0].due <= millis(now)) {
		if err := removeFiles(l.fs, l.pendingDeletes[0].names...); err != nil {
			return err
		}
		l.pendingDeletes = l.pendingDeletes[1:]
		l.pendingDeleteCount.Store(int64(len(l.pendingDeletes)))
	}
	return nil
}

// needsTick reports whether tick has work other than retention and producer expiry. Most logs are idle most of the
// time.
func (l *Log) needsTick() bool {
	if l.pendingDeleteCount.Load() > 0 || l.topicIDPending.Load() {
		return true
	}
	if l.unopened.Load() != nil {
		return false
	}
	flushes := l.config.Load().FlushMs < math.MaxInt64
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.recoveryPoint < l.active().base || (flushes && l.recoveryPoint < l.end) || l.active().spills()
}

// tick does the periodic work of one log: see Manager.Tick.
func (l *Log) tick(now time.Time, retention, expire, flush bool) error {
	if l.unopened.Load() != nil && !(retention && l.mayNeedCleanup(now)) {
		return nil
	}
	if retention {
		if err := l.repairIndexes(); err != nil {
			return err
		}
		if _, err := l.DeleteOldSegments(now); err != nil {
			return err
		}
	}
	err := l.write(func() error {
		if err := l.writeTopicID(); err != nil {
			return err
		}
		if expire {
			l.mu.Lock()
			l.producers.expire(millis(now), l.expirationMs)
			l.mu.Unlock()
		}
		return l.failWrite("delete", l.removeDeleted(now, false))
	})
	if err != nil || !flush {
		return err
	}
	return l.flushIfDue(now)
}

// flushIfDue flushes finished segments always, and the active one after flush.ms.
func (l *Log) flushIfDue(now time.Time) error {
	l.flushLock.acquire()
	defer l.flushLock.release()
	due := millis(now)-l.lastFlush >= l.config.Load().FlushMs
	if err := l.flush(now, !due); err != nil {
		return err // also if the disk is full: the next tick retries
	}
	p := l.view()
	if s := p.active(); p.ended == nil && s.spills() {
		if err := l.postpone("index", s.idx.Load().save(false)); err != nil {
			return err
		}
	}
	if due {
		l.lastFlush = millis(now)
	}
	return nil
}
