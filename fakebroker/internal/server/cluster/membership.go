package cluster

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller/driver"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Membership is a broker's place in its cluster.
type Membership struct {
	// Metadata is this node's copy.
	Metadata *driver.Driver
	// Controller is the way to the active controller.
	Controller *channel.Controller
	// Alone says that there is no other node. So nobody misses heartbeats of this one, or takes over from it.
	Alone bool
	// Close ends all of it. The Broker has left the cluster by then, if it could.
	Close func() error
}

// Propose hands a request to the controller, as a client's would be, and returns its answer when this broker follows
// what came of it. A request that ctx ends waiting for may still take effect.
func (m *Membership) Propose(ctx context.Context, req message.Request) (message.Response, error) {
	type result struct {
		resp message.Response
		err  error
	}
	a, err := async.Wait(ctx, func(done func(result)) {
		m.Controller.SubmitUntil(ctx, req, func(resp message.Response, err error) { done(result{resp, err}) })
	})
	if err != nil || a.err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return a.resp, a.err
}
