package storage

import (
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Kafka's defaults of the intervals of a Manager, in milliseconds.
const (
	defaultRetentionCheckMs     = 300_000
	defaultProducerCheckMs      = 600_000
	defaultRecoveryCheckpointMs = 60_000
	defaultStartCheckpointMs    = 60_000
	defaultHighWatermarkCheckMs = 5_000
	defaultFlushCheckMs         = 1_000
	removalCheckMs              = 1_000
	idleFilesCheckMs            = 60_000
)

// periodicTask is the timer of one kind of periodic work.
type periodicTask struct {
	every int64 // ms
	next  int64 // ms
}

// due reports whether the task is due. If so, it schedules the next run.
func (c *periodicTask) due(now int64) bool {
	if now < c.next {
		return false
	}
	c.next = addMillis(now, c.every)
	return true
}

// setInterval changes the interval. A shorter one also shortens the current wait, which may be endless.
func (c *periodicTask) setInterval(now, every int64) {
	c.every = every
	c.next = min(c.next, addMillis(now, every))
}

// schedule holds the timers of one log dir. Each log dir has its own, so that a slow disk delays no other. busy is its
// lock.
type schedule struct {
	busy                                                                                    ioLock
	retention, producers, recovery, starts, watermarks, flush, removal, cleaning, idleFiles periodicTask
}

func newSchedule(o *ManagerOptions, now time.Time) schedule {
	plan := func(every, otherwise int64) periodicTask {
		if every <= 0 {
			every = otherwise
		}
		return periodicTask{every: every, next: addMillis(millis(now), every)}
	}
	return schedule{
		busy:       newIOLock(),
		retention:  plan(o.RetentionCheckMs, defaultRetentionCheckMs),
		producers:  plan(o.ProducerCheckMs, defaultProducerCheckMs),
		recovery:   plan(o.RecoveryCheckpointMs, defaultRecoveryCheckpointMs),
		starts:     plan(o.StartCheckpointMs, defaultStartCheckpointMs),
		watermarks: plan(o.HighWatermarkCheckMs, defaultHighWatermarkCheckMs),
		flush:      plan(o.FlushCheckMs, defaultFlushCheckMs),
		removal:    plan(removalCheckMs, removalCheckMs),
		cleaning:   plan(o.cleaner().BackoffMs, minCleanerBackoffMs),
		idleFiles:  plan(idleFilesCheckMs, idleFilesCheckMs),
	}
}

func (s *schedule) tasks() []*periodicTask {
	return []*periodicTask{&s.retention, &s.producers, &s.recovery, &s.starts, &s.watermarks, &s.flush, &s.removal, &s.cleaning, &s.idleFiles}
}

// skipDue reschedules all due tasks without running them, for an offline log dir.
func (s *schedule) skipDue(now int64) {
	for _, c := range s.tasks() {
		c.due(now)
	}
}

// Tick runs the work that is due in all log dirs: retention, flushes, removal of deleted files, producer expiry and
// checkpoints. It only starts compaction, which may take minutes (manager_clean.go).
func (m *Manager) Tick(now time.Time) {
	for i := range m.dirs {
		m.TickDir(i, now)
	}
}

// TickDir is Tick for one log dir. It does disk I/O and may take long, so call it from a background goroutine. A second
// call waits for the first.
func (m *Manager) TickDir(dir int, now time.Time) {
	d := m.dirs[dir]
	d.schedule.busy.acquire()
	defer d.schedule.busy.release()
	s, ms := &d.schedule, millis(now)
	if m.dirFailed(d) != nil {
		s.skipDue(ms)
		return
	}
	m.RecheckMemory()
	retention, expire := s.retention.due(ms), s.producers.due(ms)
	flush, removal := s.flush.due(ms), s.removal.due(ms)
	anyDue := retention || expire || flush || removal
	if anyDue {
		shown := m.opts.shown(now)
		logs := m.takeTickQueue(d)
		if retention || expire {
			logs = m.logsIn(d)
		}
		for _, l := range logs {
			if !retention && !expire && !l.needsTick() {
				continue
			}
			// Errors need no handling. A disk error has already taken the log dir offline, and a log may have been
			// closed or deleted meanwhile.
			_ = l.tick(shown, retention, expire, flush) // this queues the log again for the next tick
		}
	}
	if removal {
		m.removeDeleted(d, ms)
	}
	clean := s.cleaning.due(ms)
	watermarks := s.watermarks.due(ms)
	all := watermarks && m.hasRetired(d)
	_ = m.checkpoint(d, s.recovery.due(ms) || all, s.starts.due(ms) || all, watermarks, clean || all) // on failure, retried when next due
	if clean {
		m.startCleaners(d, now)
	}
	idleFiles := s.idleFiles.due(ms)
	if idleFiles {
		vfs.CloseIdle(m.opts.FS, d.path)
	}
	if clean || idleFiles { // log.cleaner.backoff.ms is dynamic, so read it at least once a minute
		s.cleaning.setInterval(ms, max(m.opts.cleaner().BackoffMs, minCleanerBackoffMs))
	}
}

// shown converts a time to the broker's wall clock.
func (o *ManagerOptions) shown(now time.Time) time.Time {
	if o.TimeOfDay == nil {
		return now
	}
	return o.TimeOfDay(now)
}

// Deadline returns when TickDir has something to do next in a log dir.
func (m *Manager) Deadline(dir int) time.Time {
	s := &m.dirs[dir].schedule
	s.busy.acquire()
	defer s.busy.release()
	next := int64(math.MaxInt64)
	for _, c := range s.tasks() {
		next = min(next, c.next)
	}
	return time.UnixMilli(next)
}

// removeDeleted removes the directories of deleted logs whose delay is over.
func (m *Manager) removeDeleted(d *logDir, now int64) {
	m.mu.Lock()
	var due, later []deletedDir
	for _, x := range d.pendingDeletes {
		if x.due <= now {
			due = append(due, x)
		} else {
			later = append(later, x)
		}
	}
	d.pendingDeletes = later
	m.mu.Unlock()
	for _, x := range due {
		switch err := m.opts.FS.RemoveAll(x.path); {
		case vfs.IsFull(err):
			m.mu.Lock()
			d.pendingDeletes = append(d.pendingDeletes, x) // some file systems need free space to remove a file
			m.mu.Unlock()
		case err != nil:
			m.fail(d.path, err)
		}
	}
}

// Checkpoint writes all checkpoint files now.
func (m *Manager) Checkpoint() {
	for _, d := range m.dirs {
		_ = m.checkpointAll(d) // on failure, retried when next due
	}
}

// checkpointAll writes all checkpoint files of a log dir, once no tick runs there.
func (m *Manager) checkpointAll(d *logDir) error {
	d.schedule.busy.acquire()
	defer d.schedule.busy.release()
	return m.checkpoint(d, true, true, true, true)
}

// checkpoint writes the selected checkpoint files of a log dir. The caller holds d.schedule.busy.
func (m *Manager) checkpoint(d *logDir, recovery, starts, watermarks, cleaned bool) error {
	anySelected := recovery || starts || watermarks || cleaned
	if !anySelected {
		return nil
	}
	if err := m.dirFailed(d); err != nil {
		return err
	}
	allWritten := m.beginCheckpoints(d)
	var err error
	if recovery {
		err = m.writeCheckpoint(d, checkpoint.RecoveryPointFile, (*Log).recoveryPointEntry)
	}
	if starts {
		err = errors.Join(err, m.writeStarts(d))
	}
	if watermarks {
		err = errors.Join(err, m.writeCheckpoint(d, checkpoint.HighWatermarkFile, (*Log).highWatermarkEntry))
	}
	if cleaned {
		err = errors.Join(err, m.writeCheckpoint(d, checkpoint.CleanerFile, (*Log).cleanerEntry))
	}
	allSelected := recovery && starts && watermarks && cleaned
	if err != nil {
		m.failWrite(d, "checkpoint", err)
	} else if allSelected {
		allWritten()
	}
	return err
}

// checkpointDir writes the recovery points and the log start offsets of a log
// dir now.
func (m *Manager) checkpointDir(dir string) error {
	d := m.dir(dir)
	d.schedule.busy.acquire()
	defer d.schedule.busy.release()
	err := m.writeCheckpoint(d, checkpoint.RecoveryPointFile, (*Log).recoveryPointEntry)
	if err == nil {
		err = m.writeStarts(d)
	}
	if err != nil {
		m.failWrite(d, "checkpoint", err)
		return storageError("checkpoints of "+dir, err)
	}
	return nil
}

// writeStarts writes the log start offsets if they have changed. It writes the high watermarks first, because Apache
// Kafka rejects a high watermark below the log start offset.
func (m *Manager) writeStarts(d *logDir) error {
	starts := m.checkpointed(d, (*Log).logStartEntry)
	if d.written[checkpoint.LogStartFile] != string(starts) {
		if err := m.writeCheckpoint(d, checkpoint.HighWatermarkFile, (*Log).highWatermarkEntry); err != nil {
			return err
		}
	}
	return m.writeIfNew(d, checkpoint.LogStartFile, starts)
}

// checkpointed returns the content of a checkpoint file. It equals checkpoint.AppendOffsets, but needs no map and no
// sort.
func (m *Manager) checkpointed(d *logDir, offset func(*Log) (int64, bool)) []byte {
	const head = 32 // space for the version and the count, which is known last
	b, n := make([]byte, head, head+d.lastCheckpoint), 0
	for _, l := range m.logsIn(d) {
		if o, ok := offset(l); ok && l.list(o) {
			b = append(append(b, l.partition.Topic...), ' ')
			b = append(strconv.AppendInt(b, int64(l.partition.Partition), 10), ' ')
			b = append(strconv.AppendInt(b, o, 10), '\n')
			n++
		}
	}
	d.lastCheckpoint = len(b)
	first := strconv.Itoa(checkpoint.Version) + "\n" + strconv.Itoa(n) + "\n"
	copy(b[head-len(first):], first)
	return b[head-len(first):]
}

func (m *Manager) writeCheckpoint(d *logDir, name string, offset func(*Log) (int64, bool)) error {
	return m.writeIfNew(d, name, m.checkpointed(d, offset))
}

func (m *Manager) writeIfNew(d *logDir, name string, content []byte) error {
	path := vfs.Join(d.path, name)
	if d.written[name] == string(content) {
		if _, err := m.opts.FS.Stat(path); err == nil {
			return nil
		} // the file or the whole log dir is gone; the write shows which
	}
	delete(d.written, name)
	if err := vfs.WriteFileAtomic(m.opts.FS, path, content, true); err != nil {
		return err
	}
	d.written[name] = string(content)
	return nil
}

func (l *Log) recoveryPointEntry() (int64, bool) { return l.RecoveryPoint(), true }

func (l *Log) highWatermarkEntry() (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.highWatermark, true
}

// logStartEntry returns the log's entry of the log start checkpoint. There is none if the offset equals the first
// segment's base.
func (l *Log) logStartEntry() (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.segments) == 0 { // not opened yet
		return l.start, l.start > 0
	}
	return l.start, l.segments[0].base < l.start
}
