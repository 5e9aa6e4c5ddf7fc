package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ToolsListener is the name of a controller's listener for admin clients, if it also has one for nodes.
const ToolsListener = "CONTROLLER_TOOLS"

// handleTool serves a request on a Tools listener. A client can do no more there than at a broker: it cannot vote,
// join, read the metadata log or send an Envelope.
func (c *Controller) handleTool(r *request.Request) {
	switch r.Key {
	case wire.KeyFetch, wire.KeyFetchSnapshot, wire.KeyVote, wire.KeyBeginQuorumEpoch, wire.KeyEndQuorumEpoch, wire.KeyUpdateRaftVoter, wire.KeyEnvelope,
		wire.KeyBrokerRegistration, wire.KeyBrokerHeartbeat, wire.KeyControllerRegistration, wire.KeyAllocateProducerIds, wire.KeyAlterPartition,
		wire.KeyAssignReplicasToDirs:
		c.warnOfNode.Do(func() {
			c.Logger.Warn("another node tries to join, and this cluster is one process: "+
				"start it with 'ottla serve --controller' or --voters, or with fakebroker.Join",
				"peer", r.RemoteAddr, "api", r.Key)
		})
		r.Reject(errcode.ClusterAuthorizationFailed)
	case wire.KeyAddRaftVoter: // a single node's controller explains why it adds no voters
		handleByController(&c.Node, r)
	default:
		controllerHandlers[r.Key](c, r)
	}
}

// useToolsListener replaces the in-memory address of each controller in a response by its ToolsListener, if it has one.
func (b *Node) useToolsListener(resp *message.DescribeQuorumResponse) {
	for i := range resp.Nodes {
		c := b.Image().Controller(resp.Nodes[i].NodeId)
		if c == nil {
			continue
		}
		for _, e := range c.Endpoints {
			if e.Listener == ToolsListener {
				resp.Nodes[i].Listeners = []message.DescribeQuorumResponseListener{{Name: e.Listener, Host: e.Host,
					Port: e.Port}}
			}
		}
	}
}
