package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A log dir that fails takes only its own logs offline, until the next startup:
//
//	                 in NewManager or LoadLogs                 while serving
//	first log dir    startup fails: it has the metadata log    OnDirFailure; the broker must stop
//	any other        as while serving                          OnDirFailure; its logs return KAFKA_STORAGE_ERROR
//
// A log dir that is in use, or belongs to another broker, always fails the startup.

// logDir is one of log.dirs.
type logDir struct {
	path          string
	id            wire.UUID
	lock          io.Closer // nil if the disk refused it
	blank         bool      // there is no meta.properties yet
	clean         bool      // .kafka_cleanshutdown was there
	previousEpoch int64     // the broker epoch in that file
	space         space

	// Guarded by Manager.mu.
	failed         error
	count          int                       // logs in it
	order          []*Log                    // sorted by topic and partition; nil if stale
	unsynced       bool                      // a log was deleted since its last SyncDir
	retired        map[TopicPartition]uint64 // deleted logs that the checkpoint files may still list, with the value of Manager.retirements
	pendingDeletes []deletedDir
	cleaning       int // logs that are being compacted

	receiving ioLock // held while a log is moved here

	schedule schedule
	// written is the content of each checkpoint file, to skip writes that change nothing. It is guarded by
	// schedule.busy.
	written        map[string]string
	lastCheckpoint int // size of the last checkpoint, to size the next buffer; guarded by schedule.busy
}

// deletedDir is the renamed directory of a deleted log, which waits for file.delete.delay.ms.
type deletedDir struct {
	due  int64 // ms
	path string
}

// misuse is an error of the operator, not of the disk.
type misuse struct{ error }

// takeDir opens a log dir. It returns an error only if startup must fail. A broken disk only takes the log dir offline,
// unless it has the metadata log.
func (m *Manager) takeDir(path string, now time.Time) error {
	first := len(m.dirs) == 0
	d := &logDir{path: path, previousEpoch: checkpoint.UnknownBrokerEpoch, written: make(map[string]string), space: space{logger: m.opts.Logger},
		receiving: newIOLock(), schedule: newSchedule(&m.opts, now)}
	err := m.openDir(d)
	newBroker := err == nil && d.blank && (first || m.dirs[0].blank)
	if newBroker {
		err = m.formatDir(d, now)
	}
	var wrong misuse
	fatal := err != nil && (first || vfs.IsOutOfFiles(err) || errors.Is(err, vfs.ErrLocked) || errors.As(err, &wrong))
	if fatal {
		return errors.Join(err, d.unlock())
	}
	m.dirs = append(m.dirs, d)
	if err != nil {
		m.fail(path, err)
	}
	return nil
}

func (m *Manager) openDir(d *logDir) error {
	fs := m.opts.FS
	if _, err := fs.Stat(d.path); errors.Is(err, vfs.ErrNotExist) {
		if err := fs.MkdirAll(d.path); err != nil {
			return err
		}
		if err := fs.SyncDir(vfs.Dir(d.path)); err != nil {
			return err
		}
	}
	lock, err := fs.Lock(vfs.Join(d.path, LockFile))
	if err != nil {
		return err
	}
	d.lock = lock
	if err := m.identify(d); err != nil {
		return err
	}
	// This file means that nothing was written since a clean shutdown. LoadLogs removes it before any write.
	b, err := vfs.ReadFile(fs, vfs.Join(d.path, checkpoint.CleanShutdownFile))
	if errors.Is(err, vfs.ErrNotExist) {
		return nil
	}
	d.clean, d.previousEpoch = err == nil, checkpoint.ParseCleanShutdown(b)
	return err
}

func (d *logDir) unlock() error {
	if d.lock == nil {
		return nil
	}
	return d.lock.Close()
}

// identify reads meta.properties.
func (m *Manager) identify(d *logDir) error {
	p, err := ReadMetaProperties(m.opts.FS, d.path)
	if errors.Is(err, vfs.ErrNotExist) {
		d.blank = true
		return nil
	}
	if err != nil {
		return err
	}
	if p.ClusterID != m.opts.ClusterID || p.NodeID != m.opts.NodeID {
		return misuse{fmt.Errorf("%s says cluster.id=%s node.id=%d, but this broker is cluster.id=%s node.id=%d: "+
			"use the log dir's own broker, or an empty log dir",
			checkpoint.MetaPropertiesFile, p.ClusterID, p.NodeID, m.opts.ClusterID, m.opts.NodeID)}
	}
	for _, other := range m.dirs {
		if other.id == p.DirectoryID && !p.DirectoryID.IsZero() {
			return misuse{fmt.Errorf("%s has the same directory.id as that of %s: one of the two is a copy, leave it out",
				checkpoint.MetaPropertiesFile, other.path)}
		}
	}
	d.id, d.blank = p.DirectoryID, p.DirectoryID.IsZero() // written before KIP-858
	return nil
}

