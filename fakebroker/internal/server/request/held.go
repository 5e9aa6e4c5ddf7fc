package request

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// heldRequests are those that a fault rule delays, leaves without a response, or applies late. They outlive the rule.
type heldRequests struct {
	mu   sync.Mutex
	ctx  context.Context // nil until a request is held
	drop context.CancelFunc

	lookups atomic.Int64 // delayed OffsetFetch and ListOffsets requests
}

// context returns a context that ends with the next DropHeld.
func (h *heldRequests) context() context.Context {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx == nil || h.ctx.Err() != nil {
		h.ctx, h.drop = context.WithCancel(context.Background())
	}
	return h.ctx
}

// DropHeld closes the connections of the held requests, and applies none of them.
func (srv *Server) DropHeld() {
	srv.held.mu.Lock()
	defer srv.held.mu.Unlock()
	if srv.held.drop != nil {
		srv.held.drop()
	}
}

// hold calls next after d, unless DropHeld comes first.
func (srv *Server) hold(r *Request, d time.Duration, next func()) {
	x := r.x
	release := context.AfterFunc(srv.held.context(), func() { x.Fail(byRule("its fault rule has ended")) })
	time.AfterFunc(d, func() {
		if release() {
			next()
		}
	})
}

// delay is hold for the delay of a fault rule.
func (srv *Server) delay(r *Request, next func()) {
	if r.Key == wire.KeyOffsetFetch || r.Key == wire.KeyListOffsets {
		srv.held.lookups.Add(1)
		ctx, cancel := context.WithTimeout(srv.held.context(), r.outcome.Delay)
		context.AfterFunc(ctx, func() {
			cancel()
			srv.held.lookups.Add(-1)
		})
	}
	srv.hold(r, r.outcome.Delay, next)
}

// DelaysLookups reports whether a fault rule delays an OffsetFetch or a ListOffsets now.
func (srv *Server) DelaysLookups() bool { return srv.held.lookups.Load() > 0 }
