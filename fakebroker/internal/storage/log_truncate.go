package storage

import (
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// DeleteRecordsTo raises the log start offset and returns it. offset must not exceed the high watermark, and -1 means
// the high watermark. A smaller offset changes nothing. The log start may lie inside a batch. The next
// DeleteOldSegments deletes whole segments below it. See SyncLogStarts.
func (l *Log) DeleteRecordsTo(offset int64) (int64, error) {
	l.ensureOpen()
	var start int64
	err := l.write(func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if offset == -1 {
			offset = l.highWatermark
		}
		if offset < 0 || offset > l.highWatermark {
			return refuse(errcode.OffsetOutOfRange, "records of %s cannot be deleted up to offset %d, the high watermark is %d",
				l.partition, offset, l.highWatermark)
		}
		l.raiseStart(offset)
		start = l.start
		return nil
	})
	return start, err
}

// RaiseLogStart adopts the leader's log start offset on a follower, which may
// be above the follower's high watermark but not above its log end.
func (l *Log) RaiseLogStart(offset int64) error {
	l.ensureOpen()
	return l.write(func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.raiseStart(min(offset, l.end))
		return nil
	})
}

// raiseStart raises the log start offset, and drops the epochs and transactions below it. The caller holds mu and
// writeLock.
func (l *Log) raiseStart(offset int64) {
	if offset <= l.start {
		return
	}
	l.start = offset
	l.setHighWatermark(offset)
	if l.epochs.TruncateStart(offset) {
		l.epochsFile.outdate()
	}
	l.producers.logStart(offset)
	l.noteUnstable()
}

