package storage

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// load brings a log with segments to life. After an unclean stop everything
// from the recovery point on is in doubt, because it was never flushed:
//
//  1. scan it batch by batch; the first one that is not whole, fails its
//     checksum, or goes back in offsets ends the log: cut it off there and drop
//     all later segments;
//  2. rebuild the indexes of what is scanned on the way;
//  3. drop leader epochs at or behind the log end, and below the log start;
//  4. producer state: newest good snapshot at or below the log end, then
//     replay of what follows it.
//
// All of it depends only on what the files hold, and leaves them so that doing
// it again changes nothing (invariant P9).
func (l *Log) load(opts LogOptions, snapshots []int64, now time.Time) (err error) {
	if err := l.loadEpochs(); err != nil {
		return err
	}
	lost := len(l.epochs.Entries) == 0 && (opts.Clean || opts.RecoveryPoint > 0)
	if !opts.Clean {
		if snapshots, err = l.recover(opts.RecoveryPoint, opts.Compacted, snapshots); err != nil {
			return err
		}
	}
	end, err := l.active().nextOffset()
	if errors.Is(err, errBadBatch) || err == nil && end < opts.RecoveryPoint {
		// Marked as clean, and yet broken, or shorter than what was flushed:
		// do not trust any of it.
		l.lowered.Store(opts.RecoveryPoint > 0)
		opts.Clean, opts.RecoveryPoint = false, 0
		if snapshots, err = l.recover(0, opts.Compacted, snapshots); err == nil {
			end, err = l.active().nextOffset()
		}
	}
	if err != nil {
		return err
	}
	l.end, l.removed = end, l.removedInFile.upTo(end)
	l.start = max(opts.LogStartOffset, l.segments[0].base)
	if l.start > l.end && opts.Clean && opts.RecoveryPoint == l.end {
		// The log ends where it ended when it was closed: the checkpoint is
		// wrong, not the log.
		l.logger.Warn("log start offset is behind the log end and not believed", "partition", l.partition.String(), "start", l.start, "end", l.end)
		l.start = l.segments[0].base
	}
	if l.start > l.end {
		// The records from the log start on were lost: nothing that is left
		// may be seen again.
		return l.restartAt(l.start, now)
	}
	l.highWatermark = l.start
	l.recoveryPoint = min(opts.RecoveryPoint, l.end)
	if opts.Clean {
		l.recoveryPoint = l.end
	}
	if l.epochs.TruncateEnd(l.end) {
		l.epochsFile.outdate()
	}
	if lost || len(l.epochs.Entries) == 0 && l.start < l.end {
		if err := l.rebuildEpochs(); err != nil {
			return err
		}
	}
	if l.epochs.TruncateStart(l.start) {
		l.epochsFile.outdate()
	}
	return l.loadProducers(snapshots, now)
}

