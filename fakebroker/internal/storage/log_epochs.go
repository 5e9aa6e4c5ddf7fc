package storage

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// leader-epoch-checkpoint must contain a leader epoch before the log has a batch of that epoch, even after a kill.
// Apache Kafka relies on that. It recovers segments without an .index first, which are often the newest, and so finds
// the start of a missing epoch too late:
//
//	0.log 0.index    60.log 60.index    84.log          epochs in the file: 0, 2
//	epoch 0          epoch 2 | 4        epoch 4         found: epoch 4 begins at 84
//
// A follower would then truncate at the wrong offset, and records would be lost. A log with a single epoch and a single
// segment needs no file, because the epoch can only be found in the right place.

// AssignEpochStart records that a leader epoch begins at the log end. A new leader calls it before its first append.
func (l *Log) AssignEpochStart(epoch int32) error {
	return l.write(func() error {
		if s := l.unopened.Load(); s != nil {
			s.epoch = max(s.epoch, epoch)
			return nil
		}
		l.forgetCompactionFrom(l.end) // a leader fetches nothing more
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.epochs.Assign(epoch, l.end) {
			l.epochsFile.outdate()
		}
		return nil
	})
}

// assignEpochs records the leader epochs of batches that are about to be written. The caller holds writeLock.
func (l *Log) assignEpochs(v *validated) error {
	last := v.headers[len(v.headers)-1].PartitionLeaderEpoch // epochs rise
	if l.epochs.Latest() != last {
		l.mu.Lock()
		for i := range v.headers {
			if l.epochs.Assign(v.headers[i].PartitionLeaderEpoch, v.headers[i].BaseOffset) {
				l.epochsFile.outdate()
			}
		}
		l.mu.Unlock()
	}
	if l.epochsFile.optional.Load() && len(l.epochs.Entries) <= 1 {
		return nil
	}
	return l.saveEpochs()
}

// rollBackEpochs drops the epochs after the log end that assignEpochs recorded for a failed append. The caller holds
// writeLock.
func (l *Log) rollBackEpochs() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.epochs.TruncateEnd(l.end + 1) {
		l.epochsFile.outdate()
	}
}

// saveEpochs writes and syncs leader-epoch-checkpoint if it is out of date. On return, the file has every epoch that
// was known at the call.
func (l *Log) saveEpochs() error {
	if !l.epochsFile.outdated() {
		return nil
	}
	l.epochsFile.lock.acquire()
	defer l.epochsFile.lock.release()
	if !l.epochsFile.outdated() {
		return nil // another goroutine has written it meanwhile
	}
	l.epochsFile.optional.Store(false)
	l.mu.Lock()
	entries := l.epochs.Entries
	dir := l.dir
	state := l.epochsFile.changes.Load()
	l.mu.Unlock()
	err := vfs.WriteFileAtomic(l.fs, vfs.Join(dir, checkpoint.LeaderEpochFile), checkpoint.AppendEpochs(nil, entries), true)
	if err == nil {
		l.epochsFile.written.Store(state)
	}
	return err
}

// epochsFile tracks whether leader-epoch-checkpoint is up to date.
type epochsFile struct {
	lock     ioLock       // held while the file is written
	changes  atomic.Int64 // number of changes of the leader epochs, counted under Log.mu
	written  atomic.Int64 // number of those changes that the file has
	optional atomic.Bool  // the log began without the file and still has one segment
}

func (f *epochsFile) outdate()       { f.changes.Add(1) }
func (f *epochsFile) outdated() bool { return f.changes.Load() != f.written.Load() }
