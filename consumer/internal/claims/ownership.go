package claims

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// This file begins and ends claims. In between, a starter finds their offsets, and a revocation drains and commits them.

// assign makes claims for new partitions. ownership has the member's context for each.
func (g *Group) assign(parts []TopicPartition, ownership map[TopicPartition]context.Context) (claims []*Claim) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range parts {
		cl := newClaim(g, tp, ownership[tp])
		g.claims[tp] = cl
		g.keeper.owe(tp)
		claims = append(claims, cl)
	}
	return claims
}

// Add starts claims for the partitions that are not being read yet. They are assigned manually.
func (g *Group) Add(list []machine.Added) { g.starter.inBackground(g.standalone.assignManually(list)) }

// Remove drains, commits and ends claims in the background. They are assigned manually.
func (g *Group) Remove(list []TopicPartition) {
	if parts := g.standalone.unassign(list, false); len(parts) > 0 {
		g.revoke(parts, errRemoved, func() { g.starter.inBackground(g.standalone.assignSuccessors(parts)) })
	}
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

// endLost ends the claims of lost partitions, and returns those of which the application has to be notified.
func (g *Group) endLost(parts []TopicPartition, cause error) (lost []TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.noteUncommitted(parts, cause)
	for _, tp := range parts {
		if cl := g.claims[tp]; cl != nil && cl.step(machine.ClaimLost, cause).Report {
			lost = append(lost, tp)
		}
	}
	g.changed.Notify()
	return lost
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

// endAll ends the claims that Close has had no time for.
func (g *Group) endAll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.claims {
		cl.end(fetch.ErrClosed)
		if g.standalone != nil && !cl.revoked() { // no member will report the partition as lost
			cl.step(machine.ClaimLost, fetch.ErrClosed)
		}
	}
	g.changed.Notify()
	g.closed = true
	g.voidDeliveries()
}
