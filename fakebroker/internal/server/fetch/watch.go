package fetch

import (
	"cmp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// An incremental fetch reads only the active partitions of its session. The others are idle, and their replicas report
// changes:
//
//	         a fetch found nothing to read, and nothing changed meanwhile
//	active ───────────────────────────────────────────────────────────────► idle
//	       ◄───────────────────────────────────────────────────────────────
//	         a request names it, its replica changes, or fetchReader changes
//
// A partition stays active while it has an error or its follower lags. A delayed fetch has a purgatory key for each
// active partition, and its session's key for the idle ones.

// A fetchReader is everything that affects the result of a read, except the partition and its parameters.
type fetchReader struct {
	replica         int32
	brokerEpoch     int64
	committed       bool
	leaderOnly      bool
	rack            string
	principal, host string // empty without an authorizer
	generation      int64  // see Handler.Invalidate
	faulted         bool   // a fault rule injects errors for some topics
}

// lastFetch is when a follower's last request of a session arrived.
type lastFetch struct {
	broker int32
	at     time.Time
}

// PartitionChanged implements replica.Watcher.
func (c *cachedPartition) PartitionChanged(last bool) {
	if !last && c.suppressed.Load() {
		return
	}
	s := c.session
	s.all.mu.Lock()
	if last {
		c.watched = nil // an unused session must not keep a deleted log in memory
	}
	s.activate(c)
	late := s.open && c.serial != s.serial && !c.dropped
	c.suppressed.Store(!late)
	if late && !c.queued {
		c.queued, s.late = true, append(s.late, c)
	}
	s.all.mu.Unlock()
	if late {
		s.all.check(&s.key)
	}
}

// LastFetch implements replica.Watcher.
func (c *cachedPartition) LastFetch() (int32, time.Time) {
	if last := c.session.lastFetch.Load(); last != nil {
		return last.broker, last.at
	}
	return machine.NoBroker, time.Time{}
}

// activate makes the next fetch read a partition. The cache's lock is held, as for all methods of a session.
func (s *fetchSession) activate(c *cachedPartition) {
	c.changed = true
	if !c.active && !c.dropped {
		c.active, s.active = true, append(s.active, c)
	}
}

// prune removes the partitions that are no longer active from s.active.
func (s *fetchSession) prune() {
	s.active = slices.DeleteFunc(s.active, func(c *cachedPartition) bool { return !c.active })
}

// begin starts the next fetch of the session. It supersedes an older fetch that is still waiting.
func (s *fetchSession) begin(ctx *fetchContext, who fetchReader, now time.Time) {
	if who != s.reader || who.faulted {
		s.reader = who
		for _, c := range s.parts {
			s.activate(c)
		}
	}
	if who.replica >= 0 {
		s.lastFetch.Store(&lastFetch{broker: who.replica, at: now})
	}
	s.serial++
	s.open, ctx.serial = true, s.serial
	ctx.parts, s.scratch = s.scratch, nil
	s.gather(ctx)
	for i := range ctx.parts {
		ctx.parts[i].cached.changed = false
	}
}

// gather adds the active partitions that a fetch does not have yet, in reading order.
func (s *fetchSession) gather(ctx *fetchContext) {
	slices.SortFunc(s.active, func(a, b *cachedPartition) int { return cmp.Compare(a.order, b.order) })
	for _, c := range s.active {
		if c.serial != s.serial {
			c.serial = s.serial
			c.suppressed.Store(false)
			ctx.parts = append(ctx.parts, c.toRead())
		}
	}
	s.takeLate(func(*cachedPartition) {})
	ctx.idle = len(s.parts) - len(s.active)
}

func (c *cachedPartition) toRead() partition {
	return partition{cached: c, params: c.params, p: c.watched, watched: c.watched, readable: c.readable}
}

func (s *fetchSession) takeLate(f func(*cachedPartition)) {
	for _, c := range s.late {
		c.queued = false
		f(c)
	}
	clear(s.late)
	s.late = s.late[:0]
}

// current reports whether the session still exists and this is its newest fetch. The cache's lock is held.
func (c *fetchContext) current() bool { return c.session != nil && c.serial == c.session.serial }

// gather adds the partitions that changed while the fetch waited.
func (c *fetchContext) gather() {
	if c.session == nil {
		return
	}
	c.sessions.mu.Lock()
	defer c.sessions.mu.Unlock()
	if c.current() {
		c.session.gather(c)
	}
}

// takeChanged appends the idle partitions that have changed since the last call, with their state from when they became
// idle. False means that the fetch should stop waiting.
func (c *fetchContext) takeChanged(parts []partition) ([]partition, bool) {
	c.sessions.mu.Lock()
	defer c.sessions.mu.Unlock()
	if !c.current() {
		return parts, false
	}
	c.session.takeLate(func(cached *cachedPartition) { parts = append(parts, cached.toRead()) })
	return parts, true
}

// watch subscribes the session to changes of a partition. Call it before the read, so that no change is missed.
func (c *fetchContext) watch(fp *partition) {
	if fp.cached == nil || fp.watched == fp.p {
		return
	}
	c.sessions.mu.Lock()
	defer c.sessions.mu.Unlock()
	if cached := fp.cached; c.current() && !cached.dropped {
		cached.unwatch()
		cached.watched, fp.watched = fp.p, fp.p
		fp.p.Replica.Watch(cached)
	}
}

func (c *cachedPartition) unwatch() {
	if c.watched != nil {
		c.watched.Replica.Unwatch(c)
		c.watched = nil
	}
}

// markIdle ends the current fetch of a session. Partitions that had nothing to read, and have not changed since, become
// idle.
func (s *fetchSession) markIdle(parts []partition) {
	for i := range parts {
		switch fp, c := &parts[i], parts[i].cached; {
		case fp.result.code != errcode.None || fp.result.diverging.Epoch >= 0:
			c.unwatch() // a failed fetch must not keep the follower in sync
		case fp.result.unchanged && !c.changed && c.watched == fp.p:
			c.active, c.readable = false, fp.readable
		}
	}
	s.prune()
	s.open = false
}
