package claims

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// listener is the consumer's rebalance listener. The member calls one method at a time.
type listener struct{ g *Group }

// Assigned creates claims for new partitions. It calls OnAssigned first, so that a Seek there decides where they start.
func (l listener) Assigned(a groupmember.Assignment) {
	g, m := l.g, l.g.current()
	g.forgetUncommitted()
	g.keeper.noteMemberID(a.Generation.MemberID)
	g.eager.Store(a.Generation.Protocol == groupmember.ProtocolClassic && slices.ContainsFunc(g.Config.Member.Assignors, isEager))
	returns := a.Generation.InstanceID != "" && a.Generation.Protocol == groupmember.ProtocolClassic
	if returns && !g.hadAssignment.Swap(true) {
		g.work.Go(func() { g.checkSubscription(m, a.All) }) // ends with one response, or with g.ctx
	}

	switch {
	case len(a.Added) > 0:
		g.Config.Client.Logger().Info("kafka consumer: got partitions", "group", g.Config.ID, "partitions", topics.Format(a.Added), "all", len(a.All))
	case len(a.All) == 0:
		g.Config.Client.Logger().Info("kafka consumer: in the group, without partitions for now", "group", g.Config.ID)
		g.settling.settled(m, emptyFor)
		return
	default:
		return
	}

	held := map[TopicPartition]context.Context{}
	for _, tp := range a.Added {
		held[tp] = m.Claim(tp)
	}

	claims := g.assign(a.Added, held)
	for _, tp := range a.Added {
		g.Config.Driver.Note(machine.NoticeAssigned, tp, fmt.Sprintf("generation %d", a.Generation.ID), nil)
	}
	if f := g.Config.OnAssigned; f != nil {
		callBack(&g.Config, "OnAssigned", func() { f(g.ctx, a.Added) })
	}
	g.starter.inBackground(claims)
}

func isEager(a groupmember.Assignor) bool { return !a.Cooperative() }

// RebalancesEagerly reports whether all partitions of the group stand still during a revocation. They do not in Close,
// because the rebalance begins only when the member leaves. It takes no lock.
func (g *Group) RebalancesEagerly() bool { return g.eager.Load() && !g.closing() }

// callBack calls a function of the application that partitions wait for. The table of waits has it if it takes long.
func callBack(cfg *Config, name string, f func()) {
	work := seam.Track(cfg.Client, client.Wait{Role: "consumer", Group: cfg.ID, Partition: -1, Cause: "processing"})
	work.Waiting(fmt.Errorf("%s has not returned", name))
	defer work.Moved()
	goroutine.Isolate(f)
}

// Revoked starts the revocation of partitions, and calls done when they are released.
func (l listener) Revoked(parts []TopicPartition, done func()) {
	cause := error(groupmember.ErrRevoked)
	if l.g.closing() {
		cause = fetch.ErrClosed
	} else {
		l.g.Config.Client.RefreshMetadata() // the topic may have been deleted, and no fetch will report that now
	}
	l.g.revoke(parts, cause, done)
}

// revoke drains, commits and releases partitions in the background. It returns at once, so that the member can still
// report a loss.
func (g *Group) revoke(parts []TopicPartition, cause error, done func()) {
	r := &revocation{g: g, cause: cause}
	r.beginDrain(parts)
	if !g.work.Go(func() { // ends after the drain and one commit, both bounded
		r.run()
		g.draining.Add(-int32(len(r.claims)))
		done()
	}) {
		done() // Close has timed out, so nothing can be committed any more
	}
}

