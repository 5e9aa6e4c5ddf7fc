package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/closing"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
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

	g.keeper.noteMemberID(g.generation().MemberID)
	defer g.limitDrains(ctx)()
	defer g.limitFlushes(ctx)()
	g.awaitReplaced(ctx)
	if !g.Manual() { // shutDown needs no help, and would not end a claim that drains already
		g.drainAll()
	}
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

	g.keeper.keepAfterLeaving(ctx, leave)
	g.replays.awaitCounts(ctx)

	g.cancel(fetch.ErrClosed)
	lost = errors.Join(lost, g.takeFailure())
	g.endAll()
	g.membership.close()
	left = g.work.Wait(ctx) // g.cancel has told those goroutines to end

	// A member whose session has expired ends before its last commit has returned.
	return cmp.Or(lost, g.takeFailure()), left
}

// drainAll stops the delivery to Run or Serve. The member revokes its partitions only after a revocation that is under
// way. Until then they would start calls, which the deadline of Close would cancel.
func (g *Group) drainAll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pump == nil || g.deliveries || g.draining.Load() == 0 {
		return
	}
	for _, cl := range g.sorted() {
		cl.step(machine.ClaimRevoking, fetch.ErrClosed)
	}
}

// takeFailure returns the errors of the final commits so far.
func (g *Group) takeFailure() (failure error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	failure = g.failure
	if g.graceful.Load() {
		failure = errors.Join(failure, g.unsaved)
	}
	g.failure, g.unsaved = nil, nil
	return failure
}

// noteUncommitted makes a graceful stop fail if partitions with finished records are lost during it, or in an outage that
// lasts until then. g.mu is held.
func (g *Group) noteUncommitted(lost []TopicPartition, cause error) {
	if g.committer.get() == byTransactions {
		return
	}
	offsets := map[TopicPartition]Offset{}
	for _, tp := range lost {
		if cl := g.claims[tp]; cl != nil && cl.machine.State() != machine.ClaimEnded {
			cl.addCommit(offsets, (*commits.Partition).Final)
			if cl.Held != nil && cl.Held.awaitsCommit() {
				offsets[tp] = Offset{}
			}
		}
	}
	if len(offsets) > 0 {
		parts := topics.Format(slices.SortedFunc(maps.Keys(offsets), TopicPartition.Compare))
		g.unsaved = errors.Join(g.unsaved,
			fmt.Errorf("consumer: group %q: the finished records of %s are not committed: %w", g.Config.ID, parts, cause))
	}
}

// forgetUncommitted is for a member that is in its group again. The group then processes those records once more.
func (g *Group) forgetUncommitted() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.graceful.Load() {
		g.unsaved = nil
	}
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
		g.graceful.Store(true)
	}
	g.drainsEnd.Store(new(time.Now().Add(limit)))
	return time.AfterFunc(limit, g.endDrains).Stop
}

// limitFlushes keeps some time of ctx for leaving the group: a fifth of what the drains leave, and at most a second.
// Unlike a plain commit, a transaction can be stuck while the coordinator responds, as when a partition takes no writes.
// It may still commit later. That is safe, because the next owner waits for stable offsets.
func (g *Group) limitFlushes(ctx context.Context) (stop func() bool) {
	end, limited := ctx.Deadline()
	if !limited || g.Manual() {
		return func() bool { return false }
	}
	toLeave := min(end.Sub(*g.drainsEnd.Load())/5, time.Second)
	return time.AfterFunc(time.Until(end)-toLeave, func() { g.endFlushes(context.DeadlineExceeded) }).Stop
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
