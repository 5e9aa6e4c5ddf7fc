package server

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
)

// A base is what brokers and controllers have in common: the way of a request from its connection to its handler, and the metadata
// that it is judged by. See doc.go.
type base struct {
	role       role
	apis       *apis
	imitation  *imitation // nil without a profile
	nodeID     int32
	cluster    string // id
	log        *slog.Logger
	controller Controller
	quorum     interface{ KRaftVersion() int16 }
	metrics    *Metrics

	faults          *fault.Set
	late            lateRequests
	guard           *guard                      // nil without an authorizer
	quotas          atomic.Pointer[consumption] // nil without quotas
	loginEra        atomic.Int64                // see ExpireLogins
	arrivals        arrivals                    // of connections
	doors           *security.Authenticators    // how clients of each listener say who they are
	peers           []string                    // listeners for other nodes
	anywhere        map[string]string           // hosts of the listeners that are Anywhere, by name
	keys            []*security.Keys            // of the listeners that have some
	users           map[string]string
	failedAuthDelay time.Duration

	config atomic.Pointer[config.Layers]
	image  atomic.Pointer[image.Image] // what handlers read; a broker replaces it after its partitions follow it

	stop       chan struct{} // closed when the background is to end
	background sync.WaitGroup
}

// A role is who has the handlers.
type role interface {
	// handle answers a request that may come. Its API and version are served.
	handle(r *Request)
}

// Common are the options that brokers and controllers share.
type Common struct {
	NodeID          int32
	Config          *config.Layers
	Users           map[string]string
	Faults          *fault.Set
	Logger          *slog.Logger
	FailedAuthDelay time.Duration
}

func (b *base) init(r role, a *apis, o Common) {
	b.role, b.apis, b.metrics, b.stop = r, a, &Metrics{since: time.Now()}, make(chan struct{})
	b.nodeID, b.log, b.faults, b.users, b.failedAuthDelay = o.NodeID, loggers.Named(loggers.New(o.Logger), loggers.Requests), o.Faults, o.Users, o.FailedAuthDelay
	b.config.Store(o.Config)
	b.image.Store(image.Empty())
}

// clusterID is the id of the cluster that the log dirs belong to.
func (b *base) clusterID() string { return b.cluster }

// Metrics returns what is counted of requests.
func (b *base) Metrics() *Metrics { return b.metrics }

// listen begins to take requests from listeners.
func (b *base) listen(ctx context.Context, all []Listener) (*network.Front, error) {
	c := b.frontConfig()
	var err error
	if c.PerIP, err = overrides(ctx, b.Config()); err != nil {
		return nil, err
	}
	b.arrivals.meters.Windows = windows(b.Config(), "quota")
	front := network.NewFront(c, b)
	b.anywhere = make(map[string]string)
	for _, l := range all { // before any connection reads them
		if l.Peers {
			b.peers = append(b.peers, l.Name)
		}
		if l.Anywhere {
			b.anywhere[l.Name] = l.Host
		}
	}
	for _, l := range all {
		front.Serve(network.Listener{Name: l.Name, Listener: l.Listener, TLS: l.TLS, Auth: l.SASL})
	}
	return front, nil
}
