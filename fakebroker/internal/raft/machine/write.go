package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// writing is an append that is not on disk yet. The next event reports its outcome.
type writing struct {
	from int64 // where it begins
	high int64 // for a follower: the leader's high watermark
}

// fullPause is how long a follower with a full disk waits before it fetches again.
const fullPause = 500 * time.Millisecond

// written handles the outcome of an append. A leader counts its own copy, and a follower advances its high watermark.
func (m *Machine) written(ev Written) {
	w := m.writing
	m.writing = nil
	switch {
	case w == nil:
	case ev.Full:
		m.unwritten(w)
	case m.role == Leader:
		m.countOwn()
	case m.role == Follower:
		m.commitTo(m.upTo(w.high))
		m.reached(w.high)
	}
}

// unwritten rolls back an append that failed on a full disk.
func (m *Machine) unwritten(w *writing) {
	m.warn("disk full: offsets %d to %d are not appended", w.from, m.log.End-1)
	m.log.truncate(w.from)
	switch m.role {
	case Leader:
		m.syncVoters()
		if c := m.leading.change; c != nil && c.offset >= w.from {
			m.endChange(errcode.KafkaStorageError, "the disk of the leader is full")
		}
		if w.from == m.leading.began {
			m.leading.resign = true // without the epoch's first record, nothing can be committed
		}
	case Follower:
		m.following.retryAt = m.now.Add(fullPause)
	}
}
