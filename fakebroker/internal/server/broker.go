package server

import (
	"context"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/api"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/coordinators"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/fetch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/lifecycle"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sequences"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sharefetch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/telemetry"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Names of the parts that appear in this package's API. Callers need no other import.
type (
	Listener   = request.Listener
	Audit      = request.Audit
	Membership = cluster.Membership
	Quorum     = api.Quorum
)

// NoCluster is the error message of a controller without a cluster id. ToolsListener names a listener for admin
// clients.
const (
	NoCluster     = api.NoCluster
	ToolsListener = api.ToolsListener
)

// ErrClosed is returned by a wait that ends because the broker is closed.
var ErrClosed = async.ErrClosed

// Options configure a Broker. The fields up to Join are required, except Rack, Users and FailedAuthDelay.
type Options struct {
	Config    *config.Layers // server properties
	FS        vfs.FS
	Dirs      []string // log.dirs; the metadata log is in the first
	NodeID    int32
	ClusterID string
	Rack      *string
	Listeners []Listener
	Users     map[string]string // passwords by user name, besides the cluster's SCRAM users
	Faults    *fault.Set
	Logger    *slog.Logger
	NewUUID   func() wire.UUID
	// Random returns a number in [0, n), for session ids and segment jitter.
	Random func(n int64) int64
	// FailedAuthDelay is connection.failed.authentication.delay.ms.
	FailedAuthDelay time.Duration
	// Join connects the node to its cluster, once the log dirs are open. The Broker closes the Membership.
	Join func(*storage.Manager) (Membership, error)
	// Copied marks FS as a copy of another cluster's disk. The broker does not wait for that cluster's clients.
	Copied bool
	// Floors is zero unless the cluster was reset.
	Floors controller.Floors
	// Sequences is shared by all brokers of a cluster that can be reset. It may be nil.
	Sequences *sequences.Book
	// Refusals collects the errors that clients get. It may be nil.
	Refusals *report.Refusals
	// Audit observes the checks of the authorizer, if there is one. It may be nil.
	Audit *Audit
	// Halt is called when the metadata log or all log dirs have failed. It must not block. If it is nil, the broker
	// keeps running and returns errors.
	Halt func(error)
	// Brokers carries requests to other brokers. It is nil if there are none.
	Brokers *channel.Channel
	// Leaders carries the fetches of followers, so that requests that wait for replication do not delay them. Nil means
	// Brokers.
	Leaders *channel.Channel
	// Profile limits what clients see of the broker. Nil shows the broker as it is.
	Profile *profile.Profile
	// ReplicaObserver lets tests check each step of the replicas. It may be nil.
	ReplicaObserver replica.Observer
	// Skew returns how far this broker's wall clock is ahead. It affects timestamps, not timeouts. It may be nil.
	Skew func() time.Duration
	// Resumes says that FS holds everything that the last registered process had. The broker then keeps that one's
	// epoch, its leaderships and its place in the in-sync replicas.
	Resumes bool
	// Duplicate is called when the controller still has a session for this broker's previous process. It may be nil.
	Duplicate func()
	// Closing is called repeatedly while Close makes progress with the logs. It must not block, and may be nil.
	Closing func()
}

// A Broker is a running broker. It creates its parts, starts and stops them in order, and passes each metadata image
// to them. Its methods may be called from any goroutine.
type Broker struct {
	opts   Options
	log    *slog.Logger
	meta   *cluster.Metadata
	tasks  *async.Tasks
	member Membership
	driver *driver.Driver // member.Metadata

	firstRead int64 // the metadata offset that was reached at the start

	// The parts, in the order of their start. After a failed start the later ones are nil.
	replicas     *replicas.Manager
	authorizer   *request.Authorizer // nil without authorizer.class.name
	requests     *request.Server
	storage      *storage.Manager
	lifecycle    *lifecycle.Manager
	telemetry    *api.Telemetry
	fetch        *fetch.Handler
	producerIDs  *coordinators.ProducerIDs
	groups       *coordinators.Groups
	transactions *coordinators.Transactions
	shares       *coordinators.Shares
	shareFetch   *sharefetch.Manager
	sockets      *network.SocketServer
}

// Image returns the metadata image that handlers read. It is immutable.
func (b *Broker) Image() *image.Image { return b.meta.Image() }

// Config returns the configs in effect, dynamic ones included. The result is immutable.
func (b *Broker) Config() *config.Layers { return b.meta.Config() }

// Storage returns the broker's logs.
func (b *Broker) Storage() *storage.Manager { return b.storage }

// Metrics returns the counters of requests.
func (b *Broker) Metrics() *request.Metrics { return b.requests.Metrics() }

// Requests returns the part of the broker that knows the connections of clients, and their requests.
func (b *Broker) Requests() *request.Server { return b.requests }

// Replicas returns the partitions of this broker, to wait for them and to maintain their logs.
func (b *Broker) Replicas() *replicas.Manager { return b.replicas }

// ShareFetch returns the share partitions that this broker leads.
func (b *Broker) ShareFetch() *sharefetch.Manager { return b.shareFetch }

// Propose sends a request to the active controller and waits for the response; see cluster.Membership.Propose.
func (b *Broker) Propose(ctx context.Context, req message.Request) (message.Response, error) {
	return b.member.Propose(ctx, req)
}

// AwaitMetadata waits until check returns true. It calls check again after each new metadata image.
func (b *Broker) AwaitMetadata(ctx context.Context, check func() bool) error {
	return b.driver.Await(ctx, check)
}

// ClientMetrics returns what clients have pushed since the broker started.
func (b *Broker) ClientMetrics() []telemetry.Pushed { return b.telemetry.All() }

// Disconnect closes every client connection. The listeners keep accepting.
func (b *Broker) Disconnect() { b.sockets.Disconnect() }

// DropLeftovers drops the requests that fault rules hold, and closes the connections of request.Server.Leftovers.
func (b *Broker) DropLeftovers(afterFault bool) []*network.Peer {
	b.Requests().DropHeld()
	return b.sockets.Drop(b.Requests().Leftovers(afterFault, b.caughtUp()))
}

// Connections returns how many client connections are open.
func (b *Broker) Connections() int { return b.sockets.Connections() }

// Settle prepares the logs so that a broker starts quickly on a copy of the disk that is made now.
func (b *Broker) Settle() { b.storage.Settle(time.Now()) }
