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

// load opens a log that has segments. After an unclean shutdown, the data from the recovery point on was not flushed,
// so load recovers it:
//
//  1. Scan it batch by batch. Truncate the log at the first batch that is partial, fails its checksum or has
//     too low an offset, and drop all later segments.
//  2. Rebuild the indexes of the scanned part.
//  3. Drop the leader epochs that are at or after the log end, or below the log start.
//  4. Restore the newest valid producer snapshot at or below the log end, and replay the batches after it.
//
// Recovery depends only on the files, and a second run changes nothing (invariant P9).
func (l *Log) load(opts LogOptions, snapshots []int64, now time.Time) (err error) {
	if err := l.loadEpochs(); err != nil {
		return err
	}
	lost := len(l.epochs.Entries) == 0 && (opts.Clean || opts.RecoveryPoint > 0)
	if !opts.Clean {
		snapshots, err = l.recover(opts.RecoveryPoint, opts.Compacted, snapshots)
		if err != nil {
			return err
		}
	}
	end, err := l.active().nextOffset()
	if errors.Is(err, errBadBatch) || (err == nil && end < opts.RecoveryPoint) {
		// The log is damaged although it was marked clean, or is shorter than its recovery point. Recover all of it.
		l.lowered.Store(opts.RecoveryPoint > 0)
		opts.Clean, opts.RecoveryPoint = false, 0
		snapshots, err = l.recover(0, opts.Compacted, snapshots)
		if err == nil {
			end, err = l.active().nextOffset()
		}
	}
	if err != nil {
		return err
	}
	l.end, l.removed = end, l.removedInFile.within(l.segments[0].base, end)
	l.start = max(opts.LogStartOffset, l.segments[0].base)
	if l.start > l.end && opts.Clean && opts.RecoveryPoint == l.end {
		// The log ends where it ended at shutdown, so the checkpoint is wrong and the log is right.
		l.partitionLogger().Warn("log start offset is after the log end and not believed", "start", l.start, "end", l.end)
		l.start = l.segments[0].base
	}
	if l.start > l.end {
		// The records from the log start on were lost. The remaining ones were deleted, and must not reappear.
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
	if lost || (len(l.epochs.Entries) == 0 && l.start < l.end) {
		if err := l.rebuildEpochs(); err != nil {
			return err
		}
	}
	if l.epochs.TruncateStart(l.start) {
		l.epochsFile.outdate()
	}
	if err := l.reloadProducers(l.end, snapshots, now); err != nil {
		return err
	}
	return l.postpone("snapshot", l.takeSnapshot())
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
		l.partitionLogger().Warn("leader epochs are unreadable, the batches have them too", "err", err)
		l.epochsFile.outdate()
		return nil
	}
	l.epochs.Entries = entries
	return nil
}

// rebuildEpochs reads the leader epochs from all batch headers, when the checkpoint file lacks them. Without them,
// OffsetForLeaderEpoch could not help a consumer detect truncation.
func (l *Log) rebuildEpochs() error {
	l.epochs = checkpoint.EpochCache{}
	l.epochsFile.outdate()
	for _, s := range l.segments {
		c := s.cursorAt(0)
		err := c.each(func(h *record.BatchHeader) {
			if l.epochs.Latest() < h.PartitionLeaderEpoch {
				l.epochs.Assign(h.PartitionLeaderEpoch, h.BaseOffset)
			}
		})
		c.release()
		if err != nil && !errors.Is(err, errBadBatch) {
			return err
		}
	}
	return nil
}

