package network

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// A Conn is one accepted connection. Its goroutine (serve) is the only one that reads, runs handlers and writes.
type Conn struct {
	Listener string // name of the listener it came through
	Auth     bool   // the listener requires SASL
	Remote   net.Addr
	Opened   time.Time
	// State is the Handler's data for this connection. Only Handle may access it.
	State any
	// Ended, if the Handler has set it, is called once, when the connection has ended. It must not block.
	Ended func()
	Peer  *Peer

	server  *SocketServer
	nc      net.Conn // as accepted
	rw      net.Conn // nc, or TLS over it
	tls     *tls.Config
	ip      string
	frames  frameReader
	out     sender
	stopped chan struct{}
	stop    sync.Once
	reason  atomic.Pointer[error] // why the connection closes; the first reason wins
	served  atomic.Bool           // two responses have been sent; see Drain
	readBy  time.Time             // the current read deadline
}

func newConn(f *SocketServer, l Listener, nc net.Conn, ip string) *Conn {
	c := &Conn{
		Peer:     peerOf(nc),
		Listener: l.Name,
		Auth:     l.Auth,
		Remote:   nc.RemoteAddr(),
		Opened:   time.Now(),
		server:   f,
		nc:       nc,
		rw:       nc,
		tls:      l.TLS,
		ip:       ip,
		stopped:  make(chan struct{}),
	}
	c.frames = frameReader{memory: f.memory, max: f.cfg.RequestMaxBytes, limit: "socket.request.max.bytes", stop: c.stopped}
	c.frames.claim.abort = c.abort
	if l.Auth {
		c.frames.max, c.frames.limit = min(f.cfg.LoginMaxBytes, f.cfg.RequestMaxBytes), "sasl.server.max.receive.size before authentication"
	}
	return c
}

// Authenticated lifts the frame size limit of unauthenticated connections. The Handler calls it from Handle.
func (c *Conn) Authenticated() {
	c.frames.max, c.frames.limit = c.server.cfg.RequestMaxBytes, "socket.request.max.bytes"
}

// TLS returns the TLS state, including the client's certificates, or nil without TLS. Only Handle may call it.
func (c *Conn) TLS() *tls.ConnectionState {
	secure, ok := c.rw.(*tls.Conn)
	if !ok {
		return nil
	}
	state := secure.ConnectionState()
	return &state
}

// Local returns the address that the peer has connected to.
func (c *Conn) Local() net.Addr { return c.nc.LocalAddr() }

// serve is the connection's goroutine. It ends when either side closes or the peer breaks the protocol.
func (c *Conn) serve() {
	defer c.server.forget(c)
	defer c.frames.close()
	c.tune()
	err := c.handshake()
	if err == nil {
		c.frames.from = c.rw
		c.out = newSender(c.rw, c.server.cfg.WriteTimeout)
		err = c.exchanges()
	}
	if first := c.reason.Load(); first != nil {
		err = *first
	}
	if linked, ok := c.nc.(*linkedConn); ok {
		linked.finish(c.server.cfg.WriteTimeout)
	}
	c.abort(err)
	_ = c.rw.Close()
	c.report(err)
	c.Peer.ended.Store(true)
	if c.Ended != nil {
		c.Ended()
	}
}

// exchanges reads, handles and responds to one request after another. It reads the clock as rarely as it can, because
// that is a large part of the cost of a small request.
func (c *Conn) exchanges() error {
	x := Exchange{Conn: c, done: make(chan struct{}, 1)}
	now := c.Opened
	for n := 1; ; n++ {
		c.extendReadDeadline(now)
		frame, err := c.frames.next()
		if err != nil {
			return err
		}
		x.Frame = frame
		x.Throttle = 0
		x.Responded = nil
		x.finished.Store(false)
		x.Timing = Timing{Received: time.Now(), RequestBytes: len(frame) + 4}
		now, err = c.exchange(&x)
		if err != nil {
			return err
		}
		if n == 2 {
			c.served.Store(true)
		}
		x.Timing.Throttle = x.Throttle
		c.server.handler.Sent(&x)
		// These hold the frame's memory.
		x.Frame = nil
		x.response = nil
		x.Tag = nil
		x.resume = nil
		if x.Throttle > 0 { // read nothing from the connection for that long (KIP-219)
			if !wait.Pause(c.stopped, x.Throttle) {
				return errClosing
			}
			now = time.Now()
		}
	}
}

// exchange handles one request, writes its response, and returns the time afterwards. After an error another goroutine
// may still complete x, so the caller must not reuse it.
func (c *Conn) exchange(x *Exchange) (time.Time, error) {
	work := func() { c.server.handler.Handle(x) }
	now := x.Timing.Received
	for {
		var err error
		now, err = c.run(x, now, work)
		if err != nil {
			return now, err
		}
		if x.outcome != outcomeResume {
			break
		}
		work, x.resume = x.resume, nil
		x.finished.Store(false)
	}
	switch x.outcome {
	case outcomeClose:
		return now, io.EOF // serve replaces this with the stored reason
	case outcomeSkip:
		x.count(1)
		return now, nil
	}
	x.count(1)
	n, err := c.out.send(x.response, now)
	end := time.Now()
	x.Timing.Send = end.Sub(now)
	x.Timing.ResponseBytes = n
	if err == nil && x.outcome == outcomeRespondClose {
		err = io.EOF
	}
	if err != nil {
		x.count(-1)
	}
	return end, err
}

