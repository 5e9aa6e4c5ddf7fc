package claims

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// This file is the one way of a plain commit to the coordinator. Commits have their outcomes in the order of the calls.
// sender.go has the commits that are transactions.

// commit commits offsets, and waits for the outcome. With none, it only waits for the commits that are queued.
func (g *Group) commit(ctx context.Context, offsets map[TopicPartition]Offset) error {
	outcome := make(chan error, 1)
	if ctx.Err() == nil {
		g.noteActive(offsets)
		g.send(offsets, func(err error) { outcome <- err })
	}
	return g.resendIfTooLarge(ctx, offsets, g.awaitOutcome(ctx, outcome, len(offsets)))
}

// resendIfTooLarge returns the error of a commit, or that of one with shorter lists if the broker has refused them.
func (g *Group) resendIfTooLarge(ctx context.Context, offsets map[TopicPartition]Offset, err error) error {
	if !g.refusesLists(offsets, err) {
		return err
	}
	return g.commit(ctx, shortened(offsets, g.ListRoom(len(offsets))))
}

// awaitOutcome waits for the outcome of a commit of that many partitions.
func (g *Group) awaitOutcome(ctx context.Context, outcome chan error, partitions int) error {
	select {
	case err := <-outcome:
		return err
	case <-ctx.Done():
	}
	if len(outcome) > 0 { // it has arrived at the same time
		return <-outcome
	}
	cause := seam.Explain(g.Config.Client, context.Cause(ctx), client.Wait{Group: g.Config.ID, Partition: -1})
	return g.WrapError("commit", fmt.Errorf("the commit of %d partitions has no outcome yet: %w", partitions, cause))
}

// noteActive must precede a commit that is not queued under g.order. Otherwise the repeat of an older offset could
// follow it.
func (g *Group) noteActive(offsets map[TopicPartition]Offset) {
	g.order.Lock()
	defer g.order.Unlock()
	g.eachClaim(offsets, func(cl *Claim, _ Offset) { cl.commits().Queued() })
}

// eachClaim calls f under g.mu for the offsets whose partition has a claim.
func (g *Group) eachClaim(offsets map[TopicPartition]Offset, f func(*Claim, Offset)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, o := range offsets {
		if cl := g.claims[tp]; cl != nil {
			f(cl, o)
		}
	}
}

// send queues a commit. It records the outcome, and passes it to OnCommit and to done.
func (g *Group) send(offsets map[TopicPartition]Offset, done func(error)) {
	began := time.Now()
	g.enqueue(offsets, func(err error) {
		if len(offsets) > 0 {
			g.Config.OnCommit(offsets, began, err)
		}
		g.noteRefusal(offsets, err, false)
		if err != nil {
			done(g.WrapError("commit", err))
			return
		}

		g.mu.Lock()
		for tp, o := range offsets {
			if cl := g.claims[tp]; cl != nil {
				cl.commits().Stored(o, cl.progress)
			}
			if m, ok := g.missed.ranges[tp]; ok && o.At >= m.to {
				delete(g.missed.ranges, tp) // the commit was in flight when the claim ended
			}
		}
		g.mu.Unlock()
		done(nil)
	})
}

// enqueue passes a commit to the member. The group is joined.
func (g *Group) enqueue(offsets map[TopicPartition]Offset, done func(error)) {
	if g.Manual() {
		g.standalone.commitAsync(queuedCommit{offsets: offsets, done: done})
		return
	}
	memberseam.CommitWatched(g.current(), offsets, func(resent bool, err error) {
		if resent || err != nil {
			g.doubt(offsets)
		}
		done(err)
	})
}

// noteRefusal keeps the error of a commit that a broker has refused permanently, until another one succeeds. Errors that
// may pass are waits of their requests, and a group in use is no trouble for its offsets. The refusal of a repeat also
// ends with the next delivery.
func (g *Group) noteRefusal(offsets map[TopicPartition]Offset, err error, isRepeat bool) {
	of := errorsByPartition(err)
	g.eachClaim(offsets, func(cl *Claim, _ Offset) {
		err := of(cl.TopicPartition)
		refused := errors.As(err, new(errcode.Code)) && !errors.Is(err, client.ErrTimeout) && !errors.Is(err, ErrGroupInUse)
		if !refused {
			err = nil
		}
		cl.commits().Responded(time.Now(), err, isRepeat)
	})
}

// errorsByPartition splits the error of a commit. The result returns nil for a partition that has been committed.
func errorsByPartition(err error) func(TopicPartition) error {
	own, whole := map[TopicPartition]error{}, false
	parts := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		parts = joined.Unwrap()
	}
	for _, part := range parts {
		op, ok := part.(*client.OpError)
		// Without a membership, an error that ends all attempts names only one of its partitions.
		named := ok && op.Topic != ""
		whole = whole || !named || endsAttempts(part)
		if ok {
			own[TopicPartition{Topic: op.Topic, Partition: op.Partition}] = part
		}
	}

	return func(tp TopicPartition) error {
		if whole {
			return err
		}
		return own[tp]
	}
}

func endsAttempts(err error) bool {
	return errors.Is(err, client.ErrTimeout) || errors.Is(err, ErrGroupInUse) || errors.Is(err, fetch.ErrClosed)
}

// reportFailure reports a commit that has failed, as one event for each partition that has. err may be nil.
func (g *Group) reportFailure(offsets map[TopicPartition]Offset, err error) {
	if g.refusesLists(offsets, err) {
		return // the next automatic commit has shorter lists
	}
	of := errorsByPartition(err)
	for tp, o := range offsets {
		if of(tp) != nil {
			g.Config.Driver.Note(machine.NoticeCommitFailed, tp, fmt.Sprintf("offset %d is not committed", o.At), err)
		}
	}
}

// doubt notes a commit that has failed or was sent more than once. The broker may yet apply it after a later one.
func (g *Group) doubt(offsets map[TopicPartition]Offset) {
	g.eachClaim(offsets, func(cl *Claim, o Offset) { cl.commits().Doubt(time.Now(), o.At) })
}

// ListRoom returns how long the list of one of so many partitions may be. It takes no lock.
func (g *Group) ListRoom(partitions int) int {
	return commits.ListRoom(partitions, int(g.refusedList.Load()))
}

// refusesLists reports whether a commit has failed for the size of lists that may be shortened. If so, it lowers ListRoom
// below that size.
func (g *Group) refusesLists(offsets map[TopicPartition]Offset, err error) bool {
	longest := 0
	for _, o := range offsets {
		if !aside.IsTransactional(o.Metadata) {
			longest = max(longest, commits.RefusedList(o, err))
		}
	}
	g.lowerListRoom(longest)
	return longest > 0
}

// lowerListRoom takes the length of a list that the broker has refused, or zero.
func (g *Group) lowerListRoom(longest int) {
	if longest > 0 && longest <= g.ListRoom(1) {
		g.refusedList.Store(int64(longest))
		what := "the broker refuses the lists of SetAside as too large, so fewer keys can wait"
		if g.keepsNotes.Load() {
			what = "the broker refuses the inbox's metadata as too large, so a new process cannot notice a restore"
		}
		g.log().Warn("kafka consumer: "+what+"; raise offset.metadata.max.bytes",
			"refused_bytes", longest, "new_limit", g.ListRoom(1))
	}
}

// shortened returns the offsets with lists of at most room bytes.
func shortened(offsets map[TopicPartition]Offset, room int) map[TopicPartition]Offset {
	out := map[TopicPartition]Offset{}
	for tp, o := range offsets {
		out[tp] = commits.Shortened(o, room)
	}
	return out
}
