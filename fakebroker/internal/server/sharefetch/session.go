package sharefetch

import (
	"slices"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The special epochs that open and close a share session.
const (
	firstShareEpoch int32 = 0
	finalShareEpoch int32 = -1
)

// A shareMember identifies a member of a share group. Membership is not verified, so any member id works.
type shareMember struct{ group, member string }

// A shareSession remembers which partitions a member reads (KIP-932). It ends with the final epoch, or with the
// connection that opened it. The member's acquired records are then released.
type shareSession struct {
	who   shareMember
	epoch int32 // expected in the next request
	parts []*sharedPart
	ended atomic.Bool
}

// A sharedKey names a partition as requests do.
type sharedKey struct {
	id    wire.UUID
	index int32
}

// A sharedPart is a partition of a session.
type sharedPart struct {
	sharedKey
	known atomic.Bool // the topic once existed, so its deletion gives UNKNOWN_TOPIC_OR_PARTITION
}

// open opens a session, which replaces any older one of the member. The member keeps the records that it has acquired.
func (s *Manager) open(who shareMember, r *request.Request) (*shareSession, errcode.Code) {
	conn, known := r.ConnState().(*connSessions)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[who] == nil && len(s.sessions) >= int(s.meta.Config().Int("group.share.max.share.sessions")) {
		return nil, errcode.ShareSessionLimitReached
	}
	x := &shareSession{who: who, epoch: 1}
	s.sessions[who] = x
	if !known {
		conn = new(connSessions)
		r.SetConnState(conn, func() { s.closeSessions(conn) })
	}
	conn.shares = append(slices.DeleteFunc(conn.shares, func(old *shareSession) bool {
		return s.sessions[old.who] != old
	}), x)
	return x, errcode.None
}

// next returns a member's session if the epoch is the expected one, and increments that. For the final epoch the caller
// must call finish when it has served the request.
func (s *Manager) next(who shareMember, epoch int32) (*shareSession, errcode.Code) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.sessions[who]
	switch {
	case x == nil:
		return nil, errcode.ShareSessionNotFound
	case epoch == finalShareEpoch:
		return x, errcode.None
	case epoch != x.epoch:
		return nil, errcode.InvalidShareSessionEpoch
	}
	x.epoch++
	if x.epoch < 0 {
		x.epoch = 1
	}
	return x, errcode.None
}

// finish closes a session and releases its member's records. After the group's last session it unloads the group's
// share partitions.
func (s *Manager) finish(x *shareSession, done func()) {
	s.mu.Lock()
	if s.sessions[x.who] != x {
		s.mu.Unlock()
		done()
		return
	}
	delete(s.sessions, x.who)
	x.ended.Store(true)
	last := true
	for who := range s.sessions {
		last = last && who.group != x.who.group
	}
	leaders := s.ofGroup(x.who.group)
	s.mu.Unlock()
	async.Gather(len(leaders), func(i int, done func()) {
		l := leaders[i]
		var w *sharepartition.Write
		l.withState(func(p *sharepartition.Partition) { w = p.ReleaseAll(x.who.member) })
		l.write(w, func(errcode.Code) { done() })
	}, func() {
		if last {
			s.unloadGroup(x.who.group)
		}
		done()
	})
}

// unloadGroup unloads the share partitions of a group, if it has no session on this broker.
func (s *Manager) unloadGroup(group string) {
	var leaders []*shareLeader
	s.mu.Lock()
	for who := range s.sessions {
		if who.group == group {
			s.mu.Unlock()
			return // a new session was opened meanwhile
		}
	}
	for key, l := range s.leaders {
		if key.Group == group && l.deadLetterWriters.Load() == 0 {
			// After a reload, the dead letters would be written twice.
			leaders = append(leaders, l)
			delete(s.leaders, key)
		}
	}
	s.mu.Unlock()
	for _, l := range leaders {
		l.end()
	}
}

// closeSessions closes the sessions that a connection has opened.
func (s *Manager) closeSessions(conn *connSessions) {
	for _, x := range conn.shares {
		s.finish(x, func() {})
	}
}

// connSessions are the share sessions that one connection has opened.
type connSessions struct{ shares []*shareSession }
