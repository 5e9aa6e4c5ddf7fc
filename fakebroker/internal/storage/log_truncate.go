package storage

import (
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// DeleteRecordsTo moves the log start offset up, at most to the high
// watermark; -1 means up to there. It may come to lie inside a batch. Whole
// segments below it are deleted by the next DeleteOldSegments. Returns the
// log start offset, which a smaller offset does not change. See SyncLogStarts.
func (l *Log) DeleteRecordsTo(offset int64) (int64, error) {
	l.wake()
	var start int64
	err := l.write(func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if offset == -1 {
			offset = l.highWatermark
		}
		if offset < 0 || offset > l.highWatermark {
			return refuse(errcode.OffsetOutOfRange, "records of %s cannot be deleted up to offset %d, the high watermark is %d", l.partition, offset, l.highWatermark)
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
	l.wake()
	return l.write(func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.raiseStart(min(offset, l.end))
		return nil
	})
}

// raiseStart moves the log start up and drops what only the records below it
// needed. mu and the writing slot are held.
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

// TruncateTo drops all batches that reach offset; the log end becomes offset.
// A follower does this to agree with its leader. An offset at or behind the
// log end drops no batch, only a leader epoch that began there and has none:
// that of a leader that appended nothing. The truncation is durable when this returns, and so
// is the recovery point, if it had to be lowered: otherwise a power cut could
// mix what comes next with what was there before. After an error call it again
// before anything is appended.
func (l *Log) TruncateTo(offset int64, now time.Time) error {
	l.wake()
	err := l.alone(func() error {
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
		switch {
		case offset < l.segments[0].base:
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

// checkpointLowered has the recovery point written to its file after it was
// lowered. No slot may be held: the Manager waits for its own.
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

// lowerRecoveryPoint notes that from offset on nothing is flushed any more. mu
// is held.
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
	// Readers must not see an offset whose bytes are about to go.
	l.publish(l.segments, offset, l.active().size.Load())
	if err := l.removeSegments(dropped); err != nil { // first: a power cut must not leave a hole in front of them
		return err
	}
	if _, err := last.truncateTo(offset, now); err != nil {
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
	l.wake()
	err := l.alone(func() error {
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
	if err := l.roomForSegment(offset); err != nil {
		return l.failWrite("new start", 0, err)
	}
	if err := l.dirtyFrom(0); err != nil {
		return l.fail("truncate", err)
	}
	old := l.segments
	for i := len(old) - 1; i >= 0; i-- {
		if err := l.removeSegment(old[i]); err != nil {
			return l.fail("truncate", err)
		}
	}
	if err := l.forget(); err != nil {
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
	l.segments, l.start, l.end = []*segment{s}, offset, offset
	l.highWatermark = offset
	l.lowerRecoveryPoint(offset)
	l.epochs = checkpoint.EpochCache{}
	l.epochsFile.outdate()
	l.epochsFile.evident.Store(true)
	l.producers.reset(offset)
	l.producers.lastSnap = offset
	l.noteUnstable()
	l.mu.Unlock()
	l.forgetCompactionFrom(0)
	release(old)
	return nil
}

// roomForSegment tries whether a file can be made. When the old segments are gone, a log without a new one can only fail.
func (l *Log) roomForSegment(base int64) error {
	name := segmentFile(l.dir, base, logSuffix) + ".tmp" // a start removes it, if need be
	f, err := l.fs.Open(name, vfs.Create)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), l.fs.Remove(name))
}

// forget removes what was known of all segments, before there is a new one that would find it.
func (l *Log) forget() error {
	return errors.Join(l.removeSnapshots(func(int64) bool { return true }), l.removeNames([]string{checkpoint.LeaderEpochFile}))
}

// removeSegments deletes the last segments of the log, durably: a power cut must
// not bring them back behind what is written now.
func (l *Log) removeSegments(dropped []*segment) error {
	if len(dropped) == 0 {
		return nil
	}
	for _, s := range slices.Backward(dropped) { // the last first: a crash leaves no gap
		if err := l.removeSegment(s); err != nil {
			return err
		}
	}
	return l.fs.SyncDir(l.dir)
}

// removeSegment deletes the files of a segment at once. Its log stays open until release,
// and for answers that are being sent.
func (l *Log) removeSegment(s *segment) error {
	for _, kind := range segmentSuffixes {
		if err := l.fs.Remove(segmentFile(l.dir, s.base, kind)); err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// release lets go of removed segments when the log has them no longer. If a truncation fails before, Close does that.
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

func (l *Log) removeSnapshots(which func(offset int64) bool) error {
	offsets, err := snapshots(l.fs, l.dir)
	if err != nil {
		return err
	}
	for _, offset := range offsets {
		if !which(offset) {
			continue
		}
		if err := l.fs.Remove(segmentFile(l.dir, offset, snapshotSuffix)); err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
	}
	return nil
}
