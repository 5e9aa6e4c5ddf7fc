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
//
// With the defaults, no handler call starts while the ready output would take about 6 s to write, or exceeds
// leastWindow if that is more. If even a small transaction takes seconds, the window holds output for longer.
type Window struct {
	bytes        int64
	last         Timing
	lastWasProbe bool          // it had the room smallProbe
	leastWriting time.Duration // of the last transaction in the least window, or of any quicker one since
	slow         slowWrites
	long         longLatency // takes over the sizing while it is active
}

// Timing is what one transaction has taken. It is an alias, so that package txn can spell it.
type Timing = struct {
	Writing  time.Duration // until the brokers had all records
	Ending   time.Duration // from then on, for the offsets and EndTxn. Those requests have the same size in each transaction
	Throttle time.Duration // the longest wait that a broker has imposed for its records

	Payload int64   // the bytes of its records, as Partition.Take counts them
	Rounds  float64 // how many full Produce requests they make for their busiest leader; zero if that is unknown
	Growth  float64 // how many times its payload the session lets the next transaction have, going by its time
}

const (
	// leastWindow is twice the most cautious first transaction of package txn.
	leastWindow = 128 << 10
	// maxGrowth is low because a transaction may be quick only while a quota allows a burst.
	maxGrowth = 1.5
	// sessionShare leaves some of the session's room for the calls that are running when the window is full.
	sessionShare = 0.75
	// writingSteps is how many times as long as Timing.Ending the requests for a single record may take. They wait for the
	// markers of the last transaction, for the coordinator, and for the followers.
	writingSteps = 3
	// usualTimeout is the default of transaction.timeout.ms. No step into an unknown size should risk that much time.
	usualTimeout = time.Minute
	// probeRisk is how many times as long a doubled window may take on a narrow link. Its transaction has up to 2.5 times the
	// payload. The rest allows for other traffic on that link, and for batches that are sent again.
	probeRisk = 8
	// smallProbe is the room of a transaction that tells latency from a narrow link, if a larger one would be too risky.
	smallProbe = leastWindow / 8
)

// Bytes returns the limit for the sum of Use.Due.
func (w Window) Bytes() int64 { return max(w.bytes, leastWindow) }

// Room returns the limit for one transaction.
func (w Window) Room() int64 {
	if w.triesSmaller() {
		return smallProbe
	}
	return w.usualRoom()
}

// triesSmaller reports whether the next transaction is a small probe. Two never follow each other: if the first has shown
// nothing, the earlier transactions were small too, and the usual room is the other size.
func (w Window) triesSmaller() bool {
	isLeast := !w.long.active() && w.bytes <= leastWindow
	needsOtherSize := !w.lastWasProbe && w.slow.haveOneSize()
	return isLeast && needsOtherSize && !mayTryLarger(w.last)
}

func (w Window) usualRoom() int64 {
	if w.long.active() {
		return w.long.room
	}
	return w.Bytes() / 2
}

// LastRoom replaces Room during a stop. If it takes a second to end any transaction, the stop has no time to spare for one
// more. So the next one takes all that is left.
func (w Window) LastRoom() int64 {
	if w.last.Ending >= time.Second {
		return math.MaxInt64
	}
	return w.usualRoom()
}

// TimeBeforeLast returns how long the last transaction of a stop or a rebalance may have to wait for others.
// sharesSession says that another group, that of the retry topics, makes transactions too.
func (w Window) TimeBeforeLast(sharesSession bool) time.Duration {
	open := w.last.Writing + w.last.Ending
	if sharesSession {
		return 3 * open // the open one and the last may each wait for one of the other group
	}
	return open
}

// Committed notes a transaction with so many bytes of Use.Ready. It should have taken commitTime at most. If the latency
// alone takes much of that, the bytes still get a third. sessionRoom is the session's own limit for the next payload.
func (w *Window) Committed(bytes int64, t Timing, commitTime time.Duration, sessionRoom int64) {
	w.lastWasProbe = w.triesSmaller()
	latency, ending := w.latencies(bytes, t, commitTime)
	// If a transaction needs several requests, its time rises in steps. Each step looks like latency, but only the first is.
	anySize := max(latency, min(w.slow.latency(), writingPerRound(t)))

	if w.long.applies(t, latency, ending, commitTime) {
		w.long.room = w.usualRoom()
		w.long.resize(t, w.long.cost(t, anySize, ending), commitTime, sessionRoom)
		w.bytes = memoryOf(float64(w.long.room+w.long.next), bytes, t)
	} else {
		w.long = longLatency{}
		w.resize(bytes, t, t.Writing-anySize, max(commitTime-latency-ending, commitTime/3))
	}
	w.fitSession(bytes, t, sessionRoom)
}

// resize scales the window by the time that the bytes of a transaction have cost, and the time that they may cost.
func (w *Window) resize(bytes int64, t Timing, cost, allowed time.Duration) {
	growth := min(maxGrowth, float64(allowed)/float64(max(cost, 1)))
	switch {
	case t.Throttle > 0:
		growth = min(maxGrowth, float64(allowed)/float64(max(t.Writing, t.Throttle)))
	case max(w.bytes, bytes) <= leastWindow && w.slow.lacksLarger(bytes) && mayTryLarger(t):
		growth = 2 // there is no smaller transaction to compare with, so try a larger one
	}

	if fits := int64(2 * growth * float64(bytes)); fits > w.bytes || growth < 1 {
		w.bytes = max(fits, 1)
	}
}

// mayTryLarger reports whether a transaction in twice the window of t would be safe, even if the bytes have taken all its time.
func mayTryLarger(t Timing) bool { return probeRisk*t.Writing <= usualTimeout }

// fitSession limits the window to what the session takes in two transactions, if the first is as quick as t. The session's
// room stands still once writing takes a third of the timeout. A stop would then need a transaction for each further part.
func (w *Window) fitSession(bytes int64, t Timing, sessionRoom int64) {
	growth := max(t.Growth, 1)
	if t.Payload < leastWindow/2 { // it may have missed the slowest leader
		growth = 1
	}
	if t.Payload > 0 {
		w.bytes = min(w.bytes, memoryOf(sessionShare*(1+growth)*float64(sessionRoom), bytes, t))
	}
}

// writingPerRound returns the share of t.Writing for one Produce request to the busiest leader.
func writingPerRound(t Timing) time.Duration {
	return t.Writing / time.Duration(max(math.Ceil(t.Rounds), 1))
}

// memoryOf converts payload to the bytes of Use, by a transaction that had so many bytes.
func memoryOf(payload float64, bytes int64, t Timing) int64 {
	return int64(min(payload*float64(bytes)/float64(t.Payload), math.MaxInt64/2))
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
