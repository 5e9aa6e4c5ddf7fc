package claims

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// commitsStarts reports whether the start of a partition without an offset is committed at once. With manual
// assignment and manual commits, the application may not want to write to the group at all.
func (g *Group) commitsStarts() bool {
	_, moves := g.Config.From.Moves(time.Now())
	return moves && (!g.Manual() || g.Config.AutoCommit)
}

// CommitReplaced queues a commit of offset 0 for the partitions that are halted because their topic was replaced. The
// brokers have deleted the group's offsets, so a restart would take the new topic for an old one, and skip its records.
// It reports whether any partition needs that commit.
func (g *Group) CommitReplaced() (some bool) {
	if _, moves := g.Config.From.Moves(time.Now()); !moves {
		return false
	}
	g.order.Lock()
	defer g.order.Unlock()

	offsets := map[TopicPartition]Offset{}
	g.mu.Lock()
	for tp, cl := range g.claims {
		replaced, halted := errors.AsType[*machine.ReplacedError](g.Config.Driver.Halted(tp))
		hadOffset := cl.committed.Offset >= 0 && !g.Config.ReadOnly
		wanted := hadOffset || g.commitsStarts()
		if !halted || !cl.reading() || !wanted {
			continue
		}
		some = true
		if cl.stored.startOf != replaced.New {
			cl.stored.startOf, cl.stored.seen = replaced.New, 0
			offsets[tp] = Offset{}.WithTopicID(replaced.New)
		}
	}
	g.mu.Unlock()

	if len(offsets) > 0 { // not send: the claim's own offsets are those of the old topic
		g.enqueue(offsets, func(err error) {
			if err != nil { // so that the next call tries again
				g.eachClaim(offsets, func(cl *Claim, _ Offset) { cl.stored.startOf = wire.UUID{} })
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
