package claims

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// missed is a range of delivered records that can no longer be committed, because their partition is gone. The next
// Commit or CommitAsync returns it as an error, once.
//
// It covers partitions that were lost, or whose drain timed out. It does not cover records that ManualCommit left
// uncommitted in an orderly rebalance. The program could commit those in OnRevoked, and must not fail with each
// rebalance.
type missed struct {
	from, to int64 // the uncommitted offsets; to is exclusive
	cause    error
}

// noteMissed records the offsets that an ending claim leaves uncommitted. Only the first call has an effect. g.Mu is held.
func (cl *Claim) noteMissed(cause error) {
	g := cl.Group
	commitsManually := g.txn == nil && (!cl.pumped() || !g.Config.AutoCommit)
	if cl.Cell == nil || cl.missed || !commitsManually {
		return // nothing was delivered, or the application does not commit manually
	}
	cl.missed = true
	end := cl.Cell.Position().Offset
	if cl.pumped() {
		end = cl.Done().Offset
	}
	end = min(end, cl.deliveredEnd) // transaction markers after the last record need no commit
	if end <= cl.committed.Offset {
		return
	}
	g.missed[cl.TopicPartition] = missed{max(cl.committed.Offset, cl.first), end, cause}
	g.anyMissed.Store(true)
}

// noteDelivered records the range of offsets that is about to be delivered. g.Mu is held.
func (cl *Claim) noteDelivered(from, last int64) {
	if cl.first < 0 {
		cl.first = from
	}
	cl.deliveredEnd = last + 1
	cl.loop.committed = -1
}

// takeMissed returns an error for the delivered records that became uncommittable since the last call, or nil. g.Mu is
// not held.
func (g *Group) takeMissed() error {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for _, cl := range g.Claims {
		if cl.lost() { // the rebalance listener has not been called yet
			cl.noteMissed(context.Cause(cl.Ownership))
		}
	}
	list := g.missed
	g.forgetMissed()
	if len(list) == 0 {
		return nil
	}
	tp := slices.MinFunc(slices.Collect(maps.Keys(list)), topics.Compare)
	m, others := list[tp], ""
	if len(list) > 1 {
		others = fmt.Sprintf(", and of %d more partitions", len(list)-1)
	}
	return fmt.Errorf("consumer: group %q: offsets %d to %d of %s%s are not committed and will be read again: %w",
		g.Config.ID, m.from, m.to-1, tp, others, m.cause)
}

// forgetMissed clears g.missed. g.Mu is held.
func (g *Group) forgetMissed() {
	g.missed = map[TopicPartition]missed{}
	g.anyMissed.Store(false)
}
