package producer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// errAbandoned is why records failed after Abandon.
var errAbandoned = errors.New("the producer was abandoned")

// Close sends every record that was submitted, waits for the acknowledgements and callbacks, and stops the producer. It
// sends the records even if the contexts that they were submitted with have been canceled. It takes at most
// [client.CloseTimeout] (30 s). Closing the client also closes the producer in this way.
//
// If records were lost, the error is a [*LostError] that counts them. Close may be called again, and from several
// goroutines: every call waits for the first one to finish, and returns the same error. A callback must not call Close.
func (p *Producer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), p.cl.Config().CloseTimeout)
	defer cancel()
	return p.Shutdown(ctx)
}

// Shutdown is like [Producer.Close], but ctx sets the time limit. When ctx is done, the records that are not yet
// acknowledged fail. Those that were already sent may still have been written; [LostError] counts them separately. If
// ctx is already done, Shutdown does not wait for any record.
func (p *Producer) Shutdown(ctx context.Context) error {
	if p.closed.Swap(true) {
		select {
		case <-p.closeDone:
			return p.closeErr
		default:
		}
		select {
		case <-p.closeDone:
			return p.closeErr
		case <-ctx.Done():
			return fmt.Errorf("another call is still closing the producer: %w", context.Cause(ctx))
		}
	}
	p.closeErr = p.shutDown(ctx)
	close(p.closeDone)
	return p.closeErr
}

// Abandon stops the producer immediately, as if the process had been killed. It sends nothing more. Records without an
// acknowledgement fail, and their callbacks run. Abandon also interrupts a [Producer.Close] that is still waiting.
func (p *Producer) Abandon() {
	p.abandon(errAbandoned)
	_ = p.Shutdown(p.abandoned)
}

// callbackGrace is how long Shutdown waits for callbacks after its context has ended.
const callbackGrace = 100 * time.Millisecond

func (p *Producer) shutDown(ctx context.Context) error {
	if ctx != p.abandoned {
		both, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(p.abandoned, func() { cancel(errAbandoned) })()
		ctx = both
	}
	p.refuseRecords()
	p.awaitAppends()
	p.loop.control(func() { p.loop.event(machine.Event{Kind: machine.Closing}) })
	flushed := p.flush(ctx)
	if flushed != nil {
		done := make(chan struct{})
		p.loop.control(func() { p.loop.abort(context.Cause(ctx)); close(done) })
		<-done // short: the loop never blocks
	}
	p.stopTopology()
	p.stopWaits()
	p.stopLiveness()
	p.sampled.Store(new(waitSample))
	p.wantNothing()
	p.quitNow()
	close(p.loop.stop)
	p.callbacks.stop()
	_ = p.goroutines.Wait(context.Background()) // short: none of these goroutines blocks
	stuck := p.awaitCallbacks(ctx)
	p.detachFromClient()
	if err := p.losses.err(); err != nil {
		return err
	}
	if flushed != nil && stuck {
		return fmt.Errorf("a callback has not returned: %w", context.Cause(ctx))
	}
	return nil
}

// refuseRecords fails the calls of Send and Submit that wait for memory or metadata. Later calls see p.closed.
func (p *Producer) refuseRecords() {
	p.mem.Close()
	p.refuse()
}

// awaitCallbacks waits for the remaining callbacks until callbackGrace after ctx ends. It reports whether one is still
// running.
func (p *Producer) awaitCallbacks(ctx context.Context) bool {
	select {
	case <-p.callbacks.gone:
		return false
	case <-ctx.Done():
	}
	select {
	case <-p.callbacks.gone:
		return false
	case <-time.After(callbackGrace):
		return true
	}
}
