package client

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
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
	// deadAfter is the least silence after which a caller's deadline casts doubt on the connection.
	deadAfter = 100 * time.Millisecond
)

var (
	errTakenOver = fmt.Errorf("%w, and another broker has taken over", ErrTimeout)
	errReplaced  = errors.New("it was silent, and a new one has replaced it")
)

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
	if lasted, usual := l.silence(now); lasted >= lateAfter+2*usual {
		return lasted
	}
	return 0
}

// lateBrokers returns the brokers that have a late link.
func (c *Client) lateBrokers(now time.Time) (ids []int32) {
	for _, l := range c.activeLinks() {
		if l.lateFor(now) > 0 {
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

// withdraw notes that the caller of a call has stopped waiting. A call that is still queued is never sent. overdue
// allows later calls to overtake one that is in flight; see replaceIfDead.
func (l *link) withdraw(call *core.Call, cause error, overdue bool) {
	l.mu.Lock()
	call.State.Overdue = overdue
	queued := len(l.queue)
	l.queue = slices.DeleteFunc(l.queue, func(other *core.Call) bool { return other == call })
	unsent := len(l.queue) < queued
	l.mu.Unlock()

	if unsent {
		l.refuse(call, cause, "")
	}
}

// seemsDead reports whether a connection that used to respond has been silent until a caller gave up. It is false if
// any call depends on the order of the connection.
func (l *link) seemsDead(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lasted, usual := l.silence(now)
	if l.conn == nil || l.conn.responses == 0 || lasted < max(deadAfter, 4*usual) {
		return false
	}
	calls := l.calls()
	ordered := func(call *core.Call) bool { return !call.State.Unordered }
	return slices.ContainsFunc(calls, isOverdue) && !slices.ContainsFunc(calls, ordered)
}

func isOverdue(call *core.Call) bool { return call.State.Overdue }

// replaceIfDead returns the link for the next call: l, or a new one if l's connection seems dead. The broker may only be
// slow, so callers that still wait on the old connection keep it.
func (c *Client) replaceIfDead(l *link) *link {
	if !l.seemsDead(time.Now()) {
		return l
	}

	key := linkKey{l.id(), l.purpose}
	c.linksMu.Lock()
	if c.links[key] == l {
		c.links[key] = c.newLink(key.broker, key.purpose)
		c.links[key].replaces = l
	}
	next := c.links[key]
	c.linksMu.Unlock()

	l.retire()
	l.breakOff(errReplaced, isOverdue)
	return cmp.Or(next, l)
}

// outrun is called when the link that has replaced l has its first response. The broker lives, so requests that may be
// repeated need not wait for l any longer.
func (l *link) outrun() {
	l.breakOff(errReplaced, func(call *core.Call) bool { return isOverdue(call) || onlyReads(call.Key) })
}
