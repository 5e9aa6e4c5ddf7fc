package network

import (
	"sync"
	"sync/atomic"
	"time"
)

// A Condition describes a network fault in one direction between two nodes. The zero value means no fault.
type Condition struct {
	Cut   bool          // a network partition: nothing arrives
	Delay time.Duration // everything arrives later
}

// A Link is one direction between two nodes. Like TCP it keeps bytes in order. Bytes sent during a network partition
// arrive when it heals, unless one side has closed by then. A nil Link has no faults. A Link is safe for concurrent
// use.
type Link struct {
	disturbed atomic.Bool // lets a healthy link skip the mutex

	mu      sync.Mutex
	now     Condition
	changed chan struct{} // closed and renewed by set
	held    []*pipe       // pipes whose readers wait for the link to heal
}

func newLink(c Condition) *Link {
	l := &Link{now: c, changed: make(chan struct{})}
	l.disturbed.Store(c != Condition{})
	return l
}

func (l *Link) set(c Condition) {
	l.mu.Lock()
	if l.now == c {
		l.mu.Unlock()
		return
	}
	l.now = c
	l.disturbed.Store(c != Condition{})
	close(l.changed)
	l.changed = make(chan struct{})
	held := l.held
	l.held = nil
	l.mu.Unlock()
	for _, p := range held {
		p.wake()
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

// holds reports whether the link is partitioned. If so, p's reader is woken at the next change. p.mu must be held.
func (l *Link) holds(p *pipe) bool {
	if l == nil || !l.disturbed.Load() {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.now.Cut {
		l.held = append(l.held, p)
	}
	return l.now.Cut
}

// Pass blocks until data sent now would arrive. It returns false if done is closed first.
func (l *Link) Pass(done <-chan struct{}) bool {
	for l != nil && l.disturbed.Load() {
		l.mu.Lock()
		now, changed := l.now, l.changed
		l.mu.Unlock()
		if !now.Cut {
			return now.Delay == 0 || sleep(now.Delay, done)
		}
		select {
		case <-changed:
		case <-done:
			return false
		}
	}
	return true
}

func sleep(d time.Duration, done <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-done:
		return false
	}
}
