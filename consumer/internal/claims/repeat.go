package claims

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// This file makes the lookups for commits.Repeat and commits.Restore, and sends those.

// repeatQuietOffsets repeats the offsets of the claims that have been quiet since its last call.
func (g *Group) repeatQuietOffsets() {
	var quiet []*Claim
	g.mu.Lock()
	for _, cl := range g.claims {
		if cl.commits().BeginLookup() && cl.reading() {
			quiet = append(quiet, cl)
		}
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
		if !known {
			continue
		}
		lookup := commits.Lookup{Found: o, Reading: cl.reading(), Owned: cl.owned()}
		// The sender of Transform takes a Repeat at once.
		lookup.InTransaction = g.committer.get().transactional() && cl.Held == nil
		c := cl.commits().AfterLookup(time.Now(), lookup)
		if c.Reason != commits.None && cl.Held != nil {
			cl.leaveToSender(c, o)
			continue
		}
		if c.Reason != commits.None {
			offsets[cl.TopicPartition] = commits.Shortened(c.Offset, g.ListRoom(len(g.claims)))
		}
		if c.Reason == commits.Restore {
			undone = append(undone, cl.TopicPartition)
		}
	}
	if len(offsets) == 0 {
		g.mu.Unlock()
		return
	}

	outcome := make(chan struct{})
	if g.committer.get() == byTransactions {
		g.txn.clear = outcome
	}
	g.mu.Unlock()
	done := func(err error) {
		g.noteRefusal(offsets, err, true)
		close(outcome)
		if len(undone) > 0 {
			g.Config.Client.Logger().Warn("kafka consumer: "+undoneWarning,
				"group", g.Config.ID, "partitions", topics.Format(undone), "error", err)
		}
	}
	if g.Manual() {
		g.standalone.commitAsync(queuedCommit{offsets, done, true})
	} else {
		g.enqueue(offsets, done)
	}
}

const undoneWarning = "a late commit has undone the offsets of a transaction, so they were sent again"

// leaveToSender makes a Repeat or a Restore part of the next transaction, which a zombie cannot commit. g.mu is held.
func (cl *Claim) leaveToSender(c commits.Commit, found Offset) {
	cl.commits().LeaveToTransaction(c, found)
	signal(cl.Held.sender.wake)
	if c.Reason == commits.Restore {
		cl.Warn(undoneWarning)
	}
}
