package server

import (
	"context"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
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

// See package api.
const (
	NoCluster     = api.NoCluster
	ToolsListener = api.ToolsListener
)

// ErrClosed is returned by a wait that ends because the broker is closed.
var ErrClosed = async.ErrClosed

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

// A Broker is a running broker. It creates its parts, starts and stops them in order, and passes each metadata image
// to them. Its methods may be called from any goroutine.
type Broker struct {
	opts   Options
	log    *slog.Logger
	meta   *cluster.Metadata
	tasks  *async.Tasks
	member Membership
	driver *driver.Driver // member.Metadata

	firstRead int64 // how far the metadata was read at the start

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
	sockets      *network.Front
}

// Image returns the metadata image that handlers read. It is immutable.
func (b *Broker) Image() *image.Image { return b.meta.Image() }

// Config returns the configs in effect, dynamic ones included. The result is immutable.
func (b *Broker) Config() *config.Layers { return b.meta.Config() }

// Storage returns the broker's logs.
func (b *Broker) Storage() *storage.Manager { return b.storage }

// Metrics returns the counters of requests.
func (b *Broker) Metrics() *request.Metrics { return b.requests.Metrics() }

// ExpireLogins ends all SASL sessions. The next request on such a connection closes it.
func (b *Broker) ExpireLogins() { b.requests.ExpireLogins() }

// Propose sends a request to the active controller and waits for the response; see cluster.Membership.Propose.
func (b *Broker) Propose(ctx context.Context, req message.Request) (message.Response, error) {
	return b.member.Propose(ctx, req)
}

// AwaitMetadata returns when check says so. It is called again when this broker follows newer metadata.
func (b *Broker) AwaitMetadata(ctx context.Context, check func() bool) error {
	return b.driver.Await(ctx, check)
}

// ClientMetrics returns what clients have pushed since the broker started.
func (b *Broker) ClientMetrics() []telemetry.Pushed { return b.telemetry.All() }

// Disconnect closes every client connection; the listeners go on accepting.
func (b *Broker) Disconnect() { b.sockets.Disconnect() }

// Connections returns how many client connections are open.
func (b *Broker) Connections() int { return b.sockets.Connections() }

// Settle makes a broker start quickly on a copy of the disk that is made now.
func (b *Broker) Settle() { b.storage.Settle(time.Now()) }

// Checkpoint writes the checkpoint files now, so that a copy of the disk has the present log start offsets.
func (b *Broker) Checkpoint() { b.storage.Checkpoint() }
