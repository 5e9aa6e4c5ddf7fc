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

// Member returns the group that a request of a member or about its offsets names. id is the member's id if the request
// keeps it in the group. Both are empty for other APIs.
func (r *Request) Member() (group, id string) {
	switch req := r.Body.(type) {
	case *message.JoinGroupRequest:
		return req.GroupId, req.MemberId
	case *message.SyncGroupRequest:
		return req.GroupId, req.MemberId
	case *message.HeartbeatRequest:
		return req.GroupId, req.MemberId
	case *message.ConsumerGroupHeartbeatRequest:
		return req.GroupId, req.MemberId
	case *message.ShareGroupHeartbeatRequest:
		return req.GroupId, req.MemberId
	case *message.StreamsGroupHeartbeatRequest:
		return req.GroupId, req.MemberId
	case *message.LeaveGroupRequest:
		return req.GroupId, ""
	case *message.StreamsGroupTopologyDescriptionUpdateRequest:
		return req.GroupId, ""
	case *message.OffsetCommitRequest:
		return req.GroupId, ""
	case *message.OffsetDeleteRequest:
		return req.GroupId, ""
	}
	return "", ""
}

// NoteMember remembers the connection of a request that keeps a member in its group.
func (r *Request) NoteMember() {
	_, id := r.Member()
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

// SurelyConnected returns the members whose connection is open, whatever a fault holds; see network.Peer.
func (srv *Server) SurelyConnected() (members []string) {
	srv.members.mu.Lock()
	defer srv.members.mu.Unlock()
	for id, peer := range srv.members.peers {
		if peer.SurelyConnected() {
			members = append(members, id)
		}
	}
	return members
}
