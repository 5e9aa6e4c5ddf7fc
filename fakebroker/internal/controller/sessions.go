package controller

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// sessions is the active controller's soft state about brokers: each one's last heartbeat and metadata offset. It is in
// no log, and may be lost at any time. A new active controller gives every unfenced broker a full session.
type sessions struct {
	active  bool
	timeout time.Duration
	brokers map[int32]session
}

// session belongs to one incarnation of a broker. Another epoch makes it void.
type session struct {
	epoch    int64
	until    time.Time // the broker is fenced then, unless it sends a heartbeat
	again    time.Time // when to retry the fencing, in case its records do not reach the log; zero before the first try
	read     int64     // the newest offset of the metadata log that the broker has; unknown until its next heartbeat
	shutdown int64     // offset of the records that moved its leaderships away; unknown unless it is shutting down
}

const unknown int64 = -1

func (s *session) due() time.Time {
	if s.again.IsZero() {
		return s.until
	}
	return s.again
}

// start gives every broker that is not fenced a full session.
func (s *sessions) start(now time.Time, i *image.Image) {
	s.active, s.brokers = true, make(map[int32]session)
	for _, b := range i.Brokers() {
		if !b.Fenced {
			s.brokers[b.ID] = session{epoch: b.Epoch, until: now.Add(s.timeout), read: unknown, shutdown: unknown}
		}
	}
}

func (s *sessions) stop() { s.active, s.brokers = false, nil }

// of returns the session of a broker as it is registered.
func (s *sessions) of(b *image.Broker) session {
	if old, ok := s.brokers[b.ID]; ok && old.epoch == b.Epoch {
		return old
	}
	return session{epoch: b.Epoch, read: unknown, shutdown: unknown}
}

func (s *sessions) set(broker int32, next session) {
	if s.brokers == nil {
		s.brokers = make(map[int32]session)
	}
	s.brokers[broker] = next
}

// restart forgets the metadata offset and shutdown of a broker that registers again.
func (s *sessions) restart(b *image.Broker) {
	if one, ok := s.brokers[b.ID]; ok {
		one.read, one.shutdown = unknown, unknown
		s.set(b.ID, one)
	}
}

// alive reports whether a broker's session is still valid. It is false on an inactive controller, which cannot know.
func (s *sessions) alive(now time.Time, b *image.Broker) bool {
	return s.active && now.Before(s.of(b).until)
}

// deadline is when the next session ends, zero when none does.
func (s *sessions) deadline() (first time.Time) {
	if !s.active {
		return first
	}
	for _, one := range s.brokers {
		first = wait.Earlier(first, one.due())
	}
	return first
}

// expired returns a broker whose session has ended, or nil. It also drops obsolete sessions. If the fencing records do
// not reach the log, it returns the same broker again a little later.
func (s *sessions) expired(now time.Time, i *image.Image) *image.Broker {
	for _, id := range slices.Sorted(maps.Keys(s.brokers)) {
		one := s.brokers[id]
		if now.Before(one.due()) {
			continue
		}
		b := i.Broker(id)
		obsolete := b == nil || b.Epoch != one.epoch || (b.Fenced && !one.again.IsZero())
		switch {
		case obsolete:
			delete(s.brokers, id)
			continue
		case b.Fenced:
			delete(s.brokers, id)
		default:
			one.again = now.Add(s.timeout / 8)
			s.brokers[id] = one
		}
		return b
	}
	return nil
}

// leaving reports whether a broker is in a controlled shutdown. A new controller learns that only from the broker's
// next heartbeat.
func (s *sessions) leaving(b *image.Broker) bool {
	return b.InControlledShutdown && !b.Fenced && s.of(b).shutdown != unknown
}

// lowestRead is how far the slowest active broker has read the metadata log.
func (s *sessions) lowestRead(i *image.Image) int64 {
	lowest := int64(math.MaxInt64)
	for _, b := range i.Brokers() {
		if !b.Fenced && !s.leaving(b) {
			lowest = min(lowest, s.of(b).read)
		}
	}
	return lowest
}