// formatDir gives a log dir a new directory id and writes meta.properties.
func (m *Manager) formatDir(d *logDir, now time.Time) error {
	id := m.newDirectoryID()
	p := checkpoint.MetaProperties{NodeID: m.opts.NodeID, ClusterID: m.opts.ClusterID, DirectoryID: id}
	err := vfs.WriteFileAtomic(m.opts.FS, vfs.Join(d.path, checkpoint.MetaPropertiesFile), checkpoint.AppendMetaProperties(nil, p, now), true)
	if err == nil {
		d.id = id
	}
	return err
}

// formatBlankDirs formats the log dirs that were added to log.dirs. An empty mount point of a missing disk looks the
// same. It is recognized because partitions are assigned to a directory id that no log dir has, and it goes offline.
func (m *Manager) formatBlankDirs(now time.Time) error {
	var missing []wire.UUID
	if m.opts.DirsInUse != nil {
		missing = slices.DeleteFunc(m.opts.DirsInUse(), func(id wire.UUID) bool {
			return slices.ContainsFunc(m.dirs, func(d *logDir) bool { return d.id == id })
		})
	}
	for _, d := range m.dirs {
		if !d.blank || !d.id.IsZero() || m.dirFailed(d) != nil {
			continue
		}
		if len(missing) > 0 {
			m.fail(d.path, fmt.Errorf("it is empty, and partitions are in the log dir with the id %s, which is missing: "+
				"mount its disk and start again", missing[0]))
			continue
		}
		if err := m.formatDir(d, now); vfs.IsOutOfFiles(err) {
			return fmt.Errorf("log dir %s: %w", d.path, err)
		} else if err != nil {
			m.fail(d.path, err)
		}
	}
	return nil
}

// newDirectoryID draws an id that is not reserved and, as it goes on command
// lines, does not begin with a minus.
func (m *Manager) newDirectoryID() wire.UUID {
	for {
		id := m.opts.NewUUID()
		if id.String()[0] != '-' && [15]byte(id[:15]) != ([15]byte{}) {
			return id
		}
	}
}

// DirState is the state of a log dir.
type DirState struct {
	Path string
	ID   wire.UUID // zero if it could not be read
	Err  error     // why it is offline until the next startup; nil if it is online

	Cordoned bool // it takes no new logs
}

// Dirs returns the log dirs, in the order of log.dirs.
func (m *Manager) Dirs() []DirState {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make([]DirState, len(m.dirs))
	for i, d := range m.dirs {
		all[i] = DirState{Path: d.path, ID: d.id, Err: d.failed, Cordoned: m.cordoned(d)}
	}
	return all
}

// dir returns the log dir with a path.
func (m *Manager) dir(path string) *logDir {
	for _, d := range m.dirs {
		if d.path == path {
			return d
		}
	}
	return nil
}

func (m *Manager) dirFailed(d *logDir) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return d.failed
}

// place returns the log dir for a new log: the one with the id, or for a zero id the one with the fewest logs.
func (m *Manager) place(id wire.UUID) (*logDir, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	usable := slices.DeleteFunc(slices.Clone(m.dirs), func(d *logDir) bool { return d.failed != nil })
	if !id.IsZero() {
		i := slices.IndexFunc(usable, func(d *logDir) bool { return d.id == id })
		if i < 0 {
			return nil, refuse(errcode.KafkaStorageError, "the log dir with the id %s has failed or is missing", id)
		}
		return usable[i], nil
	}
	if len(usable) == 0 {
		return nil, refuse(errcode.KafkaStorageError, "no log dir is usable")
	}
	if open := slices.DeleteFunc(slices.Clone(usable), func(d *logDir) bool { return m.cordoned(d) }); len(open) > 0 {
		usable = open
	}
	return slices.MinFunc(usable, func(a, b *logDir) int { return cmp.Compare(a.count, b.count) }), nil
}

func (m *Manager) cordoned(d *logDir) bool { return m.opts.Cordoned != nil && m.opts.Cordoned(d.path) }

// fail takes a log dir and all its logs offline.
func (m *Manager) fail(dir string, err error) {
	d := m.dir(dir)
	m.mu.Lock()
	first := d != nil && d.failed == nil
	if first {
		d.failed = err
	}
	m.mu.Unlock()
	if !first {
		return
	}
	m.opts.Logger.Error("log dir has failed", "dir", dir, "err", err)
	for _, l := range m.logsIn(d) {
		l.finish(storageError("log dir "+dir+" has failed", err))
	}
	if m.opts.OnDirFailure != nil {
		m.opts.OnDirFailure(dir, err)
	}
}
