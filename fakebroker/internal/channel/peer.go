package channel

import (
	"context"
	"slices"
	"time"
)

// A peer holds the queue and the connections for one node. The Channel's lock protects it.
//
// A new call goes to an idle connection at once. If there is none, the call is queued and another connection is opened,
// within the limit. The next free connection takes the oldest call.
type peer struct {
	c       *Channel
	node    Node
	waiting []*call // oldest first
	lines   []*line // including those that are still opening
	idle    []*line // the most recently used one is last

	opening  int
	silences int   // connections in a row that were closed as unresponsive
	refusal  error // see Channel.recordRejection
	refusals int
	snubs    int       // connections in a row that ended at their first request
	fails    int       // failed connection attempts in a row
	retry    time.Time // earliest time of the next attempt
}

func (p *peer) add(k *call) {
	if n := len(p.idle); n > 0 {
		l := p.idle[n-1]
		p.idle = p.idle[:n-1]
		l.take(k)
		l.next <- k // cannot block: the connection was idle
		return
	}
	p.waiting = append(p.waiting, k)
	p.staff()
}

// openIfNeeded opens another connection if a queued call would otherwise have none. After a failure it makes one
// attempt at a time.
func (p *peer) staff() {
	want := len(p.waiting)
	if p.fails > 0 {
		want = min(want, 1)
	}
	if p.c.closed || p.opening >= want || len(p.lines) >= p.c.o.Connections {
		return
	}
	l := &line{c: p.c, p: p, next: make(chan *call, 1), frames: make(chan []byte), born: time.Now()}
	l.ctx, l.cancel = context.WithCancel(p.c.ctx)
	p.lines = append(p.lines, l)
	p.opening++
	p.c.work.Go(l.run) // until its connection ends
}

// opened records the result of a connection attempt. A failure starts a backoff and fails all queued calls.
func (p *peer) opened(err error) {
	p.opening--
	if err == nil {
		p.fails, p.retry = 0, time.Time{}
		return
	}
	p.retry = time.Now().Add(p.c.o.Backoff << min(p.fails, 4))
	if most := time.Now().Add(10 * p.c.o.Backoff); p.retry.After(most) {
		p.retry = most
	}
	p.fails++
	for _, k := range p.waiting {
		p.c.finish(k, nil, err)
	}
	p.waiting = nil
}

// remove forgets a connection that has ended, and replaces it if calls are queued.
func (p *peer) gone(l *line) {
	same := func(other *line) bool { return other == l }
	p.lines, p.idle = slices.DeleteFunc(p.lines, same), slices.DeleteFunc(p.idle, same)
	p.staff()
}
