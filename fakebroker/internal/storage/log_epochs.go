package storage

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// leader-epoch-checkpoint has to know a leader epoch before the log has a batch of it, also after a kill. Apache Kafka relies on
// that: of an epoch that is missing it finds the beginning too late, because it does not recover segments in their order. First
// come those without an .index, which are often the newest:
//
//	0.log 0.index    60.log 60.index    84.log          epochs in the file: 0, 2
//	epoch 0          epoch 2 | 4        epoch 4         found: epoch 4 begins at 84
//
// A follower then cuts its log at the wrong place, and records are lost. A log that begins with its only epoch, in its only segment,
// needs no file: there is one place to find it.

// AssignEpochStart notes that a leader epoch begins at the log end: a leader
// calls it when it takes over, before its first append.
func (l *Log) AssignEpochStart(epoch int32) error {
	return l.write(func() error {
		if s := l.asleep.Load(); s != nil {
			s.epoch = max(s.epoch, epoch)
			return nil
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.epochs.Assign(epoch, l.end) {
			l.epochsFile.outdate()
		}
		return nil
	})
}

// announceEpochs notes the leader epochs of batches that are about to be
// written. The writing slot is held.
func (l *Log) announceEpochs(v *validated) error {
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
	if l.epochsFile.evident.Load() && len(l.epochs.Entries) <= 1 {
		return nil
	}
	return l.saveEpochs()
}

// withdrawEpochs takes back what announceEpochs has noted behind the log end,
// when nothing was written. The writing slot is held.
func (l *Log) withdrawEpochs() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.epochs.TruncateEnd(l.end + 1) {
		l.epochsFile.outdate()
	}
}

// saveEpochs writes leader-epoch-checkpoint, durably, if it is out of date.
// When it returns the file has what was known when it was called.
func (l *Log) saveEpochs() error {
	if !l.epochsFile.outdated() {
		return nil
	}
	l.epochsFile.slot <- struct{}{}
	defer func() { <-l.epochsFile.slot }()
	if !l.epochsFile.outdated() {
		return nil // another one has written it meanwhile
	}
	l.epochsFile.evident.Store(false)
	l.mu.Lock()
	entries, dir, state := l.epochs.Entries, l.dir, l.epochsFile.changes.Load()
	l.mu.Unlock()
	err := vfs.WriteFileAtomic(l.fs, vfs.Join(dir, checkpoint.LeaderEpochFile), checkpoint.AppendEpochs(nil, entries), true)
	if err == nil {
		l.epochsFile.written.Store(state)
	}
	return err
}

// epochsFile is what is known of leader-epoch-checkpoint.
type epochsFile struct {
	slot    chan struct{} // held while it is written
	changes atomic.Int64  // of the leader epochs, counted under Log.mu
	written atomic.Int64  // so many of them are in the file
	evident atomic.Bool   // the log began without a file, and has had one segment since
}

func (f *epochsFile) outdate()       { f.changes.Add(1) }
func (f *epochsFile) outdated() bool { return f.changes.Load() != f.written.Load() }
