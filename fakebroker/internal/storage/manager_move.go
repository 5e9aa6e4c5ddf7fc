package storage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Move starts to move a log to another log dir, for AlterReplicaLogDirs; log_move.go has the steps. It does not wait
// for the copy. A second call changes the destination, or cancels the move if it names the log's current log dir.
// ManagerOptions.OnMove reports the completion. The next startup restarts a move that a shutdown or crash interrupted.
func (m *Manager) Move(p TopicPartition, path string, now time.Time) error {
	to := m.dir(path)
	if to == nil {
		return refuse(errcode.LogDirNotFound, "%s is no log dir of this broker", path)
	}
	unique := m.opts.NewUUID()
	futureDir := fmt.Sprintf("%s.%x%s", p, unique[:], futureDirSuffix)
	if len(futureDir) > maxDirName {
		return refuse(errcode.InvalidTopicException, "the name of topic %s is too long to move it", p.Topic)
	}
	for _, d := range m.Dirs() { // as in Apache Kafka: an offline log dir might hold another copy
		if d.Err != nil {
			return refuse(errcode.KafkaStorageError, "nothing can be moved while log dir %s has failed", d.Path)
		}
	}
	l, ok := m.Log(p)
	if !ok {
		return refuse(errcode.ReplicaNotAvailable, "there is no log of %s", p)
	}
	if m.stopMove(p, to) {
		return nil
	}
	if l.LogDir() == path {
		return nil
	}
	if m.cordoned(to) {
		return refuse(errcode.InvalidReplicaAssignment, "log dir %s takes no new logs: see cordoned.log.dirs", path)
	}
	return m.startMove(&mover{log: l, to: to, throttle: &m.moveThrottle, dir: vfs.Join(path, futureDir),
		unique: unique, done: make(chan struct{}), copied: make(map[*segment]int64)}, now)
}

// stopMove cancels the move of a log, unless its destination is unlessTo. It reports whether a move continues.
func (m *Manager) stopMove(p TopicPartition, unlessTo *logDir) (moving bool) {
	m.mu.Lock()
	c := m.movers[p]
	m.mu.Unlock()
	if c == nil || c.to == unlessTo {
		return c != nil
	}
	c.stop()
	<-c.done
	return false
}

func (m *Manager) startMove(c *mover, now time.Time) error {
	if err := errors.Join(m.opts.FS.MkdirAll(c.dir), m.opts.FS.SyncDir(c.to.path)); err != nil {
		m.failWrite(c.to, "move of "+c.log.partition.String(), err)
		return c.failed(err)
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	m.mu.Lock()
	if m.closed || m.movers[c.log.partition] != nil {
		m.mu.Unlock()
		c.stop()
		return errors.Join(refuse(errcode.KafkaStorageError, "%s is being moved already, or the broker stops", c.log.partition), m.opts.FS.RemoveAll(c.dir))
	}
	m.movers[c.log.partition] = c
	m.moves.Add(1)
	m.mu.Unlock()
	go m.move(c, now) // ends when the log has moved, or by Close
	return nil
}

// move runs one move. Each log dir receives one log at a time.
func (m *Manager) move(c *mover, now time.Time) {
	defer m.moves.Done()
	defer close(c.done)
	defer c.stop()
	c.to.receiving.acquire()
	defer c.to.receiving.release()
	from, p := m.dir(c.log.LogDir()), c.log.partition
	old, err := c.run(m.logOptions(c.to, "", p, c.log.TopicID(), c.log.Config()), now)
	m.mu.Lock()
	delete(m.movers, p)
	if err == nil {
		from.count--
		c.to.count++
		from.pendingDeletes = append(from.pendingDeletes, deletedDir{due: addMillis(millis(now), c.log.Config().FileDeleteDelayMs), path: old})
		m.reorder()
	}
	stopping := m.closed
	m.mu.Unlock()
	if err == nil {
		_ = SyncLogStarts(c.log) // the new log dir's checkpoint lacks the log; an error takes that dir offline
		m.opts.Logger.Info("log has moved", "partition", p.String(), "from", from.path, "to", c.to.path)
		if m.opts.OnMove != nil {
			m.opts.OnMove(p)
		}
		return
	}
	if stopping {
		return // the -future directory makes the next startup resume the move
	}
	if !errors.Is(err, errMoveStopped) && c.log.usable() == nil {
		m.opts.Logger.Error("log was not moved", "partition", p.String(), "to", c.to.path, "err", err)
	}
	if c.dir == "" {
		return
	}
	if err := m.opts.FS.RemoveAll(c.dir); err != nil {
		m.failWrite(c.to, "move of "+p.String(), err)
	}
}

// movingTo returns the logs that are moving to a log dir.
func (m *Manager) movingTo(d *logDir) (all []LogInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.inOrder() {
		if c := m.movers[l.partition]; c != nil && c.to == d {
			all = append(all, LogInfo{Partition: l.partition, Size: c.bytes.Load(), OffsetLag: max(l.LogEndOffset()-c.next.Load(), 0), Future: true})
		}
	}
	return all
}

// stopMoves cancels all moves. The next startup restarts them.
func (m *Manager) stopMoves() {
	m.mu.Lock()
	for _, c := range m.movers {
		c.stop()
	}
	m.mu.Unlock()
	m.moves.Wait()
}

// interrupted is a move that the last run has not finished.
type interrupted struct {
	partition TopicPartition
	to        *logDir
	futureDir string
}

// resumeMoves restarts the moves that the last run did not finish. It does nothing while a log dir is offline, because
// the source log may be there.
func (m *Manager) resumeMoves(all []interrupted, now time.Time) {
	for _, d := range m.dirs {
		if m.dirFailed(d) != nil {
			return
		}
	}
	for _, x := range all {
		if err := m.opts.FS.RemoveAll(x.futureDir); err != nil {
			m.failWrite(x.to, "move of "+x.partition.String(), err)
			continue
		}
		if _, there := m.Log(x.partition); !there {
			continue // the topic was deleted
		}
		if err := m.Move(x.partition, x.to.path, now); err != nil {
			m.opts.Logger.Error("log was not moved", "partition", x.partition.String(), "to", x.to.path, "err", err)
		}
	}
}

// chooseCopy decides between two directories of one partition, which a crash at the end of a move can leave. The one
// that the metadata names stays, and the other becomes a stray.
func (m *Manager) chooseCopy(stays, goes *Log) (*Log, error) {
	p, assigned := stays.partition, wire.UUID{}
	if m.opts.AssignedDir != nil {
		assigned = m.opts.AssignedDir(p)
	}
	switch {
	case assigned == m.dir(goes.LogDir()).id:
		stays, goes = goes, stays
	case assigned != m.dir(stays.LogDir()).id:
		return nil, misuse{fmt.Errorf("%s is there twice, also in %s: one of them was left by a move, remove it", p, stays.LogDir())}
	}
	goes.finish(errDeleted(p))
	goes.releaseFiles()
	return stays, m.setAsideAs(goes.Dir(), p,
		"a log was in two log dirs after a crash, and the one that the metadata does not name was set aside; remove the directory")
}
