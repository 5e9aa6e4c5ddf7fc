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

// Epochs of a share session that are no epochs.
const (
	firstShareEpoch int32 = 0
	finalShareEpoch int32 = -1
)

// A shareMember names a member of a share group. Nobody asks whether it is one: any text will do.
type shareMember struct{ group, member string }

// A shareSession remembers which partitions a member reads (KIP-932). It ends with the final epoch, or with the connection
// that began it, and gives back what the member has acquired.
type shareSession struct {
	who   shareMember
	epoch int32 // that the next request has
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
	known atomic.Bool // the topic was there once: when it goes, the partition is unknown, and not the id
}

// open begins a session, in place of the one that the member had; what that one acquired stays with the member.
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
	conn.shares = append(slices.DeleteFunc(conn.shares, func(old *shareSession) bool { return s.sessions[old.who] != old }), x)
	return x, errcode.None
}

// next returns the session of a member for a request of an epoch, and takes the epoch as used. The final epoch does not end
// it: that is up to the caller, when it has done what the request asks for.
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
	if x.epoch++; x.epoch < 0 {
		x.epoch = 1
	}
	return x, errcode.None
}

// part returns a partition of the session, nil if it is not there.
func (x *shareSession) part(key sharedKey) *sharedPart {
	i := slices.IndexFunc(x.parts, func(p *sharedPart) bool { return p.sharedKey == key })
	if i < 0 {
		return nil
	}
	return x.parts[i]
}

// finish ends a session and releases what its member has. The last one of a group has the leaders forget the group.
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

// leave forgets the partitions of a group that has no session here any more.
func (s *Manager) unloadGroup(group string) {
	var leaders []*shareLeader
	s.mu.Lock()
	for who := range s.sessions {
		if who.group == group {
			s.mu.Unlock()
			return // somebody has come meanwhile
		}
	}
	for key, l := range s.leaders {
		if key.Group == group && l.deadLetterWriters.Load() == 0 { // else the next leader would write the letters again
			leaders = append(leaders, l)
			delete(s.leaders, key)
		}
	}
	s.mu.Unlock()
	for _, l := range leaders {
		l.end()
	}
}

// closeSessions ends the sessions that a connection began.
func (s *Manager) closeSessions(conn *connSessions) {
	for _, x := range conn.shares {
		s.finish(x, func() {})
	}
}

// connSessions are the share sessions that one connection has opened.
type connSessions struct{ shares []*shareSession }
