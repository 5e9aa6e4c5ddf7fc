package request

import (
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxMembers limits memberConnections. After that it starts again, and the next heartbeats fill it.
const maxMembers = 10_000

// memberConnections has the connection of the last request of each member of a group.
type memberConnections struct {
	mu    sync.Mutex
	peers map[string]*network.Peer // by member id
}

// NoteMember remembers the connection of a request that keeps a member in its group.
func (r *Request) NoteMember() {
	var id string
	switch req := r.Body.(type) {
	case *message.JoinGroupRequest:
		id = req.MemberId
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
	if m.peers == nil || len(m.peers) == maxMembers {
		m.peers = map[string]*network.Peer{}
	}
	m.peers[id] = r.x.Conn.Peer
}

// IsConnected reports whether a member has spoken to this server, on a connection that is still open.
func (srv *Server) IsConnected(member string) bool {
	srv.members.mu.Lock()
	peer := srv.members.peers[member]
	srv.members.mu.Unlock()
	return peer != nil && peer.Connected()
}
