package network

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
)

// A MemoryListener is a net.Listener whose connections never leave the process: the default transport of tests.
type MemoryListener struct {
	addr   MemoryAddr
	accept chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// MemoryAddr is the address of an in-memory listener, in host:port form.
type MemoryAddr string

// Network returns "memory".
func (MemoryAddr) Network() string { return "memory" }

// String returns the address.
func (a MemoryAddr) String() string { return string(a) }

// NewMemoryListener returns a listener with the given address. The address is only a label: it is not registered
// anywhere.
func NewMemoryListener(addr string) *MemoryListener {
	return &MemoryListener{addr: MemoryAddr(addr), accept: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *MemoryListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Open connections stay open.
func (l *MemoryListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *MemoryListener) Addr() net.Addr { return l.addr }

// Dial connects to the listener. A closed one refuses, as a port without a listener does.
func (l *MemoryListener) Dial(ctx context.Context) (net.Conn, error) { return l.dial(ctx, nil, nil) }

func (l *MemoryListener) dial(ctx context.Context, there, back *Link) (net.Conn, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, dialError(l.addr, err)
	}
	client, server := linkedPipe("client", string(l.addr), there, back)
	select {
	case <-l.closed:
	default:
		select {
		case l.accept <- server:
			return client, nil
		case <-ctx.Done():
			return nil, dialError(l.addr, context.Cause(ctx))
		case <-l.closed:
		}
	}
	return nil, refused(l.addr, "the broker is not running")
}

// dialError has the type of net.Dialer's errors. Clients look at it to decide whether they retry.
func dialError(addr MemoryAddr, err error) error {
	return &net.OpError{Op: "dial", Net: addr.Network(), Addr: addr, Err: err}
}

func refused(addr MemoryAddr, why string) error {
	return dialError(addr, fmt.Errorf("%w: %s", os.NewSyscallError("connect", errno.Of(syscall.ECONNREFUSED)), why))
}

// Pipe returns the two ends of a buffered in-memory connection with deadlines. Each direction holds 64 KiB.
func Pipe(client, server string) (net.Conn, net.Conn) { return linkedPipe(client, server, nil, nil) }

func linkedPipe(client, server string, there, back *Link) (net.Conn, net.Conn) {
	up, down := newPipe(there, back), newPipe(back, there)
	closed := new(atomic.Bool)
	return &MemoryConn{in: down, out: up, local: MemoryAddr(client), remote: MemoryAddr(server), closed: closed},
		&MemoryConn{in: up, out: down, local: MemoryAddr(server), remote: MemoryAddr(client), closed: closed}
}

// A MemoryConn is one end of Pipe.
type MemoryConn struct {
	in, out       *pipe
	local, remote MemoryAddr
	closed        *atomic.Bool // either end has closed, even if a network fault still hides that from the other
}

// Read implements net.Conn.
func (c *MemoryConn) Read(b []byte) (int, error) {
	n, err := c.in.readInto(b)
	return n, c.opError("read", err)
}

// Write implements net.Conn.
func (c *MemoryConn) Write(b []byte) (int, error) {
	n, err := c.out.write(b)
	return n, c.opError("write", err)
}

// opError wraps an error as a TCP connection does.
func (c *MemoryConn) opError(op string, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.remote, Err: err}
}

// WriteBuffers writes all buffers as one unit and wakes the reader once, like net.Buffers on TCP. It does not change
// bufs.
func (c *MemoryConn) WriteBuffers(bufs [][]byte) (int64, error) {
	n, err := c.out.write(bufs...)
	return int64(n), c.opError("write", err)
}

// Close implements net.Conn: the peer reads what was written, then io.EOF.
func (c *MemoryConn) Close() error {
	c.closed.Store(true)
	c.out.end(true)
	c.in.end(false)
	return nil
}

// LocalAddr implements net.Conn.
func (c *MemoryConn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *MemoryConn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *MemoryConn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *MemoryConn) SetReadDeadline(t time.Time) error {
	c.in.setDeadline(&c.in.readDeadline, t)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (c *MemoryConn) SetWriteDeadline(t time.Time) error {
	c.out.setDeadline(&c.out.writeDeadline, t)
	return nil
}
