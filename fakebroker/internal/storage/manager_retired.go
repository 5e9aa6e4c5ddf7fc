package storage

import "maps"

// A new log must not inherit the checkpointed offsets of a deleted log with the same name. Writing the checkpoints
// takes time in proportion to the number of logs, so a deletion only records the name. The files are rewritten with the
// next high watermark checkpoint, or before the name is reused.

// Values of Log.listing.
const (
	unlisted int32 = iota // the checkpoint files have no offset of the log except 0
	listed                // the checkpoint files may have offsets of the log
	retired               // the log is deleted, and new checkpoints omit it
)

// list marks that an offset of the log goes into a checkpoint file. It returns false if the log is deleted and must be
// omitted.
func (l *Log) list(offset int64) bool {
	if offset != 0 && l.listing.Load() == unlisted {
		l.listing.CompareAndSwap(unlisted, listed)
	}
	return l.listing.Load() != retired
}

// noteRetired records that the checkpoint files of any log dir may list a deleted log. The caller holds mu.
func (m *Manager) noteRetired(p TopicPartition) {
	m.retirements++
	for _, d := range m.dirs {
		if d.retired == nil {
			d.retired = make(map[TopicPartition]uint64)
		}
		d.retired[p] = m.retirements
	}
}

// hasRetired reports whether the checkpoint files of a log dir may have offsets of deleted logs.
func (m *Manager) hasRetired(d *logDir) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(d.retired) > 0
}

// forgetRetired rewrites a log dir's checkpoint files if they may list a deleted log of this partition.
func (m *Manager) forgetRetired(d *logDir, p TopicPartition) error {
	m.mu.Lock()
	_, stale := d.retired[p]
	m.mu.Unlock()
	if !stale {
		return nil
	}
	if err := m.checkpointAll(d); err != nil {
		return storageError("checkpoints of "+d.path, err)
	}
	return nil
}

// beginCheckpoints returns a function to call when all checkpoint files of a log dir have been written.
func (m *Manager) beginCheckpoints(d *logDir) (written func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.retirements
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		maps.DeleteFunc(d.retired, func(_ TopicPartition, at uint64) bool { return at <= before })
	}
}

// adoptListed records which logs the checkpoint files of the last run list. It runs after the logs of a log dir are
// loaded.
func (m *Manager) adoptListed(files ...map[TopicPartition]int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, offsets := range files {
		for p, offset := range offsets {
			if l := m.logs[p]; l != nil {
				l.list(offset)
			} else if offset != 0 {
				m.noteRetired(p)
			}
		}
	}
}
