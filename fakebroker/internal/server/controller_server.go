package server

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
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
	base
	raft  Quorum
	front *network.Front

	tools      string // the name of the listener for Tools, if there is one
	warnOfNode sync.Once
}

// OpenController begins to serve. Until ApplyImage is called, requests are judged by no metadata: with an authorizer only super users
// may do something. After an error the listeners are closed.
func OpenController(o ControllerOptions) (*ControllerServer, error) {
	c := &ControllerServer{raft: o.Quorum}
	c.base.init(c, &controllerAPIs, o.Common)
	c.quorum, c.cluster, c.controller = o.Quorum, o.ClusterID, ownController{o.Controller, o.Quorum}
	for _, l := range o.Listeners {
		if l.Tools {
			c.tools = l.Name
		}
	}
	var err error
	if c.guard, err = newGuard(o.Config, o.Audit, c.log); err == nil {
		err = c.openDoors(o.Listeners, time.Now())
	}
	if err == nil {
		c.front, err = c.listen(context.Background(), o.Listeners)
	}
	if err != nil {
		if c.doors != nil {
			c.doors.Close()
		}
		for i := range o.Listeners {
			_ = o.Listeners[i].Listener.Close()
		}
		return nil, err
	}
	return c, nil
}

// ApplyImage makes the server judge by a new metadata image. It is called by one goroutine at a time, in order of offsets.
func (c *ControllerServer) ApplyImage(img *image.Image, delta *image.Delta) {
	before, _ := c.Image().Offset()
	if now, _ := img.Offset(); delta.ACLsChanged() || before < 0 && now >= 0 { // the first metadata may have no ACLs
		c.guard.follow(img)
	}
	if len(delta.Configs()) > 0 {
		own := config.Resource{Type: config.BrokerResource, Name: fmt.Sprint(c.nodeID)}
		c.config.Store(c.Config().With(img.Configs(own), img.Configs(config.Resource{Type: config.BrokerResource})))
		c.followKeys()
	}
	if delta.QuotasChanged() {
		c.followQuotas(img)
	}
	c.image.Store(img)
}

// Cut closes listeners and connections at once and waits for nothing. Close is still to be called.
func (c *ControllerServer) Cut() { c.front.Cut() }

// Close stops serving. Every goroutine of the server has ended when it returns; requests that the controller still has are answered
// into nowhere.
func (c *ControllerServer) Close() {
	c.front.Close()
	c.doors.Close()
	close(c.stop)
	c.background.Wait()
}
