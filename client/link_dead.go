package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A connection that stays silent until a caller's deadline may be dead, as behind a NAT, or its broker may be slow. Later
// calls get a new connection, and the old one stays only for the callers that still wait. If the new one responds first,
// the old one is closed, unless the broker may be working on a change that a caller waits for.

var errReplaced = errors.New("it was silent, and a new one has replaced it")

// withdraw notes that the caller of a call has stopped waiting. A call that is still queued is never sent. One in flight
// is overdue at the deadline of ctx.
func (l *link) withdraw(ctx context.Context, call *core.Call) {
	l.mu.Lock()
	queued := len(l.queue)
	l.queue = slices.DeleteFunc(l.queue, func(other *core.Call) bool { return other == call })
	unsent := len(l.queue) < queued
	l.mu.Unlock()

	deadline, _ := ctx.Deadline()
	switch left, ever := liveness.OverdueIn(time.Now(), deadline, l.timeoutOf(call)); {
	case unsent:
		l.refuse(call, context.Cause(ctx), "")
	case !ever:
	case left <= 0: // without a timer, so that the caller's next call already gets the new connection
		l.markOverdue(call)
	default:
		time.AfterFunc(left, func() { l.markOverdue(call) })
	}
}

// markOverdue allows later calls to overtake a call, if that still has no response.
func (l *link) markOverdue(call *core.Call) {
	l.mu.Lock()
	if slices.Contains(l.calls(), call) {
		call.State.Overdue = true
	}
	l.mu.Unlock()
	l.c.replaceIfDead(l)
}

// seemsDead reports whether a connection that used to respond has been silent until a caller's deadline. It is false
// if any call depends on the order of the connection.
func (l *link) seemsDead(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	hasResponded := l.conn != nil && l.conn.responses > 0
	return l.silence(now).Suspect(hasResponded) && liveness.Replaceable(l.calls())
}

// replaceIfDead returns the link for the next call: l, or a new one if l's connection seems dead.
func (c *Client) replaceIfDead(l *link) *link {
	if !l.seemsDead(time.Now()) {
		return l
	}

	key := linkKey{l.id(), l.purpose}
	c.linksMu.Lock()
	first := c.links[key] == l // several callers may find it dead at once, and only one replaces it
	if first {
		c.links[key] = c.newLink(key.broker, key.purpose)
		c.links[key].replaces = l
	}
	next := cmp.Or(c.links[key], l)
	c.linksMu.Unlock()

	if first {
		l.retire()
		l.breakOff(errReplaced, liveness.IsOverdue)
		next.ping()
		c.closeIdleLookups()
	}
	return next
}

// closeIdleLookups closes the idle connections for lookups and groups. What has killed one connection
// has often killed all, and each would cost another caller its deadline.
func (c *Client) closeIdleLookups() {
	for _, l := range c.allLinks() {
		up, load := l.connected()
		idle := up && load == 0 && !l.servedSince(time.Now().Add(-liveness.LateAfter))
		forLookups := l.purpose == core.Metadata || l.purpose == core.Group
		if idle && forLookups {
			l.retire()
		}
	}
}

// ping sends the cheapest request that a slow broker is slow for, which ApiVersions is not.
func (l *link) ping() {
	req := message.NewMetadataRequest()
	req.Topics = []message.MetadataRequestTopic{} // empty means no topics; nil would mean all
	l.issue(&core.Call{Key: wire.KeyMetadata, MinVersion: 1, Append: req.AppendTo, Done: func(core.Reply) {},
		State: core.CallState{Unordered: true}})
}

// outrun closes l's connection, if that loses no result. It is called when the link that has replaced l has its first
// response, which shows that the broker is not slow.
func (l *link) outrun() {
	l.mu.Lock()
	oldest, waits := l.inflight.Oldest()
	dead := waits && liveness.MayClose(oldest.Value)
	l.mu.Unlock()
	if dead {
		l.breakOff(errReplaced, func(*core.Call) bool { return true })
	}
}
