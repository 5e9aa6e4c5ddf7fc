package request

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sequences"
)

// Options configure a Server.
type Options struct {
	Metadata  *cluster.Metadata
	Tasks     *async.Tasks
	Logger    *slog.Logger
	Listeners []Listener
	Faults    *fault.Set
	Sequences *sequences.Book  // may be nil
	Refusals  *report.Refusals // may be nil
	// Authorizer is nil if every client may do everything.
	Authorizer *Authorizer
	// Users maps names to passwords. They may log in besides the SCRAM users of the cluster.
	Users map[string]string
	// Profile limits what clients see of a broker. Nil shows the broker as it is.
	Profile *profile.Profile
	// FailedAuthDelay is connection.failed.authentication.delay.ms.
	FailedAuthDelay time.Duration
}

// A Handler serves a decoded request whose API and version are supported. It runs on the connection's
// goroutine and holds one of the num.io.threads slots. It may wait for the disk. If it has to wait for anything else,
// it returns and responds later from another goroutine.
type Handler func(*Request)

// A Server turns the frames of a node's listeners into requests for a handler. Brokers and controllers each
// have one.
type Server struct {
	opts    Options
	meta    *cluster.Metadata
	tasks   *async.Tasks
	log     *slog.Logger
	metrics *Metrics

	// Set by Listen.
	handler     Handler
	apis        *APIs
	profileView *profileView      // nil without a profile
	peers       []string          // listeners for other nodes
	anywhere    map[string]string // hosts of the listeners that are Anywhere, by name

	late            lateRequests
	held            heldRequests
	members         memberConnections
	lastSession     atomic.Uint64
	ruleReported    sync.Once                   // see ruleFailed
	quotas          atomic.Pointer[quotaMeters] // nil without quotas
	loginEpoch      atomic.Int64                // see ExpireLogins
	connectionRates connectionRates             // of new connections
	authenticators  *security.Authenticators    // for each listener
	keys            []*security.Keys            // TLS keys that follow dynamic configs
}

// NewServer reads the security configs of the listeners. It accepts no connection before Listen.
func NewServer(o Options, now time.Time) (*Server, error) {
	srv := &Server{opts: o, meta: o.Metadata, tasks: o.Tasks, log: o.Logger, metrics: &Metrics{since: now}}
	if err := srv.openAuthenticators(o.Listeners, now); err != nil {
		srv.Close()
		return nil, err
	}
	return srv, nil
}

// Close releases the authenticators. Close the result of Listen first.
func (srv *Server) Close() { srv.authenticators.Close() }

// Metrics returns the counters of requests.
func (srv *Server) Metrics() *Metrics { return srv.metrics }

// Listen starts accepting connections, and passes requests of the served APIs to h. Call it once.
func (srv *Server) Listen(ctx context.Context, served *APIs, h Handler) (*network.SocketServer, error) {
	srv.profileView = newProfileView(srv.opts.Profile, served)
	srv.apis = served
	srv.handler = h
	c := srv.socketConfig()
	var err error
	c.PerIP, err = srv.connectionLimits(ctx)
	if err != nil {
		return nil, err
	}
	srv.connectionRates.meters.Windows = windows(srv.meta.Config(), "quota")
	sockets := network.NewSocketServer(c, srv)
	srv.anywhere = make(map[string]string)
	for _, l := range srv.opts.Listeners { // complete both before the first connection reads them
		if l.Peers {
			srv.peers = append(srv.peers, l.Name)
		}
		if l.Anywhere {
			srv.anywhere[l.Name] = l.Host
		}
	}
	for _, l := range srv.opts.Listeners {
		sockets.Serve(network.Listener{Name: l.Name, Listener: l.Listener, TLS: l.TLS, Auth: l.SASL})
	}
	return sockets, nil
}
