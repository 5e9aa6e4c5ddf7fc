// Package hooks gives this project's tests and the command ottla access to private settings of package fakebroker. That
// keeps them out of the public fakebroker.Settings.
package hooks

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Lab holds settings for tests of the broker itself.
type Lab struct {
	// Watch is nil, or a func(broker int32) Watchers that returns the observers for a broker that is starting. With that
	// type, every user's test would compile the generic code that the observers reach.
	Watch any
	// Inside adds an in-memory listener to each broker, for the registry and the console of 'ottla dev'. Its clients
	// need no authentication, and are authorized for everything.
	Inside bool
	// Resets prepares for Reset, which clients outlive. The cluster remembers the sequences of its producers, and a
	// topic that is created again gets the same leaders.
	Resets bool
	// NewCluster is 'ottla serve --new-cluster'.
	NewCluster bool
	// Disk returns the file system for each start of the broker. before is that of the previous start, or nil.
	Disk func(before vfs.FS) vfs.FS
	// Mesh is the network between the nodes of one cluster, each of which is a fakebroker.Cluster with its own node.id.
	// It is nil for a single node.
	Mesh *network.Mesh
	// Voters is controller.quorum.voters.
	Voters string
}

// Watchers observe one process of a broker. Each may be nil.
type Watchers struct {
	Quorum   raft.Observer
	Replicas replica.Observer
	Metadata func(*image.Image)
}

// Of returns the Lab of a *fakebroker.Settings. Package fakebroker sets it.
var Of func(settings any) *Lab

// InsideAddrs returns the addresses of Lab.Inside of a *fakebroker.Cluster. Package fakebroker sets it.
var InsideAddrs func(cluster any) []string

// DataDir returns the data directory of a *fakebroker.Cluster, or "". Package fakebroker sets it.
var DataDir func(cluster any) string

// Clean drops the requests that faults hold in a *fakebroker.Cluster, and ends network faults, pauses and clock skew. It
// calls start, which must run the stopped brokers, and waits until all replicas are in sync. It then aborts the open
// transactions, removes the group members that have disconnected, and moves the start of each log to its end. Internal
// topics and those in keep stay as they are. Package fakebroker sets it.
var Clean func(ctx context.Context, cluster any, start func() error, keep ...string) error

// Reset gives a *fakebroker.Cluster the data of its *fakebroker.Snapshot. With a nil pointer the cluster is as after its
// first start. All brokers then run at their old addresses, without network faults and clock skew. Fault rules stay.
// Producer ids and leader epochs continue above the old ones. Package fakebroker sets it.
var Reset func(ctx context.Context, cluster, snapshot any) error
