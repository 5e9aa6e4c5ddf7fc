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

// ControllerOptions says what a ControllerServer is made of. Audit may be nil, Users too.
type ControllerOptions struct {
	Common
	ClusterID string
	Listeners []Listener // the first one is CONTROLLER as a rule
	Audit     *Audit
	// Controller is this node's controller. It answers errcode.NotController while another node is the active one.
	Controller channel.Local
	// Quorum is this node's replica of the metadata log.
	Quorum Quorum
}

// A ControllerServer answers on the controller listeners of a node, whether that is the active controller or not: other
// controllers, brokers, and clients that come directly (KIP-919).
//
//	network.Front ──Handle──> base ──> handler ──> Quorum       Vote, Fetch, ...
//	                                         └───> Controller   BrokerHeartbeat, CreateTopics, ..., also out of an Envelope
//	                                         └───> image        DescribeCluster, DescribeConfigs, ...
type ControllerServer struct {
	meta       *cluster.Metadata
	tasks      *async.Tasks
	authorizer *request.Authorizer // nil without authorizer.class.name
	requests   *request.Server
	sockets    *network.Front
}

// OpenController begins to serve. Until ApplyImage is called, requests are judged by no metadata: with an authorizer only super users
// may do something. After an error the listeners are closed.
func OpenController(o ControllerOptions) (*ControllerServer, error) {
	c := &ControllerServer{meta: cluster.NewMetadata(o.NodeID, o.Config), tasks: async.NewTasks()}
	c.meta.ClusterID = o.ClusterID
	if err := c.open(&o); err != nil {
		if c.requests != nil {
			c.requests.Close()
		}
		for i := range o.Listeners {
			_ = o.Listeners[i].Listener.Close()
		}
		return nil, err
	}
	return c, nil
}

func (c *ControllerServer) open(o *ControllerOptions) (err error) {
	log := requestLogger(o.Logger)
	if c.authorizer, err = request.NewAuthorizer(o.Config, o.Audit, log); err != nil {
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

// ApplyImage makes the server judge by a new metadata image. It is called by one goroutine at a time, in order of offsets.
func (c *ControllerServer) ApplyImage(img *image.Image, delta *image.Delta) {
	before, _ := c.meta.Image().Offset()
	if now, _ := img.Offset(); delta.ACLsChanged() || before < 0 && now >= 0 { // the first metadata may have no ACLs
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

// Cut closes listeners and connections at once and waits for nothing. Close is still to be called.
func (c *ControllerServer) Cut() { c.sockets.Cut() }

// Close stops serving. Every goroutine of the server has ended when it returns; requests that the controller still has are answered
// into nowhere.
func (c *ControllerServer) Close() {
	c.sockets.Close()
	c.requests.Close()
	c.tasks.Stop()
	c.tasks.Wait()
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
