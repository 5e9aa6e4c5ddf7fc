package channel

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire"
)

var (
	// errUnsent means that the connection had ended before the first byte of a request.
	errUnsent = errors.New("channel: the connection had ended")
	// errSessionExpired closes a connection whose SASL session is about to expire. The next one authenticates again.
	errSessionExpired = errors.New("channel: the login has ended")
)

// A connection is one connection to a node. It carries one request at a time:
//
//	dial ─► authenticate ─► ApiVersions ─► ┌─► next call ─► exchange ─┐ ─► end
//	                                       └──────────────────────────┘
//
// It ends when it breaks, is idle for too long, its SASL session is about to expire, or the Channel closes.
type connection struct {
	c         *Channel
	p         *peer
	next      chan *call  // hands a call to this connection's goroutine
	frames    chan []byte // received frames; closed when reading ends; nil if open failed
	versions  versions
	sent      int32     // correlation id of the last request
	responses int       // responses received
	ends      time.Time // end of the SASL session; zero if it never expires
	created   time.Time
	roundTrip time.Duration   // of the ApiVersions exchange
	readCount atomic.Int64    // counts reads that returned bytes
	ctx       context.Context // for open; cancelled by hangUp
	cancel    context.CancelFunc

	// The Channel's lock protects these.
	conn   net.Conn
	call   *call // in flight
	hungUp bool
}

// run is the connection's goroutine. It opens the connection and sends calls until the connection ends.
func (cn *connection) run() {
	err := cn.open()
	switch {
	case err == nil, cn.ctx.Err() != nil: // closed by this node: not a failure of the peer
	case errors.Is(err, ErrLogin):
		cn.c.recordRejection(cn.p, err)
	default:
		cn.c.o.Watch.recordFailure(cn.c, cn.p.node, cn.created, err)
	}
	cn.c.mu.Lock()
	if cn.hungUp { // queued calls get another connection
		cn.p.opening--
		err = ErrLost
	} else {
		cn.p.opened(err)
	}
	if err == nil {
		cn.free()
	} else {
		cn.end()
	}
	cn.c.mu.Unlock()
	for err == nil {
		k := cn.awaitCall()
		if k == nil {
			break
		}
		err = cn.sendCall(k)
	}
	if cn.frames != nil {
		for range cn.frames { // until read has ended
		}
	}
}

// open waits for the peer's backoff, connects, authenticates and negotiates API versions.
func (cn *connection) open() error {
	cn.c.mu.Lock()
	pause := time.Until(cn.p.retry)
	cn.c.mu.Unlock()
	if pause > 0 && wait.Sleep(cn.ctx, pause) != nil {
		cn.frames = nil
		return ErrClosed
	}
	ctx, cancel := context.WithTimeout(cn.ctx, cn.c.o.DialTimeout)
	defer cancel()
	conn, err := cn.c.dial(ctx, cn.p.node.Addr)
	if err != nil {
		cn.frames = nil
		return fmt.Errorf("connect to %s: %w", cn.p.node, err)
	}
	conn, cn.ends, err = cn.c.o.Login.authenticate(ctx, conn, cn.p.node.Addr)
	if err != nil {
		cn.frames = nil
		return fmt.Errorf("%w at %s: %w", ErrLogin, cn.p.node, err)
	}
	cn.c.mu.Lock()
	cn.conn = conn
	if cn.hungUp {
		cn.closeConn()
	}
	cn.c.mu.Unlock()
	cn.c.work.Go(func() { cn.read(conn) }) // until conn is closed
	began := time.Now()
	defer func() { cn.roundTrip = time.Since(began) }()
	cn.versions, err = cn.negotiateVersions(ctx)
	if errors.Is(err, ErrLost) {
		return fmt.Errorf("%w at %s: it does not respond to the first request: %s", ErrLogin, cn.p.node, cn.c.o.Login.mismatch())
	} else if err != nil {
		return fmt.Errorf("greet %s: %w", cn.p.node, err)
	}
	return nil
}

// hangUp closes the socket, which ends run. The Channel's lock must be held.
func (cn *connection) hangUp() {
	if !cn.hungUp {
		cn.hungUp = true
		cn.cancel()
		cn.p.idle = slices.DeleteFunc(cn.p.idle, func(other *connection) bool { return other == cn })
		cn.closeConn()
	}
}

// end closes the connection and removes it from its peer. The Channel's lock must be held.
func (cn *connection) end() {
	cn.hangUp()
	cn.p.remove(cn)
}

// closeConn closes the socket on a new goroutine, because TLS first writes close_notify, which may block.
func (cn *connection) closeConn() {
	if conn := cn.conn; conn != nil {
		cn.c.work.Go(func() { _ = conn.Close() }) // ends when Close returns
	}
}

// take assigns k to the connection. The Channel's lock must be held.
func (cn *connection) take(k *call) {
	cn.call = k
	k.connection = cn
	k.sent = time.Now()
	k.readCount = cn.readCount.Load()
	k.armTimer(k.sent)
}

