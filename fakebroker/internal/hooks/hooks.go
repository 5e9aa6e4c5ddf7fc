// Package hooks leads to settings of fakebroker that only the tests and the command of this project use. So users do not read about them in
// fakebroker.Settings.
package hooks

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Lab holds settings for tests of the broker itself.
type Lab struct {
	// Watch returns who looks on at a broker that starts.
	Watch func(broker int32) Watchers
	// Inside adds a listener in memory to each broker, for the registry and the console of 'ottla dev'. Its clients need no login and
	// may do everything.
	Inside bool
	// NewCluster is 'ottla serve --new-cluster'.
	NewCluster bool
	// Disk returns the file system for each start of the broker. before is the one of the last start, nil at the first.
	Disk func(before vfs.FS) vfs.FS
	// Mesh is the network between several nodes of one cluster, each of which is a fakebroker.Cluster with a node.id of its own. Nil: a
	// node alone.
	Mesh *network.Mesh
	// Voters are those of the nodes that are controllers, too: controller.quorum.voters.
	Voters string
}

// Watchers look on at one process of a broker. Each may be nil.
type Watchers struct {
	Quorum   raft.Observer
	Replicas replica.Observer
	Metadata func(*image.Image)
}

// Of returns the Lab of a *fakebroker.Settings. Package fakebroker sets it.
var Of func(settings any) *Lab

// InsideAddrs returns the addresses of Lab.Inside of a *fakebroker.Cluster. Package fakebroker sets it.
var InsideAddrs func(cluster any) []string
