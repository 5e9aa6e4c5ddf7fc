package consumer

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// HandlerTimeout gives the ctx of each handler call a deadline. The default, zero, means no limit.
//
// An error that the handler returns after the deadline is treated like any other error. Unless the handler has marked
// the error, for example with [Permanent], [Consumer.Run] retries the record.
// A pipe (such as txn.Session.Pipe) that has no dead-letter topic stops with the error. If the call returns nil despite
// the deadline, its record counts as processed.
//
// The timeout applies to Run, [Consumer.RunBatches], txn.Session.Transform, the pipes of packages txn and journal, and
// the handler that [Consumer.Wrap] returns. For a batch, it covers the whole batch.
//
// Go cannot stop a call that ignores its ctx, so the record of such a call stays unfinished. If the call is still
// running a minute after its deadline, [client.Client.Live] fails.
func HandlerTimeout(d time.Duration) Option { return func(c *Config) { c.handlerTimeout = d } }

// overdueAfter is how long a call may outlast its deadline before it counts as hanging.
const overdueAfter = time.Minute

// limiting returns the middleware of HandlerTimeout, for records or for batches.
func limiting[T any](c *Consumer, first func(T) *Record) func(call[T]) call[T] {
	limit := c.cfg.handlerTimeout
	timedOut := fmt.Errorf("the call has taken longer than its HandlerTimeout of %s: %w", limit, context.DeadlineExceeded)
	return func(next call[T]) call[T] {
		return func(ctx context.Context, records T) error {
			ctx, cancel := context.WithTimeoutCause(ctx, limit, timedOut)
			defer cancel()
			defer c.limitedCalls.remove(c.limitedCalls.add(first(records)))
			err := next(ctx, records)

			_, ofRecords := err.(BatchErrors)
			lacksCause := context.Cause(ctx) == timedOut && !errors.Is(err, timedOut)
			if err == nil || ofRecords || !lacksCause {
				return err
			}
			return fmt.Errorf("after the HandlerTimeout of %s: %w", limit, err)
		}
	}
}

// limitedCalls has the running calls that have a HandlerTimeout, the oldest first.
type limitedCalls struct {
	mu      sync.Mutex
	running list.List // of limitedCall
}

type limitedCall struct {
	TopicPartition
	offset int64
	began  time.Time
}

func (l *limitedCalls) add(r *Record) *list.Element {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running.PushBack(limitedCall{r.TopicPartition(), r.Offset, time.Now()})
}

func (l *limitedCalls) remove(call *list.Element) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running.Remove(call)
}

func (l *limitedCalls) oldest() (_ limitedCall, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if front := l.running.Front(); front != nil {
		return front.Value.(limitedCall), true
	}
	return limitedCall{}, false
}