// free assigns the oldest queued call to the connection, or marks it idle. The Channel's lock must be held.
func (cn *connection) free() {
	switch {
	case cn.hungUp || cn.c.closed:
	case len(cn.p.waiting) > 0:
		k := cn.p.waiting[0]
		cn.p.waiting = slices.Delete(cn.p.waiting, 0, 1)
		cn.take(k)
		cn.next <- k // cannot block: the connection had no call
	default:
		cn.p.idle = append(cn.p.idle, cn)
	}
}

// awaitCall waits for the next call. It returns nil if the connection has ended.
func (cn *connection) awaitCall() *call {
	idle := cn.c.o.MaxIdle
	if !cn.ends.IsZero() {
		idle = min(idle, time.Until(cn.ends))
	}
	t := time.NewTimer(idle)
	defer t.Stop()
	select {
	case k := <-cn.next:
		return k
	case <-t.C:
	case <-cn.frames: // the peer has closed, or sent an unexpected frame
	}
	cn.c.mu.Lock()
	defer cn.c.mu.Unlock()
	select {
	case k := <-cn.next: // assigned at the same moment
		cn.requeue(k)
	default:
	}
	cn.end()
	return nil
}

// requeue puts k, which was not sent, at the head of the peer's queue. The Channel's lock must be held.
func (cn *connection) requeue(k *call) {
	cn.call, k.connection = nil, nil
	if !k.finished {
		cn.p.waiting = slices.Insert(cn.p.waiting, 0, k)
	}
}

// sendCall sends one request and delivers its response. An error means that the connection has ended.
func (cn *connection) sendCall(k *call) error {
	frame, version, unwritable := cn.encode(k.req)
	var reply []byte
	var resp response
	err := unwritable
	if err == nil {
		reply, err = cn.exchange(cn.c.ctx, frame)
	}
	if err == nil {
		resp, err = decode(reply, k.req, version, cn.sent)
	}
	if unwritable == nil {
		cn.recordOutcome(resp, err)
	}
	cn.c.mu.Lock()
	defer cn.c.mu.Unlock()
	if errors.Is(err, errUnsent) {
		cn.requeue(k)
		cn.end()
		return err
	}
	if err != nil {
		err = fmt.Errorf("%s to %s: %w", k.req.Key(), cn.p.node, err)
	} else {
		k.frame = reply
		k.recordResponse()
	}
	cn.c.finish(k, resp, err)
	cn.call, k.connection = nil, nil
	if err != nil && unwritable == nil {
		cn.end()
		return err
	}
	if !cn.ends.IsZero() && !time.Now().Before(cn.ends) {
		cn.end()
		return errSessionExpired
	}
	cn.free() // under the same lock, so that the callback's next request can reuse this connection
	return nil
}

// maxEarlyCloses is how many connections in a row must end at their first request before that counts as an
// authentication failure. A SASL listener responds only to ApiVersions until the client authenticates.
const maxEarlyCloses = 3

// recordOutcome records whether the peer accepts requests from this node.
func (cn *connection) recordOutcome(resp response, err error) {
	cn.c.mu.Lock()
	switch first := cn.responses == 0; {
	case err == nil:
		cn.responses++
		cn.p.earlyCloses = 0
	case errors.Is(err, ErrLost) && first && !cn.hungUp:
		cn.p.earlyCloses++
	}
	earlyCloses := cn.p.earlyCloses
	cn.c.mu.Unlock()
	switch {
	case err == nil:
		cn.c.o.Watch.recordResponse(cn.p.node)
		cn.c.recordRejection(cn.p, cn.c.o.Login.denied(resp, cn.p.node))
	case earlyCloses >= maxEarlyCloses:
		cn.c.recordRejection(cn.p, fmt.Errorf("%w at %s: it closes each connection at the first request: %s", ErrLogin, cn.p.node, cn.c.o.Login.mismatch()))
	}
}

// exchange writes a request and waits for the response frame. Closing the connection aborts the wait.
func (cn *connection) exchange(ctx context.Context, frame []byte) ([]byte, error) {
	if n, err := cn.conn.Write(frame); n == 0 && err != nil {
		return nil, errUnsent
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	select {
	case reply, ok := <-cn.frames:
		if !ok {
			return nil, ErrLost
		}
		return reply, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// read passes received frames to run until the connection is closed.
func (cn *connection) read(conn net.Conn) {
	defer close(cn.frames)
	from := &countingReader{conn, &cn.readCount}
	for {
		frame, err := readFrame(from, cn.c.o.MaxResponseBytes, cn.c.buffers)
		if err != nil {
			return
		}
		cn.frames <- frame // run drains the channel until it is closed
	}
}

// A countingReader shows that a long response is still arriving.
type countingReader struct {
	conn  net.Conn
	reads *atomic.Int64
}

func (r *countingReader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	if n > 0 {
		r.reads.Add(1)
	}
	return n, err
}

// encode builds the frame of a request, in the newest version that both sides support.
func (cn *connection) encode(req request) (frame []byte, version int16, err error) {
	version, err = cn.versions.of(req.Key())
	if err != nil {
		return nil, 0, err
	}
	cn.sent++
	frame = wire.AppendRequestHeader(make([]byte, 4, 512), req.Key(), version, cn.sent, &cn.c.o.ClientID)
	frame, err = req.AppendTo(frame, version)
	if err != nil {
		return nil, 0, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame, version, nil
}
