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

// intake implements seam.Intake, whose comments describe the methods. It lets transactions commit the consumer's
// offsets.
type intake struct {
	g     *group
	clear chan struct{} // closed when all earlier non-transactional commits have finished

	// These are protected by group.mu.
	watches []*watch
	broken  error // why the delivered records can no longer be committed
}

// watch cancels the contexts of one call of Watch.
type watch struct{ reading, handling context.CancelCauseFunc }

// beginIntake lets transactions commit the offsets, until Release. The group is joined.
func (g *group) beginIntake() (*intake, error) {
	in := &intake{g: g, clear: make(chan struct{})}
	g.autoCommitMu.Lock() // lets an automatic commit that has begun be queued first
	defer g.autoCommitMu.Unlock()
	g.mu.Lock()
	if !g.cfg.Reader.Entered() {
		g.yield()
	}
	busy := g.intake != nil || g.feeder != nil
	if !busy {
		g.intake, g.transacted = in, true
		g.inTxn.Store(true)
	}
	g.mu.Unlock()
	if busy {
		return nil, errBusy
	}
	unobserved(g.current()).CommitAsync(nil, func(error) { close(in.clear) }) // commits finish in order, and an empty one sends nothing
	return in, nil
}

// awaitCommits waits for the commits that began before beginIntake.
func (in *intake) awaitCommits(ctx context.Context) error {
	select {
	case <-in.clear:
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
func (in *intake) Portion() (hooks.Portion, error) {
	g := in.g
	// Read the generation first. A claim never comes back, so partitions that are still owned afterwards were owned in
	// that generation. In the other order, a member that was expelled and rejoined in between would commit its old
	// offsets under its new generation.
	p := hooks.Portion{Group: g.cfg.ID, Generation: g.generation(), Offsets: map[TopicPartition]Offset{}}
	g.mu.Lock()
	defer g.mu.Unlock()
	if in.broken != nil {
		return p, in.broken
	}
	for tp, c := range g.claims {
		if c.cell == nil {
			continue
		}
		c.followTopic()
		held := c.cell.Held()
		if held && c.outdated() {
			return p, fmt.Errorf("consumer: records of %s are in progress: %w", tp, ErrTopicReplaced)
		}
		if !c.committable() {
			if held {
				return p, c.whyGone()
			}
			continue
		}
		at := c.txnSpan().to
		c.loop.portionOffset = at.Offset
		// A partition with delivered records always gets an offset, even one that is committed already. The coordinator
		// checks the member's generation only if the transaction has offsets.
		nothingNew := !held && ((at.Offset == c.committed.Offset && !c.repeatDue()) || at.Offset == 0)
		if at.Offset < 0 || c.outdated() || nothingNew {
			continue
		}
		c.loop.txnOffset = at
		p.Offsets[tp] = c.incarnation.offset(at)
	}
	return p, nil
}

// Err returns why the delivered records can no longer be committed, or nil.
func (in *intake) Err() error {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if in.broken != nil {
		return in.broken
	}
	for _, c := range g.claims {
		if c.cell != nil && c.cell.Held() && !c.committable() {
			return c.whyGone()
		}
	}
	return nil
}

// span is a range of positions in a partition.
type span struct{ from, to position }

// txnSpan returns the range of records that the open transaction has consumed. While the target of a Seek is being looked
// up there is no position, so it returns the range from before the Seek. g.mu is held.
func (c *claim) txnSpan() span {
	c.followTopic()
	s := span{c.cell.Done(), c.cell.Position()}
	if min(s.from.Offset, s.to.Offset) < 0 && c.loop.beforeSeek != nil {
		return *c.loop.beforeSeek
	}
	return s
}

// committable reports whether a transaction may still commit the claim's delivered records: the partition is being read, or
// its revocation waits for that transaction. g.mu is held.
func (c *claim) committable() bool {
	s := c.state.State()
	return c.alive() && !c.frozen() && (s == machine.ClaimReading || s == machine.ClaimDraining)
}

// whyGone returns the error for a partition that was lost or revoked with uncommitted records. g.mu is held.
func (c *claim) whyGone() error {
	cause := context.Cause(c.lifetime)
	if cause == nil {
		cause = context.Cause(c.ownership)
	}
	if cause == nil {
		cause = ErrLost
	}
	return fmt.Errorf("consumer: %s from offset %d is in progress and cannot be committed for group %q: %w", c.TopicPartition, c.cell.Done().Offset, c.g.cfg.ID, cause)
}

// Pending reports whether a Portion would have offsets.
func (in *intake) Pending() bool {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.claims {
		if c.cell == nil || !c.committable() {
			continue
		}
		c.followTopic()
		at := c.cell.Position().Offset
		uncommitted := at > 0 && (at != c.committed.Offset || c.repeatDue()) && !c.outdated()
		if c.cell.Held() || uncommitted {
			return true
		}
	}
	return in.broken != nil
}

// Settle marks the records of a committed Portion as done.
func (in *intake) Settle(p hooks.Portion) {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, o := range p.Offsets {
		if c := g.claims[tp]; c != nil && c.cell != nil && c.loop.txnOffset.Offset == o.At {
			c.committed = c.loop.txnOffset
			if c.repeatDue() {
				c.repeatAt = time.Time{}
			}
		}
	}
	for _, c := range g.claims {
		c.settle()
	}
	g.changed.Notify()
}

// settle marks the records up to the last Portion as done. Records delivered since then stay in progress. g.mu is held.
func (c *claim) settle() {
	switch {
	case c.cell == nil || !c.cell.Held() || c.loop.portionOffset < 0:
	case c.loop.portionOffset >= c.cell.Position().Offset:
		c.cell.Unhold()
		c.loop.beforeSeek = nil
	case c.loop.portionOffset > c.cell.Done().Offset:
		c.cell.Hold(c.loop.portionOffset)
		c.loop.beforeSeek = nil
	}
	c.loop.txnOffset, c.loop.portionOffset = nowhere, -1
}

// Rewind seeks back to the committed offsets after an aborted transaction.
func (in *intake) Rewind(ctx context.Context) error {
	g := in.g
	if ctx.Err() != nil {
		return g.groupError("going back to the committed offsets", context.Cause(ctx))
	}
	var sent []TopicPartition
	g.mu.Lock()
	for tp, c := range g.claims {
		if c.loop.txnOffset.Offset >= 0 && c.alive() {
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
	for tp, c := range g.claims {
		if c.cell == nil {
			continue
		}
		c.takeBack(c.rewound(have[tp], have))
	}
	in.broken = nil
	g.changed.Notify()
	return nil
}

// takeBack marks the delivered records from the given position on as unprocessed, so that they are read again. g.mu is
// held.
func (c *claim) takeBack(to position) {
	switch {
	case !c.reading() && !c.frozen():
		c.freeze(to, nil) // a revoked partition cannot seek, and the final commit must not use the reader's position
	case c.reading() && to.Offset >= 0 && to.Offset != c.cell.Position().Offset:
		c.rewind(to)
	}
	c.cell.Unhold()
	c.loop.forgetTransaction()
}

// rewound returns where a claim continues after an abort: at the transaction's first record, unless the committed
// offset has changed. It changes when the commit succeeded but its response was lost. g.mu is held.
func (c *claim) rewound(o Offset, have map[TopicPartition]Offset) position {
	to := c.txnSpan().from
	if _, ok := have[c.TopicPartition]; !ok {
		return to
	}
	at := position{Offset: o.At, Epoch: o.Epoch()}
	before := c.committed.Offset
	c.committed = at
	if o.At == before || (before < 0 && o.At != c.loop.txnOffset.Offset) {
		return to // the committed offset is unchanged, and the application may have called Seek since
	}
	return at
}

// Watch returns contexts that end when a partition of the transaction is revoked or lost.
func (in *intake) Watch(ctx context.Context) (reading, handling context.Context, stop func()) {
	w := &watch{}
	handling, w.handling = context.WithCancelCause(ctx)
	reading, w.reading = context.WithCancelCause(handling)
	g := in.g
	g.mu.Lock()
	in.watches = append(in.watches, w)
	for _, c := range g.claims {
		if c.state.State() == machine.ClaimDraining && c.cell != nil && c.cell.Held() {
			w.reading(c.endingCause())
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
func (c *claim) endingCause() error {
	if cause := context.Cause(c.ending); cause != nil {
		return cause
	}
	return ErrRevoked
}

// revoking ends the reading context of each Watch, because a partition with delivered records is being revoked. g.mu is
// held.
func (in *intake) revoking(cause error) {
	for _, w := range in.watches {
		w.reading(cause)
	}
}

// lose fails the open transaction, because a partition with delivered records is gone. g.mu is held.
func (in *intake) lose(c *claim) {
	if in.broken == nil {
		in.broken = c.whyGone()
	}
	for _, w := range in.watches {
		w.handling(in.broken)
	}
}

// Release returns the offsets to the consumer's own commits. Uncommitted records are delivered again.
func (in *intake) Release() {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.intake != in {
		return
	}
	for _, c := range g.claims {
		switch {
		case c.cell == nil:
		case c.cell.Held():
			c.takeBack(c.txnSpan().from)
		default:
			c.loop.forgetTransaction()
		}
	}
	g.intake, g.transacted = nil, !g.cfg.Reader.Entered() // a loop may have started while the last transaction's result was unknown
	g.inTxn.Store(false)
	g.changed.Notify()
}