// TruncateTo drops all batches that reach offset, which becomes the log end. A follower calls it when it has diverged
// from its leader. An offset at or after the log end drops only a leader epoch that begins there and has no records.
//
// On return, the truncation and a lowered recovery point are durable. Otherwise a power cut could mix new records with
// truncated ones. After an error, call it again before any append.
func (l *Log) TruncateTo(offset int64, now time.Time) error {
	l.ensureOpen()
	err := l.withAllLocks(func() error {
		if offset >= l.end {
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.epochs.TruncateEnd(l.end) {
				l.epochsFile.outdate()
			}
			return nil
		}
		if err := l.finishSwap(); err != nil {
			return err
		}
		if offset < l.segments[0].base {
			return l.restartAt(offset, now)
		}
		if err := l.truncate(offset, now); err != nil {
			return l.fail("truncate", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.checkpointLowered()
}

// checkpointLowered writes the checkpoint files if the recovery point or log start offset was lowered. The caller must
// hold no lock of the log, because this waits for the Manager's.
func (l *Log) checkpointLowered() error {
	if l.checkpoint == nil || !l.lowered.Load() {
		return nil
	}
	if err := l.checkpoint(l.LogDir()); err != nil {
		return err
	}
	l.lowered.Store(false)
	return nil
}

// lowerRecoveryPoint marks the log as unflushed from offset on. The caller holds mu.
func (l *Log) lowerRecoveryPoint(offset int64) {
	if offset < l.recoveryPoint {
		l.recoveryPoint = offset
		l.lowered.Store(true)
	}
}

// lowerStart moves the log start down to offset, if it is above. mu is held.
func (l *Log) lowerStart(offset int64) {
	if offset < l.start {
		l.start = offset
		l.lowered.Store(true) // after a crash, the old checkpoint would hide the next records
	}
}

func (l *Log) truncate(offset int64, now time.Time) error {
	kept := l.find(offset) + 1
	dropped := l.segments[kept:]
	last := l.segments[kept-1]
	segments := l.segments[:kept:kept]
	if err := l.dirtyFrom(offset); err != nil {
		return err
	}
	// Lower the log end first: readers must not see an offset whose bytes are being removed.
	l.publish(l.segments, offset, l.active().size.Load())
	if err := l.removeSegments(dropped); err != nil { // later segments first, so that a power cut leaves no gap
		return err
	}
	if err := last.truncateTo(offset, now); err != nil {
		return err
	}
	l.publish(segments, offset, last.size.Load())
	release(dropped)
	l.mu.Lock()
	if l.epochs.TruncateEnd(offset) {
		l.epochsFile.outdate()
	}
	l.lowerStart(offset)
	l.lowerRecoveryPoint(offset)
	l.mu.Unlock()
	l.forgetCompactionFrom(offset)
	if err := errors.Join(last.log.file.Sync(), l.fs.SyncDir(l.dir)); err != nil {
		return err
	}
	offsets, err := snapshots(l.fs, l.dir)
	if err != nil {
		return err
	}
	return l.reloadProducers(offset, offsets, now)
}

// TruncateFullyAndStartAt drops everything; the log begins and ends at offset.
func (l *Log) TruncateFullyAndStartAt(offset int64, now time.Time) error {
	l.ensureOpen()
	err := l.withAllLocks(func() error {
		if err := l.finishSwap(); err != nil {
			return err
		}
		return l.restartAt(offset, now)
	})
	if err != nil {
		return err
	}
	return l.checkpointLowered()
}

func (l *Log) restartAt(offset int64, now time.Time) error {
	if err := l.probeFreeSpace(offset); err != nil {
		return l.failWrite("new start", err)
	}
	if err := l.dirtyFrom(0); err != nil {
		return l.fail("truncate", err)
	}
	old := l.segments
	if err := removeSegmentFiles(old); err != nil {
		return l.fail("truncate", err)
	}
	if err := l.removeStateFiles(); err != nil {
		return l.fail("truncate", err)
	}
	s, err := l.createSegment(offset, now)
	if err != nil {
		return l.fail("truncate", err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.fail("truncate", err)
	}
	l.mu.Lock()
	l.lowerStart(offset)
	l.segments = []*segment{s}
	l.start = offset
	l.end = offset
	l.highWatermark = offset
	l.lowerRecoveryPoint(offset)
	l.epochs = checkpoint.EpochCache{}
	l.epochsFile.outdate()
	l.epochsFile.optional.Store(true)
	l.producers.reset(offset)
	l.producers.lastSnap = offset
	l.noteUnstable()
	l.mu.Unlock()
	l.forgetCompactionFrom(0)
	release(old)
	return nil
}

// probeFreeSpace checks that a file can be created. Once the old segments are gone, a log that cannot create a new one
// would go offline.
func (l *Log) probeFreeSpace(base int64) error {
	name := segmentFile(l.dir, base, logSuffix) + ".tmp" // after a crash, startup removes it
	f, err := l.fs.Open(name, vfs.Create)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), l.fs.Remove(name))
}

// removeStateFiles removes the producer snapshots and the leader epoch checkpoint, so that a new first segment does not
// inherit them.
func (l *Log) removeStateFiles() error {
	return errors.Join(l.removeSnapshots(), l.removeNames(checkpoint.LeaderEpochFile))
}

// removeSegments deletes the last segments of the log and syncs the directory. A power cut must not bring them back
// after newer records.
func (l *Log) removeSegments(dropped []*segment) error {
	if len(dropped) == 0 {
		return nil
	}
	if err := removeSegmentFiles(dropped); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// removeSegmentFiles deletes the files of segments at once. A .log stays open until release, and until the last fetch
// response that uses it is sent.
func removeSegmentFiles(segments []*segment) error {
	for _, s := range slices.Backward(segments) { // the last first: a crash leaves no gap
		if err := removeFiles(s.fs, s.files("")...); err != nil {
			return err
		}
	}
	return nil
}

// release drops the log's references to removed segments. If a truncation fails before this point, Close drops them.
func release(removed []*segment) {
	for _, s := range removed {
		s.log.release()
	}
}

// snapshots lists the offsets of the producer snapshots, rising.
func snapshots(fs vfs.FS, dir string) ([]int64, error) {
	infos, err := fs.List(dir)
	return snapshotsAmong(infos), err
}

func snapshotsAmong(infos []vfs.Info) (offsets []int64) {
	for _, info := range infos {
		if offset, suffix, ok := parseFileName(info.Name); ok && suffix == snapshotSuffix {
			offsets = append(offsets, offset)
		}
	}
	slices.Sort(offsets)
	return offsets
}

func (l *Log) removeSnapshots() error {
	offsets, err := snapshots(l.fs, l.dir)
	if err != nil {
		return err
	}
	for _, offset := range offsets {
		if err := l.removeSnapshot(offset); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) removeSnapshot(offset int64) error {
	return removeFiles(l.fs, segmentFile(l.dir, offset, snapshotSuffix))
}
