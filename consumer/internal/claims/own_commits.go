package claims

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// This file sends the commits that the consumer makes by itself. Package commits chooses them, and says why each exists.

// autoCommit makes one automatic commit, unless the previous one is still in flight.
func (g *Group) autoCommit() {
	g.order.Lock()
	defer g.order.Unlock()

	offsets := map[TopicPartition]Offset{}
	g.mu.Lock()
	for _, cl := range g.claims {
		if cl.alive() {
			cl.addCommit(offsets, (*commits.Partition).Automatic)
		}
	}
	g.chooseAutomatic(offsets)
	due := len(offsets) > 0 && !g.committer.get().readForTransactions() && g.committing.CompareAndSwap(false, true)
	g.mu.Unlock()

	if due {
		g.send(offsets, func(err error) {
			g.reportFailure(offsets, err)
			g.committing.Store(false)
		})
	}
}

// CommitDone commits the records that are done in some partitions, and returns the outcome for each. It is too late for
// one whose final commit has been chosen. A sink calls it for each batch, so it must not visit the other claims.
func (g *Group) CommitDone(ctx context.Context, parts []TopicPartition) (errorOf func(TopicPartition) error) {
	outcome, offsets := make(chan error, 1), map[TopicPartition]Offset{}
	g.order.Lock()
	g.mu.Lock()
	for _, tp := range parts {
		if cl := g.claims[tp]; cl != nil && cl.alive() {
			cl.addCommit(offsets, (*commits.Partition).Automatic)
		}
	}
	due := maps.Clone(offsets)
	g.chooseAutomatic(offsets)
	g.mu.Unlock()
	if len(offsets) == 0 {
		outcome <- nil
	} else {
		g.send(offsets, func(err error) {
			g.reportFailure(offsets, err)
			outcome <- err
		})
	}
	g.order.Unlock()

	err := g.awaitOutcome(ctx, outcome, len(offsets))
	errorOfSent := errorsByPartition(err)
	return func(tp TopicPartition) error {
		if _, sent := offsets[tp]; sent {
			return errorOfSent(tp)
		}
		if _, late := due[tp]; late {
			return groupmember.ErrRevoked
		}
		return nil
	}
}

// chooseAutomatic deletes the offsets that another commit is in charge of, and notes that the others will be queued.
// g.order and g.mu are held.
func (g *Group) chooseAutomatic(offsets map[TopicPartition]Offset) {
	maps.DeleteFunc(offsets, func(tp TopicPartition, _ Offset) bool {
		cl := g.claims[tp]
		if cl == nil || !cl.beforeFinal() || g.commitsByHand(tp.Topic) {
			return true
		}
		cl.commits().Queued()
		return false
	})
}

// commitLast makes the final commit of Run or Serve. It has its own timeout, because ctx may have ended already.
func (g *Group) commitLast(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(CloseDrain, g.Config.APITimeout))
	defer cancel()
	if s, claims := g.currentSender(); s != nil {
		return s.finish(ctx, claims)
	}
	if g.closing() {
		return nil // Close commits, or has done so
	}
	g.awaitReplaced(ctx) // the process may end without Close

	g.mu.Lock()
	offsets, _ := g.confirmedOffsets()
	for _, cl := range g.claims {
		if g.Config.AutoCommit && !g.commitsByHand(cl.Topic) && cl.alive() {
			delete(offsets, cl.TopicPartition)
			cl.addCommit(offsets, (*commits.Partition).Automatic)
		}
	}
	g.mu.Unlock()
	if len(offsets) == 0 || g.closing() {
		return nil
	}
	err := g.commit(ctx, offsets)
	g.reportFailure(offsets, err)
	return err
}

// lookUp makes one attempt to fetch the committed offsets of claims, after the commits that are queued. A partition
// without an offset has -1. One that fails is left out, as while an open transaction may change its offset (KIP-447).
func (g *Group) lookUp(ctx context.Context, claims []*Claim) (found map[TopicPartition]Offset, err error) {
	if err := g.commit(ctx, nil); err != nil {
		return nil, err
	}
	query := offsets.Query{Group: g.Config.ID, Partitions: partitionsOf(claims), Stable: true, ByID: true}
	all, err := offsets.Fetch(ctx, g.Config.Client, query)

	found = map[TopicPartition]Offset{}
	for _, tp := range slices.SortedFunc(maps.Keys(all), TopicPartition.Compare) {
		o := all[tp]
		if o.Err == nil {
			found[tp] = fetchedOffset(o.Offset)
		} else if err == nil {
			err = &client.OpError{Op: "OffsetFetch", Topic: tp.Topic, Partition: tp.Partition, Err: o.Err}
		}
		if errors.Is(o.Err, errcode.UnknownTopicId) { // the client has the id of a deleted topic
			g.Config.Client.RefreshMetadata()
		}
	}
	return found, err
}

// repeatQuietOffsets repeats the offsets of the claims that have been quiet since its last call, so that they do not expire.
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
			g.log().Warn("kafka consumer: "+undoneWarning, "partitions", topics.Format(undone), "error", err)
		}
	}
	if g.Manual() {
		g.standalone.commitAsync(queuedCommit{offsets, done, true})
	} else {
		g.enqueue(offsets, done)
	}
}

const undoneWarning = "a late commit has undone the offsets of a transaction, so they were sent again"

// CommitReplaced queues commits.Replaced for the partitions that are halted because their topic was replaced. It reports
// whether any partition needs that commit.
func (g *Group) CommitReplaced() (some bool) {
	g.order.Lock()
	defer g.order.Unlock()

	offsets := map[TopicPartition]Offset{}
	g.mu.Lock()
	for tp, cl := range g.claims {
		replaced, halted := errors.AsType[*machine.ReplacedError](g.Config.Driver.Halted(tp))
		if !halted || !cl.reading() {
			continue
		}
		c, needed := cl.commits().Replaced(replaced.New)
		some = some || needed
		if c.Reason != commits.None {
			offsets[tp] = c.Offset
		}
	}
	g.mu.Unlock()

	if len(offsets) > 0 { // not send: the claim's own offsets are those of the old topic
		g.enqueue(offsets, func(err error) {
			if err != nil { // so that the next call tries again
				g.eachClaim(offsets, func(cl *Claim, _ Offset) { cl.commits().ReplacedFailed() })
			}
			g.reportFailure(offsets, err)
		})
	}
	return some
}

// awaitReplaced is CommitReplaced, and waits for the outcome. A last commit of the old topic's offsets would otherwise
// take its place in the queue.
func (g *Group) awaitReplaced(ctx context.Context) {
	if ctx.Err() == nil && g.CommitReplaced() {
		_ = g.commit(ctx, nil) // the failure is reported as an event
	}
}
