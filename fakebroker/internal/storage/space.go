package storage

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A full disk rejects writes and damages nothing. The next write may succeed. What happens depends on the write:
//
//	batch, or its leader epoch    truncated again; the client gets KAFKA_STORAGE_ERROR and retries
//	index, topic id, checkpoint   stays in memory; the recovery point does not advance, so recovery rebuilds it
//	producer snapshot             skipped; the next startup replays more of the log
//	rename of a deleted file      the file is removed at once
//	full truncation               the log stays as it is, and the follower retries
//
// The memory limit (memory.go) and too many open files are treated the same way. Any other disk error, and every failed
// Sync, takes the log dir offline: see Log.fail.

// space logs once when a log dir is full, and once when it has free space again. It is safe for concurrent use.
type space struct {
	logger *slog.Logger
	full   atomic.Bool

	mu     sync.Mutex // guards what follows
	logged bool       // the full disk was logged
	limit  wait.Every // limits the lines about a disk that fills again and again
	ofDisk bool       // the disk is full, as opposed to memory or the limit of open files
}

// fullLogInterval limits the messages about a disk that alternates between full and not full.
const fullLogInterval = time.Minute

// refused records a write that failed for lack of space. bytes is 0 where the size does not matter.
func (s *space) refused(dir, what string, bytes int, err error) {
	now := time.Now()
	s.mu.Lock()
	s.full.Store(true)
	silent := s.logged || !s.limit.Due(now, fullLogInterval)
	if !silent {
		s.logged, s.ofDisk = true, vfs.Lack(err) == ""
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

// isExhausted reports whether err is a lack of space or of file descriptors. Such an error leaves the disk intact.
func isExhausted(err error) bool {
	return vfs.IsFull(err) || vfs.IsOutOfFiles(err)
}

// wrote records that an append found free space.
func (s *space) wrote(dir string) {
	if !s.full.Load() {
		return
	}
	s.mu.Lock()
	s.full.Store(false)
	logged, ofDisk := s.logged, s.ofDisk
	s.logged = false
	s.mu.Unlock()
	if logged && ofDisk {
		s.logger.Info("the disk has room again, writes go on", "dir", dir)
	} else if logged {
		s.logger.Info("there is room again, writes go on", "dir", dir)
	}
}

// failWrite classifies a write error. On a full disk only this write fails. Any other error takes the log offline. It
// returns nil for nil.
func (l *Log) failWrite(op string, err error) error { return l.failAppend(op, 0, err) }

// failAppend is failWrite for a step of an append, whose size is logged.
func (l *Log) failAppend(op string, bytes int, err error) error {
	if err == nil {
		return nil
	}
	if !isExhausted(err) {
		return l.fail(op, err)
	}
	l.space.refused(l.LogDir(), op+" of "+l.partition.String(), bytes, err)
	return storageError("there is no room for the "+op+" of "+l.partition.String(), err)
}

// postpone is failWrite for files that can be derived from the log. It ignores a full disk, because they are written
// later.
func (l *Log) postpone(op string, err error) error {
	err = l.failWrite(op, err)
	if vfs.IsFull(err) {
		return nil
	}
	return err
}

// failWrite is Log.failWrite for the files of the log dir itself.
func (m *Manager) failWrite(d *logDir, op string, err error) {
	if !isExhausted(err) {
		m.fail(d.path, err)
		return
	}
	d.space.refused(d.path, op, 0, err)
}
