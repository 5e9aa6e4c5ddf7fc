package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// offsetOf converts a position to the Offset to commit.
func offsetOf(p position) Offset { return groupmember.Offset{At: p.Offset}.WithEpoch(p.Epoch) }

// commit marks all records of loops as done, and commits what is done. The group is joined.
func (g *group) commit(ctx context.Context) error {
	if g.inTxn.Load() {
		return g.groupError("commit", errInTransaction)
	}
	offsets := g.doneOffsets(true)
	if len(offsets) == 0 {
		return g.takeMissed()
	}
	if err := g.current().Commit(ctx, offsets); err != nil {
		return errors.Join(g.groupError("commit", err), g.takeMissed())
	}
	g.noteCommitted(offsets)
	return g.takeMissed()
}

// commitAsync is commit without waiting.
func (g *group) commitAsync(done func(error)) {
	if g.inTxn.Load() {
		done(g.groupError("commit", errInTransaction))
		return
	}
	g.send(g.current(), g.doneOffsets(true), func(err error) { done(errors.Join(err, g.takeMissed())) })
}

// markAllDone is the part of commit that needs no request.
func (g *group) markAllDone() {
	if !g.inTxn.Load() {
		g.doneOffsets(true)
	}
}

// committedOffsets fetches the offsets of some partitions, or of all that are claimed. The group is joined.
func (g *group) committedOffsets(ctx context.Context, list []TopicPartition) (map[TopicPartition]Offset, error) {
	if len(list) == 0 {
		g.mu.Lock()
		for _, cl := range g.sorted() {
			list = append(list, cl.TopicPartition)
		}
		g.mu.Unlock()
	}
	if len(list) == 0 {
		return map[TopicPartition]Offset{}, nil
	}
	out, err := g.current().Committed(ctx, list...)
	if err != nil {
		return nil, g.groupError("committed offsets", err)
	}
	return out, nil
}

// commitOffsets commits offsets that the application has chosen. That finishes the records below them.
func (g *group) commitOffsets(ctx context.Context, offsets map[TopicPartition]Offset) (err error) {
	if g.inTxn.Load() {
		return g.groupError("commit", errInTransaction)
	}
	g.mu.Lock()
	for tp, o := range offsets {
		if err == nil && g.claims[tp] == nil && g.standalone == nil {
			err = fmt.Errorf("consumer: committing offset %d of %s for group %q: %w", o.At, tp, g.cfg.ID, ErrNotOwned)
		}
	}
	g.mu.Unlock()
	if err != nil {
		return err
	}
	if err := g.current().Commit(ctx, offsets); err != nil {
		return g.groupError("commit", err)
	}
	g.noteCommitted(offsets)
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, o := range offsets {
		if cl := g.claims[tp]; cl != nil {
			cl.loop.committed = o.At
		}
	}
	g.changed.Notify()
	return nil
}

// overtakenEvery is the interval between the warnings of warnIfOvertaken.
const overtakenEvery = 5 * time.Minute

// warnIfOvertaken warns if automatic commits count an offset as done that the application commits only now.
func (g *group) warnIfOvertaken(tp TopicPartition, offset int64) {
	if !g.cfg.AutoCommit {
		return
	}
	g.mu.Lock()
	done := int64(-1)
	if cl := g.claims[tp]; cl != nil && cl.deliveredEnd >= 0 {
		done = min(cl.done().Offset, cl.deliveredEnd) // markers after the last record do not count
	}
	warn := offset < done && g.overtaken.Due(time.Now(), overtakenEvery)
	g.mu.Unlock()
	if warn {
		g.cfg.Client.Logger().Warn("kafka consumer: automatic commits run ahead of yours, so a stop can lose records; "+
			"set ManualCommit, or use Run or Deliveries", "group", g.cfg.ID, "topic", tp.Topic, "partition", tp.Partition,
			"yours", offset, "automatic", done)
	}
}

// goneErr returns why the claim can no longer commit, or nil if it can.
func (cl *claim) goneErr() error {
	cl.g.mu.Lock()
	defer cl.g.mu.Unlock()
	switch {
	case cl.alive():
		return nil
	case cl.lost():
		return context.Cause(cl.ownership)
	}
	return context.Cause(cl.lifetime)
}

