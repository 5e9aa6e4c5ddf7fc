package writing

import (
	"fmt"
	"slices"
	"time"
)

// This file keeps the calls out of the queue that would fail or stall their transaction, as an earlier call has done.

// Oversize is a record that its topic has rejected for its size.
type Oversize struct {
	Topic string
	Bytes int64
	Err   error
}

type sizeLimit struct {
	Oversize
	until time.Time
}

// sizeLasts is how long records of a rejected size fail without an attempt. An abort names only one or two of them, so
// with many such calls, aborts would take all the time. The limit expires because someone may raise it.
const sizeLasts = 2 * time.Second

func (m *Machine) noteOversize(now time.Time, o Oversize) {
	if m.tooLarge == nil {
		m.tooLarge = map[string]sizeLimit{}
	}
	if known := m.tooLarge[o.Topic]; !now.Before(known.until) || o.Bytes < known.Bytes {
		m.tooLarge[o.Topic] = sizeLimit{o, now.Add(sizeLasts)}
	}
}

// block takes the session of the newest transaction out of the turns, and lets a spare one replace it.
func (m *Machine) block(stalled map[string]error) {
	s := &m.sessions[m.last]
	s.isBlocked, s.stalled = true, stalled
	free := slices.DeleteFunc(slices.Clone(m.inUse()), func(s session) bool { return s.isBlocked })
	if len(free) < usualSessions {
		m.spares = min(m.spares+1, Sessions-usualSessions)
	}
}

// Stall returns why a topic takes no records at present, or nil.
func (m *Machine) Stall(topic string) error {
	for i := range m.sessions {
		if err := m.sessions[i].stalled[topic]; err != nil {
			return err
		}
	}
	return nil
}

// turnsAway gives a call its result if it must not share a transaction.
func (m *Machine) turnsAway(now time.Time, c *Call) bool {
	for i, to := range c.Targets {
		if limit, ok := m.tooLarge[to.Topic]; ok && now.Before(limit.until) && c.Sizes[i] >= limit.Bytes {
			m.finish(c, NotWritten, fmt.Errorf("a record for topic %s has %d bytes, and one of %d bytes was just rejected: %w",
				to.Topic, c.Sizes[i], limit.Bytes, limit.Err))
			return true
		}
		if m.Stall(to.Topic) != nil {
			m.finish(c, Returned, nil)
			return true
		}
	}
	return false
}
