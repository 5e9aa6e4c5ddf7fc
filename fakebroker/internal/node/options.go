package node

import (
	"context"
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// Options configure a Node. A node that is only a controller uses the broker's options too, as far as they apply. Open
// sets Join.
type Options struct {
	server.Options
	// Levels are the feature levels of a new cluster; nil for Apache Kafka 4.4's defaults.
	Levels []image.FeatureRange
	// Peers connects the node to the others. It is nil for a single node.
	Peers *Peers
	// Tools is the controller's listener for admin clients, for a node without Peers or with Private ones. It may be
	// nil.
	Tools *server.Listener
	// Joined gets the node's copy of the metadata, long before Open returns. It may be nil.
	Joined func(*driver.Driver)
	// Committed gets each metadata image. It must not block, and may be nil.
	Committed func(*image.Image, *image.Delta)
	// QuorumObserver lets tests check each step of the quorum. It may be nil.
	QuorumObserver raft.Observer
	// FixedPlacement starts the placement of each topic at the first broker, and not at a random one.
	FixedPlacement bool
}

// Peers say how a node and the others reach each other. The server properties say who the others are.
type Peers struct {
	// Listener is for other nodes. A node with the role controller needs it.
	Listener *server.Listener
	// Dial connects to the controller listener of another node.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Private marks a network that only these nodes can reach. They skip authentication among themselves, whatever the
	// server properties require of clients.
	Private bool
	// Processes means that the other nodes are separate processes. At its shutdown, this node has to probe whether they
	// still run.
	Processes bool
	// NewCluster is the operator's statement that this start founds a cluster. The node does not wait for signs of an
	// existing one.
	NewCluster bool
	// NewAddress means that Listener has a freshly chosen port, which no other node can know.
	NewAddress bool
	// NewLeader is called when this node learns of another active controller, or that there is none. It must not block,
	// and may be nil.
	NewLeader func()
}

// controllerListeners returns the controller's listeners for nodes and for admin clients, where they exist.
func (o *Options) controllerListeners() (all []server.Listener) {
	if o.Peers != nil && o.Peers.Listener != nil {
		all = append(all, *o.Peers.Listener)
	}
	if o.Tools != nil {
		all = append(all, *o.Tools)
	}
	return all
}

// common returns the options that a controller takes from its node. Fault rules apply only to brokers.
func (o *Options) common() server.Common {
	return server.Common{NodeID: o.NodeID, Config: o.Config, Users: o.Users, Faults: new(fault.Set),
		Logger: o.Logger, FailedAuthDelay: o.FailedAuthDelay}
}
