package network

import (
	"net"
	"slices"
	"time"
)

// This file ends what one test has left on the network, before the next one begins.

// Drop closes the connections that choose selects, with all bytes that are under way. A handler may still work on a
// request of theirs until Peer.Ended. choose must not call the server.
func (s *SocketServer) Drop(choose func(*Conn) bool) (dropped []*Peer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.byArrival() {
		if choose(c) {
			c.abort(errClosing)
			if memory, ok := c.nc.(*MemoryConn); ok { // its peer could still read the responses
				memory.out.discard()
			}
			dropped = append(dropped, c.Peer)
		}
	}
	return dropped
}

// Busy reports whether a request or a response of the connection is under way: on a link, partly read, or in a handler.
// Any goroutine may call it.
func (c *Conn) Busy() bool { return c.frames.busy.Load() || linkHolds(c.nc) }

func linkHolds(c net.Conn) bool {
	switch c := c.(type) {
	case *linkedConn:
		return c.waits.Load() || c.in.holds() || c.out.holds()
	case *MemoryConn:
		return c.in.holds() || c.out.holds()
	}
	return false
}

// holds reports whether bytes are written and not read yet.
func (p *pipe) holds() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unsent()+p.unread > 0
}

// discard drops the bytes that are written and not read yet. The writer must have closed.
func (p *pipe) discard() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.buf, p.off = nil, 0
	p.pieces, p.unread = nil, 0
	p.booked = 0
	p.advance()
}

// Delays reports whether a link holds back bytes. They keep their time of arrival when their fault ends.
func (m *Mesh) Delays() bool { return slices.ContainsFunc(m.watchers(), (*pipe).holds) }

// Hurry lets the delayed bytes of all links arrive now.
func (m *Mesh) Hurry() {
	for _, p := range m.watchers() {
		p.hurry()
	}
}

// watchers returns the pipes that watch their link. Each pipe with delayed bytes is among them.
func (m *Mesh) watchers() (all []*pipe) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.links {
		l.mu.Lock()
		all = append(all, l.pipes...)
		l.mu.Unlock()
	}
	return all
}

func (p *pipe) hurry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for i := range p.pieces {
		p.pieces[i].arrives = now
	}
	p.endAt = now
	p.readable.Broadcast()
}
