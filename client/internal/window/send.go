package window

import (
	"cmp"
	"math"
	"time"
)

const (
	// quick is the time, without the round trip, up to which a request shows no limit of the link or of the broker.
	quick = 125 * time.Millisecond
	// resolution is the shortest transfer that can be told from the round trip.
	resolution = time.Millisecond
	// timeGain is how many times as long as the quickest a request may take. With 4, one for a link of 10 kB/s
	// takes 6 s. A broker whose response times vary that much still gets larger and larger ones.
	timeGain = 4
	// roundTripGain is how much the window grows with each round trip, until responses are late. With BBR's 2.89, 50 MB take
	// one round trip more. With a larger one, more is in flight when a quota's burst is used up.
	roundTripGain = 4
	// brokerTime is what a near broker may add to the round trip, before its responses count as late.
	brokerTime = 5 * time.Millisecond

	// fullRequest is Kafka's default max.request.size.
	fullRequest = 1 << 20
	// lifetime is how long the least response time lasts if no response confirms it, as in BBR.
	lifetime = 10 * time.Second
	// rest is how many lifetimes longer the next probe waits if one has found no change. It leaves the link idle.
	rest = 5
)

// The ratios by which two responses are compared. They come from trials, not from a model.
const (
	// clearly is the factor from which a size or a time differs from another by more than chance.
	clearly = 2
	// manyAtOnce is how many responses must arrive in the time of one request to show that the broker works on many.
	// Half as many show that it works on two.
	manyAtOnce = 3
	// sameRate is the share by which two rates may differ, and still be those of one link.
	sameRate = 0.1
	// outdatedGain is timeGain and half as much again. The window alone cannot make a request take so many times as long.
	outdatedGain = timeGain * 3 / 2
	// mostlyUsed is three quarters of the usual window, which is two full requests.
	mostlyUsed = fullRequest * 3 / 2
)

// withJitter returns the longest time that still counts as equal to d.
func withJitter(d time.Duration) time.Duration { return d * 5 / 4 }

// Sender has the window for the Produce requests of one connection. Its rule is that of TCP BBR: the window is a small
// multiple of the bandwidth-delay product, which is the rate of delivery times the least response time. More would only
// wait in a queue, and the records of other partitions would wait behind it.
//
// So the window need not know why responses are slow. On a link with low bandwidth a larger request takes longer, the
// rate stays the same, and so does the window. A slow broker takes as long for any request, so both grow.
//
// The least response time expires, because a broker may slow down. Then the window shrinks for a probe, so that one
// response shows it without a queue.
//
// The rule is frozen: each other one that was tried made some programs worse, because response times cannot always
// distinguish the kinds of brokers. The scripts in testdata show that. Add no case; producer.ObjectStorage turns it off.
//
// The zero value knows nothing. Only one goroutine may use it at a time.
type Sender struct {
	needed float64
	proven float64 // the most bytes that a quick response has allowed

	// Of the slow responses since the last quick one. Before that, the broker was not slow.
	quickest Sample
	probed   float64 // the most bytes that they have allowed

	unqueued Sample        // a request that has waited for no other, without the round trip
	age      time.Duration // for how long responses have taken longer than unqueued or quickest
	probe    int           // the window until those two are measured again, or zero
	doubted  Sample        // the request that has started the probe
}

// Add notes a request that has its response. own has its bytes, and its time without the wait for earlier requests. all
// covers its whole time, and the earlier requests that finished meanwhile.
func (s *Sender) Add(own, all Sample, roundTrip, timeout time.Duration) {
	if own.Took > timeout { // only the link can take so long, so it has lost the bandwidth that it had proven
		s.Restart()
		return
	}
	transfer := Sample{Bytes: all.Bytes, Took: max(all.Took-roundTrip, resolution)}
	alone := own.Bytes == all.Bytes
	probing := s.probe > 0
	if !probing && s.showsRecovery(transfer) {
		s.probe, s.doubted = least, transfer
		return
	}
	endsProbe := probing && (alone || all.Bytes <= s.probe)
	if endsProbe {
		s.endProbe(transfer, roundTrip)
	}
	if alone || endsProbe || transfer.Took < s.unqueued.Took {
		s.unqueued = Sample{Bytes: own.Bytes, Took: transfer.Took}
	}

	gain := time.Duration(timeGain)
	asLong := transfer.Took > s.quickest.Took/clearly && transfer.Took < withJitter(s.quickest.Took)
	if own.Bytes >= clearly*s.quickest.Bytes && asLong { // the size has made no difference
		gain *= timeGain
	}
	if transfer.Took < quick {
		s.addQuick(all, transfer, roundTrip)
	} else {
		shortOnAnyLink := endsProbe || all.Bytes <= least
		if s.quickest.Took == 0 || transfer.Took < s.quickest.Took || shortOnAnyLink {
			s.quickest = transfer
		}
		spaced := Sample{Bytes: own.Bytes, Took: max(own.Took, quick)} // responses may arrive in a bunch
		s.probed = max(s.probed, max(spaced.rate(), all.rate())*(gain*(roundTrip+s.quickest.Took)).Seconds())
	}

	if !probing { // a probe does not try to fill the link
		s.needed = s.neededFor(own, all, roundTrip, gain)
		s.expire(own, transfer, roundTrip)
	}
}

