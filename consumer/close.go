package consumer

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

// errAbandoned is the cause of the contexts that Abandon ends.
var errAbandoned = errors.New("the consumer was abandoned")

// Close stops the consumer. A running loop, or a call that is reading records, ends with [ErrClosed]. A group member
// stops reading, waits for the records that are being processed, and commits the finished ones unless [ManualCommit] is
// set. It then leaves the group, so that other members get its partitions immediately. Close works even if all contexts
// of the program have been canceled, and takes at most [client.CloseTimeout] (30 s). Closing the client closes the
// consumer first.
//
// Close does not commit the record at which you broke out of a loop, or the records that the last [Consumer.Poll]
// returned. If you have processed them, call [Consumer.Commit] first.
//
// A member with an [InstanceID] stays in the group after Close, and its partitions remain reserved. To release them,
// call [Consumer.Leave] instead.
//
// The error says which offsets could not be committed. You may call Close more than once, and from several goroutines.
// Do not call it from a handler of [Consumer.Run] or [Consumer.Serve], or from a callback such as [OnRevoked], because
// Close waits for those to return.
func (c *Consumer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), c.cl.Config().CloseTimeout)
	defer cancel()
	return c.Shutdown(ctx)
}

// Shutdown is like [Consumer.Close], but ctx sets the time limit. With [Group], records in progress get at most 30 s to
// finish, even if ctx allows more. If ctx is already done, Shutdown does not wait for anything. In that case, the group
// reassigns the member's partitions only after the session timeout.
func (c *Consumer) Shutdown(ctx context.Context) error { return c.close(ctx, false) }

// Leave is like [Consumer.Shutdown], but leaves the group even if the member has an [InstanceID]. Other members get its
// partitions at once.
func (c *Consumer) Leave(ctx context.Context) error { return c.close(ctx, true) }

// Abandon stops the consumer at once, as if the process had been killed. It commits nothing, and the group reassigns
// the member's partitions only after the session timeout.
func (c *Consumer) Abandon() {
	c.abandon()
	_ = c.close(c.killed, false)
}

// abandon ends the membership without sending any request.
func (c *Consumer) abandon() {
	c.kill(errAbandoned)
	if r := c.retries.Load(); r != nil {
		r.abandon()
	}
	c.source.abandon()
}

// close implements Shutdown and Leave. Calls run one at a time. A later call finishes what an earlier one had no time
// for, and returns the first error.
func (c *Consumer) close(ctx context.Context, leave bool) error {
	select {
	case c.closeLock <- struct{}{}:
	default:
		select {
		case c.closeLock <- struct{}{}:
		case <-ctx.Done():
			return fmt.Errorf("consumer: another call is still closing it: %w", context.Cause(ctx))
		}
	}
	defer func() { <-c.closeLock }()
	both, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.killed, func() { cancel(errAbandoned) })()
	c.closing.Store(true)
	if err := c.shutDown(both, leave); err != nil && c.closeErr == nil && c.killed.Err() == nil {
		c.closeErr = err
	}
	return c.closeErr
}

// shutDown makes one attempt at an orderly shutdown.
func (c *Consumer) shutDown(ctx context.Context, leave bool) error {
	waits := ctx.Err() == nil // with an ended ctx, the caller does not expect goroutines to be gone
	retriesClosed := c.closeRetries(ctx, leave)
	lost, left := c.source.close(ctx, leave)
	if leave && c.staticStays.Swap(false) {
		lost = errors.Join(lost, claims.RemoveStaticMember(ctx, c.cl, c.cfg.Group.ID, c.cfg.Group.InstanceID))
	}
	left = errors.Join(left, c.driver.Close(ctx))
	c.reader.Abandon()
	if c.group != nil && !c.group.AwaitPump(ctx) { // the contexts of its handlers have ended
		left = errors.Join(left, context.Cause(ctx))
	}
	lost = errors.Join(lost, retriesClosed())
	c.stopReports()
	c.jumps.log(c)
	c.end()
	_ = c.watchers.Wait(context.Background()) // returns at once: c.end has stopped them
	c.detach()
	if lost == nil && left != nil && waits {
		return fmt.Errorf("consumer: a handler or callback has not returned, or a broker has not responded: %w", left)
	}
	return lost
}

// attach registers the consumer with the client, which then reports its lag and health, and closes it first.
func (c *Consumer) attach() {
	c.watchers.Go(c.monitor.watch)       // ends with c.life
	c.watchers.Go(c.monitor.watchTopics) // ends with c.life
	meter := seam.MeterOf(c.cl)
	unlag := meter.LagFrom(c.lag)
	unreport, unprobe := func() {}, func() {}
	if c.cfg.retriesOf == nil { // otherwise that consumer reports them
		unreport = meter.ProblemsFrom(func() []string {
			_, unready := c.health()
			return unready
		})
		unprobe = seam.LivenessFrom(c.cl, c.hangs)
	}
	unwait := seam.WaitsFrom(c.cl, c.monitor.waits)
	c.stopReports = func() {
		unlag()
		unreport()
		unprobe()
		unwait()
	}
	c.closeLock = make(chan struct{}, 1)
	c.killed, c.kill = context.WithCancelCause(context.Background())
	c.closeLock <- struct{}{} // a concurrent Close of the client must wait until detach is set
	c.detach = seam.Attach(c.cl, seam.Consumer, c.Shutdown)
	<-c.closeLock
}
