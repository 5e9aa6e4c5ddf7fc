package machine

import (
	"math"
	"time"
)

// slowResponse is longer than the round trip of any usual link, that of a satellite included.
const slowResponse = time.Second

// overdue is the least time after which a missing response suggests that a quick broker has become slow.
const overdue = 125 * time.Millisecond

// The ratios by which responses are compared. They come from trials, not from a model.
const (
	// manyAtOnce is how many responses must arrive in the time of one request to show that the broker works on many.
	manyAtOnce = 3
	// farLonger is the factor from which jitter does not explain why one time is longer than another.
	farLonger = 4
	// probeShare makes a second request follow the first after a quarter of a response time. It is above manyAtOnce, so
	// that the two responses of a broker that works on both arrive close enough to show it.
	probeShare = 4
)

// withJitter returns the longest time that still counts as equal to d.
func withJitter(d time.Duration) time.Duration { return d * 5 / 4 }

// pace is what the times of a broker's responses show. Apache Kafka works on one request of a connection at a time, so
// each further one delays the next. Brokers on object storage work on many at once.
//
// The rule is frozen, like that of the connection's window, which makes a guess of its own for full requests. A broker
// that slows down can give the same times as a queue, so each further case has made some programs worse. The scripts in
// client/internal/window/testdata show both guesses.
type pace struct {
	sentAt   time.Time     // of the latest request
	busyAt   time.Time     // since when the oldest request in flight has had none ahead
	took     time.Duration // the time of the latest response; zero before the first
	tookFrom time.Time     // when its request was sent

	// Of the slow responses since the last quick one.
	alone    time.Duration // the time of a request that waits for no other
	behind   time.Duration // the longest time of a request behind another, since the last sign of overlap
	overlaps bool          // a response has followed the last one much sooner than a request takes

	rate       float64 // bytes per second: the most of any request, so the link carries at least that
	slowBroker bool    // the last response took much longer than such a link explains
}

// sent records a request. inFlight counts the earlier ones.
func (p *pace) sent(now time.Time, inFlight int) {
	p.sentAt = now
	if inFlight == 0 {
		p.busyAt = now
	}
}

// ended records the response or the failure of a request.
func (p *pace) ended(now time.Time, r *Request) {
	took := max(now.Sub(r.sentAt), time.Microsecond)
	own, apart := min(took, now.Sub(p.busyAt)), r.sentAt.Sub(p.tookFrom)
	p.busyAt = now
	p.took, p.tookFrom = took, r.sentAt

	switch {
	case took < slowResponse:
		p.alone, p.behind = 0, 0
		p.overlaps = false
	case own == took || r.Err != nil: // requests fail together, whatever the broker
		p.alone = took
	case own < p.alone/manyAtOnce:
		p.behind, p.overlaps = 0, true
	case p.alone > 0 && own > farLonger*apart: // the broker has pulled two requests apart, so they queue up at any speed
		p.alone, p.behind = max(p.alone, own), math.MaxInt64
	default:
		p.alone, p.behind = max(p.alone, own, 1), max(p.behind, took)
	}

	p.rate = max(p.rate, float64(r.Size)/took.Seconds())
	if r.Err != nil {
		p.rate = 0 // the link may have lost bandwidth
	}
	p.slowBroker = own > overdue && p.rate*own.Seconds() > farLonger*float64(r.Size)
}

// queuesUp reports whether the broker is slow, and works on one request at a time.
func (p *pace) queuesUp() bool { return p.behind > withJitter(p.alone) }

// smallRequestAt returns from when a request that is not full should follow those in flight. A slow broker takes as long
// for it as for a full one. So if requests queue up there, it waits for the response, as in Nagle's algorithm. While that
// is not known, a second request finds out.
//
// If requests overlap, the few that are allowed are spread over a response time. Otherwise they would all leave
// together, and the next records would wait for their responses.
func (p *pace) smallRequestAt(now time.Time, inFlight, allowed int) time.Time {
	late := p.took > 0 && now.Sub(p.busyAt) > max(overdue, farLonger*p.took)
	switch {
	case p.alone == 0 && late && inFlight > 1:
		return never
	case p.alone == 0 || inFlight == 0:
		return now
	case p.queuesUp():
		return never
	case p.overlaps:
		return p.spreadAt(allowed)
	case inFlight == 1 && !p.sentAt.Before(p.busyAt): // and no earlier one is still finding out
		return p.sentAt.Add(p.alone / probeShare)
	}
	return never
}

// spreadAt returns when the next request is due, if the allowed number of them is spread evenly over a response time.
func (p *pace) spreadAt(allowed int) time.Time { return p.sentAt.Add(p.took / time.Duration(allowed)) }
