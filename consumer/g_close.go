package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
)

// close ends the membership in order: stop fetching, drain, commit, leave. lost reports a failed commit or a failure to
// leave the group. left says why goroutines are still running.
func (g *group) close(ctx context.Context, leave bool) (lost, left error) {
	g.mu.Lock()
	m := g.member
	if g.cfg.Reader.Enter() { // no loop is running, so no more records will be requested
		g.idle = true
		defer g.cfg.Reader.Leave()
	} else if g.readerID == goroutine.ID() {
		g.idle = true // called from inside the loop, which cannot request more before this returns
	}
	g.changed.Notify()
	g.mu.Unlock()
	defer g.limitDrains(ctx)()
	if m != nil {
		if leave {
			lost = m.Leave(ctx)
		} else {
			lost = m.Shutdown(ctx)
		}
	}
	g.cancel(ErrClosed)
	g.mu.Lock()
	for _, cl := range g.claims {
		cl.end(ErrClosed)
	}
	g.changed.Notify()
	lost = errors.Join(lost, g.failure)
	g.failure, g.closed = nil, true
	g.yield()
	g.mu.Unlock()
	return lost, g.work.Wait(ctx) // g.cancel has told those goroutines to end
}

// closeDrain bounds how long Close waits for records that are being processed; Kafka's consumer has the same.
const closeDrain = 30 * time.Second

// limitDrains ends all drains after nine tenths of the time that ctx has. The rest is for the last commit and for
// leaving the group.
func (g *group) limitDrains(ctx context.Context) (stop func() bool) {
	limit := closeDrain
	if end, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(end)/10*9)
	}
	return time.AfterFunc(limit, g.endDrains).Stop
}

// abandon ends the membership without sending any request.
func (g *group) abandon() {
	if m := g.current(); m != nil {
		m.Abandon()
	}
}

// awaitFeeder waits until Run or Serve has returned, and reports whether that was before the end of ctx.
func (g *group) awaitFeeder(ctx context.Context) bool {
	return g.waitUntil(ctx, func() bool { return g.feeder == nil })
}
