package network

import (
	"net"
	"sync/atomic"
)

// A Peer is the client's end of a connection. It may be kept, and does not keep the Conn in memory.
type Peer struct {
	tcp    *net.TCPConn // nil for a connection in memory
	closed *atomic.Bool // MemoryConn.closed; nil for other connections
	ended  atomic.Bool
}

func peerOf(c net.Conn) *Peer {
	if memory, ok := c.(*MemoryConn); ok {
		return &Peer{closed: memory.closed}
	}
	return &Peer{tcp: tcpOf(c)}
}

// Ended reports whether the broker has closed the connection, and has left its last handler.
func (p *Peer) Ended() bool { return p.ended.Load() }

// Connected reports whether both sides still have the connection open. It asks the operating system where it can,
// because the connection's goroutine sees a close only when it reads again: after a long Fetch, for example.
func (p *Peer) Connected() bool {
	if p.ended.Load() || (p.closed != nil && p.closed.Load()) {
		return false
	}
	return p.tcp == nil || established(p.tcp)
}

// SurelyConnected is like Connected, but false on systems where a network fault can hide a close.
func (p *Peer) SurelyConnected() bool { return (p.tcp == nil || seesClose) && p.Connected() }
