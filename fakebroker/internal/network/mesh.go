package network

import (
	"context"
	"errors"
	"net"
	"sync"
)

// A Mesh is an in-memory network for several nodes in one process. It holds the listeners by address and the links
// between nodes. The zero value is ready to use and has no faults.
type Mesh struct {
	mu         sync.Mutex
	listeners  map[string]meshListener
	links      map[[2]int32]*Link
	conditions func(from, to int32) Condition
}

type meshListener struct {
	*MemoryListener
	node *int32 // nil if network faults do not apply
}

// Listen returns a listener at addr. It replaces any earlier listener there.
func (m *Mesh) Listen(addr string) *MemoryListener { return m.listen(addr, nil) }

func (m *Mesh) listen(addr string, node *int32) *MemoryListener {
	l := NewMemoryListener(addr)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.listeners == nil {
		m.listeners = make(map[string]meshListener)
	}
	m.listeners[addr] = meshListener{l, node}
	return l
}

// Dial connects to the listener at addr. The caller is not a node, so no Condition applies.
func (m *Mesh) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	l, err := m.at(addr)
	if err != nil {
		return nil, err
	}
	return l.Dial(ctx)
}

func (m *Mesh) at(addr string) (meshListener, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l, ok := m.listeners[addr]
	if !ok {
		return l, refused(MemoryAddr(addr), "nothing listens there")
	}
	return l, nil
}

// SetConditions makes f decide the Condition of every link, including those of open connections. f must not call the
// Mesh.
func (m *Mesh) SetConditions(f func(from, to int32) Condition) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conditions = f
	for ends, l := range m.links {
		l.set(f(ends[0], ends[1]))
	}
}

// Link returns the link from one node to another.
func (m *Mesh) Link(from, to int32) *Link {
	m.mu.Lock()
	defer m.mu.Unlock()
	ends := [2]int32{from, to}
	l := m.links[ends]
	if l == nil {
		l = new(Link)
		if m.conditions != nil {
			l.set(m.conditions(from, to))
		}
		if m.links == nil {
			m.links = make(map[[2]int32]*Link)
		}
		m.links[ends] = l
	}
	return l
}

// A Place is one node's view of a Mesh. Its connections go over that node's links.
type Place struct {
	Mesh *Mesh
	Node int32
}

// Listen returns a listener of this node at addr. It replaces any earlier listener there.
func (p Place) Listen(addr string) *MemoryListener { return p.Mesh.listen(addr, &p.Node) }

// Dial connects to the listener at addr. While either direction is partitioned, it blocks until ctx ends.
func (p Place) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	l, err := p.Mesh.at(addr)
	if err != nil {
		return nil, err
	}
	if l.node == nil {
		return l.Dial(ctx)
	}
	there, back := p.Mesh.Link(p.Node, *l.node), p.Mesh.Link(*l.node, p.Node)
	if !there.Pass(ctx.Done()) || !back.Pass(ctx.Done()) {
		return nil, dialError(MemoryAddr(addr), noResponse{context.Cause(ctx)})
	}
	return l.dial(ctx, there, back)
}

// noResponse is the error of a dial across a network partition.
type noResponse struct{ cause error }

func (e noResponse) Error() string { return "no response: " + e.cause.Error() }
func (e noResponse) Unwrap() error { return e.cause }

// Timeout is for net.OpError, which does not unwrap.
func (e noResponse) Timeout() bool { return errors.Is(e.cause, context.DeadlineExceeded) }
