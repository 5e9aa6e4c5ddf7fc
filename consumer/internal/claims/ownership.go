package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// This file has the transitions in the life of a claim: assigned, started, revoked, drained, released, or lost. Each
// function is one atomic step, and none sends a request or calls the application. The listener, the lookup of start
// offsets, manual assignment and Close do that between the steps, without the lock.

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

// assignManually makes claims for the partitions that are not being read yet. It returns those that may start now. The
// others wait until their predecessor is released.
func (s *standalone) assignManually(list []machine.Added) (begun []*Claim) {
	g := s.g
	var names []string
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, a := range list {
		old := g.claims[a.TopicPartition]
		beingRead := old != nil && !old.revoked()
		if s.closed || s.next[a.TopicPartition] != nil || beingRead {
			continue
		}
		cl := newClaim(g, a.TopicPartition, context.Background())
		cl.start = a.Start
		if !g.starter.origins.Knows(a.Topic) && a.Start.IsZero() {
			names = append(names, a.Topic)
		}
		if old != nil {
			s.next[a.TopicPartition] = cl
			continue
		}
		g.claims[a.TopicPartition] = cl
		g.keeper.owe(a.TopicPartition)
		begun = append(begun, cl)
	}

	if len(names) > 0 {
		g.starter.subscribing(names)
	}
	return begun
}

// assignSuccessors returns the claims that have waited for the release of these partitions, and may start now.
func (s *standalone) assignSuccessors(parts []TopicPartition) (begun []*Claim) {
	g := s.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range parts {
		if cl := s.next[tp]; cl != nil && g.claims[tp] == nil {
			delete(s.next, tp)
			g.claims[tp] = cl
			g.keeper.owe(tp)
			begun = append(begun, cl)
		}
	}
	return begun
}

// unassign drops the successors of manually assigned partitions, and returns the partitions that are yet to be revoked.
// With all, it does so for every partition, and for good.
func (s *standalone) unassign(list []TopicPartition, all bool) (parts []TopicPartition) {
	g := s.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if all {
		s.closed = true
		clear(s.next)
		list = slices.Collect(maps.Keys(g.claims))
	}
	for _, tp := range list {
		delete(s.next, tp)
		if cl := g.claims[tp]; cl != nil && !cl.revoked() {
			parts = append(parts, tp)
		}
	}
	return parts
}

// startWith starts the claims for which find has a start. It returns those that still need one. find runs under g.mu.
func (s *starter) startWith(claims []*Claim, find func(*Claim) (start, bool)) (rest []*Claim) {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	for _, cl := range claims {
		if at, found := find(cl); found {
			cl.startReading(at)
		} else if cl.starting() {
			rest = append(rest, cl)
		}
	}
	return rest
}

// errFormerCall keeps a key from running twice at once, after its partition was lost and has come back.
var errFormerCall = errors.New("a handler call from before the partition was lost has not returned")

// startable returns the claims that need not wait for a handler call or a transaction of a former claim.
func (s *starter) startable(claims []*Claim) (out []*Claim) {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	maps.DeleteFunc(s.former, func(_ TopicPartition, t Tracker) bool { return !t.Status().Calling })
	for _, cl := range claims {
		switch {
		case s.former[cl.TopicPartition] != nil:
			cl.startErr = errFormerCall
		case cl.restarted != nil && cl.restarted.undecided():
			cl.startErr = errUndecided
		default:
			out = append(out, cl)
		}
	}
	return out
}

// stillStarting returns the claims whose start offset is not known yet. failed is why the last lookup has not found it,
// and reported says that the application gets that error.
func (s *starter) stillStarting(claims []*Claim, failed error, reported bool) (out []*Claim) {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	for _, cl := range claims {
		if cl.starting() {
			if !isStoredError(cl.startErr) { // that is its own, and failed may be about another partition
				cl.startErr = cmp.Or(failed, cl.startErr)
			}
			cl.startReported = cl.startReported || reported
			out = append(out, cl)
		}
	}
	return out
}

// noneStarts reports whether no claim of *rest is starting. A claim never starts again, so it shortens *rest, which
// g.mu protects.
func (s *starter) noneStarts(rest *[]*Claim) bool {
	s.g.mu.Lock()
	defer s.g.mu.Unlock()
	for len(*rest) > 0 && !(*rest)[0].starting() {
		*rest = (*rest)[1:]
	}
	return len(*rest) == 0
}

// beginDrain stops the delivery of partitions, and takes their claims.
func (r *revocation) beginDrain(parts []TopicPartition) {
	g := r.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range parts {
		if cl := g.claims[tp]; cl != nil {
			g.draining.Add(1)
			cl.step(machine.ClaimRevoking, r.cause)
			r.claims = append(r.claims, cl)
		}
	}
	if g.committer.get() == byTransactions && slices.ContainsFunc(r.claims, (*Claim).inUse) {
		g.txn.revoking(r.cause)
	}
}

// endDrain gives up the records that are still in progress. It returns the partitions that are not lost, and the first
// unfinished record of each claim whose later ones will be processed again.
func (r *revocation) endDrain() (parts []TopicPartition, repeated []string) {
	g := r.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range r.claims {
		ev, s := machine.ClaimDrained, cl.tracker.Status()
		if cl.alive() && (s.Busy || s.Finished > 0) {
			repeated = append(repeated, fmt.Sprintf("%s offset %d", cl.TopicPartition, cl.done().Offset))
		}
		if cl.alive() && s.Busy {
			ev = machine.ClaimOverdue
			cl.overdue = true
			cl.seal()
			cl.freeze(cl.done(), r.cause)
		}
		cl.step(ev, r.cause)
		if ev == machine.ClaimOverdue && g.committer.get() == byTransactions {
			g.txn.lose(cl)
		}
		if cl.alive() {
			parts = append(parts, cl.TopicPartition)
		}
	}
	return parts, repeated
}

// release returns the offsets of the final commit of drained claims.
func (r *revocation) release() map[TopicPartition]Offset {
	g := r.g
	offsets := map[TopicPartition]Offset{}
	g.order.Lock() // lets an automatic commit with older offsets be queued first
	defer g.order.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	by := g.committer.get()
	for _, cl := range r.claims {
		// Without a membership, only a transaction notices that another consumer has taken over. A plain commit of the
		// position at which the transactions have stopped would undo that consumer's work.
		unfenced := by == leftByTransactions && g.Manual() && cl.start.IsZero()
		if cl.step(machine.ClaimReleased, r.cause).Commit && by != byTransactions && !unfenced {
			cl.addCommit(offsets, (*commits.Partition).Final)
		}
	}
	return offsets
}

// endReleased ends claims after their final commit. failure is an error for Close to return, or nil.
func (r *revocation) endReleased(failure error) {
	g := r.g
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failure = errors.Join(g.failure, failure)
	for _, cl := range r.claims {
		cl.step(machine.ClaimCommitted, r.cause)
	}
	g.changed.Notify()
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

// waitUntil waits until holds returns true, and returns false if ctx ends first. It calls holds under g.mu after each
// notification of g.changed.
func (g *Group) waitUntil(ctx context.Context, holds func() bool) bool {
	for {
		changed := g.changed.Next() // first, because a tracker changes without g.mu
		g.mu.Lock()
		ok := holds()
		g.mu.Unlock()
		if ok {
			return true
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
