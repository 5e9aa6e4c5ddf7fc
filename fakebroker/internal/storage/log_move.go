package storage

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/throttle"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// A log moves to another log dir in these steps. Reads continue throughout; appends wait during the last three.
//
//	step                                                 after a crash
//	copy    batches, repeatedly, until little is left    the next startup restarts the copy
//	copy    the rest, and all other files                the same
//	rename  NEW/topic-N.uuid-future to NEW/topic-N       both copies are equal; the metadata decides which stays
//	rename  OLD/topic-N to OLD/topic-N.uuid-delete       the log is in the new log dir
//
// The *Log stays the same. Only its directory and its segments are replaced.

// smallRest is the number of uncopied bytes below which a move blocks appends and copies the rest.
const smallRest = 256 << 10

// errMoveStopped means that a move was cancelled, and the log stays in its log dir.
var errMoveStopped = errors.New("storage: the move was stopped")

// mover copies a log to another log dir. Except for the atomic fields, it belongs to one goroutine.
type mover struct {
	log    *Log
	to     *logDir
	dir    string // the -future directory; empty once it must not be removed
	unique wire.UUID
	ctx    context.Context
	stop   context.CancelFunc
	done   chan struct{} // closed when the move has ended

	throttle *throttle.Moves    // nil during the final copy, which blocks appends
	copied   map[*segment]int64 // bytes copied of each segment
	buf      []byte
	bytes    atomic.Int64 // bytes copied of all segments
	next     atomic.Int64 // everything below this offset is copied
}

// run copies until the log has moved. It returns the old directory, which the caller removes.
func (c *mover) run(open LogOptions, now time.Time) (old string, err error) {
	c.log.ensureOpen()
	c.buf = make([]byte, 1<<20)
	for {
		missing, err := c.copyLogs()
		if err != nil {
			return "", err
		}
		if missing <= smallRest {
			break
		}
	}
	c.throttle = nil
	err = c.log.withAllLocks(func() error {
		old, err = c.take(open, now)
		return err
	})
	return old, err
}

// copyLogs copies the missing batches. It returns how many bytes were appended meanwhile.
func (c *mover) copyLogs() (missing int64, err error) {
	segments := c.log.view().segments
	for _, s := range segments {
		if err := c.copyLog(s); err != nil {
			return 0, err
		}
	}
	if ended := c.log.usable(); ended != nil {
		return 0, ended
	}
	for _, s := range c.log.view().segments {
		missing += s.size.Load() - c.copied[s]
	}
	return missing, nil
}

// copyLog copies and syncs the part of a segment that is not copied yet.
func (c *mover) copyLog(s *segment) error {
	have, known := c.copied[s]
	size := s.size.Load()
	if (known && have == size) || !s.log.acquire() { // it may have been deleted
		return nil
	}
	defer s.log.release()
	flag := vfs.Create
	if !known {
		flag |= vfs.Truncated // overwrite the copy of a segment that compaction has replaced
	}
	f, err := c.log.fs.Open(segmentFile(c.dir, s.base, logSuffix), flag)
	if err != nil {
		return c.failed(err)
	}
	for have < size && err == nil {
		part := c.buf[:min(int64(len(c.buf)), size-have)]
		if c.ctx.Err() != nil {
			return errors.Join(errMoveStopped, f.Close())
		}
		if err := vfs.ReadFull(s.log.file, part, have); err != nil {
			return errors.Join(c.log.readFailed("move", err), f.Close())
		}
		_, err = f.Append(part)
		have += int64(len(part))
		c.bytes.Add(int64(len(part)))
		if c.throttle != nil {
			c.throttle.Spend(c.ctx, len(part))
		}
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return c.failed(err)
	}
	c.copied[s] = have
	c.next.Store(max(c.next.Load(), s.base))
	return nil
}

// failed wraps an error of the destination disk, which must not take the log offline.
func (c *mover) failed(err error) error {
	return storageError("move of "+c.log.partition.String()+" to "+c.to.path, err)
}

// take copies the rest and switches the log to the new directory. The caller holds all locks of the log.
func (c *mover) take(open LogOptions, now time.Time) (old string, err error) {
	l := c.log
	if c.ctx.Err() != nil {
		return "", errMoveStopped
	}
	if err := l.syncAll(now); err != nil {
		return "", err
	}
	if err := c.copyRest(); err != nil {
		return "", err
	}
	final := vfs.Join(c.to.path, l.partition.String())
	if err := errors.Join(l.fs.SyncDir(c.dir), l.fs.Rename(c.dir, final), l.fs.SyncDir(c.to.path)); err != nil {
		return "", c.failed(err)
	}
	c.dir = final
	open.Dir = final
	open.Clean = true
	open.RecoveryPoint = l.end
	open.LogStartOffset = l.start
	moved, err := OpenLog(open, now)
	if err != nil {
		return "", c.failed(err)
	}
	if moved.end != l.end {
		moved.releaseFiles()
		return "", c.failed(fmt.Errorf("the copy ends at offset %d, the log at %d", moved.end, l.end))
	}
	old, c.dir = vfs.Join(vfs.Dir(l.dir), retiredDirName(l.partition, c.unique, deleteDirSuffix)), ""
	if err := errors.Join(l.fs.Rename(l.dir, old), l.fs.SyncDir(vfs.Dir(l.dir))); err != nil {
		moved.releaseFiles()
		return "", l.fail("move", err)
	}
	l.adopt(moved, c.to)
	return old, nil
}

// copyRest makes the new directory equal to the old one, whose files are complete and do not change.
func (c *mover) copyRest() error {
	l := c.log
	for _, s := range l.segments {
		if err := c.copyLog(s); err != nil {
			return err
		}
	}
	infos, err := l.fs.List(l.dir)
	if err != nil {
		return l.fail("move", err)
	}
	var names []string
	for _, info := range infos {
		names = append(names, info.Name)
		if filepath.Ext(info.Name) == logSuffix {
			continue
		}
		b, err := vfs.ReadFile(l.fs, vfs.Join(l.dir, info.Name))
		if err != nil {
			return l.fail("move", err)
		}
		if err := c.write(info.Name, b); err != nil {
			return c.failed(err)
		}
	}
	there, err := l.fs.List(c.dir)
	for _, info := range there { // segments that retention or compaction has removed since
		if !slices.Contains(names, info.Name) {
			err = errors.Join(err, l.fs.Remove(vfs.Join(c.dir, info.Name)))
		}
	}
	if err != nil {
		return c.failed(err)
	}
	return nil
}

func (c *mover) write(name string, b []byte) error {
	f, err := c.log.fs.Open(vfs.Join(c.dir, name), vfs.Create|vfs.Truncated)
	if err != nil {
		return err
	}
	_, err = f.Append(b)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// adopt switches to the directory and segments of a copy. Reads in progress finish on the old segments. The caller
// holds all locks.
func (l *Log) adopt(moved *Log, to *logDir) {
	old := l.segments
	for _, s := range moved.segments {
		s.config = &l.config
	}
	l.mu.Lock()
	l.dir = moved.dir
	l.segments = moved.segments
	l.recoveryPoint = moved.end
	l.unsyncedSnapshots = nil
	l.mu.Unlock()
	l.space = &to.space
	release(old)
}
