package network

import (
	"bytes"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// relayBuffer is the most that a relay moves at once.
const relayBuffer = 256 << 10

// A linkedConn is an accepted TCP connection that network faults apply to.
//
// Each direction uses the socket directly until its link has a delay or a limit. From then on, its bytes pass through
// a pipe, as in memory, and a goroutine relays them between pipe and socket. Close ends these goroutines.
//
// Known weakness: the peer's own socket buffers are in front of the pipe. They can hold megabytes, and the peer's close
// is seen only after them, or when a response fails.
type linkedConn struct {
	*net.TCPConn
	in, out *pipe
	closed  chan struct{}
	once    sync.Once
	waits   atomic.Bool // a network partition holds up a read or a write

	mu                sync.Mutex    // orders the start of a relay and a change of a deadline
	inRelay, outRelay chan struct{} // nil until that relay starts; closed when it has ended
}

func newLinkedConn(tcp *net.TCPConn, in, out *Link) *linkedConn {
	return &linkedConn{TCPConn: tcp, in: newPipe(in, nil), out: newPipe(out, nil), closed: make(chan struct{})}
}

// Read implements net.Conn. Only one goroutine may read.
func (c *linkedConn) Read(b []byte) (int, error) {
	if c.inRelay != nil {
		return c.in.readInto(b)
	}
	n, err := c.TCPConn.Read(b)
	direct, closed := c.isDirect(c.in.link)
	switch {
	case closed != nil:
		return 0, closed
	case direct || n == 0:
		return n, err
	}
	first := bytes.Clone(b[:n])
	c.startRelay(&c.inRelay, c.TCPConn.SetReadDeadline, func() { c.relayIn(first) })
	return c.in.readInto(b)
}

// Write implements net.Conn. Only one goroutine may write.
func (c *linkedConn) Write(b []byte) (int, error) {
	direct, err := c.writesDirectly()
	switch {
	case err != nil:
		return 0, err
	case direct:
		return c.TCPConn.Write(b)
	}
	return c.out.write(b)
}

// writesDirectly reports whether the caller may write to the socket itself. If not, it must use Write from now on.
func (c *linkedConn) writesDirectly() (bool, error) {
	if c.outRelay != nil {
		return false, nil
	}
	direct, err := c.isDirect(c.out.link)
	if err == nil && !direct {
		c.startRelay(&c.outRelay, c.TCPConn.SetWriteDeadline, c.relayOut)
	}
	return direct, err
}

// isDirect waits for a network partition to heal, and reports whether l has neither a delay nor a limit.
func (c *linkedConn) isDirect(l *Link) (bool, error) {
	if l.condition().Cut {
		c.waits.Store(true)
		defer c.waits.Store(false)
	}
	now, ok := l.connected(c.closed)
	if !ok {
		return false, net.ErrClosed
	}
	return !now.slows(), nil
}

// startRelay runs relay in a goroutine. The deadline of that direction then applies only to its pipe.
func (c *linkedConn) startRelay(ended *chan struct{}, setDeadline func(time.Time) error, relay func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = setDeadline(time.Time{})
	done := make(chan struct{})
	*ended = done
	go func() {
		defer close(done)
		relay()
	}()
}

func (c *linkedConn) relayIn(first []byte) {
	defer c.in.end(true)
	_, err := c.in.write(first)
	buf := make([]byte, relayBuffer)
	for err == nil {
		var n int
		n, err = c.TCPConn.Read(buf)
		if err == nil {
			_, err = c.in.write(buf[:n])
		}
	}
	if err != io.EOF {
		c.in.reset()
	}
}

func (c *linkedConn) relayOut() {
	defer c.out.end(false)
	buf := make([]byte, relayBuffer)
	for {
		n, err := c.out.readInto(buf)
		if err == nil {
			_, err = c.TCPConn.Write(buf[:n])
		}
		if err != nil {
			return
		}
	}
}

// SetDeadline implements net.Conn.
func (c *linkedConn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *linkedConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.in.setDeadline(&c.in.readDeadline, t)
	if c.inRelay != nil {
		return nil
	}
	return c.TCPConn.SetReadDeadline(t)
}

// SetWriteDeadline implements net.Conn.
func (c *linkedConn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out.setDeadline(&c.out.writeDeadline, t)
	if c.outRelay != nil {
		return nil
	}
	return c.TCPConn.SetWriteDeadline(t)
}

// finish gives the written bytes up to timeout to arrive. Then it closes the connection, and waits for the relays. The
// goroutine that reads and writes calls it.
func (c *linkedConn) finish(timeout time.Duration) {
	if c.outRelay != nil {
		c.out.end(true)
		giveUp := time.AfterFunc(timeout, func() { _ = c.Close() })
		<-c.outRelay
		giveUp.Stop()
	}
	_ = c.Close()
	if c.inRelay != nil {
		<-c.inRelay
	}
}

// Close implements net.Conn. It drops the bytes that are under way.
func (c *linkedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	c.in.end(false)
	c.out.end(false)
	return c.TCPConn.Close()
}
