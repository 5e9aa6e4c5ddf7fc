package claims

import (
	"context"
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
)

// This file drives CommitRecords, and commits.Rest.

// An Unordered tracker finishes records in an order that the application does not choose.
type Unordered interface {
	// Confirm lets commits pass a record, unless its handler then fails. It returns false if the record is from before
	// a seek.
	Confirm(offset int64) bool
	// Confirmed returns the position below which all records are done or confirmed.
	Confirmed() position
}

// A Confirmation is one record that the application commits.
type Confirmation struct {
	Of   *TopicGeneration
	Next position // the position after the record
}

// CommitRecords commits the offsets after records. Those of Run are committed as far as earlier records allow, and the
// rest in the background. The group is joined.
func (g *Group) CommitRecords(ctx context.Context, list []Confirmation) error {
	if g.InTransaction() {
		return g.WrapError("commit", ErrInTransaction)
	}

	outcome := make(chan error, 1)
	g.order.Lock() // so that the commits of concurrent handlers do not go backwards
	g.mu.Lock()
	told, unordered := confirmAll(list)
	offsets, owes := maps.Clone(told), false
	for cl := range unordered {
		cl.addCommit(offsets, (*commits.Partition).Rest)
		owes = owes || cl.commits().Confirmed().Offset != offsets[cl.TopicPartition].At
	}
	starts := owes && !g.commitsRest && !g.Config.AutoCommit
	g.commitsRest = g.commitsRest || starts
	g.mu.Unlock()
	g.send(offsets, func(err error) { outcome <- err })
	g.order.Unlock()

	if starts {
		g.work.Go(g.commitRest) // ends when nothing is owed, or with g.ctx
	}
	err := g.awaitOutcome(ctx, outcome, len(offsets))
	if err := g.resendIfTooLarge(ctx, offsets, err); err != nil {
		return err
	}
	g.noteTold(told)
	return nil
}

// confirmAll confirms the records that Run has, and returns their claims. told has the offsets after the other
// records. g.mu is held.
func confirmAll(list []Confirmation) (told map[TopicPartition]Offset, unordered map[*Claim]bool) {
	told, unordered = map[TopicPartition]Offset{}, map[*Claim]bool{}
	for _, c := range list {
		cl := c.Of.Claim
		cl.commits().Queued()
		if !cl.unordered {
			if next := cl.commits().AfterRun(c.Next, cl.read()); next.Offset > told[cl.TopicPartition].At {
				told[cl.TopicPartition] = cl.noted(c.Of.Offset(next))
			}
			continue
		}

		unordered[cl] = true
		t, running := cl.tracker.(Unordered)
		if current := !running || t.Confirm(c.Next.Offset-1); current {
			cl.commits().Confirm(c.Next)
		}
	}
	return told, unordered
}

// confirmedOffsets returns the confirmed offsets that can be committed now, and whether any confirmed record is not
// committed yet. g.mu is held.
func (g *Group) confirmedOffsets() (offsets map[TopicPartition]Offset, owes bool) {
	offsets = map[TopicPartition]Offset{}
	for _, cl := range g.claims {
		if cl.commits().Confirmed().Offset >= 0 && cl.alive() && cl.beforeFinal() {
			cl.addCommit(offsets, (*commits.Partition).Rest)
			owes = owes || cl.commits().OwesRest()
		}
	}
	return offsets, owes || len(offsets) > 0
}

// commitRest commits confirmed records when those before them have finished. Automatic commits would do the same.
func (g *Group) commitRest() {
	for pause := commits.RestEvery; wait.Sleep(g.ctx, pause) == nil; {
		outcome := make(chan error, 1)
		g.order.Lock()
		g.mu.Lock()
		offsets, owes := g.confirmedOffsets()
		g.commitsRest = owes
		for tp := range offsets {
			g.claims[tp].commits().Queued()
		}
		g.mu.Unlock()
		g.send(offsets, func(err error) { outcome <- err })
		g.order.Unlock()
		if !owes {
			return
		}

		pause = commits.RestEvery
		if err := g.awaitOutcome(g.ctx, outcome, len(offsets)); err != nil && g.ctx.Err() == nil {
			g.reportFailure(offsets, err)
			pause = max(g.Config.AutoCommitInterval, time.Second)
		}
	}
}
