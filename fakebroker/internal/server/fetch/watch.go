package fetch

import (
	"cmp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// An incremental fetch reads only the active partitions of its session. The others rest, and their replicas say when they change:
//
//	         a whole fetch found nothing to read, and nothing changed meanwhile
//	active ────────────────────────────────────────────────────────────────────► resting
//	       ◄────────────────────────────────────────────────────────────────────
//	         a request names it; its replica is stirred; the reader is another one
//
// A partition with an error stays active, and so does one that a follower lags in. A fetch that waits has the active partitions as
// keys in purgatory, and the key of its session for those that are stirred meanwhile.

// A fetchReader is all that decides the result of a read, besides the partition and what the request says about it.
type fetchReader struct {
	replica         int32
	brokerEpoch     int64
	committed       bool
	leaderOnly      bool
	rack            string
	principal, host string // empty without an authorizer
	generation      int64  // see sessionCache.era
	faulted         bool   // a fault rule answers for some topics
}

// lastFetch is when a follower's last request of a session arrived.
type lastFetch struct {
	broker int32
	at     time.Time
}

// Stirred implements replica.Watcher.
func (c *cachedPartition) Stirred(last bool) {
	if !last && c.suppressed.Load() {
		return
	}
	s := c.session
	s.all.mu.Lock()
	if last {
		c.watched = nil // a session that nobody uses must not keep a deleted log in memory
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

// activate has the next fetch read a partition. The lock of the cache is held, as for all methods of a session.
func (s *fetchSession) activate(c *cachedPartition) {
	c.changed = true
	if !c.active && !c.dropped {
		c.active, s.active = true, append(s.active, c)
	}
}

// prune takes the partitions off the list that are not active any more.
func (s *fetchSession) prune() {
	s.active = slices.DeleteFunc(s.active, func(c *cachedPartition) bool { return !c.active })
}

// begin starts the next fetch of the session. An older one that still waits is of no interest to the client any more.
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

// Gather adds the active partitions that a fetch does not have yet, in their turn.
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

// current reports whether no newer fetch has taken the session over, and the session is still there. The lock is held.
func (c *fetchContext) current() bool { return c.session != nil && c.serial == c.session.serial }

// Gather adds the partitions that were stirred while the fetch waited.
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

// stirred appends the partitions that the fetch has not read and that have changed since the last call, as they were when they came
// to rest. False means that the fetch should not wait any longer.
func (c *fetchContext) takeChanged(parts []partition) ([]partition, bool) {
	c.sessions.mu.Lock()
	defer c.sessions.mu.Unlock()
	if !c.current() {
		return parts, false
	}
	c.session.takeLate(func(cached *cachedPartition) { parts = append(parts, cached.toRead()) })
	return parts, true
}

// watch has the session told of changes of a partition. It comes before the read, so that none is missed.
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

// rest ends the current fetch of a session: partitions that had nothing to read, and have not changed since, come to rest.
func (s *fetchSession) markIdle(parts []partition) {
	for i := range parts {
		switch fp, c := &parts[i], parts[i].cached; {
		case fp.result.code != errcode.None || fp.result.diverging.Epoch >= 0:
			c.unwatch() // this fetch does not show that a follower has the log
		case fp.result.unchanged && !c.changed && c.watched == fp.p:
			c.active, c.readable = false, fp.readable
		}
	}
	s.prune()
	s.open = false
}
