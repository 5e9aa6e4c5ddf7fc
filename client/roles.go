package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/door"
)

// roles are the producers, consumers, members and sessions on a client that are still open.
type roles struct {
	mu     sync.Mutex
	open   [door.Orders][]*role
	ever   [door.Orders]bool // there was one
	closed bool              // the client has closed them all; nobody will look here again
}

type role struct{ shutdown func(context.Context) error }

// Attach is seam.Attach.
func (c core) Attach(o door.Order, shutdown func(context.Context) error) (detach func()) {
	r := &c.roles
	added := &role{shutdown}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed { // nobody else would end the role's goroutines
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

// kinds tells which kinds of roles there are or were: those that send records, and those that read them.
func (r *roles) kinds() (producer, consumer bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ever[door.OrderProducer] || r.ever[door.OrderSession], r.ever[door.OrderConsumer] || r.ever[door.OrderMember]
}

// shutDown closes all roles, order by order, those of one order at the same time. The error joins theirs.
func (r *roles) shutDown(ctx context.Context) error {
	var errs []error
	seen := map[*role]bool{} // one that has not ended by its ctx is still open
	for {
		now, stages := r.next(seen)
		if len(now) == 0 {
			return errors.Join(errs...)
		}
		errs = append(errs, closeTogether(ctx, now, stages)...)
	}
}

// next returns the open roles of the first order that has any that were not seen, and the number of orders that have such
// roles. It marks what it returns as seen. When nothing is left, no further role is taken.
func (r *roles) next(seen map[*role]bool) (now []*role, stages int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, open := range r.open {
		fresh := slices.DeleteFunc(slices.Clone(open), func(x *role) bool { return seen[x] })
		if len(fresh) == 0 {
			continue
		}
		if stages++; stages == 1 {
			now = fresh
		}
	}
	for _, x := range now {
		seen[x] = true
	}
	r.closed = r.closed || len(now) == 0
	return now, stages
}

// closeTogether closes roles at the same time. Each stage has an equal share of the time that ctx leaves: a handler that
// hangs in a consumer must not cost the producers their flush.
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
