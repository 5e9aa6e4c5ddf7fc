package network

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A Condition describes a network fault in one direction between two nodes. The zero value means no fault.
type Condition struct {
	Cut    bool          // a network partition: nothing arrives
	Delay  time.Duration // everything arrives later
	Limits []*Limit      // every byte must pass each of these
}

// slows reports whether bytes take time to cross the link.
func (c Condition) slows() bool { return c.Delay > 0 || len(c.Limits) > 0 }

func (c Condition) equal(other Condition) bool {
	return c.Cut == other.Cut && c.Delay == other.Delay && slices.Equal(c.Limits, other.Limits)
}

// A Link is one direction between two nodes. Like TCP it keeps bytes in order. Bytes sent during a network partition
// arrive when it heals, unless one side has closed by then. A nil Link has no faults. A Link is safe for concurrent
// use.
type Link struct {
	disturbed atomic.Bool // lets a healthy link skip the mutex

	mu      sync.Mutex
	now     Condition
	changed wait.Signal // notified by set
	pipes   []*pipe     // to notify at the next change
}

func (l *Link) set(c Condition) {
	l.mu.Lock()
	if l.now.equal(c) {
		l.mu.Unlock()
		return
	}
	l.now = c
	l.disturbed.Store(c.Cut || c.slows())
	l.changed.Notify()
	pipes := l.pipes
	l.pipes = nil
	l.mu.Unlock()
	for _, p := range pipes {
		p.linkChanged()
	}
}

func (l *Link) condition() Condition {
	if l == nil || !l.disturbed.Load() {
		return Condition{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.now
}

// watch returns the condition. If that is a fault, or an earlier one still delays bytes of p, p is notified of the next
// change. p.mu must be held.
func (l *Link) watch(p *pipe) Condition {
	if l == nil || (!l.disturbed.Load() && len(p.pieces) == 0) {
		return Condition{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !p.watched {
		p.watched = true
		l.pipes = append(l.pipes, p)
	}
	return l.now
}

func (l *Link) forget(p *pipe) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pipes = slices.DeleteFunc(l.pipes, func(other *pipe) bool { return other == p })
}

// Pass blocks until a packet sent now would arrive, whatever the limits. It returns false if done is closed first.
func (l *Link) Pass(done <-chan struct{}) bool {
	now, ok := l.connected(done)
	return ok && (now.Delay == 0 || wait.Pause(done, now.Delay))
}

// connected waits until the link is not partitioned, and returns its condition. It returns false if done is closed
// first.
func (l *Link) connected(done <-chan struct{}) (Condition, bool) {
	for l != nil && l.disturbed.Load() {
		l.mu.Lock()
		now, changed := l.now, l.changed.Next()
		l.mu.Unlock()
		if !now.Cut {
			return now, true
		}
		select {
		case <-changed:
		case <-done:
			return Condition{}, false
		}
	}
	return Condition{}, true
}
