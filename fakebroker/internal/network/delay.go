package network

import (
	"math"
	"time"
)

// A delay hides a pipe's bytes, from one position on, until a given time. The times never decrease, so bytes stay in
// order.
type delay struct {
	from int64 // position of the first delayed byte
	at   time.Time
}

// delay records when the next write will arrive. p.mu must be held.
func (p *pipe) delay() {
	d := p.link.condition().Delay
	if d == 0 && len(p.delayed) == 0 {
		return
	}
	at := time.Now().Add(d)
	if n := len(p.delayed); n > 0 && p.delayed[n-1].at.After(at) {
		at = p.delayed[n-1].at
	}
	p.delayed = append(p.delayed, delay{p.sent, at})
}

// arrived returns how many bytes the reader may read now, and whether that is all that was written. It arranges to wake
// the reader when more arrive. p.mu must be held.
func (p *pipe) arrived() (n int, all bool) {
	if p.link.holds(p) {
		return 0, false
	}
	for len(p.delayed) > 0 {
		first := p.delayed[0]
		wait := time.Until(first.at)
		if wait > 0 {
			if !p.due.Equal(first.at) {
				p.due = first.at
				time.AfterFunc(wait, p.wake)
			}
			return int(first.from - p.read), false
		}
		p.delayed = p.delayed[1:]
	}
	return math.MaxInt, true
}

// wake unblocks the reader so that it checks for bytes again.
func (p *pipe) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readable.Broadcast()
}
