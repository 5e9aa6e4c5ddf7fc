package claims

import (
	"cmp"
	"context"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// This file connects a claim with its commits.Partition. g.mu is held in all of it.

// commits returns what the claim knows about the group's offset.
func (cl *Claim) commits() *commits.Partition {
	if news := &cl.topicGeneration.ofTransaction; news.Load() != nil {
		cl.commitState.StoredByTransaction(*news.Swap(nil))
	}
	return &cl.commitState
}

// committed returns the group's offset, as far as it is known, or -1.
func (cl *Claim) committed() int64 { return cl.commitState.Committed().Offset }

// read returns the position of the next record that the consumer reads.
func (cl *Claim) read() position {
	if cl.Cell == nil {
		return nowhere
	}
	return cl.Cell.Position()
}

func (cl *Claim) progress() commits.Progress {
	done := cl.done()
	now := commits.Progress{Done: done, DoneOrConfirmed: done, Read: cl.limited(cl.read()), ByHand: cl.Group.commitsByHand(cl.Topic)}
	if t, running := cl.tracker.(Unordered); running && cl.limit == nil && cl.commits().Confirmed().Offset >= 0 {
		now.DoneOrConfirmed = t.Confirmed()
	}
	return now
}

// A decision is Automatic, Rest or Final of commits.Partition.
type decision func(*commits.Partition, commits.Progress) commits.Commit

// addCommit adds the claim's offset, if it needs that commit. It is a plain commit, so it must pass no record whose
// output is held.
func (cl *Claim) addCommit(offsets map[TopicPartition]Offset, decide decision) {
	if cl.Held != nil || cl.unreadSinceRestart() || cl.stoppedAtStored() {
		return
	}
	now := cl.progress() // first, because it may find that the topic was replaced
	now.List, now.ListRoom = cl.list(now.Done), cl.Group.ListRoom(len(cl.Group.claims))
	if c := decide(cl.commits(), now); c.Reason != commits.None {
		offsets[cl.TopicPartition] = cl.noted(c.Offset).WithTopicID(cl.topicGeneration.TopicID)
	}
}

// owned reports whether the partition is not lost, and its topic was not replaced.
func (cl *Claim) owned() bool { return cl.alive() && !cl.outdated() }

// reportsDone is true under Run and Deliveries, where the application reports each record as done. g.mu is held.
func (cl *Claim) reportsDone() bool { return cl.unordered || cl.confirmable }

// goneErr returns why the claim can no longer commit, or nil if it can. g.mu is held.
func (cl *Claim) goneErr() error {
	switch {
	case cl.alive():
		return nil
	case cl.Lost():
		return context.Cause(cl.Ownership)
	}
	return context.Cause(cl.Lifetime)
}

// RequestedOffset returns the offset for a Commit of the claim's handler, or why the claim can no longer commit. That
// ends the automatic commits of its topic, unless it is the handler's last Commit, before it gives the partition up.
func (cl *Claim) RequestedOffset(stopping bool) (Offset, error) {
	g := cl.Group
	g.mu.Lock()
	done, err := cl.done(), cl.goneErr()
	offset := cl.topicGeneration.Offset(done)
	if err == nil && done.Offset >= 0 {
		cl.commits().Requested(done)
	}
	isLast := stopping || err != nil || !cl.reading()
	ends := g.mayEndAutomatic() && !isLast && !g.commitsByHand(cl.Topic)
	if ends {
		g.byHand[cl.Topic] = true
	}
	g.mu.Unlock()

	if ends {
		g.warnOfLoopCommit("topic", cl.Topic)
	}
	return offset, err
}

// leaveToSender makes a Repeat or a Restore part of the next transaction, which a zombie cannot commit. g.mu is held.
func (cl *Claim) leaveToSender(c commits.Commit, found Offset) {
	cl.commits().LeaveToTransaction(c, found)
	signal(cl.Held.sender.wake)
	if c.Reason == commits.Restore {
		cl.Warn(undoneWarning)
	}
}

// GoneErr returns why the records of this incarnation can no longer be committed, or nil if they can.
func (in *TopicGeneration) GoneErr() error {
	in.Group.mu.Lock()
	defer in.Group.mu.Unlock()
	if in.Cell != nil {
		in.followTopic()
	}
	if in.topicGeneration != in {
		return cmp.Or(in.goneErr(), machine.ErrTopicReplaced)
	}
	return in.goneErr()
}
