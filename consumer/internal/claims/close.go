package claims

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/closing"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// Close ends the membership in order: stop fetching, drain, commit, leave. lost reports a failed commit or a failure to
// leave the group. left says why goroutines are still running.
func (g *Group) Close(ctx context.Context, leave bool) (lost, left error) {
	m := g.current()
	if g.Config.Reader.Enter() { // no loop is running, so no more records will be requested
		defer g.Config.Reader.Leave()
		g.MarkIdle()
	} else if g.isReader() {
		g.MarkIdle() // called from inside the loop, which cannot request more before this returns
	}

	defer g.limitDrains(ctx)()
	g.awaitReplaced(ctx)
	switch {
	case g.Manual():
		lost = g.standalone.shutDown(ctx)
		unjoined(g.Config.Client).remove(g)
	case m == nil:
	case leave:
		lost = m.Leave(ctx)
	default:
		lost = m.Shutdown(ctx)
	}

	g.cancel(fetch.ErrClosed)
	lost = errors.Join(lost, g.endAll())
	g.currentMember.close()
	return lost, g.work.Wait(ctx) // g.cancel has told those goroutines to end
}

// CloseDrain bounds how long Close waits for records that are being processed; Kafka's consumer has the same.
const CloseDrain = 30 * time.Second

// limitDrains ends all drains after nine tenths of the time that ctx has, or after its grace period. The rest is for
// the last commit and for leaving the group.
func (g *Group) limitDrains(ctx context.Context) (stop func() bool) {
	limit := CloseDrain
	if end, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(end)/10*9)
	}
	if grace, ok := closing.Grace(ctx); ok {
		limit = grace
	}
	g.drainsEnd.Store(new(time.Now().Add(limit)))
	return time.AfterFunc(limit, g.endDrains).Stop
}

// DrainDeadline returns when the drain of the claim gives up its records in progress, or zero before the drain. Close
// can move that forward. It takes no lock.
func (cl *Claim) DrainDeadline() time.Time {
	own, ofClose := cl.drainEnds.Load(), cl.Group.drainsEnd.Load()
	switch {
	case own == nil:
		return time.Time{}
	case ofClose != nil && ofClose.Before(*own):
		return *ofClose
	}
	return *own
}

// Abandon ends the membership without sending any request.
func (g *Group) Abandon() {
	if m := g.current(); m != nil {
		m.Abandon()
	}
}

// AwaitPump waits until Run or Serve has returned, and reports whether that was before the end of ctx.
func (g *Group) AwaitPump(ctx context.Context) bool {
	return g.waitUntil(ctx, func() bool { return g.pump == nil })
}
