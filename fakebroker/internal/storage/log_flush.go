package storage

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Flush makes everything up to the present log end durable: batches, indexes,
// leader epochs, names. Appends go on meanwhile. After an error of the disk
// the log is given up: what a failed fsync leaves behind is unknown. Batches
// have their room already, so a full disk is no error: what else there is to
// write comes later.
func (l *Log) Flush(now time.Time) error {
	if l.asleep.Load() != nil {
		return l.usable()
	}
	l.flushing <- struct{}{}
	defer func() { <-l.flushing }()
	if err := l.flush(now, false); !vfs.IsFull(err) {
		return err
	}
	return nil
}

// flush flushes what is above the recovery point; only finished segments if so
// wanted. The flushing slot is held. If only the disk was too full, all batches
// are durable, and the recovery point stays where it is.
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
	if upTo <= p.recoveryPoint && !p.segments[first].late.Load() {
		return nil
	}
	var full error
	for i := first; i < len(p.segments); i++ {
		if onlyFinished && i == len(p.segments)-1 {
			break
		}
		if l.leaves(p.segments[i]) {
			continue
		}
		if x := p.segments[i].idx.Load(); x != nil && x.lacksTxns() {
			if _, err := l.provenTxns(&p, i); err != nil {
				return l.readFailed("flush", err)
			}
		}
		if err := unlessFull(p.segments[i].sync(), &full); err != nil {
			return l.failWrite("flush", 0, err)
		}
	}
	if err := unlessFull(l.syncSnapshots(), &full); err != nil {
		return l.failWrite("flush", 0, err)
	}
	if err := unlessFull(l.saveEpochs(), &full); err != nil {
		return l.failWrite("flush", 0, err)
	}
	if err := unlessFull(l.syncNames(p.dir), &full); err != nil {
		return l.failWrite("flush", 0, err)
	}
	l.unflushed.Add(-count)
	if full != nil {
		return l.failWrite("flush", 0, full)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recoveryPoint = max(l.recoveryPoint, min(upTo, l.end))
	return nil
}

// firstUnflushed returns the index of the first segment that a flush has to look at.
func (p *published) firstUnflushed() int {
	first := p.find(p.recoveryPoint)
	for first > 0 && p.segments[first-1].late.Load() {
		first--
	}
	return first
}

// unlessFull passes on every error but that of a full disk, which it notes.
func unlessFull(err error, full *error) error {
	if !vfs.IsFull(err) {
		return err
	}
	*full = err
	return nil
}

// syncNames makes the topic id and the names of all files durable; the first
// time the name of the folder too.
func (l *Log) syncNames(dir string) error {
	var full error
	if l.unsyncedID && !l.topicID.IsZero() {
		l.owesID.Store(false)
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

// putInOrder makes the files say all that the log knows, durably. All slots are held.
func (l *Log) putInOrder(now time.Time) error {
	var full error
	if err := unlessFull(l.prepareStop(now), &full); err != nil {
		return err
	}
	if err := l.flushAll(now); err != nil {
		return err
	}
	return full
}

// prepareStop finishes what is under way, and completes the indexes and the producer snapshot. All slots are held.
func (l *Log) prepareStop(now time.Time) error {
	var full error // then the batches are made durable, and the next start recovers the rest
	if err := unlessFull(l.finishSwap(), &full); err != nil {
		return err
	}
	for _, s := range l.segments {
		if x := s.idx.Load(); x != nil && x.damaged.Load() {
			if err := l.mendSegment(s); err != nil {
				return err
			}
		}
	}
	if x := l.active().idx.Load(); x != nil {
		x.complete()
	}
	if err := l.removeDoomed(now, true); err != nil {
		return l.fail("close", err)
	}
	if err := unlessFull(l.takeSnapshot(), &full); err != nil {
		return l.fail("close", err)
	}
	if len(l.epochs.Entries) == 0 {
		l.epochsFile.outdate()
	}
	if full == nil {
		return nil
	}
	return l.failWrite("close", 0, full)
}

// flushAll is flush, but the files of an empty active segment are made too.
func (l *Log) flushAll(now time.Time) error {
	if err := l.active().giveBack(); err != nil {
		return l.failWrite("close", 0, err)
	}
	if err := l.flush(now, false); err != nil {
		return err
	}
	if err := l.active().sync(); err != nil {
		return l.failWrite("close", 0, err)
	}
	if err := l.saveEpochs(); err != nil {
		return l.failWrite("close", 0, err)
	}
	if err := l.syncNames(l.dir); err != nil {
		return l.failWrite("close", 0, err)
	}
	return nil
}

// releaseFiles gives up the log's own references; answers that still hold a
// region of a file keep it open.
func (l *Log) releaseFiles() {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	if l.released {
		return
	}
	l.released = true
	for _, s := range l.segments {
		s.log.release()
	}
	if l.nameless != nil {
		l.nameless.by.log.release()
	}
}
