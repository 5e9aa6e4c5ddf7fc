package channel

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A peer holds the queue and the connections for one node. The Channel's lock protects it.
//
// A new call goes to an idle connection at once. If there is none, the call is queued and another connection is opened,
// within the limit. The next free connection takes the oldest call.
type peer struct {
	c       *Channel
	node    Node
	waiting []*call       // oldest first
	conns   []*connection // including those that are still opening
	idle    []*connection // the most recently used one is last

	opening     int
	deadInRow   int       // connections in a row that were closed as unresponsive
	refusal     error     // see Channel.recordRejection
	warnAt      time.Time // when to log refusal; zero once that is done
	earlyCloses int       // connections in a row that ended at their first request
	fails       int       // failed connection attempts in a row
	retry       time.Time // earliest time of the next attempt
}

func (p *peer) add(k *call) {
	if n := len(p.idle); n > 0 {
		cn := p.idle[n-1]
		p.idle = p.idle[:n-1]
		cn.take(k)
		cn.next <- k // cannot block: the connection was idle
		return
	}
	p.waiting = append(p.waiting, k)
	p.openIfNeeded()
}

// openIfNeeded opens another connection if a queued call would otherwise have none. After a failure it makes one
// attempt at a time.
func (p *peer) openIfNeeded() {
	want := len(p.waiting)
	if p.fails > 0 {
		want = min(want, 1)
	}
	if p.c.closed || p.opening >= want || len(p.conns) >= p.c.o.Connections {
		return
	}
	cn := &connection{c: p.c, p: p, next: make(chan *call, 1), frames: make(chan []byte), created: time.Now()}
	cn.ctx, cn.cancel = context.WithCancel(p.c.ctx)
	p.conns = append(p.conns, cn)
	p.opening++
	p.c.work.Go(cn.run) // until its connection ends
}

// opened records the result of a connection attempt. A failure starts a backoff and fails all queued calls.
func (p *peer) opened(err error) {
	p.opening--
	if err == nil {
		p.fails, p.retry = 0, time.Time{}
		return
	}
	p.fails++
	backoff := wait.Backoff{First: p.c.o.Backoff, Most: 10 * p.c.o.Backoff}
	p.retry = time.Now().Add(backoff.After(p.fails))
	p.failWaiting(err)
}

// failWaiting fails all queued calls.
func (p *peer) failWaiting(err error) {
	for _, k := range p.waiting {
		p.c.finish(k, nil, err)
	}
	p.waiting = nil
}

// remove forgets a connection that has ended, and replaces it if calls are queued.
func (p *peer) remove(cn *connection) {
	same := func(other *connection) bool { return other == cn }
	p.conns, p.idle = slices.DeleteFunc(p.conns, same), slices.DeleteFunc(p.idle, same)
	p.openIfNeeded()
}