// replaced returns ErrTopicReplaced if the claim has moved on to a newer topic of the same name.
func (in *incarnation) replaced() error {
	in.g.mu.Lock()
	defer in.g.mu.Unlock()
	if in.cell != nil {
		in.followTopic()
	}
	if in.incarnation != in {
		return ErrTopicReplaced
	}
	return nil
}

// doneOffsets returns the offsets that are processed and not yet committed. If all is set, everything that loops and
// Poll have delivered is first marked as done.
func (g *group) doneOffsets(all bool) map[TopicPartition]Offset {
	offsets := map[TopicPartition]Offset{}
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, cl := range g.claims {
		if !cl.alive() {
			continue
		}
		if all && cl.cell != nil && cl.tracker == &cl.loop {
			cl.cell.Unhold()
		}
		if p, uncommitted := cl.uncommitted(); uncommitted {
			offsets[tp] = cl.incarnation.offset(p)
		}
	}
	if all {
		g.changed.Notify()
	}
	return offsets
}

// uncommitted returns the claim's processed position, and whether it needs a commit. An automatic commit never undoes a manual
// commit of a record that is still in progress. It does go backwards after a seek or an offset reset. g.mu is held.
func (cl *claim) uncommitted() (p position, uncommitted bool) {
	p = cl.done()
	if p.Offset < 0 || p.Offset == cl.committed.Offset {
		mine := cl.g.standalone == nil || cl.g.cfg.Reader.Entered() // without membership, another consumer may have committed since
		return p, mine && p.Offset >= 0 && cl.repeatDue()
	}
	return p, p.Offset > cl.committed.Offset || cl.cell.Position().Offset < cl.committed.Offset
}

// repeatAfter is when the last offset of an idle partition is committed a second time. A broker may apply a timed-out
// commit after newer ones, and nothing else would correct that. An offset with metadata is not repeated, because that
// would drop the metadata.
const repeatAfter = 90 * time.Second

// repeatDue reports whether the last commit is due to be repeated; see repeatAfter. g.mu is held.
func (cl *claim) repeatDue() bool { return !cl.repeatAt.IsZero() && !time.Now().Before(cl.repeatAt) }

// noteCommitted records that the offsets were committed.
func (g *group) noteCommitted(offsets map[TopicPartition]Offset) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for tp, o := range offsets {
		if cl := g.claims[tp]; cl != nil {
			cl.repeatAt = (time.Time{})
			if o.At != cl.committed.Offset && o.Metadata == "" {
				cl.repeatAt = time.Now().Add(repeatAfter)
			}
			cl.committed = position{Offset: o.At, Epoch: o.Epoch()}
		}
		if m, ok := g.missed[tp]; ok && o.At >= m.to {
			delete(g.missed, tp) // the commit was in flight when the claim ended
		}
	}
}

// autoCommit makes one automatic commit, unless the previous one is still in flight.
func (g *group) autoCommit() {
	g.autoCommitMu.Lock()
	defer g.autoCommitMu.Unlock()
	g.mu.Lock()
	busy, m := g.committing || g.transacted, g.member
	g.mu.Unlock()
	if busy || m == nil {
		return
	}
	offsets := g.doneOffsets(false)
	if len(offsets) == 0 {
		return
	}
	g.mu.Lock()
	g.committing = true
	g.mu.Unlock()
	g.send(m, offsets, func(error) {
		g.mu.Lock()
		g.committing = false
		g.mu.Unlock()
	})
}

// send commits offsets without waiting, records the result, and calls done with it.
func (g *group) send(m membership, offsets map[TopicPartition]Offset, done func(error)) {
	if len(offsets) == 0 {
		if done != nil {
			done(nil)
		}
		return
	}
	m.CommitAsync(offsets, func(err error) {
		if err != nil {
			g.commitFailed(offsets, err)
			err = g.groupError("commit", err)
		} else {
			g.noteCommitted(offsets)
		}
		if done != nil {
			goroutine.Isolate(func() { done(err) })
		}
	})
}

// commitLast makes the final commit of Run or Serve. It has its own timeout, because ctx may have ended already.
func (g *group) commitLast(ctx context.Context) error {
	offsets := g.doneOffsets(false)
	if len(offsets) == 0 || g.closing() {
		return nil // Close commits, or has done so
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(closeDrain, g.cfg.APITimeout))
	defer cancel()
	if err := g.current().Commit(ctx, offsets); err != nil {
		g.commitFailed(offsets, err)
		return g.groupError("commit", err)
	}
	g.noteCommitted(offsets)
	return nil
}
