package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ToolsListener is the name of a Listener for Tools, if the controller has another one for nodes.
const ToolsListener = "CONTROLLER_TOOLS"

// handleTool answers at a Listener for Tools. There a client can do no more than at a broker: it cannot vote, join, read the metadata log, or
// speak for somebody else.
func (c *Controller) handleTool(r *request.Request) {
	switch r.Key {
	case wire.KeyFetch, wire.KeyFetchSnapshot, wire.KeyVote, wire.KeyBeginQuorumEpoch, wire.KeyEndQuorumEpoch, wire.KeyUpdateRaftVoter, wire.KeyEnvelope,
		wire.KeyBrokerRegistration, wire.KeyBrokerHeartbeat, wire.KeyControllerRegistration, wire.KeyAllocateProducerIds, wire.KeyAlterPartition,
		wire.KeyAssignReplicasToDirs:
		c.warnOfNode.Do(func() {
			c.Logger.Warn("another node tries to join, and this cluster is one process: start it with 'ottla serve --controller' or --voters, or with fakebroker.Join",
				"peer", r.RemoteAddr, "api", r.Key)
		})
		r.Reject(errcode.ClusterAuthorizationFailed)
	case wire.KeyAddRaftVoter: // the controller of a node alone says why it takes none
		handleByController(&c.Node, r)
	default:
		controllerHandlers[r.Key](c, r)
	}
}

// useToolsListener names the ToolsListener of each controller that has one, instead of its address in memory.
func (b *Node) useToolsListener(resp *message.DescribeQuorumResponse) {
	for i := range resp.Nodes {
		c := b.Image().Controller(resp.Nodes[i].NodeId)
		if c == nil {
			continue
		}
		for _, e := range c.Endpoints {
			if e.Listener == ToolsListener {
				resp.Nodes[i].Listeners = []message.DescribeQuorumResponseListener{{Name: e.Listener, Host: e.Host, Port: e.Port}}
			}
		}
	}
}
