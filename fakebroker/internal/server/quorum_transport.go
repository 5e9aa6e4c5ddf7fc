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

// Replicas is the raft.Transport that sends to the other replicas of the metadata log over a Channel.
type Replicas struct{ *channel.Channel }

// Send implements raft.Transport.
func (c Replicas) Send(to machine.Node, req message.Request, timeout time.Duration,
	done func(message.Response, error)) {
	c.Channel.Send(nodeAt(to.ID, to.Endpoint), req, timeout, done)
}

// Active returns the function for channel.ControllerOptions.Active. It finds the address of the quorum's leader among
// the voters.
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
