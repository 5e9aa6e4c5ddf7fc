package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// intake is seam.Intake.
type intake struct {
	g     *group
	clear chan struct{} // closed when the plain commits from before have their outcome

	// These belong to group.mu.
	watches []*watch
	broken  error // why what is in hand cannot be committed any more
}

// watch is one call of Watch.
type watch struct{ reading, handling context.CancelCauseFunc }

func init() {
	hooks.Intake = func(c any) (any, error) { return c.(*Consumer).handOver() }
	hooks.AwaitCommits = func(ctx context.Context, in any) error {
		select {
		case <-in.(*intake).clear:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("consumer: a commit from before the transaction has no outcome yet: %w", context.Cause(ctx))
		}
	}
}

// handOver is seam.IntakeOf.
func (c *Consumer) handOver() (any, error) {
	if c.cfg.UntilEnd {
		return nil, errors.New("consumer: UntilEnd does not work with transactions: make the consumer without it, and end ctx when there is enough")
	}
	g, m, err := c.joined()
	if err != nil {
		return nil, err
	}
	in := &intake{g: g, clear: make(chan struct{})}
	g.timed.Lock() // an automatic commit that has begun is queued first
	defer g.timed.Unlock()
	g.mu.Lock()
	busy := g.intake != nil || g.engine != nil
	if !busy {
		g.intake, g.transacted = in, true
		g.keep.Store(true)
	}
	g.mu.Unlock()
	if busy {
		return nil, ErrBusy
	}
	unobserved(m).CommitAsync(nil, func(error) { close(in.clear) }) // commits end in order, and an empty one sends nothing
	return in, nil
}

// Generation identifies the membership in the group. Its ID is -1 while the consumer is not a member. It is also -1 from the loss of
// a partition whose records you have until you ask for more, so that txn.Tx.SendOffsets refuses their offsets.
func (c *Consumer) Generation() groupmember.Generation {
	current := c.generation() // first, as in Portion
	if current.ID < 0 {
		return current
	}
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	for _, cell := range c.held {
		if cl := c.group.claims[cell.TopicPartition]; cell.Held() && (cl == nil || cl.cell != cell || !cl.inTime()) {
			current.ID = -1
		}
	}
	return current
}

func (c *Consumer) generation() groupmember.Generation {
	if c.group == nil {
		return groupmember.Generation{ID: -1}
	}
	c.group.mu.Lock()
	m := c.group.member
	c.group.mu.Unlock()
	if m == nil {
		return groupmember.Generation{ID: -1}
	}
	return m.Generation()
}

// Portion tells what a transaction has to commit. The error says that a partition with records in hand is gone: the transaction
// has to be aborted. It matches ErrRevoked, ErrLost, ErrFenced or ErrClosed.
//
// It is asked again before every attempt to send the offsets: the member epoch of KIP-848's protocol may move while the
// partitions stay.
func (in *intake) Portion() (hooks.Portion, error) {
	g := in.g
	// The generation comes first: partitions that are still held a moment later were held in it, since a claim that has ended
	// never comes back. The other way round, a member that was dropped and joined anew in between would commit offsets of
	// its former life under its new one.
	p := hooks.Portion{Group: g.cfg.ID, Generation: g.c.generation(), Offsets: map[TopicPartition]Offset{}}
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
			return p, fmt.Errorf("consumer: records of %s are in hand: %w", tp, ErrTopicReplaced)
		}
		if !c.inTime() {
			if held {
				return p, c.whyGone()
			}
			continue
		}
		at := c.taken().to
		c.seen = at.Offset
		// Records in hand always bring their offset, even if the group has it already: only with offsets does the coordinator check that
		// the partition is still this member's.
		if at.Offset < 0 || c.outdated() || !held && (at.Offset == c.committed.Offset && !c.repeats() || at.Offset == 0) {
			continue
		}
		c.tried = at
		p.Offsets[tp] = c.life.offset(at)
	}
	return p, nil
}

// Err is why what is in hand cannot be committed any more, nil if it can. It is asked once more when the offsets have been sent,
// before the transaction is committed: a request that was under way while the member was dropped and came back may have been
// taken for one of its new life (KIP-848 may give it the same epoch again), after that had fetched the older offsets.
func (in *intake) Err() error {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if in.broken != nil {
		return in.broken
	}
	for _, c := range g.claims {
		if c.cell != nil && c.cell.Held() && !c.inTime() {
			return c.whyGone()
		}
	}
	return nil
}

// span is the records from one position up to another.
type span struct{ from, to position }

// taken is what is in hand. While the place of a Seek is looked up there is no position, and it is what was in hand before. g.mu is held.
func (c *claim) taken() span {
	c.followTopic()
	s := span{c.cell.Done(), c.cell.Position()}
	if min(s.from.Offset, s.to.Offset) < 0 && c.sought != nil {
		return *c.sought
	}
	return s
}

// inTime tells whether a transaction may still commit what is in hand: the claim is read, or its drain waits for just that.
// g.mu is held.
func (c *claim) inTime() bool {
	s := c.state.State()
	return c.alive() && c.final == nil && (s == machine.ClaimReading || s == machine.ClaimDraining)
}

