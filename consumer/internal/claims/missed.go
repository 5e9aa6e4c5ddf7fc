package claims

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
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

// missedRanges has the ranges that no Commit has returned yet. Group.mu protects the map.
type missedRanges struct {
	ranges map[TopicPartition]missed
	// anyToForget says that a range may not be kept. A loop checks it for each record, so it needs no lock.
	anyToForget atomic.Bool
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
	g.missed.add(cl.TopicPartition, missed{max(cl.committed(), cl.first), end, cause, cl.confirmable})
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
		g.missed.add(cl.TopicPartition, missed{offset, offset + 1, cause, true})
	}
}

// add joins the ranges of deliveries, because those finish one by one. Any other range replaces the earlier one.
func (all *missedRanges) add(tp TopicPartition, m missed) {
	if earlier := all.ranges[tp]; earlier.kept && m.kept {
		m.from, m.to = min(m.from, earlier.from), max(m.to, earlier.to)
	}
	all.ranges[tp] = m
	if !m.kept {
		all.anyToForget.Store(true)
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

// take returns an error for the delivered records that became uncommittable since the last call, or nil.
func (all *missedRanges) take(group string) error {
	list := all.ranges
	all.ranges = map[TopicPartition]missed{}
	if len(list) == 0 {
		return nil
	}
	tp := slices.MinFunc(slices.Collect(maps.Keys(list)), TopicPartition.Compare)
	m, others := list[tp], ""
	if len(list) > 1 {
		others = fmt.Sprintf(", and of %d more partitions", len(list)-1)
	}
	return fmt.Errorf("consumer: group %q: offsets %d to %d of %s%s are not committed and will be read again: %w",
		group, m.from, m.to-1, tp, others, m.cause)
}

// forget drops the ranges that are not kept.
func (all *missedRanges) forget() {
	maps.DeleteFunc(all.ranges, func(_ TopicPartition, m missed) bool { return !m.kept })
	all.anyToForget.Store(false)
}
