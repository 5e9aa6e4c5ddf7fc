package driver

import (
	"log/slog"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// Options are what a Driver is made of.
type Options struct {
	FS          vfs.FS
	Dir         string // log dir; the metadata log is the folder __cluster_metadata-0 in it
	NodeID      int32
	ClusterID   string
	DirectoryID wire.UUID // of Dir, from its meta.properties
	Config      *config.Layers
	// Controller is where this node's controller listener is said to be: it stands in the voter's record and in the
	// controller's registration. Nobody listens there as long as the quorum has one voter. Nil is CONTROLLER at
	// 127.0.0.1:9093.
	Controller *Endpoint
	// Quorum are the other nodes; nil if there are none.
	Quorum *Quorum
	// StaticQuorum gives a new folder kraft.version 0, as with controller.quorum.voters: no voters in the log.
	StaticQuorum bool
	// Levels are the feature levels of a new cluster; nil for Apache Kafka 4.4's defaults.
	Levels []image.FeatureRange
	// NewUUID makes topic ids and incarnation ids.
	NewUUID func() wire.UUID
	// Rand returns a number in [0, n), for placement; nil starts each topic's placement at the first broker.
	Rand   func(n int) int
	Logger *slog.Logger // nil: silent
	// OnFailure is called once when the metadata log has failed, from the driver's goroutine. nil: nobody.
	OnFailure func(error)
	// Committed gets each image from the first one on, before those who Follow. It must not wait. nil: nobody.
	Committed func(*image.Image, *image.Delta)
}

// Quorum says how this node takes part in a quorum with others.
type Quorum struct {
	Transport raft.Transport
	// Voters are those of controller.quorum.voters, this node included if it is one; nil if the log names them. In a new cluster
	// the first one stands for election at once.
	Voters raft.Voters
	// Bootstrap is controller.quorum.bootstrap.servers.
	Bootstrap []raft.Endpoint
	// Founder makes a new folder the only voter of a new dynamic quorum.
	Founder bool
	// NewCluster lets a majority of the static voters elect this one with an empty log. An old log is refused.
	NewCluster bool
	// AutoJoin has this node ask to become a voter of a dynamic quorum.
	AutoJoin bool
	// NewLeader is called on the driver's goroutine when another node leads, or none. It must not wait. nil: nobody.
	NewLeader func(raft.LeaderAndEpoch)
	Observer  raft.Observer // is told every step, for tests; nil: nobody
}

// Endpoint is where a listener is reached.
type Endpoint struct {
	Name             string
	Host             string
	Port             uint16
	SecurityProtocol int16
}
