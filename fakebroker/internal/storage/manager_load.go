package storage

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// LoadLogs finds the logs in the log dirs, and gives each its topic's config. After an unclean shutdown it recovers
// them. Otherwise each is opened on first use (log_lazy_open.go). Logs whose topic id no longer exists become strays.
// Tick later removes the directories of deleted logs. The user's directories are skipped (ownership.go).
func (m *Manager) LoadLogs(config func(topic string) LogConfig, now time.Time) error {
	if err := m.formatBlankDirs(now); err != nil {
		return err
	}
	var moves []interrupted
	for i, d := range m.dirs {
		if m.dirFailed(d) != nil {
			continue
		}
		err := m.loadDir(d, config, &moves, now)
		if err == nil {
			err = m.correctRecoveryPoints(d)
		}
		if err == nil && d.clean { // only now: a crash during recovery has to lead to recovery again
			err = errors.Join(m.opts.FS.Remove(vfs.Join(d.path, checkpoint.CleanShutdownFile)), m.opts.FS.SyncDir(d.path))
		}
		var wrong misuse
		fatal := err != nil && (i == 0 || vfs.IsOutOfFiles(err) || errors.As(err, &wrong))
		if fatal {
			return fmt.Errorf("log dir %s: %w", d.path, err)
		}
		if err != nil {
			m.fail(d.path, err)
		}
	}
	m.resumeMoves(moves, now)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loaded = true
	return nil
}

func (m *Manager) loadDir(d *logDir, config func(topic string) LogConfig, moves *[]interrupted, now time.Time) error {
	recovery := m.readCheckpoint(d, checkpoint.RecoveryPointFile)
	starts := m.readCheckpoint(d, checkpoint.LogStartFile)
	watermarks := m.readCheckpoint(d, checkpoint.HighWatermarkFile)
	cleaned := m.readCheckpoint(d, checkpoint.CleanerFile)
	infos, err := m.opts.FS.List(d.path)
	if err != nil {
		return err
	}
	var topic string // of the previous directory
	var cfg LogConfig
	strays := false
	for _, info := range infos {
		if !info.Dir {
			continue
		}
		dir := vfs.Join(d.path, info.Name)
		if _, ok := parseRetiredDirName(info.Name, deleteDirSuffix); ok {
			d.pendingDeletes = append(d.pendingDeletes, deletedDir{due: millis(now), path: dir})
			continue
		}
		if p, ok := parseRetiredDirName(info.Name, futureDirSuffix); ok {
			*moves = append(*moves, interrupted{partition: p, to: d, futureDir: dir})
			continue
		}
		p, ok := parseDirName(info.Name)
		if !ok || p.Topic == MetadataTopic {
			continue // this also skips -stray directories
		}
		id, ok := m.belongs(p)
		end, closed := recovery[p]
		if !ok || !closed { // otherwise the metadata and the checkpoint are proof, and a start need not list each log
			content, err := contentOf(m.opts.FS, dir)
			if err != nil {
				return err
			}
			if content == otherFiles || (content == noFiles && !ok) {
				continue
			}
		}
		if !ok || (m.opts.MultiBroker && m.foreign(dir, id)) {
			strays = true
			if err := m.setAside(dir, p); err != nil {
				return err
			}
			continue
		}
		if p.Topic != topic {
			topic, cfg = p.Topic, config(p.Topic)
		}
		opts := m.logOptions(d, dir, p, id, cfg)
		opts.Clean = d.clean
		opts.RecoveryPoint = end
		opts.LogStartOffset = starts[p]
		opts.Compacted = cleaned[p] > 0
		var l *Log
		opensLazily := closed && (d.clean || m.opts.Copied) && !id.IsZero()
		if opensLazily {
			l = unopenedLog(opts, watermarks[p], cleaned[p], now, m.openNew)
		} else {
			l, err = OpenLog(opts, now)
			if err == nil {
				l.SetHighWatermark(watermarks[p])
				l.adoptCleaned(cleaned[p])
			}
		}
		if errors.Is(err, errcode.InconsistentTopicId) {
			if err := m.setAside(dir, p); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		if other, twice := m.Log(p); twice {
			l, err = m.chooseCopy(other, l)
			if err != nil {
				return err
			}
			m.dir(other.LogDir()).count--
		}
		m.mu.Lock()
		m.put(l)
		m.dir(l.LogDir()).count++
		m.mu.Unlock()
	}
	m.adoptListed(recovery, starts, watermarks, cleaned)
	if strays { // a new log with a stray's name must not inherit its checkpointed offsets
		_ = m.checkpointAll(d) // on failure, this is retried before a name is reused
	}
	if !d.clean && d.count > 0 {
		m.opts.Logger.Info("logs were recovered: the last run did not end cleanly", "dir", d.path, "logs", d.count)
	}
	return nil
}

// correctRecoveryPoints rewrites the checkpoint if a recovery point was after the end of its log. Otherwise the log
// could grow up to that point, and the next startup would trust unflushed data.
func (m *Manager) correctRecoveryPoints(d *logDir) error {
	wrong := false
	for l := range m.Logs() {
		wrong = wrong || (l.LogDir() == d.path && l.lowered.Swap(false))
	}
	if !wrong {
		return nil
	}
	return m.checkpointDir(d.path)
}

// readCheckpoint reads a checkpoint file. A corrupt file counts as empty: recovery then scans more of the log, and
// nothing is lost.
func (m *Manager) readCheckpoint(d *logDir, name string) map[TopicPartition]int64 {
	b, err := vfs.ReadFile(m.opts.FS, vfs.Join(d.path, name))
	if err == nil {
		var offsets map[TopicPartition]int64
		offsets, err = checkpoint.ParseOffsets[TopicPartition](b)
		if err == nil {
			return offsets
		}
	}
	if !errors.Is(err, vfs.ErrNotExist) {
		m.opts.Logger.Warn("checkpoint is unreadable", "dir", d.path, "file", name, "err", err)
	}
	return nil
}
