package claims

import "github.com/ottla-kafka/ottla/consumer/internal/commits"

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