func (x *Exchange) count(n int64) {
	if x.Responded != nil {
		x.Responded.Add(n)
	}
}

// run executes work in a handler slot, then waits until x is finished. It frees the slot before it waits.
func (c *Conn) run(x *Exchange, now time.Time, work func()) (time.Time, error) {
	slot, queued, ok := c.server.slots.acquire(c.stopped, now)
	if !ok {
		return now, errClosing
	}
	if queued > 0 {
		x.Timing.Queue += queued
		now = now.Add(queued)
	}
	x.working.Store(true)
	work()
	x.working.Store(false)
	c.server.slots.release(slot)
	returned := time.Now()
	x.Timing.Local += returned.Sub(now)
	select {
	case <-x.done:
		return returned, nil
	default:
	}
	select {
	case <-x.done:
		now = time.Now()
		if x.completed.After(returned) {
			x.Timing.Remote += x.completed.Sub(returned)
			x.Timing.Response += now.Sub(x.completed)
		}
		return now, nil
	case <-c.stopped:
		x.leave()
		return returned, errClosing
	}
}

// extendReadDeadline allows MaxIdle for the next frame to arrive. That closes idle connections and those that never
// finish a frame. The deadline moves only after an eighth of MaxIdle, which keeps the call off the hot path.
func (c *Conn) extendReadDeadline(now time.Time) {
	idle := c.server.cfg.MaxIdle
	if c.readBy.Sub(now) < idle {
		c.readBy = now.Add(idle + idle/8)
		_ = c.rw.SetReadDeadline(c.readBy)
	}
}

// tune sets the socket options that Apache Kafka sets.
func (c *Conn) tune() {
	tcp := tcpOf(c.nc)
	if tcp == nil {
		return
	}
	if n := c.server.cfg.SendBufferBytes; n >= 0 {
		_ = tcp.SetWriteBuffer(n)
	}
	if n := c.server.cfg.ReceiveBufferBytes; n >= 0 {
		_ = tcp.SetReadBuffer(n)
	}
}

// unexpectedMessage is a fatal TLS 1.2 alert. Java sends it when it receives bytes that are not TLS.
var unexpectedMessage = []byte{21, 3, 3, 0, 2, 2, 10}

// handshake performs the TLS handshake if the listener uses TLS.
func (c *Conn) handshake() error {
	if c.tls == nil {
		return nil
	}
	secure := tls.Server(c.nc, c.tls)
	ctx, cancel := context.WithTimeout(context.Background(), c.server.cfg.HandshakeTimeout)
	defer cancel()
	if err := secure.HandshakeContext(ctx); err != nil {
		if errors.As(err, new(tls.RecordHeaderError)) {
			// Go's TLS server closes without an alert. The alert lets a plaintext Kafka client diagnose its error.
			_ = c.nc.SetWriteDeadline(time.Now().Add(time.Second))
			_, _ = c.nc.Write(unexpectedMessage)
		}
		return fmt.Errorf("TLS handshake on listener %s: %w", c.Listener, err)
	}
	c.rw = secure
	return nil
}

// abort closes the socket and unblocks the connection's goroutine. Any goroutine may call it.
func (c *Conn) abort(reason error) {
	if reason != nil {
		c.reason.CompareAndSwap(nil, &reason)
	}
	c.stop.Do(func() {
		close(c.stopped)
		_ = c.nc.Close()
	})
}

// report logs why a connection ended, with the peer's address. Normal endings are logged at debug level.
func (c *Conn) report(err error) {
	level, text := slog.LevelWarn, "connection closed"
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, errClosing), errors.Is(err, net.ErrClosed):
		level, text = slog.LevelDebug, "connection ended"
	case errno.Is(err, syscall.EPIPE), errno.Is(err, syscall.ECONNRESET): // killed, or closed during a response
		level, text = slog.LevelDebug, "connection ended by its peer"
	case errors.Is(err, os.ErrDeadlineExceeded):
		level, text = slog.LevelDebug, "connection closed: idle, or its peer does not read (connections.max.idle.ms)"
	case errors.Is(err, io.ErrUnexpectedEOF):
		level, text = slog.LevelInfo, "connection ended within a request"
	}
	if level == slog.LevelWarn {
		c.server.noteRefused(c.Listener, err)
	}
	if log := c.server.cfg.Logger; log.Enabled(context.Background(), level) {
		log.Log(context.Background(), level, text, "listener", c.Listener, "peer", c.Remote.String(), "reason", err)
	}
}
