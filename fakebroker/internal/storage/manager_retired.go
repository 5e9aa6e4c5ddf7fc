package storage

import (
	"maps"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// What the checkpoint files say of a deleted log must not be taken for that of the next log with its name. To write them takes as
// long as there are logs, so a deletion only notes the name. They are written with the next high watermarks, or before the name
// is used again.

// Values of Log.listing.
const (
	unlisted int32 = iota // checkpoint files have no offset of the log but 0
	listed                // they may have
	retired               // the log is deleted, and no file gets an offset of it any more
)

// list reports whether a checkpoint file may have an offset of the log.
func (l *Log) list(offset int64) bool {
	if offset != 0 && l.listing.Load() == unlisted {
		l.listing.CompareAndSwap(unlisted, listed)
	}
	return l.listing.Load() != retired
}

// noteRetired notes that checkpoint files may have offsets of a log that is gone. It may have been in any log dir. mu is held.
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

// forgetRetired has the checkpoint files of a log dir written if they may have offsets of an older log of a partition.
func (m *Manager) forgetRetired(d *logDir, p TopicPartition) error {
	m.mu.Lock()
	_, stale := d.retired[p]
	m.mu.Unlock()
	if !stale {
		return nil
	}
	d.schedule.busy <- struct{}{}
	defer func() { <-d.schedule.busy }()
	if err := m.checkpoint(d, true, true, true, true); err != nil {
		return &Error{Code: errcode.KafkaStorageError, Message: "checkpoints of " + d.path, Err: err}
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

// adoptListed takes what the checkpoint files of the last run have listed, when the logs of a log dir are loaded.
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
