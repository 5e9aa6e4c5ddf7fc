package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// listener is the consumer's rebalance listener. The member calls one method at a time.
type listener struct{ g *group }

// Assigned creates claims for new partitions. It calls OnAssigned first, so that a Seek there decides where they start.
func (l listener) Assigned(a groupmember.Assignment) {
	g := l.g
	switch {
	case len(a.Added) > 0:
		g.cfg.Client.Logger().Info("kafka consumer: got partitions", "group", g.cfg.ID, "partitions", topics.Format(a.Added), "all", len(a.All))
	case len(a.All) == 0:
		g.cfg.Client.Logger().Info("kafka consumer: in the group, without partitions for now", "group", g.cfg.ID)
		return
	default:
		return
	}
	var claims []*claim
	m := g.current()
	held := map[TopicPartition]context.Context{}
	for _, tp := range a.Added {
		held[tp] = m.Claim(tp)
	}
	g.mu.Lock()
	for _, tp := range a.Added {
		cl := newClaim(g, tp, held[tp])
		g.claims[tp] = cl
		claims = append(claims, cl)
	}
	g.mu.Unlock()
	for _, tp := range a.Added {
		g.note(machine.NoticeAssigned, tp, fmt.Sprintf("generation %d", a.Generation.ID), nil)
	}
	if f := g.cfg.OnAssigned; f != nil {
		goroutine.Isolate(func() { f(g.ctx, a.Added) })
	}
	g.work.Go(func() { g.startClaims(claims) }) // ends when they are started, lost or revoked, or with g.ctx
}

// Revoked starts the revocation of partitions, and calls done when they are released.
func (l listener) Revoked(parts []TopicPartition, done func()) {
	cause := error(ErrRevoked)
	if l.g.closing() {
		cause = ErrClosed
	} else {
		l.g.cfg.Client.RefreshMetadata() // the topic may have been deleted, and no fetch will report that now
	}
	l.g.revoke(parts, cause, done)
}

// revoke drains, commits and releases partitions in the background. It returns at once, so that the member can still
// report a loss.
func (g *group) revoke(parts []TopicPartition, cause error, done func()) {
	var claims []*claim
	g.mu.Lock()
	for _, tp := range parts {
		if cl := g.claims[tp]; cl != nil {
			cl.step(machine.ClaimRevoking, cause)
			claims = append(claims, cl)
		}
	}
	if g.txn != nil && slices.ContainsFunc(claims, (*claim).inUse) {
		g.txn.revoking(cause)
	}
	g.draining.Add(int32(len(claims)))
	g.mu.Unlock()
	if !g.work.Go(func() { // ends after the drain and one commit, both bounded
		g.releaseClaims(claims, cause)
		g.draining.Add(-int32(len(claims)))
		done()
	}) {
		done() // Close has timed out, so nothing can be committed any more
	}
}

// Lost ends claims whose partitions others may own already.
func (l listener) Lost(parts []TopicPartition, cause error) {
	g := l.g
	var lost []TopicPartition
	g.mu.Lock()
	for _, tp := range parts {
		if cl := g.claims[tp]; cl != nil && cl.step(machine.ClaimLost, cause).Report {
			lost = append(lost, tp)
		}
	}
	g.changed.Notify()
	g.mu.Unlock()
	for _, tp := range lost {
		g.note(machine.NoticeLost, tp, "records in progress are not committed", cause)
	}
	if len(lost) > 0 {
		g.cfg.Client.Logger().Warn("kafka consumer: partitions are lost; records in progress will be processed again", "group", g.cfg.ID, "partitions", topics.Format(lost), "cause", cause)
	}
	if f := g.cfg.OnLost; f != nil && len(lost) > 0 {
		goroutine.Isolate(func() { f(g.ctx, lost, cause) })
	}
}

// closing reports whether Close was called.
func (g *group) closing() bool { return g.cfg.Closing.Load() }

// step passes an event to the claim's state machine, and applies the effects that concern only this claim. The caller
// applies the others, in the order of machine.ClaimEffects. g.mu is held.
func (cl *claim) step(ev machine.ClaimEvent, cause error) machine.ClaimEffects {
	eff := cl.state.Step(ev)
	if eff.Stop {
		cl.stop(cause)
	}
	if eff.Abandon {
		cl.beginEnding(cause)
		cl.end(cause)
	}
	if cl.state.State() == machine.ClaimEnded && cl.g.claims[cl.TopicPartition] == cl {
		if ev == machine.ClaimLost || cl.overdue || cause == ErrClosed {
			cl.noteMissed(cause)
		}
		delete(cl.g.claims, cl.TopicPartition)
		if x := cl.g.txn; x != nil && cl.cell != nil && cl.cell.Held() {
			x.lose(cl)
		}
		cl.tracker.Close(cause)
	}
	return eff
}

