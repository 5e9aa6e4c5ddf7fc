package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// HandlerTimeout gives the ctx of each handler call a deadline. The default, zero, means no limit.
//
// An error that the handler returns after the deadline is treated like any other error. Unless the handler has marked
// the error, for example with [Permanent], [Consumer.Run] retries the record. A pipe (such as txn.Session.Pipe) that
// has no dead-letter topic stops with the error. If the call returns nil despite the deadline, its record counts as
// processed.
//
// The timeout applies to Run, [Consumer.RunBatches], txn.Session.Transform, the pipes of packages txn and journal, and
// the handler that [Consumer.Wrap] returns. For a batch, the timeout covers the whole batch.
//
// Go cannot stop a call that ignores its ctx, so the record of such a call stays unfinished. If the call is still
// running a minute after its deadline, [client.Client.Live] fails.
func HandlerTimeout(d time.Duration) Option { return func(c *Config) { c.handlerTimeout = d } }

// overdueAfter is how long a call may outlast its deadline before it counts as hanging.
const overdueAfter = time.Minute

// limiting returns the middleware of HandlerTimeout, for records or for batches.
func limiting[T any](c *Consumer, first func(T) recordID) func(call[T]) call[T] {
	limit := &callLimit{after: c.cfg.handlerTimeout}
	limit.cause = fmt.Errorf("the call has taken longer than its HandlerTimeout of %s: %w", limit.after, context.DeadlineExceeded)
	return func(next call[T]) call[T] {
		return func(parent context.Context, records T) error {
			ctx := &limitedCall{parent: parent, limit: limit, record: first(records), began: time.Now()}
			c.limitedCalls.add(ctx)
			defer c.limitedCalls.remove(ctx)
			err := next(ctx, records)

			_, ofRecords := err.(BatchErrors)
			lacksCause := err != nil && context.Cause(ctx) == limit.cause && !errors.Is(err, limit.cause)
			if ofRecords || !lacksCause {
				return err
			}
			return fmt.Errorf("after the HandlerTimeout of %s: %w", limit.after, err)
		}
	}
}

type callLimit struct {
	after time.Duration
	cause error
}

// A limitedCall is the context of a call with a HandlerTimeout. A timer, and a place among the children of the parent,
// would cost more than a quick handler does. So it gets those only when its end is first asked for.
type limitedCall struct {
	parent context.Context
	limit  *callLimit
	record recordID
	began  time.Time

	timed        atomic.Pointer[timedContext] // nil until it is needed; afterReturn if it was not needed in time
	older, newer *limitedCall                 // limitedCalls.mu protects these
}

type timedContext struct {
	context.Context
	cancel context.CancelFunc
}

// afterReturn stands for the context of a call that has returned.
var afterReturn = &timedContext{}

// context returns the context that the call stands for.
func (c *limitedCall) context() context.Context {
	switch t := c.timed.Load(); {
	case t == afterReturn: // the handler has left it to a goroutine
		ctx, cancel := context.WithCancel(context.WithoutCancel(c.parent))
		cancel()
		c.timed.CompareAndSwap(t, &timedContext{ctx, cancel})
	case t == nil:
		ctx, cancel := context.WithDeadlineCause(c.parent, c.began.Add(c.limit.after), c.limit.cause)
		if !c.timed.CompareAndSwap(nil, &timedContext{ctx, cancel}) {
			cancel()
		}
	default:
		return t.Context
	}
	return c.context()
}

func (c *limitedCall) Done() <-chan struct{} { return c.context().Done() }
func (c *limitedCall) Err() error            { return c.context().Err() }
func (c *limitedCall) String() string        { return fmt.Sprint(c.context()) }

func (c *limitedCall) Deadline() (time.Time, bool) {
	own := c.began.Add(c.limit.after)
	if earlier, ok := c.parent.Deadline(); ok && earlier.Before(own) {
		return earlier, true
	}
	return own, true
}

// Value finds the timed context once there is one. Package context looks for that only after a call of Done or Err.
func (c *limitedCall) Value(key any) any {
	if t := c.timed.Load(); t != nil && t != afterReturn {
		return t.Value(key)
	}
	return c.parent.Value(key)
}

// limitedCalls has the running calls that have a HandlerTimeout.
type limitedCalls struct {
	mu             sync.Mutex
	oldest, newest *limitedCall
}

func (l *limitedCalls) add(c *limitedCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.link(l.newest, c)
	l.link(c, nil)
}

// remove also cancels the call's context.
func (l *limitedCalls) remove(c *limitedCall) {
	if !c.timed.CompareAndSwap(nil, afterReturn) {
		c.timed.Load().cancel()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.link(c.older, c.newer)
	c.older, c.newer = nil, nil
}

// link makes two calls neighbours. nil stands for an end of the list.
func (l *limitedCalls) link(older, newer *limitedCall) {
	if older != nil {
		older.newer = newer
	} else {
		l.oldest = newer
	}
	if newer != nil {
		newer.older = older
	} else {
		l.newest = older
	}
}

// longest returns the call that has run for the longest time, or nil.
func (l *limitedCalls) longest() *limitedCall {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.oldest
}
