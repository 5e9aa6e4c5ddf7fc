package consumer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// txnOffsets implements seam.Intake, whose comments describe the methods. It lets transactions commit the consumer's
// offsets.
type txnOffsets struct {
	g     *group
	clear chan struct{} // closed when all earlier non-transactional commits have finished

	// These are protected by group.mu.
	watches []*watch
	broken  error // why the delivered records can no longer be committed
}

// watch cancels the contexts of one call of Watch.
type watch struct{ reading, handling context.CancelCauseFunc }

// beginTransactions lets transactions commit the offsets, until Release. The group is joined.
func (g *group) beginTransactions() (*txnOffsets, error) {
	x := &txnOffsets{g: g, clear: make(chan struct{})}
	g.autoCommitMu.Lock() // lets an automatic commit that has begun be queued first
	defer g.autoCommitMu.Unlock()
	g.mu.Lock()
	if !g.cfg.Reader.Entered() {
		g.yield()
	}
	busy := g.txn != nil || g.feeder != nil
	if !busy {
		g.txn, g.transacted = x, true
		g.inTxn.Store(true)
	}
	g.mu.Unlock()
	if busy {
		return nil, errBusy
	}
	unobserved(g.current()).CommitAsync(nil, func(error) { close(x.clear) }) // commits finish in order, and an empty one sends nothing
	return x, nil
}

// awaitCommits waits for the commits that began before beginTransactions.
func (x *txnOffsets) awaitCommits(ctx context.Context) error {
	select {
	case <-x.clear:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("consumer: a commit from before the transaction has no outcome yet: %w", context.Cause(ctx))
	}
}

