package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/telemetry"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// Options says what a Broker is made of. All fields but Users, Rack and Halt must be set.
type Options struct {
	Config    *config.Layers // server properties
	FS        vfs.FS
	Dirs      []string // log.dirs; the metadata log is in the first
	NodeID    int32
	ClusterID string
	Rack      *string
	Listeners []Listener
	Users     map[string]string // who may log in, besides the SCRAM users of the cluster: user -> password
	Faults    *fault.Set
	Logger    *slog.Logger
	NewUUID   func() wire.UUID
	// Random draws from [0, n): session ids, segment jitter.
	Random func(n int64) int64
	// FailedAuthDelay is connection.failed.authentication.delay.ms.
	FailedAuthDelay time.Duration
	// Join makes the node a part of its cluster, when its log dirs are open. The Broker closes the Membership.
	Join func(*storage.Manager) (Membership, error)
	// Copied says that FS is a copy of another cluster's that goes its own way from here on: clients of that one are not
	// waited for.
	Copied bool
	// Audit is told what the authorizer is asked; nil for nobody. It needs an authorizer.
	Audit *Audit
	// Halt is called when the broker cannot go on: the metadata log, or all log dirs have failed. It must not wait. nil: the
	// broker stays and answers errors.
	Halt func(error)
	// Brokers takes requests to other brokers. Nil if there are none.
	Brokers *channel.Channel
	// Leaders takes the fetches of followers; nil means Brokers. Requests that wait for replication must not hold them up.
	Leaders *channel.Channel
	// Profile is what clients see of the broker. Nil: the broker as it is.
	Profile *profile.Profile
	// ReplicaObserver lets tests check each step of the replicas. It may be nil.
	ReplicaObserver replica.Observer
	// Skew is how far the time of day is ahead on this broker. It counts for timestamps, and not for waiting. Nil: not at all.
	Skew func() time.Duration
	// Resumes says that FS has all that the broker of the last registration had, and that this one continues in its place: it
	// keeps its epoch, its leaderships and its place among the replicas in sync.
	Resumes bool
	// Duplicate is called when the controller still waits for the last process of this broker. Nil: nobody.
	Duplicate func()
	// Closing is called again and again while Close makes progress with the logs. It must not wait. Nil: nobody.
	Closing func()
}

// A Broker answers requests: it owns the partitions, the fetch sessions and the purgatories, and learns everything else
// from the metadata image.
//
//	network.Front ──Handle──> Broker ──> handler ──> partitions ──> storage.Log
//	                             │          └──Submit──> Controller ──records──┐
//	                             └────────────── ApplyImage <── image ─────────┘
type Broker struct {
	base
	opts      Options
	member    Membership
	driver    *driver.Driver // of member
	departure departure
	firstRead int64 // how far the metadata was read at the start
	pulse     pulse // not if it is alone
	front     *network.Front
	storage   *storage.Manager
	epoch     atomic.Int64 // broker epoch of this registration; 0 until the first image is applied, when coordinators may be at work already

	ordinary     atomic.Pointer[ordinaryTopic]
	table        *partitionTable
	sessions     *fetchSessions
	fetchReads   atomic.Int64 // partitions that fetches have read, for tests of the cost
	leaving      atomic.Bool  // nobody needs to follow the image any more
	replication  *replication
	waiting      *purgatory.Purgatory[*replica.Partition] // delayed fetch, delayed produce, AwaitRecords: all that hangs on Broker.changed
	awaiting     *purgatory.Purgatory[string]             // AwaitTopic, by topic name
	producers    producerIDs
	groups       *groups       // coordinators; they follow the partitions of their topic
	transactions *transactions // likewise
	streams      streamsTopicMaker
	shares       *shares         // likewise
	shareLeaders *shareLeaders   // what share groups read here
	upkeep       []chan struct{} // for each log dir, one slot: look at its deadline again
	unmade       unmade
	telemetry    telemetryReceiver
}

// AwaitMetadata returns when check says so. It is called again when this broker follows newer metadata.
func (b *Broker) AwaitMetadata(ctx context.Context, check func() bool) error {
	return b.driver.Await(ctx, check)
}

// ClientMetrics returns what clients have pushed since the broker started.
func (b *Broker) ClientMetrics() []telemetry.Pushed {
	b.telemetry.mu.Lock()
	defer b.telemetry.mu.Unlock()
	return b.telemetry.clients.All()
}