// Lost ends claims whose partitions others may own already.
func (l listener) Lost(parts []TopicPartition, cause error) {
	g := l.g
	lost := g.endLost(parts, cause)
	for _, tp := range lost {
		g.Config.Driver.Note(machine.NoticeLost, tp, "records in progress are not committed", cause)
	}
	if len(lost) > 0 {
		seam.Warn(g.Config.Client, 0, "kafka consumer: partitions are lost; records in progress will be processed again",
			"group", g.Config.ID, "partitions", topics.Format(lost), "cause", cause)
	}
	if f := g.Config.OnLost; f != nil && len(lost) > 0 {
		g.givingUp.Add(1)
		defer g.givingUp.Add(-1)
		callBack(&g.Config, "OnLost", func() { f(g.ctx, lost, cause) })
	}
}

// closing reports whether Close was called.
func (g *Group) closing() bool { return g.Config.Closing.Load() }

// A revocation gives up some claims in order. Each step that changes them holds Group.mu once, for all of them.
type revocation struct {
	g      *Group
	claims []*Claim
	cause  error
}

// run waits for records in progress, calls OnRevoked, and commits. Then the partitions are free for their
// next owner.
func (r *revocation) run() {
	g := r.g
	began := time.Now()
	ctx, cancel := context.WithTimeout(g.drainCtx, g.Config.DrainTimeout)
	next := 0 // each check begins at the claim that was in use last time, and not at those that have drained
	g.waitUntil(ctx, func() bool {
		for range r.claims {
			if cl := r.claims[next]; cl.alive() && cl.inUse() {
				return false
			}
			next = (next + 1) % len(r.claims)
		}
		return true
	})
	cancel()

	parts, repeated := r.endDrain()
	if len(repeated) > 0 {
		seam.Warn(g.Config.Client, 0, "kafka consumer: partitions are given up with records in progress, "+
			"which will be processed again", "group", g.Config.ID, "partitions", len(repeated),
			"from", repeated[:min(len(repeated), 10)], "waited", time.Since(began).Round(time.Millisecond))
	}
	if g.standalone == nil {
		r.notifyRevoked(parts)
	}
	r.restoreUndone()
	r.finishSeeks()
	r.commitFinal(time.Since(began))
}

// notifyRevoked reports revoked partitions: as events, in the log, and to OnRevoked.
func (r *revocation) notifyRevoked(parts []TopicPartition) {
	g := r.g
	for _, tp := range parts {
		g.Config.Driver.Note(machine.NoticeRevoked, tp, "", nil)
	}
	if len(parts) > 0 {
		g.Config.Client.Logger().Info("kafka consumer: gives partitions up", "group", g.Config.ID, "partitions", topics.Format(parts))
	}
	if f := g.Config.OnRevoked; f != nil && len(parts) > 0 {
		g.givingUp.Add(1)
		defer g.givingUp.Add(-1)
		callBack(&g.Config, "OnRevoked", func() { f(g.ctx, parts) })
	}
}

// commitFinal makes the final commit for revoked claims, and ends them. drained is how long their release has taken so far.
func (r *revocation) commitFinal(drained time.Duration) {
	g := r.g
	offsets := r.release()
	deadline := time.Now().Add(max(g.Config.MaxPollInterval-g.Config.DrainTimeout, time.Second))
	ctx, cancel := context.WithDeadline(g.ctx, deadline)
	defer cancel()
	var err, failure error
	if len(offsets) > 0 {
		err = g.commit(ctx, offsets)
		g.reportFailure(offsets, err)
	}
	if s, _ := g.currentSender(); s != nil {
		// Other transactions have to end first. Their time comes from what the drain has not used.
		unused := max(g.Config.DrainTimeout-drained, 0)
		wait := s.window.Load().TimeBeforeLast(s.SharesSession)
		flushing, stop := context.WithDeadline(g.flushCtx, deadline.Add(min(wait, unused)))
		defer stop()
		err = errors.Join(err, s.flush(flushing, r.claims))
	}

	if err != nil && !errors.Is(err, groupmember.ErrLost) && r.cause == fetch.ErrClosed {
		failure = fmt.Errorf("consumer: the last commit of group %q: %w", g.Config.ID, err)
	}
	g.keeper.keepReleased(r.claims, r.cause)
	r.endReleased(failure)
}