// deliveredIn returns the generation in which the records in progress were delivered. Its ID is -1 if one of their
// partitions is lost.
func (g *group) deliveredIn() groupmember.Generation {
	current := g.generation() // read before the claims, for the reason given in Portion
	if current.ID < 0 {
		return current
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cell := range g.delivered {
		cl := g.claims[cell.TopicPartition]
		lost := cl == nil || cl.cell != cell || !cl.committable()
		if cell.Held() && lost {
			current.ID = -1
		}
	}
	return current
}

func (g *group) generation() groupmember.Generation {
	if m := g.current(); m != nil {
		return m.Generation()
	}
	return groupmember.Generation{ID: -1}
}

// Portion returns the offsets that the transaction has to commit.
func (x *txnOffsets) Portion() (hooks.Portion, error) {
	g := x.g
	// Read the generation first. A claim never comes back, so partitions that are still owned afterwards were owned in
	// that generation. In the other order, a member that was expelled and rejoined in between would commit its old
	// offsets under its new generation.
	p := hooks.Portion{Group: g.cfg.ID, Generation: g.generation(), Offsets: map[TopicPartition]Offset{}}
	g.mu.Lock()
	defer g.mu.Unlock()
	if x.broken != nil {
		return p, x.broken
	}
	for tp, cl := range g.claims {
		if cl.cell == nil {
			continue
		}
		cl.followTopic()
		held := cl.cell.Held()
		if held && cl.outdated() {
			return p, fmt.Errorf("consumer: records of %s are in progress: %w", tp, ErrTopicReplaced)
		}
		if !cl.committable() {
			if held {
				return p, cl.whyGone()
			}
			continue
		}
		at := cl.txnSpan().to
		cl.loop.portionOffset = at.Offset
		// A partition with delivered records always gets an offset, even one that is committed already. The coordinator
		// checks the member's generation only if the transaction has offsets.
		nothingNew := !held && ((at.Offset == cl.committed.Offset && !cl.repeatDue()) || at.Offset == 0)
		if at.Offset < 0 || cl.outdated() || nothingNew {
			continue
		}
		cl.loop.txnOffset = at
		p.Offsets[tp] = cl.incarnation.offset(at)
	}
	return p, nil
}

// Err returns why the delivered records can no longer be committed, or nil.
func (x *txnOffsets) Err() error {
	g := x.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if x.broken != nil {
		return x.broken
	}
	for _, cl := range g.claims {
		if cl.cell != nil && cl.cell.Held() && !cl.committable() {
			return cl.whyGone()
		}
	}
	return nil
}

// span is a range of positions in a partition.
type span struct{ from, to position }

// txnSpan returns the range of records that the open transaction has consumed. While the target of a Seek is being looked
// up there is no position, so it returns the range from before the Seek. g.mu is held.
func (cl *claim) txnSpan() span {
	cl.followTopic()
	s := span{cl.cell.Done(), cl.cell.Position()}
	if min(s.from.Offset, s.to.Offset) < 0 && cl.loop.beforeSeek != nil {
		return *cl.loop.beforeSeek
	}
	return s
}

// committable reports whether a transaction may still commit the claim's delivered records: the partition is being read, or
// its revocation waits for that transaction. g.mu is held.
func (cl *claim) committable() bool {
	s := cl.state.State()
	return cl.alive() && !cl.frozen() && (s == machine.ClaimReading || s == machine.ClaimDraining)
}

// whyGone returns the error for a partition that was lost or revoked with uncommitted records. g.mu is held.
func (cl *claim) whyGone() error {
	cause := context.Cause(cl.lifetime)
	if cause == nil {
		cause = context.Cause(cl.ownership)
	}
	if cause == nil {
		cause = ErrLost
	}
	return fmt.Errorf("consumer: %s from offset %d is in progress and cannot be committed for group %q: %w", cl.TopicPartition, cl.cell.Done().Offset, cl.g.cfg.ID, cause)
}

// Pending reports whether a Portion would have offsets.
func (x *txnOffsets) Pending() bool {
	g := x.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.claims {
		if cl.cell == nil || !cl.committable() {
			continue
		}
		cl.followTopic()
		at := cl.cell.Position().Offset
		uncommitted := at > 0 && (at != cl.committed.Offset || cl.repeatDue()) && !cl.outdated()
		if cl.cell.Held() || uncommitted {
			return true
		}
	}
	return x.broken != nil
}

// Settle marks the records of a committed Portion as done.
func (x *txnOffsets) Settle(p hooks.Portion) {
	g := x.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, o := range p.Offsets {
		if cl := g.claims[tp]; cl != nil && cl.cell != nil && cl.loop.txnOffset.Offset == o.At {
			cl.committed = cl.loop.txnOffset
			if cl.repeatDue() {
				cl.repeatAt = time.Time{}
			}
		}
	}
	for _, cl := range g.claims {
		cl.settle()
	}
	g.changed.Notify()
}

// settle marks the records up to the last Portion as done. Records delivered since then stay in progress. g.mu is held.
func (cl *claim) settle() {
	switch {
	case cl.cell == nil || !cl.cell.Held() || cl.loop.portionOffset < 0:
	case cl.loop.portionOffset >= cl.cell.Position().Offset:
		cl.cell.Unhold()
		cl.loop.beforeSeek = nil
	case cl.loop.portionOffset > cl.cell.Done().Offset:
		cl.cell.Hold(cl.loop.portionOffset)
		cl.loop.beforeSeek = nil
	}
	cl.loop.txnOffset, cl.loop.portionOffset = nowhere, -1
}

// Rewind seeks back to the committed offsets after an aborted transaction.
func (x *txnOffsets) Rewind(ctx context.Context) error {
	g := x.g
	if ctx.Err() != nil {
		return g.groupError("going back to the committed offsets", context.Cause(ctx))
	}
	var sent []TopicPartition
	g.mu.Lock()
	for tp, cl := range g.claims {
		if cl.loop.txnOffset.Offset >= 0 && cl.alive() {
			sent = append(sent, tp)
		}
	}
	m := g.member
	g.mu.Unlock()
	var have map[TopicPartition]Offset
	if len(sent) > 0 {
		var err error
		have, err = m.Committed(ctx, sent...)
		if err != nil {
			return g.groupError("finding the committed offsets after an aborted transaction", err)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, cl := range g.claims {
		if cl.cell == nil {
			continue
		}
		cl.takeBack(cl.rewound(have[tp], have))
	}
	x.broken = nil
	g.changed.Notify()
	return nil
}

// takeBack marks the delivered records from the given position on as unprocessed, so that they are read again. g.mu is
// held.
func (cl *claim) takeBack(to position) {
	switch {
	case !cl.reading() && !cl.frozen():
		cl.freeze(to, nil) // a revoked partition cannot seek, and the final commit must not use the reader's position
	case cl.reading() && to.Offset >= 0 && to.Offset != cl.cell.Position().Offset:
		cl.rewind(to)
	}
	cl.cell.Unhold()
	cl.loop.forgetTransaction()
}

// rewound returns where a claim continues after an abort: at the transaction's first record, unless the committed
// offset has changed. It changes when the commit succeeded but its response was lost. g.mu is held.
func (cl *claim) rewound(o Offset, have map[TopicPartition]Offset) position {
	to := cl.txnSpan().from
	if _, ok := have[cl.TopicPartition]; !ok {
		return to
	}
	at := position{Offset: o.At, Epoch: o.Epoch()}
	before := cl.committed.Offset
	cl.committed = at
	if o.At == before || (before < 0 && o.At != cl.loop.txnOffset.Offset) {
		return to // the committed offset is unchanged, and the application may have called Seek since
	}
	return at
}

// Watch returns contexts that end when a partition of the transaction is revoked or lost.
func (in *txnOffsets) Watch(ctx context.Context) (reading, handling context.Context, stop func()) {
	w := &watch{}
	handling, w.handling = context.WithCancelCause(ctx)
	reading, w.reading = context.WithCancelCause(handling)
	g := in.g
	g.mu.Lock()
	in.watches = append(in.watches, w)
	for _, cl := range g.claims {
		if cl.state.State() == machine.ClaimDraining && cl.cell != nil && cl.cell.Held() {
			w.reading(cl.endingCause())
		}
	}
	if in.broken != nil {
		w.handling(in.broken)
	}
	g.mu.Unlock()
	return reading, handling, func() {
		g.mu.Lock()
		in.watches = slices.DeleteFunc(in.watches, func(x *watch) bool { return x == w })
		g.changed.Notify()
		g.mu.Unlock()
		w.handling(context.Canceled)
	}
}

// endingCause returns why the claim is being revoked.
func (cl *claim) endingCause() error {
	if cause := context.Cause(cl.ending); cause != nil {
		return cause
	}
	return ErrRevoked
}

// revoking ends the reading context of each Watch, because a partition with delivered records is being revoked. g.mu is
// held.
func (x *txnOffsets) revoking(cause error) {
	for _, w := range x.watches {
		w.reading(cause)
	}
}

// lose fails the open transaction, because a partition with delivered records is gone. g.mu is held.
func (x *txnOffsets) lose(cl *claim) {
	if x.broken == nil {
		x.broken = cl.whyGone()
	}
	for _, w := range x.watches {
		w.handling(x.broken)
	}
}

// Release returns the offsets to the consumer's own commits. Uncommitted records are delivered again.
func (x *txnOffsets) Release() {
	g := x.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.txn != x {
		return
	}
	for _, cl := range g.claims {
		switch {
		case cl.cell == nil:
		case cl.cell.Held():
			cl.takeBack(cl.txnSpan().from)
		default:
			cl.loop.forgetTransaction()
		}
	}
	g.txn, g.transacted = nil, !g.cfg.Reader.Entered() // a loop may have started while the last transaction's result was unknown
	g.inTxn.Store(false)
	g.changed.Notify()
}
