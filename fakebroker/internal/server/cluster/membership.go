package cluster

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Membership connects a node to its cluster.
type Membership struct {
	// Metadata is this node's copy of the metadata log.
	Metadata *driver.Driver
	// Controller sends requests to the active controller.
	Controller *channel.Controller
	// Alone is true in a cluster of one node. That needs no heartbeats, and no other broker takes over at a shutdown.
	Alone bool
	// Close closes Metadata and Controller. The broker calls it after its controlled shutdown.
	Close func() error
}

// Propose sends a request to the active controller and waits for the response. If ctx ends first, the request may still
// take effect.
func (m *Membership) Propose(ctx context.Context, req message.Request) (message.Response, error) {
	type result struct {
		resp message.Response
		err  error
	}
	a, err := async.Wait(ctx, func(done func(result)) {
		m.Controller.SubmitUntil(ctx, req, func(resp message.Response, err error) { done(result{resp, err}) })
	})
	if err != nil || (a.err != nil && ctx.Err() != nil) {
		return nil, context.Cause(ctx)
	}
	return a.resp, a.err
}
