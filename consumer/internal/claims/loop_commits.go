package claims

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/commits"
)

// This file ends the automatic commits of a loop that calls Commit; see commits.Loop. NoteOwnCommit does the same for
// CommitRecords and CommitOffsets.

// commitsByHand reports whether a loop has ended the automatic commits of a topic. g.mu is held.
func (g *Group) commitsByHand(topic string) bool { return g.loop.ByHand() || g.byHand[topic] }

// mayEndAutomatic reports whether a Commit that is called now says something about the loop. One in OnRevoked or OnLost
// does not: the loop may make no other.
func (g *Group) mayEndAutomatic() bool {
	return g.Config.AutoCommit && !g.Config.AutoCommitIsChosen && g.givingUp.Load() == 0
}

// requestedOffsets returns the offsets for Commit and CommitAsync, which finish what loops have delivered.
func (g *Group) requestedOffsets() map[TopicPartition]Offset {
	// Close calls OnRevoked even if an error or a cancellation has left records in progress.
	finishes := !(g.Idle() && g.givingUp.Load() > 0)
	offsets := map[TopicPartition]Offset{}

	g.mu.Lock()
	handsOver := g.pump != nil && g.draining.Load() > 0 // a handler of Serve may commit only then
	ends := g.mayEndAutomatic() && !handsOver && g.loop.Commit(g.Config.Reader.Entered())
	for _, cl := range g.claims {
		if !cl.alive() {
			continue
		}
		if finishes && cl.Cell != nil && cl.tracker == &cl.loop {
			cl.Cell.MarkDone()
		}
		cl.addCommit(offsets, (*commits.Partition).Automatic)
		if o, due := offsets[cl.TopicPartition]; due {
			cl.commits().Requested(commits.PositionOf(o))
		}
	}
	g.changed.Notify()
	g.mu.Unlock()

	if ends {
		g.warnOfLoopCommit()
	}
	return offsets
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

func (g *Group) warnOfLoopCommit(args ...any) {
	g.Config.Client.Logger().With("group", g.Config.ID).Warn("kafka consumer: the loop calls Commit, so automatic "+
		"commits are off from now on; set ManualCommit, or a stop before its first commit can lose records; to keep "+
		"them, set AutoCommit", args...)
}

var errReadingCanceled = fmt.Errorf("the ctx of the last loop or Poll is canceled, so its records may be unfinished; "+
	"if they are finished, call Commit with another ctx: %w", context.Canceled)

// NoteRequest takes the ctx of a call that has begun to read. CommitAsync has no ctx of its own, so it looks at this one
// to see a stop. A ctx with a deadline is usually that of one Poll, and ends after each, so it says nothing.
func (g *Group) NoteRequest(ctx context.Context) {
	stopped := ctx.Done()
	if _, limited := ctx.Deadline(); limited {
		stopped = nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopped = stopped
}

// readingWasCanceled reports whether a stop may have interrupted the work on a loop's records.
func (g *Group) readingWasCanceled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-g.stopped:
		return true
	default:
		return false
	}
}
