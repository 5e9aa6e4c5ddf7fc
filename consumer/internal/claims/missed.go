package claims

import (
	"context"
	"fmt"
	"maps"
	"slices"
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
	kept     bool // they are deliveries, so the next read does not forget them
}

// noteMissed records the offsets that an ending claim leaves uncommitted. Only the first call has an effect. g.mu is
// held.
func (cl *Claim) noteMissed(cause error) {
	g := cl.Group
	transacted := g.committer.get() == byTransactions || cl.Held != nil
	commitsManually := !transacted && (!cl.pumped() || !g.Config.AutoCommit || cl.confirmable)
	if cl.Cell == nil || cl.missed || !commitsManually {
		return // nothing was delivered, or the application does not commit manually
	}
	cl.missed = true
	end := cl.Cell.Position().Offset
	if cl.pumped() {
		end = cl.done().Offset
	}
	end = min(end, cl.deliveredEnd) // transaction markers after the last record need no commit
	if end <= cl.committed() {
		return
	}
	g.addMissed(cl.TopicPartition, missed{max(cl.committed(), cl.first), end, cause, cl.confirmable})
}

// NoteLate records that a delivery was finished when its claim no longer counted results. It does nothing if the claim
// is still read: then the delivery was voided on purpose.
func (cl *Claim) NoteLate(offset int64) {
	g := cl.Group
	g.mu.Lock()
	defer g.mu.Unlock()
	cause := context.Cause(cl.Ending)
	if cl.Lost() {
		cause = context.Cause(cl.Ownership)
	}
	committed := cl.committed()
	if successor := g.claims[cl.TopicPartition]; successor != nil {
		committed = max(committed, successor.committed())
	}
	if cause != nil && offset >= committed {
		g.addMissed(cl.TopicPartition, missed{offset, offset + 1, cause, true})
	}
}

// addMissed adds a range to g.missed. Ranges of deliveries are joined. g.mu is held.
func (g *Group) addMissed(tp TopicPartition, m missed) {
	if earlier := g.missed[tp]; earlier.kept && m.kept {
		m.from, m.to = min(m.from, earlier.from), max(m.to, earlier.to)
	}
	g.missed[tp] = m
	if !m.kept {
		g.anyMissed.Store(true)
	}
}

// noteDelivered records the range of offsets that is about to be delivered. g.mu is held.
func (cl *Claim) noteDelivered(from, last int64) {
	if cl.first < 0 {
		cl.first = from
	}
	cl.deliveredEnd = last + 1
	cl.loop.committed = -1
	cl.commits().Delivered()
	cl.dropUnusedList(from)
}

// takeMissed returns an error for the delivered records that became uncommittable since the last call, or nil. g.mu is
// held.
func (g *Group) takeMissed() error {
	for _, cl := range g.claims {
		if cl.Lost() { // the rebalance listener has not been called yet
			cl.noteMissed(context.Cause(cl.Ownership))
		}
	}
	list := g.missed
	g.missed = map[TopicPartition]missed{}
	if len(list) == 0 {
		return nil
	}
	tp := slices.MinFunc(slices.Collect(maps.Keys(list)), TopicPartition.Compare)
	m, others := list[tp], ""
	if len(list) > 1 {
		others = fmt.Sprintf(", and of %d more partitions", len(list)-1)
	}
	return fmt.Errorf("consumer: group %q: offsets %d to %d of %s%s are not committed and will be read again: %w",
		g.Config.ID, m.from, m.to-1, tp, others, m.cause)
}

// forgetMissed forgets the ranges that are not kept. g.mu is held.
func (g *Group) forgetMissed() {
	maps.DeleteFunc(g.missed, func(_ TopicPartition, m missed) bool { return !m.kept })
	g.anyMissed.Store(false)
}
