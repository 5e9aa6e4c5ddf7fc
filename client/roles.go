package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/hooks"
)

// roles are the open producers, consumers, group members and transactional sessions of a client.
type roles struct {
	mu     sync.Mutex
	open   [hooks.Orders][]*role
	ever   [hooks.Orders]bool // a role of this order was attached at some time
	closed [hooks.Orders]bool // shutDown will not see new roles of this order
}

type role struct{ shutdown func(context.Context) error }

// Attach is seam.Attach.
func (c internalAPI) Attach(o hooks.Order, shutdown func(context.Context) error) (detach func()) {
	r := &c.roles
	added := &role{shutdown}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed[o] { // close the role now, or its goroutines would leak
		go func() { // ends within CloseTimeout
			ctx, cancel := context.WithTimeout(context.Background(), c.cfg.CloseTimeout)
			defer cancel()
			_ = shutdown(ctx) // the role's own Close returns the error
		}()
		return func() {}
	}
	r.open[o], r.ever[o] = append(r.open[o], added), true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.open[o] = slices.DeleteFunc(r.open[o], func(x *role) bool { return x == added })
	}
}

// kinds reports whether the client has ever had a role that sends records, and one that reads them.
func (r *roles) kinds() (producer, consumer bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ever[hooks.OrderProducer] || r.ever[hooks.OrderSession], r.ever[hooks.OrderConsumer] || r.ever[hooks.OrderMember]
}

// shutDown closes all roles in stages, one for each Order. The roles of a stage close concurrently. It joins their
// errors.
//
// A handler may make a role while its consumer closes, so each order gets a second stage for such roles. There is no
// third, or a program that keeps making roles would keep Close from returning.
func (r *roles) shutDown(ctx context.Context) error {
	var errs []error
	seen := map[*role]bool{} // a role whose shutdown timed out stays in r.open, so close each only once
	var begun [hooks.Orders]bool
	for {
		now, stages := r.next(seen, &begun)
		if len(now) == 0 {
			return errors.Join(errs...)
		}
		errs = append(errs, closeTogether(ctx, now, stages)...)
	}
}

// next returns the unseen roles of the first Order that has any, and marks them as seen. stages is the number of orders
// that had unseen roles. next closes an order when its second stage begins, and all of them when no role is left.
func (r *roles) next(seen map[*role]bool, begun *[hooks.Orders]bool) (now []*role, stages int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for o, open := range r.open {
		fresh := slices.DeleteFunc(slices.Clone(open), func(x *role) bool { return seen[x] })
		if len(fresh) == 0 {
			continue
		}
		stages++
		if stages == 1 {
			now = fresh
			r.closed[o] = r.closed[o] || begun[o]
			begun[o] = true
		}
	}
	for _, x := range now {
		seen[x] = true
	}
	for o := range r.closed {
		r.closed[o] = r.closed[o] || len(now) == 0
	}
	return now, stages
}

// closeTogether closes roles concurrently, within one stage's share of the time left in ctx. So a consumer's handler
// that hangs cannot use up the time that producers need to flush.
func closeTogether(ctx context.Context, now []*role, stages int) []error {
	if end, ok := ctx.Deadline(); ok && stages > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/time.Duration(stages))
		defer cancel()
	}
	errs := make([]error, len(now))
	var all sync.WaitGroup
	for i, x := range now {
		all.Go(func() { errs[i] = x.shutdown(ctx) }) // returns soon after the end of ctx
	}
	all.Wait()
	return errs
}
