package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// writing is an append that is not on the disk yet. The next event says what became of it.
type writing struct {
	from int64 // where it begins
	high int64 // a follower's: what the leader says is committed
}

// fullPause is how long a follower waits for room on its disk before it fetches again.
const fullPause = 500 * time.Millisecond

// written goes on after an append: a leader counts its own copy, a follower asks for more.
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

// unwritten forgets an append that the disk had no room for.
func (m *Machine) unwritten(w *writing) {
	m.warn("disk full: offsets %d to %d are not appended", w.from, m.log.End-1)
	m.log.cut(w.from)
	switch m.role {
	case Leader:
		m.seat()
		if c := m.leading.change; c != nil && c.offset >= w.from {
			m.endChange(errcode.KafkaStorageError, "the disk of the leader is full")
		}
		if w.from == m.leading.began {
			m.leading.resign = true // without its first record nothing will ever be committed
		}
	case Follower:
		m.following.restUntil = m.now.Add(fullPause)
	}
}
