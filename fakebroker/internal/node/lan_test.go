package node

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// lan is a network of hosts, with the worst habits of TCP. A connection that a cut has hit stays silent after the repair: its next
// retransmission is far away. An attempt to connect is repeated after 1, 3, 7, ... seconds.
type lan struct {
	mesh network.Mesh

	mu    sync.Mutex
	names map[string]bool
	isCut func(a, b string) bool // nil: nothing is
	conns map[*lanConn]bool
}

func (l *lan) register(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.names == nil {
		l.names, l.conns = map[string]bool{}, map[*lanConn]bool{}
	}
	l.names[name] = true
}

// around selects all ways from and to a host.
func around(h *host) func(a, b string) bool {
	return func(a, b string) bool { return a == h.name || b == h.name }
}

// cut drops all packets on some ways, until cut(nil).
func (l *lan) cut(ways func(a, b string) bool) {
	l.mu.Lock()
	l.isCut = ways
	l.mu.Unlock()
	if ways != nil {
		l.blackhole(ways)
	}
}

// blackhole drops the traffic of existing connections. New ones work.
func (l *lan) blackhole(ways func(a, b string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if ways(c.from, c.to) {
			c.silent.Store(true)
		}
	}
}

func (l *lan) dialer(from string) func(ctx context.Context, _, addr string) (net.Conn, error) {
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		to, _, _ := net.SplitHostPort(addr)
		for wait := time.Second; ; wait *= 2 {
			l.mu.Lock()
			known, cut := l.names[to], l.isCut != nil && l.isCut(from, to)
			l.mu.Unlock()
			if !known {
				return nil, noSuchHost(to)
			}
			if !cut {
				break
			}
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return nil, fmt.Errorf("dial tcp %s: %w", addr, ctx.Err())
			}
		}
		conn, err := l.mesh.Dial(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		c := &lanConn{Conn: conn, lan: l, from: from, to: to, closed: make(chan struct{})}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.conns[c] = true
		c.silent.Store(l.isCut != nil && l.isCut(from, to))
		return c, nil
	}
}

type lanConn struct {
	net.Conn
	lan      *lan
	from, to string
	silent   atomic.Bool
	closed   chan struct{}
}

func (c *lanConn) Write(b []byte) (int, error) {
	if c.silent.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *lanConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.silent.Load() {
		<-c.closed
		return 0, net.ErrClosed
	}
	return n, err
}

func (c *lanConn) Close() error {
	c.lan.mu.Lock()
	if c.lan.conns[c] {
		delete(c.lan.conns, c)
		close(c.closed)
	}
	c.lan.mu.Unlock()
	return c.Conn.Close()
}