func (l *Log) loadEpochs() error {
	b, err := vfs.ReadFile(l.fs, vfs.Join(l.dir, checkpoint.LeaderEpochFile))
	if errors.Is(err, vfs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	entries, err := checkpoint.ParseEpochs(b)
	if err != nil {
		l.logger.Warn("leader epochs are unreadable, the batches have them too", "partition", l.partition.String(), "err", err)
		l.epochsFile.outdate()
		return nil
	}
	l.epochs.Entries = entries
	return nil
}

// rebuildEpochs finds the leader epochs in the headers of all batches, when the
// file that should have them does not: without them a consumer that asks
// whether its last record is still there is told that nobody knows.
func (l *Log) rebuildEpochs() error {
	l.epochs = checkpoint.EpochCache{}
	l.epochsFile.outdate()
	for _, s := range l.segments {
		c := newCursor(s.log.file, 0, s.size.Load())
		var h record.BatchHeader
		err := c.peek(&h)
		for ; err == nil; err = c.peek(&h) {
			if l.epochs.Latest() < h.PartitionLeaderEpoch {
				l.epochs.Assign(h.PartitionLeaderEpoch, h.BaseOffset)
			}
			c.skip(&h)
		}
		c.release()
		if err != io.EOF && !errors.Is(err, errBadBatch) {
			return err
		}
	}
	return nil
}

// recover scans what reaches the recovery point. Producer snapshots taken after
// it go: what they say was not flushed either, and the replay that stands in
// for them also brings back the transaction indexes. The others are returned.
func (l *Log) recover(recoveryPoint int64, compacted bool, snapshots []int64) ([]int64, error) {
	first := l.find(recoveryPoint)
	if first > 0 && l.segments[first].base == recoveryPoint {
		if err := l.segments[first-1].completeIndex(recoveryPoint); err != nil {
			return nil, err
		}
		if l.config.Load().Preallocate {
			l.segments[first-1].late.Store(true) // the last run may not have lived to sync the end of the file
		}
	}
	var x *segmentIndex
	known, pos := l.segments[first].base, int64(0)
	settled := l.segments[first].endsAt(recoveryPoint)
	if len(l.epochs.Entries) > 0 && !settled { // else only the batches know the epochs
		x, pos = l.segments[first].flushedIndex(recoveryPoint)
	}
	if x != nil || settled {
		known = recoveryPoint
	}
	for n := len(snapshots); n > 0 && snapshots[n-1] > known; n = len(snapshots) {
		if err := l.removeNames([]string{offsetName(snapshots[n-1]) + snapshotSuffix}); err != nil {
			return nil, err
		}
		snapshots = snapshots[:n-1]
	}
	for _, offset := range snapshots { // who wrote them may not have lived to sync them
		l.unsyncedSnapshots = append(l.unsyncedSnapshots, segmentFile(l.dir, offset, snapshotSuffix))
	}
	for i := first; i < len(l.segments); i++ {
		if i == first && settled {
			continue
		}
		if i > first && !compacted && !l.config.Load().CleanupCompact {
			// A power cut can take whole batches from the end of one file, and nothing from the next.
			if end, err := l.segments[i-1].nextOffset(); err != nil {
				return nil, err
			} else if end != l.segments[i].base {
				return snapshots, l.dropFrom(i, 0)
			}
		}
		next := noOffset
		if i+1 < len(l.segments) {
			next = l.segments[i+1].base
		}
		cut, err := l.recoverSegment(l.segments[i], next, x, pos)
		if err != nil {
			return nil, err
		}
		if x, pos = nil, 0; cut > 0 {
			return snapshots, l.dropFrom(i+1, cut)
		}
	}
	return snapshots, nil
}

// dropFrom ends the log in front of segment i, when so many bytes were cut off the one before.
func (l *Log) dropFrom(i int, cut int64) error {
	l.logger.Warn("log was cut", "partition", l.partition.String(), "segment", l.segments[i-1].base, "bytes", cut, "later segments", len(l.segments)-i)
	if err := l.removeSegments(l.segments[i:]); err != nil {
		return err
	}
	release(l.segments[i:])
	l.segments = l.segments[:i:i]
	return nil
}

// recoverSegment finds the longest valid prefix of a segment, cuts the file
// there and rebuilds the indexes; returns the number of bytes cut, which were
// not just preallocated. next is where the next segment begins. The entries
// of the transaction index come back with the producer state. If the index of
// what lies before pos is known, it begins there.
func (l *Log) recoverSegment(s *segment, next int64, x *segmentIndex, pos int64) (int64, error) {
	if x == nil {
		x = newSegmentIndex(s.place)
	}
	size := s.size.Load()
	r := batchReader{f: s.log.file, pos: pos, end: size, check: true}
	interval := l.config.Load().IndexIntervalBytes
	s.sinceIndex = 0
	floor, preallocated := s.base, false
	for {
		pos := r.pos
		h, batch, err := r.next()
		if err == io.EOF {
			break
		}
		if err == nil && h.Control() && h.HasProducer() && h.Count > 0 {
			if _, e := readMarker(batch); e != nil {
				err = fmt.Errorf("%w at position %d: %w", errBadBatch, pos, e) // sound, and yet no marker
			}
		}
		if err == nil && (h.BaseOffset < floor || !fitsRelative(s.base, h.LastOffset())) {
			err = fmt.Errorf("%w at position %d: offsets %d to %d where %d or more is expected", errBadBatch, pos, h.BaseOffset, h.LastOffset(), floor)
		}
		if errors.Is(err, errBadBatch) {
			r.pos = pos
			if preallocated = (next == noOffset || next == floor) && s.unwritten(pos); !preallocated {
				l.logger.Warn("first bad byte", "partition", l.partition.String(), "segment", s.base, "err", err)
			}
			break
		}
		if err != nil {
			return 0, err
		}
		s.note(x, &h, pos, interval)
		if l.epochs.Recover(&h) {
			l.epochsFile.outdate()
		}
		floor = h.NextOffset()
	}
	x.complete()
	s.idx.Store(x)
	s.late.Store(true) // the next flush writes the indexes, also when it finds the batches flushed
	if r.pos == size {
		return 0, nil
	}
	if err := s.cut(r.pos); err != nil || preallocated {
		return 0, err
	}
	return size - r.pos, nil
}

// loadProducers brings the producer state to the log end.
func (l *Log) loadProducers(snapshots []int64, now time.Time) error {
	if err := l.reloadProducers(l.end, snapshots, now); err != nil {
		return err
	}
	return l.postpone("snapshot", l.takeSnapshot())
}

// reloadProducers rebuilds the producer state at the log end from the newest
// good snapshot, dropping those behind the log end and those that no segment
// begins with (except the newest), and replays what follows.
func (l *Log) reloadProducers(end int64, offsets []int64, now time.Time) (err error) {
	from := l.segments[0].base // also what lies below the log start offset tells of producers
	l.resetProducers(from, now, nil)
	for _, offset := range slices.Backward(offsets) {
		if offset > end || offset < from { // what came between is gone: a transaction would look open for ever
			err = l.removeNames([]string{offsetName(offset) + snapshotSuffix})
		} else {
			var ok bool
			if ok, err = l.restoreSnapshot(offset, now); ok {
				from = max(from, offset)
				break
			}
		}
		if err != nil {
			return err
		}
	}
	l.producers.logStart(l.start)
	l.producers.mapEnd = from // not the log start offset: a snapshot on the way says what was before its offset
	if err := l.closeCompacted(from); err != nil {
		return err
	}
	if err := l.removeStraySnapshots(offsets, end); err != nil {
		return err
	}
	return l.replay(from, end)
}

func (l *Log) resetProducers(offset int64, now time.Time, entries []ProducerSnapshotEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.lastSnap = offset
	l.producers.reset(offset)
	if entries != nil {
		l.producers.restore(entries, offset, millis(now), l.expirationMs)
	}
}

// restoreSnapshot loads one snapshot; a corrupt one is removed.
func (l *Log) restoreSnapshot(offset int64, now time.Time) (bool, error) {
	entries, err := readSnapshot(l.fs, l.dir, offset)
	if err != nil && !errors.Is(err, ErrCorruptSnapshot) {
		return false, err
	}
	if err != nil {
		l.logger.Warn("producer snapshot is unusable", "partition", l.partition.String(), "offset", offset, "err", err)
		return false, l.removeNames([]string{offsetName(offset) + snapshotSuffix})
	}
	l.resetProducers(offset, now, entries)
	return true, nil
}

func readSnapshot(fs vfs.FS, dir string, offset int64) ([]ProducerSnapshotEntry, error) {
	b, err := vfs.ReadFile(fs, segmentFile(dir, offset, snapshotSuffix))
	if err != nil {
		return nil, err
	}
	return ParseProducerSnapshot(b)
}

// removeStraySnapshots keeps the snapshots at the beginning of a segment and
// the newest one.
func (l *Log) removeStraySnapshots(offsets []int64, end int64) error {
	bases := make(map[int64]bool, len(l.segments))
	for _, s := range l.segments {
		bases[s.base] = true
	}
	newest := l.producers.lastSnap
	for _, offset := range offsets {
		if offset <= end && offset != newest && !bases[offset] {
			if err := l.removeNames([]string{offsetName(offset) + snapshotSuffix}); err != nil {
				return err
			}
		}
	}
	return nil
}

// replay takes the batches of [from, end) into the producer state, leaving a
// snapshot at the beginning of each segment. Aborted transactions that a
// rebuilt index lacks are added to it.
func (l *Log) replay(from, end int64) error {
	for i := l.find(from); i < len(l.segments) && from < end; i++ {
		s := l.segments[i]
		x, err := s.index()
		if err != nil {
			return err
		}
		if s.base > from {
			l.producers.mapEnd = max(l.producers.mapEnd, s.base)
			if err := l.postpone("snapshot", l.takeSnapshot()); err != nil {
				return err
			}
		}
		var h record.BatchHeader
		pos, err := s.position(from, s.size.Load(), &h)
		if err == io.EOF {
			continue
		}
		if err != nil {
			return err
		}
		if err := l.replaySegment(s, x, pos); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.mapEnd = max(l.producers.mapEnd, end)
	l.producers.highWatermark(l.highWatermark) // transactions that ended below it are settled
	l.noteUnstable()
	return nil
}

func (l *Log) replaySegment(s *segment, x *segmentIndex, pos int64) error {
	r := batchReader{f: s.log.file, pos: pos, end: s.size.Load(), controlOnly: true}
	return replayBatches(&r, func(h *record.BatchHeader) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.producers.update(h)
	}, func(h *record.BatchHeader, m record.EndTxn) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.replayMarker(x, h, m)
	})
}

// replayBatches hands the batches that producers wrote to data, and end markers to marker.
func replayBatches(r *batchReader, data func(*record.BatchHeader), marker func(*record.BatchHeader, record.EndTxn)) error {
	for {
		h, batch, err := r.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if !h.HasProducer() {
			continue
		}
		if !h.Control() {
			data(&h)
			continue
		}
		m, err := readMarker(batch)
		if err != nil {
			if h.Count == 0 {
				continue // compaction took the marker and left the batch
			}
			return fmt.Errorf("%w: marker at offset %d: %w", errBadBatch, h.BaseOffset, err)
		}
		marker(&h, m)
	}
}

func (l *Log) replayMarker(x *segmentIndex, h *record.BatchHeader, m record.EndTxn) {
	done, ok := l.producers.updateMarker(h, m, h.MaxTimestamp)
	if !ok || !done.aborted {
		return
	}
	if _, _, txns := x.columns(); txns.len() > 0 && txns.last.LastOffset >= done.last {
		return // the index was not rebuilt
	}
	x.addTxn(TxnEntry{ProducerID: done.producer, FirstOffset: done.first, LastOffset: done.last, LastStableOffset: l.producers.stableAfter(done)})
}
