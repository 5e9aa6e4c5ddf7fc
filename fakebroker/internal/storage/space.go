package storage

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A full disk refuses writes and breaks nothing. What has no room is refused, and the next write may do:
//
//	batch, its leader epoch    cut off again, KAFKA_STORAGE_ERROR to the client, which tries again
//	index, topic id,           stays in memory; the recovery point waits for it, so that a start after a crash
//	checkpoint                 scans what the files do not say yet
//	producer snapshot          left out: a start reads more of the log
//	name of a deleted file     the file is removed at once
//	a log that starts over     stays as it is, and its follower tries again
//
// Any other error of the disk, and every failed Sync, ends the log dir: see Log.fail.

// space tells about the room in a log dir: once when there is none, and once when there is some again. All methods may be
// called from any goroutine.
type space struct {
	logger *slog.Logger
	full   atomic.Bool

	mu     sync.Mutex // guards what follows
	told   bool       // that it is full
	toldAt time.Time
}

// tellFullEvery keeps a disk that is full and has room by turns from filling the log file, too.
const tellFullEvery = time.Minute

// refused notes a write of so many bytes that had no room; 0 for files whose size does not matter.
func (s *space) refused(dir, what string, bytes int, err error) {
	now := time.Now()
	s.mu.Lock()
	s.full.Store(true)
	silent := s.told || !s.toldAt.IsZero() && now.Sub(s.toldAt) < tellFullEvery
	if !silent {
		s.told, s.toldAt = true, now
	}
	s.mu.Unlock()
	if !silent {
		s.logger.Error("the disk is full: writes are refused until there is room, reads go on; free some space or delete topics",
			"dir", dir, "write", what, "bytes", bytes, "err", err)
	}
}

// wrote notes that a batch had room.
func (s *space) wrote(dir string) {
	if !s.full.Load() {
		return
	}
	s.mu.Lock()
	s.full.Store(false)
	told := s.told
	s.told = false
	s.mu.Unlock()
	if told {
		s.logger.Info("the disk has room again, writes go on", "dir", dir)
	}
}

// failWrite decides what a failed write means: on a full disk this one is refused, anything else ends the log.
func (l *Log) failWrite(op string, bytes int, err error) error {
	if !vfs.IsFull(err) {
		return l.fail(op, err)
	}
	l.space.refused(l.LogDir(), op+" of "+l.partition.String(), bytes, err)
	return &Error{Code: errcode.KafkaStorageError, Message: "the disk has no room for the " + op + " of " + l.partition.String(), Err: err}
}

// postpone is failWrite for files that only repeat what the log says: on a full disk they are written another time.
func (l *Log) postpone(op string, err error) error {
	if err == nil {
		return nil
	}
	if err = l.failWrite(op, 0, err); vfs.IsFull(err) {
		return nil
	}
	return err
}

// failWrite is the same for files of a log dir itself.
func (m *Manager) failWrite(d *logDir, op string, err error) {
	if !vfs.IsFull(err) {
		m.fail(d.path, err)
		return
	}
	d.space.refused(d.path, op, 0, err)
}