// releaseClaims waits for records in progress, calls OnRevoked, and commits. Then the partitions are free for their next
// owner.
func (g *group) releaseClaims(claims []*claim, cause error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(g.drainCtx, g.cfg.DrainTimeout)
	next := 0 // each check begins at the claim that was in use last time, and not at those that have drained
	g.waitUntil(ctx, func() bool {
		for range claims {
			if cl := claims[next]; cl.alive() && cl.inUse() {
				return false
			}
			next = (next + 1) % len(claims)
		}
		return true
	})
	cancel()
	var parts []TopicPartition
	var late int
	g.mu.Lock()
	for _, cl := range claims {
		ev := machine.ClaimDrained
		if cl.alive() && cl.inUse() {
			ev, late = machine.ClaimOverdue, late+1
			cl.overdue = true
			cl.freeze(cl.done(), cause)
		}
		cl.step(ev, cause)
		if ev == machine.ClaimOverdue && g.txn != nil {
			g.txn.lose(cl)
		}
		if cl.alive() {
			parts = append(parts, cl.TopicPartition)
		}
	}
	g.mu.Unlock()
	if late > 0 {
		g.cfg.Client.Logger().Warn("kafka consumer: partitions are given up with records in progress, which will be processed again",
			"group", g.cfg.ID, "partitions", late, "waited", time.Since(began).Round(time.Millisecond))
	}
	if g.standalone == nil {
		g.notifyRevoked(parts)
	}
	g.commitFinal(claims, cause)
}

// notifyRevoked reports revoked partitions: as events, in the log, and to OnRevoked.
func (g *group) notifyRevoked(parts []TopicPartition) {
	for _, tp := range parts {
		g.note(machine.NoticeRevoked, tp, "", nil)
	}
	if len(parts) > 0 {
		g.cfg.Client.Logger().Info("kafka consumer: gives partitions up", "group", g.cfg.ID, "partitions", topics.Format(parts))
	}
	if f := g.cfg.OnRevoked; f != nil && len(parts) > 0 {
		goroutine.Isolate(func() { f(g.ctx, parts) })
	}
}

// commitFinal makes the final commit for revoked claims, and ends them.
func (g *group) commitFinal(claims []*claim, cause error) {
	offsets := map[TopicPartition]Offset{}
	g.autoCommitMu.Lock() // lets an automatic commit with older offsets be queued first
	g.mu.Lock()
	for _, cl := range claims {
		if !cl.step(machine.ClaimReleased, cause).Commit || !g.cfg.AutoCommit || g.txn != nil {
			continue
		}
		if p, uncommitted := cl.uncommitted(); uncommitted {
			offsets[cl.TopicPartition] = cl.incarnation.offset(p)
		}
	}
	g.mu.Unlock()
	g.autoCommitMu.Unlock()
	if len(offsets) > 0 {
		ctx, cancel := context.WithTimeout(g.ctx, max(g.cfg.MaxPollInterval-g.cfg.DrainTimeout, time.Second))
		err := g.current().Commit(ctx, offsets)
		cancel()
		if err == nil {
			g.noteCommitted(offsets)
		} else {
			g.commitFailed(offsets, err)
			if !errors.Is(err, groupmember.ErrLost) && cause == ErrClosed {
				g.mu.Lock()
				g.fail(fmt.Errorf("consumer: the last commit of group %q: %w", g.cfg.ID, err))
				g.mu.Unlock()
			}
		}
	}
	g.mu.Lock()
	for _, cl := range claims {
		cl.step(machine.ClaimCommitted, cause)
	}
	g.changed.Notify()
	g.mu.Unlock()
}

// fail adds an error for Close to return. g.mu is held.
func (g *group) fail(err error) {
	if !g.closed { // otherwise Close has timed out and has returned its own error
		g.failure = errors.Join(g.failure, err)
	}
}

// commitFailed reports a failed commit as one event for each partition.
func (g *group) commitFailed(offsets map[TopicPartition]Offset, err error) {
	for tp, o := range offsets {
		g.note(machine.NoticeCommitFailed, tp, fmt.Sprintf("offset %d is not committed", o.At), err)
	}
}