// neededFor returns the bytes that keep the link and the broker busy.
//
// A broker that works on one request at a time needs two: one to work on, and one on its way. That is the usual window. If
// a response follows the last one sooner than a request takes, the broker works on many at once. Its time then counts
// like the round trip.
func (s *Sender) neededFor(own, all Sample, roundTrip, gain time.Duration) float64 {
	busy := brokerTime
	switch s.concurrency(own) {
	case manyAtOnce:
		busy = max(busy, gain*s.unqueued.Took)
	case 2:
		busy = max(busy, 2*s.unqueued.Took)
	}
	return min(all.rate()*(roundTripGain*roundTrip+busy).Seconds(), float64(gain)*float64(all.Bytes))
}

// concurrency returns on how many requests at once the broker seems to work, by one response: 1, 2 or manyAtOnce.
// The producer's machine makes a guess of its own in pace.go, for requests that are too small to fill the window.
func (s *Sender) concurrency(own Sample) int {
	switch {
	case own.Bytes < s.unqueued.Bytes/clearly: // a small request follows soon on any link
	case own.Took < s.unqueued.Took/manyAtOnce:
		return manyAtOnce
	case own.Took < s.unqueued.Took*2/manyAtOnce:
		return 2
	}
	return 1
}

// addQuick notes a response that shows no limit. It proves that the link carries at least its rate.
func (s *Sender) addQuick(all, transfer Sample, roundTrip time.Duration) {
	if all.Bytes < least/clearly { // the handshake has taken about as long as such a request, on any link
		transfer.Took = max(all.Took, resolution)
	}
	s.proven = max(s.proven, transfer.rate()*(roundTrip+timeGain*quick).Seconds())
	s.quickest = Sample{}
	s.probed = 0
}

// expire starts a probe if the window is in use, and rests on a response time that may be out of date.
func (s *Sender) expire(own, transfer Sample, roundTrip time.Duration) {
	slower := s.quickest.Took > 0 && transfer.Took > clearly*s.quickest.Took
	if !slower && roundTrip+transfer.Took <= withJitter(roundTrip+s.unqueued.Took) {
		s.age = min(s.age, 0)
		return
	}
	// A time in proportion to the size is most likely that of the link, unless the broker has slowed down by just as much.
	if slower && math.Abs(transfer.rate()/s.quickest.rate()-1) < sameRate {
		s.age += own.Took / rest
	} else {
		s.age += own.Took
	}

	probe := fullRequest
	if s.allowed() < fullRequest { // the link may have low bandwidth
		probe = least
	}
	// If the link is the limit, the whole window takes only timeGain times as long as the quickest.
	response := roundTrip + s.basis(probe)
	outdated := slower && probe == least && own.Took > response*outdatedGain
	inUse := transfer.Bytes+own.Bytes > min(s.allowed(), mostlyUsed) // another such request would not fit
	if inUse && (outdated || s.age > lifetimeOf(response)) {
		s.probe, s.doubted = probe, transfer
	}
}

// showsRecovery reports whether the slowdown that started the last probe is over: such a request now takes under half
// as long. On a link with low bandwidth its time is far from the least, so it must not size the window. Another probe does.
func (s *Sender) showsRecovery(transfer Sample) bool {
	asLarge := transfer.Bytes > max(clearly*least, s.doubted.Bytes/clearly)
	quicker := transfer.Took < s.doubted.Took/clearly
	lowBandwidth := transfer.Took >= quick && s.allowed() < fullRequest
	return asLarge && quicker && lowBandwidth
}

// basis returns the time that a probe of that size measures again.
func (s *Sender) basis(probe int) time.Duration {
	if probe == least {
		return s.quickest.Took
	}
	return s.unqueued.Took
}

func lifetimeOf(response time.Duration) time.Duration { return max(lifetime, timeGain*response) }

// endProbe compares a probe with the time that was assumed, and with that of the whole window before it.
func (s *Sender) endProbe(probe Sample, roundTrip time.Duration) {
	s.age = 0
	if probe.Took <= withJitter(s.basis(s.probe)) {
		s.age = -rest * lifetimeOf(roundTrip+probe.Took)
	}

	switch {
	case s.probe != least:
	case probe.Took < s.doubted.Took/timeGain: // the size decides, so the link may have less bandwidth than it had
		s.proven, s.probed = 0, 0
	default: // the broker's time is in both, so their difference shows the link
		link := Sample{Bytes: s.doubted.Bytes - probe.Bytes, Took: max(s.doubted.Took-probe.Took, s.doubted.Took/timeGain)}
		s.probed = max(s.probed, link.rate()*(timeGain*(roundTrip+probe.Took)).Seconds())
	}
	s.probe = 0
}

// Restart forgets what was measured, after a request has exceeded its timeout.
func (s *Sender) Restart() { *s = Sender{} }

// Slow reports whether the link or the broker may be slow: the latest response was not quick, or none has shown
// the bandwidth yet.
func (s *Sender) Slow() bool { return s.quickest.Took > 0 || s.proven < fullRequest }

func (s *Sender) allowed() int { return max(bytes(max(s.proven, s.probed)), least) }

// Window returns the bounds for the bytes in flight.
func (s *Sender) Window(roundTrip time.Duration) Window {
	return Window{needed: bytes(s.needed), allowed: cmp.Or(s.probe, s.allowed()), distant: roundTrip >= near}
}
