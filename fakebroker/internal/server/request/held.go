package request

import (
	"context"
	"errors"
	"sync"
	"time"
)

// heldRequests are those that a fault rule delays, leaves without a response, or applies late. They outlive the rule.
type heldRequests struct {
	mu   sync.Mutex
	ctx  context.Context // nil until a request is held
	drop context.CancelFunc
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
	release := context.AfterFunc(srv.held.context(), func() { x.Fail(errors.New("its fault rule has ended")) })
	time.AfterFunc(d, func() {
		if release() {
			next()
		}
	})
}
