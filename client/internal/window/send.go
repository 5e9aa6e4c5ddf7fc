package window

import "time"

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
)

// Sender has the window for the Produce requests of one connection. Its rule is that of TCP BBR: the window is a small
// multiple of the bandwidth-delay product, which is the rate of delivery times the least response time. More would only
// wait in a queue, and the records of other partitions would wait behind it.
//
// So the window need not know why responses are slow. On a link with low bandwidth a larger request takes longer, the
// rate stays the same, and so does the window. A slow broker takes as long for any request, so both grow.
//
// The zero value knows nothing. Only one goroutine may use it at a time.
type Sender struct {
	needed float64
	proven float64 // the most bytes that a quick response has allowed

	// Of the slow responses since the last quick one. Before that, the broker was not slow.
	quickest Sample
	probed   float64 // the most bytes that they have allowed
}

// Add notes a request that has its response. own has its bytes, and its time without the wait for earlier requests. all
// covers its whole time, and the earlier requests that finished meanwhile.
func (s *Sender) Add(own, all Sample, roundTrip, timeout time.Duration) {
	if own.Took > timeout { // only the link can take so long, so it has lost the bandwidth that it had proven
		s.Restart()
		return
	}
	s.needed = min(all.rate()*(roundTripGain*roundTrip+brokerTime).Seconds(), roundTripGain*float64(all.Bytes))

	transfer := Sample{Bytes: all.Bytes, Took: max(all.Took-roundTrip, resolution)}
	if transfer.Took < quick {
		if all.Bytes >= least/2 { // the handshake has taken about as long as a smaller request, on any link
			s.proven = max(s.proven, transfer.rate()*(roundTrip+timeGain*quick).Seconds())
		}
		s.quickest = Sample{}
		s.probed = 0
		return
	}

	gain := time.Duration(timeGain)
	if own.Bytes >= 3*s.quickest.Bytes && transfer.Took < s.quickest.Took*5/4 { // the size has made no difference
		gain *= timeGain
	}
	if s.quickest.Took == 0 || transfer.Took < s.quickest.Took {
		s.quickest = transfer
	}
	own.Took = max(own.Took, quick) // responses may arrive in a bunch
	s.probed = max(s.probed, own.rate()*(roundTrip+gain*s.quickest.Took).Seconds())
}

// Restart forgets what was measured, after a request has exceeded its timeout.
func (s *Sender) Restart() { *s = Sender{} }

// Slow reports whether the link or the broker may be slow: the latest response was not quick, or none has shown
// the bandwidth yet.
func (s *Sender) Slow() bool { return s.quickest.Took > 0 || s.proven == 0 }

// Window returns the bounds for the bytes in flight.
func (s *Sender) Window(roundTrip time.Duration) Window {
	return Window{needed: bytes(s.needed), allowed: max(bytes(max(s.proven, s.probed)), least), distant: roundTrip >= near}
}
