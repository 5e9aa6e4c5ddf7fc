package server

import (
	"context"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/api"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
)

// ControllerOptions configure a ControllerServer. Audit and Users may be nil.
type ControllerOptions struct {
	Common
	ClusterID string
	Listeners []Listener // the first one is usually CONTROLLER
	Audit     *Audit
	// Controller is this node's controller. It returns errcode.NotController while another node is active.
	Controller channel.Local
	// Quorum is this node's replica of the metadata log.
	Quorum Quorum
}

// A ControllerServer serves the controller listeners of a node, whether or not that is the active controller. Its
// clients are other controllers, brokers, and admin clients that connect directly (KIP-919).
//
//	request ──► authz ──► api.Controller ──┬─► Quorum       Vote, Fetch, ...
//	                                       ├─► Controller   BrokerHeartbeat, CreateTopics, ..., also in an Envelope
//	                                       └─► image        DescribeCluster, DescribeConfigs, ...
type ControllerServer struct {
	meta       *cluster.Metadata
	tasks      *async.Tasks
	authorizer *request.Authorizer // nil without authorizer.class.name
	requests   *request.Server
	sockets    *network.SocketServer
}

// OpenController starts serving. It knows no ACLs until the first ApplyImage, so an authorizer allows only super users
// until then. After an error the listeners are closed.
func OpenController(o ControllerOptions) (*ControllerServer, error) {
	c := &ControllerServer{meta: cluster.NewMetadata(o.NodeID, o.Config), tasks: async.NewTasks()}
	c.meta.ClusterID = o.ClusterID
	if err := c.open(&o); err != nil {
		if c.requests != nil {
			c.requests.Close()
		}
		for _, l := range o.Listeners {
			_ = l.Listener.Close()
		}
		return nil, err
	}
	return c, nil
}

func (c *ControllerServer) open(o *ControllerOptions) (err error) {
	log := requestLogger(o.Logger)
	c.authorizer, err = request.NewAuthorizer(o.Config, o.Audit, log)
	if err != nil {
		return err
	}
	c.requests, err = request.NewServer(request.Options{Metadata: c.meta, Tasks: c.tasks, Logger: log,
		Listeners: o.Listeners, Faults: o.Faults, Authorizer: c.authorizer, Users: o.Users,
		FailedAuthDelay: o.FailedAuthDelay}, time.Now())
	if err != nil {
		return err
	}
	node := api.Node{Metadata: c.meta, Requests: c.requests, Logger: log, Secured: c.authorizer != nil}
	handlers := api.NewController(node, o.Controller, o.Quorum, o.Listeners)
	handler := authorized(c.authorizer, c.meta, true, handlers.Handle)
	c.sockets, err = c.requests.Listen(context.Background(), &api.ControllerAPIs, handler)
	return err
}

// ApplyImage applies a new metadata image. Call it from one goroutine at a time, in offset order.
func (c *ControllerServer) ApplyImage(img *image.Image, delta *image.Delta) {
	before, _ := c.meta.Image().Offset()
	if now, _ := img.Offset(); delta.ACLsChanged() || (before < 0 && now >= 0) {
		// The first image counts even without ACLs.
		c.authorizer.Apply(img)
	}
	if len(delta.Configs()) > 0 {
		c.meta.ApplyConfigs(img)
		c.requests.ReloadKeys()
	}
	if delta.QuotasChanged() {
		c.requests.ApplyQuotas(img)
	}
	c.meta.Publish(img)
}

// Cut closes listeners and connections at once, without waiting. Close must still be called.
func (c *ControllerServer) Cut() { c.sockets.Abort() }

// Close stops serving and waits for the server's goroutines. Responses that the controller produces later are dropped.
func (c *ControllerServer) Close() {
	c.sockets.Close()
	c.requests.Close()
	c.tasks.Stop()
	c.tasks.Wait()
}

// Common are the options of a controller that mean the same as in Options.
type Common struct {
	NodeID          int32
	Config          *config.Layers
	Users           map[string]string
	Faults          *fault.Set
	Logger          *slog.Logger
	FailedAuthDelay time.Duration
}
