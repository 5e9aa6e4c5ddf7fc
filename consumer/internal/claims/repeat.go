package claims

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire"
)

// Brokers delete an offset offsets.retention.minutes after its commit, once its group is empty. So the offset of a
// quiet partition has to be committed again, or it is gone after the next short stop.
//
// What is repeated is the offset that the broker holds, with its metadata, and never the consumer's position. It must
// have stood still from one lookup to the next, and this consumer must have left the partition alone meanwhile. So a
// repeat does not race with a commit that is under way, whoever makes it. undone.go has the one exception.

// repeatEvery is the interval of the lookups: half of the shortest retention that a broker accepts.
const repeatEvery = 30 * time.Second

// groupOffset is what a claim knows of its offset at the broker, beside Claim.committed.
type groupOffset struct {
	seen   int64   // at the last lookup or commit
	active bool    // the claim has delivered a record, or queued a commit, since the last lookup began
	repeat *Offset // for the next transaction to commit; nil if none is due

	startOf wire.UUID // see CommitReplaced

	doubtful  []int64 // the last commits of which a request may still be on its way
	doubtedAt time.Time

	err         error // with which the broker has refused the last commit
	failing     time.Time
	onlyRepeats bool // have been refused since then
}

// repeatQuietOffsets repeats the offsets of the claims that have been quiet since its last call.
func repeatQuietOffsets(g *Group) {
	var quiet []*Claim
	g.mu.Lock()
	for _, cl := range g.claims {
		if cl.reading() && !cl.stored.active {
			quiet = append(quiet, cl)
		}
		cl.stored.active = false
	}
	g.mu.Unlock()
	if len(quiet) == 0 {
		return
	}

	ctx, cancel := g.withAPITimeout(g.ctx)
	defer cancel()
	_ = g.lookUpAndRepeat(ctx, quiet) // the next call tries again
}

// lookUpAndRepeat leaves out the claims whose lookup fails, and returns that error.
func (g *Group) lookUpAndRepeat(ctx context.Context, claims []*Claim) error {
	found, err := g.lookUp(ctx, claims)

	g.order.Lock()
	defer g.order.Unlock()
	g.repeat(claims, found)
	return err
}

// repeat commits offsets again that lookUp has just found, or those that they have undone. g.order is held.
func (g *Group) repeat(claims []*Claim, found map[TopicPartition]Offset) {
	offsets := map[TopicPartition]Offset{}
	var undone []TopicPartition
	g.mu.Lock()
	for _, cl := range claims {
		o, known := found[cl.TopicPartition]
		if !known || cl.stored.active {
			continue
		}
		if last := cl.undoneBy(o.At); last != nil {
			cl.stored.seen, cl.stored.repeat = last.At, nil
			offsets[cl.TopicPartition] = *last
			undone = append(undone, cl.TopicPartition)
			continue
		}
		if !cl.mayRepeat(o) {
			continue
		}
		// A transaction fences a zombie, and a plain commit does not. But a loop of the application begins none
		// while it has no records, so a repeat that is still due from the last lookup is sent here.
		if g.txn != nil && cl.stored.repeat == nil {
			cl.stored.repeat = &o
			continue
		}
		cl.stored.repeat = nil
		offsets[cl.TopicPartition] = o
	}
	if len(offsets) == 0 {
		g.mu.Unlock()
		return
	}

	outcome := make(chan struct{})
	if g.txn != nil {
		g.txn.clear = outcome
	}
	g.mu.Unlock()
	done := func(err error) {
		g.noteRefusal(offsets, err, true)
		close(outcome)
		if len(undone) > 0 {
			g.Config.Client.Logger().Warn("kafka consumer: a late commit has undone the offsets of a transaction, "+
				"so they were sent again", "group", g.Config.ID, "partitions", topics.Format(undone), "error", err)
		}
	}
	if g.Manual() {
		g.standalone.commitAsync(queuedCommit{offsets, done, true})
	} else {
		g.enqueue(offsets, done)
	}
}

// mayRepeat notes the offset that the broker holds, and reports whether to commit it again. g.mu is held.
func (cl *Claim) mayRepeat(o Offset) bool {
	g, s := cl.Group, &cl.stored
	if o.At < 0 || !cl.reading() {
		return false
	}
	if o.At == s.seen {
		return !g.Config.ReadOnly
	}

	// Only its owner can commit for a member's partition. Without a membership, a change is a reset or another
	// consumer's commit, unless a request of this claim with that very offset has had no response.
	if cl.isLate(o.At) || !g.Manual() {
		cl.committed = positionOf(o) // so the next commit puts it right
	}
	s.seen, s.repeat = o.At, nil
	return false
}

// noteCommitted records a new offset that the broker has stored. g.mu is held.
func (cl *Claim) noteCommitted(p position) {
	cl.committed = p
	s := &cl.stored
	s.seen, s.repeat = p.Offset, nil
	if last := cl.topicGeneration.ofTransaction.Load(); last != nil && last.At != p.Offset {
		cl.topicGeneration.ofTransaction.CompareAndSwap(last, nil)
	}
	if cl.replays { // a commit from before the seek may have been in flight
		cl.replays = p.Offset > max(cl.done().Offset, cl.confirmedUpTo().Offset)
	}
}
