package output

import (
	"math"
	"time"
)

// Window limits the ready output of one group to what its transactions can write in a few seconds. Under a quota or on a
// slow link, the handler would otherwise run minutes ahead of the commits, and no stop or rebalance could wait for those.
//
// Only the time that the bytes cost counts. If brokers are slow whatever the size, a smaller transaction would be no
// quicker, and would only lower the rate.
//
// It has room for two transactions: the open one, and the next. The zero value is that of a new group.
type Window struct {
	bytes int64
	last  Timing
	slow  slowWrites
}

// slowWrites describes the slow transactions since the last quick or throttled one.
type slowWrites struct {
	reference sample        // to which the next one of another size is compared
	compared  bool          // that has happened at least once
	latency   time.Duration // what writing takes for any size, if a comparison has shown it
}

type sample struct {
	bytes   int64
	writing time.Duration
}

// Timing is what one transaction has taken. It is an alias, so that package txn can spell it.
type Timing = struct {
	Writing  time.Duration // until the brokers had all records
	Ending   time.Duration // from then on, for the offsets and EndTxn. Those requests have the same size in each transaction
	Throttle time.Duration // the longest wait that a broker has imposed for its records
}

const (
	// leastWindow is twice the most cautious first transaction of package txn.
	leastWindow = 128 << 10
	// maxGrowth is low because a transaction may be quick only while a quota allows a burst.
	maxGrowth = 1.5
	// slowGrowth replaces it if brokers are slow whatever the size. With so few transactions, growing would take minutes.
	slowGrowth = 16
	// writingSteps is how many times as long as Timing.Ending the requests for a single record may take. They wait for the
	// markers of the last transaction, for the coordinator, and for the followers.
	writingSteps = 3
)

// Bytes returns the limit for the sum of Use.Due.
func (w Window) Bytes() int64 { return max(w.bytes, leastWindow) }

// Room returns the limit for one transaction.
func (w Window) Room() int64 { return w.Bytes() / 2 }

// Committed notes a transaction with so many bytes of Use.Ready. Those bytes should have cost commitTime at most, or as
// much as the latency if that is more.
func (w *Window) Committed(bytes int64, t Timing, commitTime time.Duration) {
	if throttled := t.Throttle > 0 || w.last.Throttle > 0; throttled || t.Writing <= commitTime {
		w.slow = slowWrites{} // after a throttle, even the smallest transaction begins with a wait
	} else {
		w.slow.compare(sample{bytes, t.Writing})
	}
	ending := t.Ending
	if w.bytes > 0 {
		ending = min(ending, w.last.Ending) // a single long one may be the failover of a coordinator
	}
	w.last = t

	latency := min(t.Writing, max(w.slow.latency, writingSteps*ending))
	cost, allowed := t.Writing-latency, max(commitTime, latency)
	most := maxGrowth
	switch {
	case t.Throttle > 0:
		cost, allowed = max(t.Writing, t.Throttle), commitTime
	case latency+ending >= commitTime:
		most = slowGrowth
	}

	growth := min(most, float64(allowed)/float64(max(cost, 1)))
	if w.slow.reference.bytes > 0 && !w.slow.compared && w.bytes <= leastWindow {
		growth = max(growth, 2) // there is no smaller transaction to compare with, so try a larger one
	}
	if fits := int64(2 * growth * float64(bytes)); fits > w.bytes || cost > allowed {
		w.bytes = max(fits, 1)
	}
}

// compare finds the latency of a broker that is slow only for records, as one on object storage or with a slow follower
// is. If the time has changed much less than the size, the quicker transaction shows it.
func (s *slowWrites) compare(now sample) {
	s.latency = min(s.latency, now.writing)
	if s.reference.bytes == 0 {
		s.reference = now
		return
	}

	small, large := s.reference, now
	if small.bytes > large.bytes {
		small, large = large, small
	}
	sizes := float64(large.bytes) / float64(max(small.bytes, 1))
	if sizes < maxGrowth {
		return
	}
	s.reference, s.compared = now, true
	if float64(large.writing)/float64(small.writing) < math.Sqrt(sizes) {
		s.latency = min(small.writing, large.writing)
	}
}
