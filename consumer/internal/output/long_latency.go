package output

import "time"

// longLatency sizes transactions if even a small one takes ten seconds. Their times then vary by more than Window lets the
// bytes cost, and there are too few of them for its small steps.
//
// The payload doubles from one transaction to the next, while its bytes add less than the commit time to that of a small one.
// If they add clearly more, it shrinks to fit that time, and from then on grows gently near that size. A transaction may fill
// no more than one Produce request for each leader, because a second request would delay a stop by seconds.
//
// The zero value is not active.
type longLatency struct {
	room, next int64         // the payload of the next transaction, and the most that the one after it may get
	oneRound   int64         // the payload that fits into one request to each leader
	costly     int64         // the last payload whose bytes have cost too much time
	small      time.Duration // the longest Writing of a small transaction
}

const (
	longTransaction = 10 * time.Second
	// smallPayload is the room of the least window, and the last Output, which may exceed it.
	smallPayload = leastWindow/2 + mergedBytes
	// longGrowth is low because a quick transaction says little about the bandwidth.
	longGrowth = 2
	// firstGrowth follows a small transaction. Twice its size would show nothing: even at 30 kB/s, the further bytes cost less
	// than the times vary by chance.
	firstGrowth = 4
	// waryGrowth applies near a size that was too slow, or may have been. A single quick transaction may then be luck.
	waryGrowth = 1.2
	// clearCost is how many commit times a cost must exceed to show for the first time that a size is too slow.
	// Up to that, it may be chance: the wait for the markers of the last transaction varies by a few round trips.
	clearCost = 2
	// roundShare is how full the requests should be. The next transaction may be spread less evenly.
	roundShare = 0.85
)

func (l *longLatency) active() bool { return l.room > 0 }

// applies reports whether it should size the transactions after t. latency and ending are those of Window.latencies. If
// only the coordinator is slow, a second request costs little.
func (l *longLatency) applies(t Timing, latency, ending, commitTime time.Duration) bool {
	switch {
	case t.Throttle > 0 || t.Rounds == 0 || t.Payload == 0:
		return false
	case l.active(): // a single transaction that has missed the slow broker may have lowered latency
		return t.Writing+t.Ending >= longTransaction
	}
	return latency >= commitTime && latency+ending >= longTransaction
}

// cost returns how much longer t has taken to write than latency, and than a small transaction. It counts one request to
// each leader, because the time of a second one says nothing about the bandwidth.
func (l *longLatency) cost(t Timing, latency, ending time.Duration) time.Duration {
	plausible := writingSteps * ending // a small transaction that takes longer has met an outage
	if t.Payload <= smallPayload && t.Writing <= plausible {
		l.small = max(l.small, t.Writing)
	}
	return writingPerRound(t) - min(max(latency, l.small), plausible)
}

// resize sets the sizes after t, whose bytes have cost that much time.
func (l *longLatency) resize(t Timing, cost, commitTime time.Duration, sessionRoom int64) {
	// A small transaction may have missed leaders, so only one that needed a second request lowers that limit.
	if fits := int64(roundShare * float64(t.Payload) / t.Rounds); fits > l.oneRound || t.Rounds > 1 {
		l.oneRound = fits
	}

	allowed := l.noteCost(t, cost, commitTime)
	growth := min(allowed, l.growthFrom(max(l.room, t.Payload)))
	if isFirst := l.next == 0; isFirst {
		growth = min(growth, 1) // it may not have waited for any markers, so larger ones need another to be compared with
	}
	if fits := int64(growth * float64(t.Payload)); fits > l.room || growth < 1 {
		l.room = fits
	}
	l.room = max(min(l.room, l.oneRound, sessionRoom), leastWindow/2)

	// The output of that transaction has to be there when it begins, before its size is known.
	growth = min(allowed, l.growthFrom(l.room))
	l.next = max(min(int64(growth*float64(l.room)), l.oneRound), l.room)
}

// noteCost remembers the payload of t if it was too slow, and returns the most growth that its time allows.
func (l *longLatency) noteCost(t Timing, cost, commitTime time.Duration) (allowed float64) {
	mayBeChance := l.costly == 0 && cost <= clearCost*commitTime
	switch {
	case mayBeChance && cost > commitTime:
		return waryGrowth
	case mayBeChance && firstGrowth*t.Writing > usualTimeout:
		return longGrowth // the time of a small transaction may all be that of its bytes
	case mayBeChance:
		return firstGrowth
	case cost > commitTime && t.Payload > smallPayload:
		l.costly = t.Payload
	}
	return float64(commitTime) / float64(max(cost, 1))
}

// growthFrom returns the growth after a transaction of that size whose bytes have cost nothing.
func (l *longLatency) growthFrom(size int64) float64 {
	switch {
	case l.costly/4 < size && size < 2*l.costly:
		return waryGrowth
	case l.costly == 0 && size <= smallPayload:
		return firstGrowth
	}
	return longGrowth
}
