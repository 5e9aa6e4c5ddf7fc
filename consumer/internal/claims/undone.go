package claims

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// The coordinator keeps the commit that it receives last. So a request that has had no response can arrive after its
// retry, and undo later commits. For the offset of a transaction that means duplicates, and a quiet partition has no
// next transaction to put it right. A claim therefore remembers both offsets, and commits the transaction's again if a
// lookup finds the other.

const (
	// lateFor is how long after a commit a broker may still apply an earlier one, whose request had timed out.
	lateFor = 2 * time.Minute
	// maxDoubtful limits groupOffset.doubtful.
	maxDoubtful = 32
	// restoreLimit is how long restoreUndone may hold up a revocation or Close.
	restoreLimit = 5 * time.Second
)

// watchCommit precedes a commit. Its result notes the offsets as doubtful if the commit has failed, or may have been
// sent more than once. The client counts the retries of all its requests, and each of them follows a backoff.
func (g *Group) watchCommit(offsets map[TopicPartition]Offset) (finished func(failed bool)) {
	cl := g.Config.Client
	retries := &seam.MeterOf(cl).RequestRetries
	before, began := retries.Load(), time.Now()
	return func(failed bool) {
		retried := retries.Load() > before && time.Since(began) >= cl.Config().RetryBackoff/2
		if failed || retried {
			g.eachClaim(offsets, (*Claim).noteDoubtful)
		}
	}
}

// noteDoubtful records a commit that the broker may yet apply after a later one. g.mu is held.
func (cl *Claim) noteDoubtful(o Offset) {
	s := &cl.stored
	s.doubtful = append(s.doubtful[max(len(s.doubtful)-maxDoubtful, 0):], o.At)
	s.doubtedAt = time.Now()
}

// isLate reports whether a doubtful commit explains that the broker holds this offset. Without a membership a reset may
// explain it too, so the doubt ends. g.mu is held.
func (cl *Claim) isLate(offset int64) bool {
	s := &cl.stored
	return slices.Contains(s.doubtful, offset) && (!cl.Group.Manual() || time.Since(s.doubtedAt) < lateFor)
}

// undoneBy returns the offset of the last transaction, if the given one is of a late commit that undoes it. Otherwise
// it returns nil. g.mu is held.
func (cl *Claim) undoneBy(offset int64) *Offset {
	last := cl.topicGeneration.ofTransaction.Load()
	if last == nil || last.At <= offset || !cl.isLate(offset) || !cl.alive() || cl.outdated() {
		return nil
	}
	return last
}

// restoreUndone makes the last lookup for drained claims. It sends nothing unless one has a doubtful commit that the
// regular lookups may have missed.
func (g *Group) restoreUndone(claims []*Claim) {
	var doubted []*Claim
	g.mu.Lock()
	for _, cl := range claims {
		recent := time.Since(cl.stored.doubtedAt) < lateFor+2*repeatEvery
		undoes := func(offset int64) bool { return cl.undoneBy(offset) != nil }
		if recent && slices.ContainsFunc(cl.stored.doubtful, undoes) {
			cl.stored.active = false
			doubted = append(doubted, cl)
		}
	}
	g.mu.Unlock()
	if len(doubted) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(g.drainCtx, restoreLimit)
	defer cancel()
	if err := g.lookUpAndRepeat(ctx, doubted); err != nil {
		g.Config.Client.Logger().Warn("kafka consumer: cannot check whether a late commit has undone the offsets of a "+
			"transaction, so records may be processed again", "group", g.Config.ID,
			"partitions", topics.Format(partitionsOf(doubted)), "error", err)
	}
	_ = g.commit(ctx, nil) // it fails only with ctx
}

// sendingOffsets implements groupmember/seam.SendingOffsets.
func (g *Group) sendingOffsets(group string, offsets map[TopicPartition]Offset) (committed func()) {
	sent := map[*TopicGeneration]Offset{}
	if group == g.Config.ID {
		g.noteActive(offsets)
		g.eachClaim(offsets, func(cl *Claim, o Offset) {
			in := cl.topicGeneration
			sent[in] = o.WithTopicID(cmp.Or(o.TopicID(), in.TopicID))
		})
	}
	return func() {
		for in, o := range sent {
			in.ofTransaction.Store(&o)
		}
	}
}

// SendingOffsets implements groupmember/seam.SendingOffsets for a member.
func (l listener) SendingOffsets(group string, offsets map[TopicPartition]Offset) (committed func()) {
	return l.g.sendingOffsets(group, offsets)
}

// SendingOffsets implements groupmember/seam.SendingOffsets without a membership.
func (s *standalone) SendingOffsets(group string, offsets map[TopicPartition]Offset) (committed func()) {
	return s.g.sendingOffsets(group, offsets)
}
