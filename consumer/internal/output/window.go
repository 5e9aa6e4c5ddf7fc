package output

import "time"

// Window limits the ready output of one group to what its transactions can write in a few seconds. Under a quota or on a
// slow link, the handler would otherwise run minutes ahead of the commits, and no stop or rebalance could wait for those.
//
// Only the time that the bytes cost counts. If brokers are slow whatever the size, a smaller transaction would be no
// quicker, and would only lower the rate.
//
// It has room for two transactions: the open one, and the next. The zero value is that of a new group.
type Window struct {
	bytes        int64
	oneRound     int64 // the limit for a transaction while each request takes seconds; otherwise zero
	last         Timing
	leastWriting time.Duration // of the last transaction in the least window, or of any quicker one since
	slow         slowWrites
}

// Timing is what one transaction has taken. It is an alias, so that package txn can spell it.
type Timing = struct {
	Writing  time.Duration // until the brokers had all records
	Ending   time.Duration // from then on, for the offsets and EndTxn. Those requests have the same size in each transaction
	Throttle time.Duration // the longest wait that a broker has imposed for its records

	Payload int64   // the bytes of its records, as Partition.Take counts them
	Rounds  float64 // how many full Produce requests they make for their busiest leader; zero if that is unknown
}

const (
	// leastWindow is twice the most cautious first transaction of package txn.
	leastWindow = 128 << 10
	// maxGrowth is low because a transaction may be quick only while a quota allows a burst.
	maxGrowth = 1.5
	// From a latency of longLatency on, there are too few transactions to find the size in small steps; see fitOneRound.
	longLatency = 10 * time.Second
	longGrowth  = 16
	// roundShare is how full the requests should be then. The next transaction may be spread less evenly.
	roundShare = 0.85
	// writingSteps is how many times as long as Timing.Ending the requests for a single record may take. They wait for the
	// markers of the last transaction, for the coordinator, and for the followers.
	writingSteps = 3
)

// Bytes returns the limit for the sum of Use.Due.
func (w Window) Bytes() int64 { return max(w.bytes, leastWindow) }

// Room returns the limit for one transaction.
func (w Window) Room() int64 {
	if w.oneRound > 0 {
		return min(w.Bytes()/2, max(w.oneRound, leastWindow/2))
	}
	return w.Bytes() / 2
}

// LastRoom replaces Room during a stop. The calls that were running add their output to a full window. If the latency is
// long, the stop has no time for a further transaction with that rest.
func (w Window) LastRoom() int64 {
	if w.oneRound > 0 {
		return w.Bytes()
	}
	return w.Room()
}

// Committed notes a transaction with so many bytes of Use.Ready. It should have taken commitTime at most. If the latency
// alone takes much of that, the bytes still get a third. sessionRoom is the session's own limit for the next payload.
func (w *Window) Committed(bytes int64, t Timing, commitTime time.Duration, sessionRoom int64) {
	latency, ending := w.latencies(bytes, t, commitTime)
	cost, allowed := t.Writing-max(latency, w.slow.latency()), max(commitTime-latency-ending, commitTime/3)
	growth := min(maxGrowth, float64(allowed)/float64(max(cost, 1)))
	hasLongLatency := latency >= commitTime && latency+ending >= longLatency
	staysLong := w.oneRound > 0 && t.Writing+t.Ending >= longLatency // one lucky transaction lowers latency for good
	switch {
	case t.Throttle > 0:
		growth = min(maxGrowth, float64(allowed)/float64(max(t.Writing, t.Throttle)))
	case t.Rounds > 0 && (hasLongLatency || staysLong):
		w.fitOneRound(bytes, t, float64(latency+ending)/float64(max(cost, 1)), sessionRoom)
		return
	case max(w.bytes, bytes) <= leastWindow && w.slow.lacksLarger(bytes):
		growth = 2 // there is no smaller transaction to compare with, so try a larger one
	}

	w.oneRound = 0
	w.resize(bytes, growth)
}

// resize makes room for two transactions of growth times that size. A small transaction that was quick changes nothing.
func (w *Window) resize(bytes int64, growth float64) {
	if fits := int64(2 * growth * float64(bytes)); fits > w.bytes || growth < 1 {
		w.bytes = max(fits, 1)
	}
}

// fitOneRound sizes the window if each request takes seconds. The times then vary by more than the bytes may cost, so they
// cannot show the right size. But one request to each leader takes no longer for being full, and a second one would delay
// a stop by seconds. So the window quickly goes to that size, and stays there. It shrinks only if the bytes have cost more
// than all of the latency, as on a link that is slow too.
func (w *Window) fitOneRound(bytes int64, t Timing, growth float64, sessionRoom int64) {
	w.resize(bytes, min(growth, longGrowth))

	// A small transaction may have missed leaders, so only one that needed a second request lowers the limit.
	if fits := int64(roundShare * float64(t.Payload) / t.Rounds); fits > w.oneRound || t.Rounds > 1 {
		w.oneRound = max(fits, 1)
	}

	// What the session does not take in two transactions would need a third.
	payload := min(float64(w.oneRound), roundShare*float64(sessionRoom))
	memory := payload * float64(bytes) / float64(max(t.Payload, 1))
	w.bytes = int64(min(float64(w.bytes), 2*memory))
}

// latencies returns how long writing the records and ending the transaction would have taken for any size.
func (w *Window) latencies(bytes int64, t Timing, commitTime time.Duration) (writing, ending time.Duration) {
	throttled := t.Throttle > 0 || w.last.Throttle > 0 // after a throttle, even the smallest transaction begins with a wait
	if throttled || t.Writing <= commitTime {
		w.slow = slowWrites{}
	} else {
		w.slow.add(sample{bytes, t.Writing})
	}
	if (w.bytes <= leastWindow && !throttled) || t.Writing < w.leastWriting {
		w.leastWriting = t.Writing
	}

	ending = t.Ending
	if w.bytes > 0 {
		ending = min(ending, w.last.Ending) // a single long one may be the failover of a coordinator
	}
	w.last = t
	return min(w.leastWriting, writingSteps*ending), ending
}
