package records

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

const (
	maxStep = 50_000 // the most offsets of a partition in one backward step
	// A step below smallStep bytes measures round trips, and not the bandwidth. The next one tries trialStep bytes.
	smallStep, trialStep = 64 << 10, 1 << 20
)

// step is one read of some partitions of a leader.
type step struct {
	before  int64         // the offsets of all earlier steps
	offsets int64         // in each partition
	latency time.Duration // what the last small step took
	budget  int64         // the bytes that it has time for; 0 if time has not limited it
	bytes   int64         // of the records that it has read
}

// next returns the step after one that took some time. It is planned to take half of the time that is left.
func (st step) next(enough int64, took, left time.Duration) step {
	next := step{before: st.before + st.offsets, latency: st.latency}
	wanted := enough - next.before
	if wanted <= 0 {
		wanted = min(8*next.before, maxStep)
	}
	fitting := st.offsets * int64(left/2) / int64(max(took-st.latency, took/8, 1))
	switch {
	case st.bytes == 0: // transaction markers and gaps say nothing about the size of records
		fitting = 2 * next.before * min(next.before, maxStep)
	case st.bytes < smallStep:
		next.latency = took
		fitting = max(fitting, st.offsets*trialStep/st.bytes)
	case fitting < wanted:
		next.budget = max(1, fitting) * st.bytes / st.offsets
	}
	next.offsets = max(1, min(wanted, fitting))
	return next
}

// options keeps responses small while the link may be slow. A response is of no use until all of it has arrived, and a
// broker fills it with the records that follow the wanted ones.
func (st step) options(q Query, partitions int) []consumer.Option {
	const least, first = 32 << 10, 512 << 10
	response, partition := int64(maxResponse), int64(1<<20)
	readsAll := q.Forward && len(q.Filter) > 0
	switch {
	case st.before == 0 && (q.Forward || q.Cursor != nil):
		response, partition = first, least
	case st.before == 0: // no records follow
		response, partition = first, first
	case st.budget > 0 && !readsAll:
		response = min(response, st.budget+least)
		partition = min(partition, st.budget/int64(partitions)+least)
	}
	return []consumer.Option{consumer.Isolation(q.Isolation), consumer.MaxBytes(int(response)),
		consumer.MaxPartitionBytes(int(partition))}
}