// whyGone is the error about a claim with records in hand that is no more. g.mu is held.
func (c *claim) whyGone() error {
	cause := context.Cause(c.over)
	if cause == nil {
		cause = context.Cause(c.held)
	}
	if cause == nil {
		cause = ErrLost
	}
	return fmt.Errorf("consumer: %s from offset %d is in hand and cannot be committed for group %q: %w", c.TopicPartition, c.cell.Done().Offset, c.g.cfg.ID, cause)
}

// Pending tells whether a Portion would have offsets.
func (in *intake) Pending() bool {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.claims {
		if c.cell == nil || !c.inTime() {
			continue
		}
		c.followTopic()
		if at := c.cell.Position().Offset; c.cell.Held() || at > 0 && (at != c.committed.Offset || c.repeats()) && !c.outdated() {
			return true
		}
	}
	return in.broken != nil
}

// Settle notes that a transaction has committed a portion: it is done.
func (in *intake) Settle(p hooks.Portion) {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, o := range p.Offsets {
		if c := g.claims[tp]; c != nil && c.cell != nil && c.tried.Offset == o.At {
			if c.committed = c.tried; c.repeats() {
				c.repeatAt = time.Time{}
			}
		}
	}
	for _, c := range g.claims {
		c.settle()
	}
	g.poke()
}

// settle ends what was in hand at the last Portion; what was handed out since stays. g.mu is held.
func (c *claim) settle() {
	switch {
	case c.cell == nil || !c.cell.Held() || c.seen < 0:
	case c.seen >= c.cell.Position().Offset:
		c.cell.Unhold()
		c.sought = nil
	case c.seen > c.cell.Done().Offset:
		c.cell.Hold(c.seen)
		c.sought = nil
	}
	c.tried, c.seen = nowhere, -1
}

// nowhere is the position of what has none.
var nowhere = position{Offset: -1, Epoch: -1}

// Rewind puts the positions back to the committed offsets after a transaction was aborted, so that the records in hand are
// handed out again; what is buffered of partitions with nothing in hand stays. When offsets had been sent (see Portion) it asks
// the coordinator for them, and waits for the transaction to be over: if it was committed after all, nothing is repeated.
// Without that it knows them. On an error everything stays in hand and Rewind may be called again.
func (in *intake) Rewind(ctx context.Context) error {
	g := in.g
	if err := g.c.before(ctx, "going back to the committed offsets"); err != nil {
		return err
	}
	var ask []TopicPartition
	g.mu.Lock()
	for tp, c := range g.claims {
		if c.tried.Offset >= 0 && c.alive() {
			ask = append(ask, tp)
		}
	}
	m := g.member
	g.mu.Unlock()
	var have map[TopicPartition]Offset
	if len(ask) > 0 {
		var err error
		if have, err = m.Committed(ctx, ask...); err != nil {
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
	g.poke()
	return nil
}

// takeBack notes that the records from a position on are not done, although they were handed out. g.mu is held.
func (c *claim) takeBack(to position) {
	switch {
	case !c.reading() && c.final == nil:
		c.final = &to // its reader cannot go back any more, and the last commit must not take the reader's position
	case c.reading() && to.Offset >= 0 && to.Offset != c.cell.Position().Offset:
		c.rewind(to)
	}
	c.cell.Unhold()
	c.tried, c.seen, c.sought = nowhere, -1, nil
}

// rewound is where a claim goes on: at the first record in hand, unless the coordinator has another offset than it had before.
// That is so when the commit came through, although nobody heard of it. g.mu is held.
func (c *claim) rewound(o Offset, have map[TopicPartition]Offset) position {
	to := c.taken().from
	if _, ok := have[c.TopicPartition]; !ok {
		return to
	}
	at := position{Offset: o.At, Epoch: o.Epoch()}
	before := c.committed.Offset
	c.committed = at
	if o.At == before || before < 0 && o.At != c.tried.Offset {
		return to // what it had before: the application may have sought elsewhere since
	}
	return at
}

// Watch tells a transaction what happens to the partitions that it has records of. The context reading ends with ctx, and as
// soon as one of them is to be given up, with ErrRevoked (ErrClosed when the consumer is closed) as its cause: the transaction
// should end soon. Both end when one is lost, with ErrLost or ErrFenced: it cannot be committed any more. While a watch is open
// Close waits for the transaction. stop ends it; it is called after Settle or Rewind.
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
		g.poke()
		g.mu.Unlock()
		w.handling(context.Canceled)
	}
}

// endingCause is why a claim is being given up.
func (c *claim) endingCause() error {
	if cause := context.Cause(c.ending); cause != nil {
		return cause
	}
	return ErrRevoked
}

// revoking tells the watches that a claim with records in hand is wanted back. g.mu is held.
func (in *intake) revoking(cause error) {
	for _, w := range in.watches {
		w.reading(cause)
	}
}

// lose notes that a claim with records in hand is gone. g.mu is held.
func (in *intake) lose(c *claim) {
	if in.broken == nil {
		in.broken = c.whyGone()
	}
	for _, w := range in.watches {
		w.handling(in.broken)
	}
}

// Release gives the offsets back to the consumer's own ways of committing. What is still in hand will be handed out again. Watches
// should have been stopped.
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
			c.takeBack(c.taken().from)
		default:
			c.tried, c.seen, c.sought = nowhere, -1, nil
		}
	}
	g.intake, g.transacted = nil, !g.c.reader.Entered() // a loop may have begun while the last transaction had no outcome
	g.keep.Store(false)
	g.poke()
}
