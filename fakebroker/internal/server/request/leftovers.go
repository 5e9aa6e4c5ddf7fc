package request

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// Leftovers returns a function that selects the connections that could carry something from one test into the next.
// Those are the ones that their client has closed. After a fault they are also the busy ones, because a close may wait
// behind megabytes, or behind a proxy.
//
// Two kinds of open connections stay, so that members stay in their groups: those of their heartbeats, and those that
// caughtUp names. KafkaJS leaves its group when it loses the connections of its fetches. Known weakness: if a client
// also produces on such a connection, its records are dropped only if its close is seen.
func (srv *Server) Leftovers(afterFault bool, caughtUp map[*network.Peer]bool) func(*network.Conn) bool {
	ofMembers := map[*network.Peer]bool{}
	srv.members.mu.Lock()
	defer srv.members.mu.Unlock()
	for _, peer := range srv.members.peers {
		ofMembers[peer] = true
	}

	return func(c *network.Conn) bool {
		switch {
		case slices.Contains(srv.peers, c.Listener):
			return false
		case !c.Peer.Connected():
			return true
		case ofMembers[c.Peer], caughtUp[c.Peer]:
			return false
		}
		return afterFault && c.Busy()
	}
}
