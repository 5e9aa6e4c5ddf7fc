package core

import (
	"net"
	"sync"
)

// A simulatedConn belongs to a process that a test harness simulates with goroutines, which it cannot kill.
type simulatedConn interface{ ProcessHasEnded() bool }

// Process knows whether the simulated process of a client has ended. A real one never has. The zero value is ready.
type Process struct {
	mu   sync.Mutex
	conn simulatedConn
}

// Dialed takes each new connection of the client.
func (p *Process) Dialed(nc net.Conn) {
	if conn, ok := nc.(simulatedConn); ok {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.conn = conn
	}
}

// HasEnded may be called from any bubble of testing/synctest.
func (p *Process) HasEnded() bool {
	p.mu.Lock()
	conn := p.conn
	p.mu.Unlock()
	return conn != nil && conn.ProcessHasEnded()
}
