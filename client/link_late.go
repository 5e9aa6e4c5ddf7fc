package client

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/wire"
)

// A host that goes silent closes no connection, and neither does a NAT that forgets one. A link whose calls have heard
// nothing for much longer than usual is late. That alone ends no call: it makes the client ask elsewhere.
const (
	// lateAfter is how long a quick broker may be silent.
	lateAfter = time.Second
	// mostUsual limits what counts as a broker's usual time, so that one slow response does not hide a failover.
	mostUsual = 4 * time.Second
	// usualJoin is how long a coordinator holds JoinGroup and SyncGroup in an ordinary rebalance.
	usualJoin = 5 * time.Second
)

var errTakenOver = fmt.Errorf("%w, and another broker has taken over", ErrTimeout)

// heldFor returns how long a healthy broker may hold a call, such as a Fetch that waits for records.
func (l *link) heldFor(call *core.Call) time.Duration {
	if call.Key == wire.KeyJoinGroup || call.Key == wire.KeySyncGroup {
		return usualJoin
	}
	return max(l.timeoutOf(call)-l.c.cfg.RequestTimeout, 0)
}

// silence returns for how long the link's calls have waited without a sign of life, and how long that usually takes.
// The first is zero or less if nothing is due. The caller holds l.mu.
func (l *link) silence(now time.Time) (lasted, usual time.Duration) {
	if l.conn == nil {
		if l.trouble.dialing.IsZero() {
			return 0, 0
		}
		return now.Sub(l.trouble.dialing), min(time.Duration(l.c.dials.took.Load()), mostUsual)
	}

	oldest, waits := l.inflight.Oldest()
	if !waits {
		return 0, 0
	}
	since := oldest.At
	for _, sign := range []time.Time{l.conn.arrivals.Last(), l.conn.wroteAt, l.muted} {
		if sign.After(since) {
			since = sign
		}
	}
	return now.Sub(since) - l.heldFor(oldest.Value), min(max(l.latency, l.conn.roundTrip), mostUsual)
}

// lateFor returns the silence of a late link, and otherwise zero.
func (l *link) lateFor(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if lasted, usual := l.silence(now); lasted > lateAfter+2*usual {
		return lasted
	}
	return 0
}

// lateBrokers returns the brokers that have a late link, and have served no lookup meanwhile.
func (c *Client) lateBrokers(now time.Time) (ids []int32) {
	for _, l := range c.activeLinks() {
		silence := l.lateFor(now)
		if silence == 0 {
			continue
		}
		if other := c.existing(l.id(), core.Metadata); other == nil || !other.servedSince(now.Add(-silence)) {
			ids = append(ids, l.id())
		}
	}
	return ids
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
