package client

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
)

// A host that goes silent closes no connection, and neither does a NAT that forgets one. A link whose calls have heard
// nothing for much longer than usual is late. That alone ends no call: the client only checks with other brokers.

var errTakenOver = fmt.Errorf("%w, and another broker has taken over", ErrTimeout)

// heldFor returns how long a healthy broker may hold a call, such as a Fetch that waits for records.
func (l *link) heldFor(call *core.Call) time.Duration {
	return liveness.HeldFor(call.Key, l.timeoutOf(call), l.c.cfg.RequestTimeout)
}

// silence returns for how long the link's calls have waited without a sign of life. The caller holds l.mu.
func (l *link) silence(now time.Time) liveness.Silence {
	if l.conn == nil {
		if l.trouble.dialing.IsZero() {
			return liveness.Silence{}
		}
		return liveness.Dial{Began: l.trouble.dialing, LastTook: time.Duration(l.c.dials.took.Load())}.Silence(now)
	}

	oldest, waits := l.inflight.Oldest()
	if !waits {
		return liveness.Silence{}
	}
	return liveness.Conn{
		SentAt: oldest.At, HeldFor: l.heldFor(oldest.Value),
		ReadAt: l.conn.arrivals.Last(), WroteAt: l.conn.wroteAt, MutedUntil: l.muted,
		Latency: l.latency, RoundTrip: l.conn.roundTrip,
	}.Silence(now)
}

// lateFor returns the silence of a late link, and otherwise zero.
func (l *link) lateFor(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.silence(now).LateFor()
}

// lateBrokers returns the brokers that have a late link, and have served no lookup meanwhile. A broker that has
// served one is alive, and only slow for that link.
//
// One silent coordinator can make the links to all other brokers late. So if no broker would be left, lateBrokers leaves
// out the links that may wait for a coordinator.
func (c *Client) lateBrokers(now time.Time) []int32 {
	var ids, certain []int32
	for _, l := range c.activeLinks() {
		silence := l.lateFor(now)
		if silence == 0 {
			continue
		}
		if other := c.existing(l.id(), core.Metadata); other != nil && other.servedSince(now.Add(-silence)) {
			continue
		}
		ids = append(ids, l.id())
		if !l.mayWaitForOther() {
			certain = append(certain, l.id())
		}
	}

	for id := range c.Topology().Brokers {
		if !slices.Contains(ids, id) {
			return ids
		}
	}
	return certain
}

// calls returns those in flight and in the queue. They may be used only while the caller holds l.mu.
func (l *link) calls() []*core.Call { return append(l.inflight.Values(), l.queue...) }

// breakOff ends the link's connection, or its attempt to connect, if ends accepts all its calls.
func (l *link) breakOff(cause error, ends func(*core.Call) bool) {
	l.mu.Lock()
	for _, call := range l.calls() {
		if !ends(call) {
			l.mu.Unlock()
			return
		}
	}
	c, cancelDial := l.conn, l.cancelDial
	if c != nil {
		c.brokenOff = cause
	}
	l.mu.Unlock()

	switch {
	case c != nil:
		discardUnsent(c.nc)
		socketOf(c.nc).Close() // the Close of TLS would wait for the silent peer
	case cancelDial != nil:
		cancelDial(cause)
	}
}
