package channel

import (
	"context"
	"slices"
	"time"
)

// A peer is one node as a Channel knows it. The Channel's lock protects it.
//
//	add ──► a line that rests ──► carries the call at once
//	   └──► waiting, and one more line if there may be one ──► the next line that is free takes the oldest call
type peer struct {
	c       *Channel
	node    Node
	waiting []*call // oldest first
	lines   []*line // all, also those that are being opened
	idle    []*line // those that rest; the last one has worked last

	opening  int
	silences int   // connections in a row that were given up as silent
	refusal  error // see Channel.bar
	refusals int
	snubs    int       // connections in a row that ended at their first request
	fails    int       // attempts in a row that did not reach it
	retry    time.Time // not before then
}

func (p *peer) add(k *call) {
	if n := len(p.idle); n > 0 {
		l := p.idle[n-1]
		p.idle = p.idle[:n-1]
		l.take(k)
		l.next <- k // it has room: the line rested
		return
	}
	p.waiting = append(p.waiting, k)
	p.staff()
}

// staff opens another connection if somebody waits who would have none otherwise. A node that was not reached is tried with one.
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

// opened notes how an attempt to reach the node has ended. All who wait learn of a failure.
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

// gone forgets a line that has ended.
func (p *peer) gone(l *line) {
	same := func(other *line) bool { return other == l }
	p.lines, p.idle = slices.DeleteFunc(p.lines, same), slices.DeleteFunc(p.idle, same)
	p.staff()
}