// recover scans the log from the recovery point on, and returns the remaining producer snapshots. It deletes the
// snapshots after that point, which were not flushed either. The replay that replaces them also restores the
// transaction indexes.
func (l *Log) recover(recoveryPoint int64, compacted bool, snapshots []int64) ([]int64, error) {
	first := l.find(recoveryPoint)
	if first > 0 && l.segments[first].base == recoveryPoint {
		if err := l.segments[first-1].completeIndex(recoveryPoint); err != nil {
			return nil, err
		}
		if l.config.Load().Preallocate {
			l.segments[first-1].needsSync.Store(true) // the last run may have died before it synced the file's new length
		}
	}
	var x *segmentIndex
	known, pos := l.segments[first].base, int64(0)
	settled := l.segments[first].endsAt(recoveryPoint)
	if len(l.epochs.Entries) > 0 && !settled { // without the epoch checkpoint, all batches must be scanned for epochs
		x, pos = l.segments[first].flushedIndex(recoveryPoint)
	}
	if x != nil || settled {
		known = recoveryPoint
	}
	for n := len(snapshots); n > 0 && snapshots[n-1] > known; n = len(snapshots) {
		if err := l.removeSnapshot(snapshots[n-1]); err != nil {
			return nil, err
		}
		snapshots = snapshots[:n-1]
	}
	for _, offset := range snapshots { // the last run may have died before it synced them
		l.unsyncedSnapshots = append(l.unsyncedSnapshots, segmentFile(l.dir, offset, snapshotSuffix))
	}
	for i := first; i < len(l.segments); i++ {
		if i == first && settled {
			continue
		}
		if i > first && !compacted && !l.config.Load().CleanupCompact {
			// A power cut can lose whole batches at the end of one segment and leave the next segment intact.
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
		truncated, err := l.recoverSegment(l.segments[i], next, x, pos)
		if err != nil {
			return nil, err
		}
		x, pos = nil, 0
		if truncated > 0 {
			return snapshots, l.dropFrom(i+1, truncated)
		}
	}
	return snapshots, nil
}

// dropFrom deletes segment i and all later ones. truncated is the number of bytes removed from the segment before it,
// for the warning.
func (l *Log) dropFrom(i int, truncated int64) error {
	l.partitionLogger().Warn("log was truncated", "segment", l.segments[i-1].base, "bytes", truncated, "later segments", len(l.segments)-i)
	if err := l.removeSegments(l.segments[i:]); err != nil {
		return err
	}
	release(l.segments[i:])
	l.segments = l.segments[:i:i]
	return nil
}

// recoverSegment truncates a segment after its longest valid prefix and rebuilds its indexes. It returns the number of
// bytes removed, or 0 if they were only preallocated zeros. next is the base offset of the next segment. If x is not
// nil, it indexes the bytes before pos, and the scan begins there. The transaction index is restored later, with the
// producer state.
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
		isMarker := err == nil && h.Control() && h.HasProducer() && h.Count > 0
		if isMarker {
			if _, e := readMarker(batch); e != nil {
				err = fmt.Errorf("%w at position %d: %w", errBadBatch, pos, e) // the checksum is right, but this is no marker
			}
		}
		if err == nil && (h.BaseOffset < floor || !fitsRelative(s.base, h.LastOffset())) {
			err = fmt.Errorf("%w at position %d: offsets %d to %d where %d or more is expected", errBadBatch, pos, h.BaseOffset, h.LastOffset(), floor)
		}
		if errors.Is(err, errBadBatch) {
			r.pos = pos
			preallocated = (next == noOffset || next == floor) && s.unwritten(pos)
			if !preallocated {
				l.partitionLogger().Warn("first bad byte", "segment", s.base, "err", err)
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
	s.needsSync.Store(true) // the next flush must write the indexes, even if the batches are flushed
	if r.pos == size {
		return 0, nil
	}
	if err := s.truncateFile(r.pos); err != nil || preallocated {
		return 0, err
	}
	return size - r.pos, nil
}

// reloadProducers rebuilds the producer state at the log end. It restores the newest valid snapshot and replays the
// batches after it. It deletes snapshots after the log end, and older ones that are not at a segment's base offset.
func (l *Log) reloadProducers(end int64, offsets []int64, now time.Time) (err error) {
	from := l.segments[0].base // batches below the log start offset also hold producer state
	l.resetProducers(from, now, nil)
	for _, offset := range slices.Backward(offsets) {
		if offset > end || offset < from { // the batches in between are gone, so a transaction would look open for ever
			err = l.removeSnapshot(offset)
		} else {
			var ok bool
			ok, err = l.restoreSnapshot(offset, now)
			if ok {
				from = max(from, offset)
				break
			}
		}
		if err != nil {
			return err
		}
	}
	l.producers.logStart(l.start)
	l.producers.mapEnd = from // not the log start offset: a snapshot taken during replay must match its offset
	if err := l.closeCompacted(from); err != nil {
		return err
	}
	if err := l.removeStraySnapshots(offsets, end); err != nil {
		return err
	}
	return l.replay(from, end)
}

func (l *Log) resetProducers(offset int64, now time.Time, entries []checkpoint.ProducerSnapshotEntry) {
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
	if err != nil && !errors.Is(err, checkpoint.ErrCorruptSnapshot) {
		return false, err
	}
	if err != nil {
		l.partitionLogger().Warn("producer snapshot is unusable", "offset", offset, "err", err)
		return false, l.removeSnapshot(offset)
	}
	l.resetProducers(offset, now, entries)
	return true, nil
}

func readSnapshot(fs vfs.FS, dir string, offset int64) ([]checkpoint.ProducerSnapshotEntry, error) {
	b, err := vfs.ReadFile(fs, segmentFile(dir, offset, snapshotSuffix))
	if err != nil {
		return nil, err
	}
	return checkpoint.ParseProducerSnapshot(b)
}

// removeStraySnapshots keeps the snapshots at the beginning of a segment and
// the newest one.
func (l *Log) removeStraySnapshots(offsets []int64, end int64) error {
	newest := l.producers.lastSnap
	for _, offset := range offsets {
		if offset <= end && offset != newest && l.segments[l.find(offset)].base != offset {
			if err := l.removeSnapshot(offset); err != nil {
				return err
			}
		}
	}
	return nil
}

// replay applies the batches of [from, end) to the producer state, and takes a snapshot at the start of each segment.
// It adds the aborted transactions that a rebuilt index lacks.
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
	l.producers.highWatermark(l.highWatermark) // forget the transactions that ended below it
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
		done := l.producers.updateMarker(h, m)
		if !done.aborted {
			return
		}
		if _, _, txns := x.columns(); txns.len() > 0 && txns.last.LastOffset >= done.LastOffset {
			return // the index was not rebuilt
		}
		x.addTxn(done.TxnEntry)
	})
}

// replayBatches calls data for each data batch that has a producer id, and marker for each transaction marker.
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
				continue // compaction removed the marker and kept its empty batch
			}
			return fmt.Errorf("%w: marker at offset %d: %w", errBadBatch, h.BaseOffset, err)
		}
		marker(&h, m)
	}
}
