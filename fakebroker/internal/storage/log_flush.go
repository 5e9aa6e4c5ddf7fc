package storage

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Flush makes everything up to the current log end durable: batches, indexes, leader epochs and directory entries.
// Appends continue meanwhile. A disk error takes the log offline, because the state after a failed fsync is unknown. A
// full disk is no error: the batches are written already, and the other files follow later.
func (l *Log) Flush(now time.Time) error {
	if l.unopened.Load() != nil {
		return l.usable()
	}
	l.flushLock.acquire()
	defer l.flushLock.release()
	if err := l.flush(now, false); !vfs.IsFull(err) {
		return err
	}
	return nil
}

// flush flushes the segments above the recovery point. With onlyFinished it skips the active one. If the disk is full,
// the batches still become durable, but the recovery point does not move. The caller holds flushLock.
func (l *Log) flush(now time.Time, onlyFinished bool) error {
	p := l.view()
	if p.ended != nil {
		return p.ended
	}
	upTo, count := p.end, l.unflushed.Load()
	if onlyFinished {
		upTo, count = p.active().base, 0
	}
	first := p.firstUnflushed()
	if upTo <= p.recoveryPoint && !p.segments[first].needsSync.Load() {
		return nil
	}
	var full error
	for i := first; i < len(p.segments); i++ {
		if onlyFinished && i == len(p.segments)-1 {
			break
		}
		if l.isBeingReplaced(p.segments[i]) {
			continue
		}
		if x := p.segments[i].idx.Load(); x != nil && x.lacksTxns() {
			if _, err := l.verifiedTxns(&p, i); err != nil {
				return l.readFailed("flush", err)
			}
		}
		if err := unlessFull(p.segments[i].sync(), &full); err != nil {
			return l.failWrite("flush", err)
		}
	}
	err := unlessFull(l.syncSnapshots(), &full)
	if err == nil {
		err = unlessFull(l.saveEpochs(), &full)
	}
	if err == nil {
		err = unlessFull(l.syncNames(p.dir), &full)
	}
	if err != nil {
		return l.failWrite("flush", err)
	}
	l.unflushed.Add(-count)
	if full != nil {
		return l.failWrite("flush", full)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recoveryPoint = max(l.recoveryPoint, min(upTo, l.end))
	return nil
}

// firstUnflushed returns the index of the first segment that needs a flush.
func (p *published) firstUnflushed() int {
	first := p.find(p.recoveryPoint)
	for first > 0 && p.segments[first-1].needsSync.Load() {
		first--
	}
	return first
}

// unlessFull stores a disk-full error in *full and returns nil. It returns any other error.
func unlessFull(err error, full *error) error {
	if !vfs.IsFull(err) {
		return err
	}
	*full = err
	return nil
}

// syncNames makes partition.metadata and the log's directory entries durable. The first call also syncs the parent
// directory.
func (l *Log) syncNames(dir string) error {
	var full error
	if l.unsyncedID && !l.topicID.IsZero() {
		l.topicIDPending.Store(false)
		name := vfs.Join(dir, checkpoint.PartitionMetadataFile)
		err := vfs.WriteFileAtomic(l.fs, name, checkpoint.AppendPartitionMetadata(nil, l.topicID), true)
		if err := unlessFull(err, &full); err != nil {
			return err
		}
	}
	if l.unsyncedID || l.topicID.IsZero() {
		if err := l.fs.SyncDir(vfs.Dir(dir)); err != nil {
			return err
		}
	}
	l.unsyncedID = full != nil
	if err := l.fs.SyncDir(dir); err != nil {
		return err
	}
	return full
}

// syncAll writes the log's whole state to its files and syncs them. The caller holds all locks.
func (l *Log) syncAll(now time.Time) error {
	var full error
	if err := unlessFull(l.prepareStop(now), &full); err != nil {
		return err
	}
	if err := l.active().releaseUnused(); err != nil {
		return l.failWrite("close", err)
	}
	if err := l.flush(now, false); err != nil {
		return err
	}

	err := l.active().sync() // flush skips the files of an empty active segment
	if err == nil {
		err = l.saveEpochs()
	}
	if err == nil {
		err = l.syncNames(l.dir)
	}
	if err != nil {
		return l.failWrite("close", err)
	}
	return full
}

// prepareStop finishes pending swaps and deletions, and completes the indexes and the producer snapshot. The caller
// holds all locks.
func (l *Log) prepareStop(now time.Time) error {
	var full error // on a full disk the batches are still synced, and the next startup recovers the rest
	if err := unlessFull(l.finishSwap(), &full); err != nil {
		return err
	}
	for _, s := range l.segments {
		if x := s.idx.Load(); x != nil && x.damaged.Load() {
			if err := l.repairSegment(s); err != nil {
				return err
			}
		}
	}
	if x := l.active().idx.Load(); x != nil {
		x.complete()
	}
	if err := l.removeDeleted(now, true); err != nil {
		return l.fail("close", err)
	}
	if err := unlessFull(l.takeSnapshot(), &full); err != nil {
		return l.fail("close", err)
	}
	if len(l.epochs.Entries) == 0 {
		l.epochsFile.outdate()
	}
	return l.failWrite("close", full)
}

// releaseFiles drops the log's references to its files. A fetch response that holds a region of a file keeps that file
// open.
func (l *Log) releaseFiles() {
	l.writeLock.acquire()
	defer l.writeLock.release()
	if l.released {
		return
	}
	l.released = true
	release(l.segments)
	if l.pendingSwap != nil {
		l.pendingSwap.by.log.release()
	}
}
