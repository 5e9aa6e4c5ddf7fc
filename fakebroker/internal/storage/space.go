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
// The limit of a broker in memory (memory.go) and too many open files are treated alike. Any other error of the disk,
// and every failed Sync, ends the log dir: see Log.fail.

// space tells about the room in a log dir: once when there is none, and once when there is some again. All methods may be
// called from any goroutine.
type space struct {
	logger *slog.Logger
	full   atomic.Bool

	mu     sync.Mutex // guards what follows
	told   bool       // that it is full
	toldAt time.Time
	ofDisk bool // not of memory, or of open files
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
		s.told, s.toldAt, s.ofDisk = true, now, vfs.Lack(err) == ""
	}
	s.mu.Unlock()
	if !silent {
		s.logger.Error(refusal(err), "dir", dir, "write", what, "bytes", bytes, "err", err)
	}
}

func refusal(err error) string {
	switch {
	case vfs.IsMemoryFull(err):
		return "memory is full: writes are refused until there is room, reads go on"
	case vfs.IsOutOfFiles(err):
		return "requests are refused for now: " + vfs.Lack(err)
	}
	return "the disk is full: writes are refused until there is room, reads go on; free some space or delete topics"
}

// lacksRoom reports whether an error leaves the disk as good as it was.
func lacksRoom(err error) bool {
	return vfs.IsFull(err) || vfs.IsOutOfFiles(err)
}

// wrote notes that a batch had room.
func (s *space) wrote(dir string) {
	if !s.full.Load() {
		return
	}
	s.mu.Lock()
	s.full.Store(false)
	told, ofDisk := s.told, s.ofDisk
	s.told = false
	s.mu.Unlock()
	if told && ofDisk {
		s.logger.Info("the disk has room again, writes go on", "dir", dir)
	} else if told {
		s.logger.Info("there is room again, writes go on", "dir", dir)
	}
}

// failWrite decides what a failed write means: on a full disk this one is refused, anything else ends the log.
func (l *Log) failWrite(op string, bytes int, err error) error {
	if !lacksRoom(err) {
		return l.fail(op, err)
	}
	l.space.refused(l.LogDir(), op+" of "+l.partition.String(), bytes, err)
	return &Error{Code: errcode.KafkaStorageError, Message: "there is no room for the " + op + " of " + l.partition.String(), Err: err}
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
	if !lacksRoom(err) {
		m.fail(d.path, err)
		return
	}
	d.space.refused(d.path, op, 0, err)
}
