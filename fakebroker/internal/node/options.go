package node

import (
	"context"
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// Options say what a Node is made of. Those of the broker count for a node that is only a controller, too, as far as it has a use for
// them; Join is filled in.
type Options struct {
	server.Options
	// Levels are the feature levels of a new cluster; nil for Apache Kafka 4.4's defaults.
	Levels []image.FeatureRange
	// Peers is the way to the other nodes; nil if there are none.
	Peers *Peers
	// Tools is the controller's listener for clients, if it has no Peers or their network is Private. Nil: none.
	Tools *server.Listener
	// Joined gets the node's copy of the metadata, long before Open returns. Nil: nobody.
	Joined func(*driver.Driver)
	// Committed gets each image of the metadata. It must not wait. Nil: nobody.
	Committed func(*image.Image, *image.Delta)
	// QuorumObserver is told every step in the quorum, for tests. Nil: nobody.
	QuorumObserver raft.Observer
}

// Peers is how a node and the others reach each other. Who they are stands in the server properties.
type Peers struct {
	// Listener is for other nodes. A node with the role controller needs it.
	Listener *server.Listener
	// Dial connects to the controller listener of another node.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Private says that nobody else can reach this network. The nodes need not show each other who they are, whatever the server
	// properties say about clients.
	Private bool
	// Processes says that the other nodes are other processes. This node has to find out by itself whether they still run.
	Processes bool
	// NewCluster is the operator's word that this start founds a cluster. The node waits for no sign of an older one.
	NewCluster bool
	// NewAddress says that Listener has a port that was free a moment ago. No other node can know it.
	NewAddress bool
	// NewLeader is called when this node hears of another active controller, or that there is none. It must not wait. Nil: nobody.
	NewLeader func()
}

// controllerListeners returns those for nodes and for tools, as far as there are any.
func (o *Options) controllerListeners() (all []server.Listener) {
	if o.Peers != nil && o.Peers.Listener != nil {
		all = append(all, *o.Peers.Listener)
	}
	if o.Tools != nil {
		all = append(all, *o.Tools)
	}
	return all
}
