package request

import (
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/wire/message"
)

// maxMembers limits memberConnections. After that it starts again, and the next heartbeats fill it.
const maxMembers = 10_000

// memberConnections knows for each member of a group whether the connection of its last request has ended.
type memberConnections struct {
	mu    sync.Mutex
	ended map[string]*atomic.Bool // by member id
}

// NoteMember remembers the connection of a request that keeps a member in its group.
func (r *Request) NoteMember() {
	var id string
	switch req := r.Body.(type) {
	case *message.SyncGroupRequest:
		id = req.MemberId
	case *message.HeartbeatRequest:
		id = req.MemberId
	case *message.ConsumerGroupHeartbeatRequest:
		id = req.MemberId
	case *message.ShareGroupHeartbeatRequest:
		id = req.MemberId
	case *message.StreamsGroupHeartbeatRequest:
		id = req.MemberId
	}
	m := r.session.members
	if id == "" || m == nil { // a late request has no connection
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended == nil || len(m.ended) == maxMembers {
		m.ended = map[string]*atomic.Bool{}
	}
	m.ended[id] = r.x.Conn.HasEnded
}

// HasDisconnected reports whether a member has spoken to this server, and its connection has ended since.
func (srv *Server) HasDisconnected(member string) bool {
	srv.members.mu.Lock()
	defer srv.members.mu.Unlock()
	ended := srv.members.ended[member]
	return ended != nil && ended.Load()
}
