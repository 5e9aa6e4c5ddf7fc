package network

import (
	"net"
	"sync/atomic"
)

// A Peer is the client's end of a connection. It may be kept, and does not keep the Conn in memory.
type Peer struct {
	tcp   *net.TCPConn // nil for a connection in memory
	ended atomic.Bool
}

// Connected reports whether both sides still have the connection open. It asks the operating system where it can,
// because the connection's goroutine sees a close only when it reads again: after a long Fetch, for example.
func (p *Peer) Connected() bool { return !p.ended.Load() && (p.tcp == nil || established(p.tcp)) }
