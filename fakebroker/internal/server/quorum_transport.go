package server

import (
	"net"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Replicas takes requests of this node's replica of the metadata log to the others, over a Channel. It is a raft.Transport.
type Replicas struct{ *channel.Channel }

// Send implements raft.Transport.
func (c Replicas) Send(to machine.Node, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	c.Channel.Send(nodeAt(to.ID, to.Endpoint), req, timeout, done)
}

// Active returns where the active controller is, for channel.ControllerOptions: who leads the quorum as this replica knows it.
func Active(leader func() raft.LeaderAndEpoch, voters func() raft.Voters) func() (channel.Node, bool) {
	return func() (channel.Node, bool) {
		id := leader().LeaderID
		for _, v := range voters() {
			if v.ID == id && len(v.Endpoints) > 0 {
				return nodeAt(id, v.Endpoints[0]), true
			}
		}
		return channel.Node{}, false
	}
}

func nodeAt(id int32, e raft.Endpoint) channel.Node {
	return channel.Node{ID: id, Addr: net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))}
}
