package watch

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
)

// Fence keeps the console's clients from using brokers that the cluster has fenced. After a network split such a broker
// still responds, with stale leaders and records. A paused one holds each request until its timeout.
type Fence struct {
	// Dial opens the connections that the fence allows.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	mu      sync.Mutex
	blocked map[string]bool
	open    sync.Map // from *fenced to its address
}

type fenced struct {
	net.Conn
	fence *Fence
}

func (c *fenced) Close() error {
	c.fence.open.Delete(c)
	return c.Conn.Close()
}

// DialContext dials unless the address is blocked. Pass it to client.Dialer.
func (f *Fence) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	f.mu.Lock()
	blocked := f.blocked[addr]
	f.mu.Unlock()
	if blocked {
		return nil, fmt.Errorf("the broker at %s has left the cluster: %w", addr, syscall.ECONNREFUSED)
	}
	conn, err := f.Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	c := &fenced{conn, f}
	f.open.Store(c, addr)
	return c, nil
}

// follow blocks the addresses of the absent brokers, closes their connections, and unblocks all others.
func (f *Fence) follow(brokers []Broker) {
	blocked := map[string]bool{}
	for _, b := range brokers {
		if others, shared := blocked[b.Addr]; others || !shared { // a new broker may have the address of an old one
			blocked[b.Addr] = b.State == Absent
		}
	}
	f.mu.Lock()
	f.blocked = blocked
	f.mu.Unlock()
	for c, addr := range f.open.Range {
		if blocked[addr.(string)] {
			c.(*fenced).Close()
		}
	}
}
