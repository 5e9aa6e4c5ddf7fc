// Package liveness decides what the silence of a broker means, and when a failure to connect is final. A table in
// client/doc.go has each sign, its threshold and the client's action.
//
// The package is pure: a link passes its state and the time, and acts on the result.
package liveness

import (
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

const (
	// LateAfter is how long a quick broker may be silent.
	LateAfter = time.Second
	// lateFactor is how many of its usual response times a slower broker gets on top of LateAfter.
	lateFactor = 2
	// mostUsual limits what counts as a broker's usual time, so that one slow response does not hide a failover.
	mostUsual = 4 * time.Second
	// usualJoin is how long a coordinator holds JoinGroup and SyncGroup in an ordinary rebalance.
	usualJoin = 5 * time.Second
	// lookupShare makes the pause between two lookups of a new leader a tenth of the silence so far.
	lookupShare = 10
)

// Silence is how long the calls of a link have waited without a sign of life. The zero value means that none waits.
type Silence struct {
	lasted time.Duration // zero or less while no response is due
	usual  time.Duration // how long this broker normally takes; at most mostUsual
}

// Dial is the state of a link that is connecting.
type Dial struct {
	Began    time.Time
	LastTook time.Duration // the time of the client's last successful attempt, to any broker
}

// Silence returns the silence of the attempt to connect.
func (d Dial) Silence(now time.Time) Silence {
	return Silence{lasted: now.Sub(d.Began), usual: min(d.LastTook, mostUsual)}
}

// Conn is the state of a connection with a request in flight.
type Conn struct {
	SentAt  time.Time     // when the oldest request in flight was sent
	HeldFor time.Duration // how long a healthy broker may hold that request

	// On a link with low bandwidth a response takes long, but bytes keep moving.
	ReadAt, WroteAt time.Time
	// A broker that throttles the client is silent on purpose until then.
	MutedUntil time.Time

	Latency   time.Duration // of the last response
	RoundTrip time.Duration // of the handshake
}

// Silence returns the silence since the connection's last sign of life.
func (c Conn) Silence(now time.Time) Silence {
	since := c.SentAt
	for _, sign := range []time.Time{c.ReadAt, c.WroteAt, c.MutedUntil} {
		if sign.After(since) {
			since = sign
		}
	}
	return Silence{lasted: now.Sub(since) - c.HeldFor, usual: min(max(c.Latency, c.RoundTrip), mostUsual)}
}

// HeldFor returns how long a healthy broker may hold a request, such as a Fetch that waits for records. The timeout of
// such a request exceeds request.timeout.ms by that time.
func HeldFor(key wire.Key, timeout, requestTimeout time.Duration) time.Duration {
	if key == wire.KeyJoinGroup || key == wire.KeySyncGroup {
		// Their timeout allows for the slowest member, which is minutes. That would hide a coordinator's failover.
		return usualJoin
	}
	return max(timeout-requestTimeout, 0)
}

// LateFor returns the length of a silence that is much longer than usual, and otherwise zero.
func (s Silence) LateFor() time.Duration {
	if s.lasted > LateAfter+lateFactor*s.usual {
		return s.lasted
	}
	return 0
}

// LookupDue reports whether a link that is late for so long justifies another lookup of leaders and coordinators.
// The lookups get rarer, because a broker that still leads after a long silence is probably only slow.
//
// It is called once in each LateAfter, so it chooses the nearest of those times. Rounding up would double the pause after
// ten seconds, just before a cluster that has also lost its controller completes the failover.
func LookupDue(now, lastLookup time.Time, lateFor time.Duration) bool {
	return now.Add(LateAfter/2).Sub(lastLookup) >= lateFor/lookupShare
}
