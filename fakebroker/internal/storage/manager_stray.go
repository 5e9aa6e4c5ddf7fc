package storage

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A stray is the directory of a log that this broker should no longer have. Its topic was deleted, but a power cut or
// disk error prevented the rename. Or its replica was reassigned while the broker was down. As in Apache Kafka, the
// directory keeps its records and gets the suffix -stray. An operator may remove it.

// belongs returns the topic id that a log has to have, and whether there is such a partition at all.
func (m *Manager) belongs(p TopicPartition) (id wire.UUID, ok bool) {
	if m.opts.TopicID == nil {
		return wire.UUID{}, true
	}
	return m.opts.TopicID(p)
}

// foreign reports whether a directory's partition.metadata names another topic id.
func (m *Manager) foreign(dir string, id wire.UUID) bool {
	text, _ := vfs.ReadFile(m.opts.FS, vfs.Join(dir, checkpoint.PartitionMetadataFile)) // opening the log reports any error
	have, err := checkpoint.ParsePartitionMetadata(text)
	return err == nil && have != id
}

// SetAside is like Delete, but keeps the directory as a stray.
func (m *Manager) SetAside(p TopicPartition) error {
	return m.retire(p, strayDirSuffix, func(_ *logDir, _ *Log, path string) {
		m.dropStray(p, path, "a replica was moved or deleted while this broker was away, and is set aside; remove the directory if its records are not needed")
	})
}

// setAside renames a directory to -stray, durably.
func (m *Manager) setAside(dir string, p TopicPartition) error {
	return m.setAsideAs(dir, p, "a log of a deleted topic was found and set aside; remove the directory if its records are not needed")
}

func (m *Manager) setAsideAs(dir string, p TopicPartition, why string) error {
	path := vfs.Join(vfs.Dir(dir), retiredDirName(p, m.opts.NewUUID(), strayDirSuffix))
	if err := m.opts.FS.Rename(dir, path); err != nil {
		return err
	}
	m.dropStray(p, path, why)
	return m.opts.FS.SyncDir(vfs.Dir(dir))
}

// openNew opens the log of a new partition. If an older topic of that name has left its directory, that becomes a
// stray.
func (m *Manager) openNew(opts LogOptions, now time.Time) (*Log, error) {
	l, err := OpenLog(opts, now)
	if errors.Is(err, errcode.InconsistentTopicId) {
		err = m.setAside(opts.Dir, opts.Partition)
		if err == nil {
			l, err = OpenLog(opts, now)
		}
	}
	return l, err
}

// SyncDeleted makes all earlier deletions durable. Until then a power cut may bring deleted logs back, and the next
// startup treats them as strays. Call it before a topic of the same name is created: if the power cut also lost the old
// log's topic id, the new topic would adopt that log.
func (m *Manager) SyncDeleted() error {
	var all error
	for _, d := range m.dirs {
		m.mu.Lock()
		unsynced := d.unsynced && d.failed == nil
		d.unsynced = false
		m.mu.Unlock()
		if !unsynced {
			continue
		}
		if err := m.opts.FS.SyncDir(d.path); err != nil {
			m.failWrite(d, "deletion", err)
			m.mu.Lock()
			d.unsynced = true // the next call tries again, unless the log dir has failed
			m.mu.Unlock()
			all = errors.Join(all, err)
		}
	}
	return all
}
