package claims

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// A revocation gives up some claims in order: it drains them, commits them, and ends them. Each change of their state is
// one step under Group.mu. Requests and the application's code run between the steps, so a claim can be lost at any of them.
type revocation struct {
	g      *Group
	claims []*Claim
	cause  error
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

// run waits for records in progress, calls OnRevoked, and commits. Then the partitions are free for their next owner.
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

// notifyRevoked reports revoked partitions: as events, in the log, and to OnRevoked.
func (r *revocation) notifyRevoked(parts []TopicPartition) {
	g := r.g
	for _, tp := range parts {
		g.Config.Driver.Note(machine.NoticeRevoked, tp, "", nil)
	}
	if len(parts) > 0 {
		g.log().Info("kafka consumer: gives partitions up", "partitions", topics.Format(parts))
	}
	if f := g.Config.OnRevoked; f != nil && len(parts) > 0 {
		g.givingUp.Add(1)
		defer g.givingUp.Add(-1)
		callBack(&g.Config, "OnRevoked", func() { f(g.ctx, parts) })
	}
}

// restoreLimit is how long restoreUndone may hold up a revocation or Close.
const restoreLimit = 5 * time.Second

// restoreUndone makes the last lookup for drained claims. It sends nothing unless one has a doubtful commit that the
// regular lookups may have missed.
func (r *revocation) restoreUndone() {
	g := r.g
	var doubted []*Claim
	g.mu.Lock()
	for _, cl := range r.claims {
		if cl.commits().MayBeUndone(time.Now()) && cl.owned() {
			cl.commits().BeginLookup()
			doubted = append(doubted, cl)
		}
	}
	g.mu.Unlock()
	if len(doubted) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(g.drainCtx, restoreLimit)
	defer cancel()
	if err := g.lookUpAndRepeat(ctx, doubted); err != nil {
		g.log().Warn("kafka consumer: cannot check whether a late commit has undone the offsets of a "+
			"transaction, so records may be processed again",
			"partitions", topics.Format(partitionsOf(doubted)), "error", err)
	}
	_ = g.commit(ctx, nil) // it fails only with ctx
}

// finishSeeks looks up the offsets of the Seeks that a revocation has overtaken, so that the final commit goes back
// there. The reader's own lookup can wait for all of fetch.max.wait.ms, behind a fetch that the broker is holding.
func (r *revocation) finishSeeks() {
	g := r.g
	open := r.openSeeks()
	if len(open) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(g.drainCtx, topics.Patience)
	defer cancel()
	err := firstOffsets(ctx, &g.Config, maps.Clone(open), func(found map[TopicPartition]Offset) error {
		g.eachClaim(found, func(cl *Claim, o Offset) {
			delete(open, cl.TopicPartition)
			if o.At < cl.committed() {
				cl.freeze(commits.PositionOf(o), r.cause)
				cl.commits().SoughtBack()
			}
		})
		return nil
	})
	if err != nil {
		parts := slices.SortedFunc(maps.Keys(open), TopicPartition.Compare)
		g.log().Warn("kafka consumer: giving partitions up has undone a Seek, because no broker has told "+
			"its offset; call Seek again", "partitions", topics.Format(parts), "err", err)
	}
}

// openSeeks returns the timestamps to look up for the claims whose Seek has no offset yet, and may lead backwards.
func (r *revocation) openSeeks() map[TopicPartition]int64 {
	g := r.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if by := g.committer.get(); (!g.Config.AutoCommit && by != bySender) || by == byTransactions {
		return nil
	}

	open := map[TopicPartition]int64{}
	for _, cl := range r.claims {
		if g.commitsByHand(cl.Topic) {
			continue
		}
		unknown := cl.alive() && cl.committed() > 0 && cl.done().Offset < 0
		if !unknown || cl.Cell == nil || cl.Cell.Position().Offset >= 0 {
			continue
		}
		switch timestamp, moves := cl.start.Moves(time.Now()); {
		case cl.start == machine.Earliest:
			open[cl.TopicPartition] = offsets.Earliest
		case moves && cl.start != machine.Latest:
			open[cl.TopicPartition] = timestamp
		}
	}
	return open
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
