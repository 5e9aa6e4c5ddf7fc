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

	"github.com/ottla-kafka/ottla/wire"
)

var (
	// errUnsent means that the connection had ended before the first byte of a request.
	errUnsent = errors.New("channel: the connection had ended")
	// errSessionExpired closes a connection whose SASL session is about to expire. The next one authenticates again.
	errOver = errors.New("channel: the login has ended")
)

// A connection is one connection to a node. It carries one request at a time:
//
//	dial ─► authenticate ─► ApiVersions ─► ┌─► next call ─► exchange ─┐ ─► end
//	                                       └──────────────────────────┘
//
// It ends when it breaks, is idle for too long, its SASL session is about to expire, or the Channel closes.
type line struct {
	c         *Channel
	p         *peer
	next      chan *call  // hands a call to this connection's goroutine
	frames    chan []byte // received frames; closed when reading ends; nil if open failed
	versions  versions
	sent      int32     // correlation id of the last request
	answered  int       // responses received
	ends      time.Time // end of the SASL session; zero if it never expires
	born      time.Time
	roundTrip time.Duration   // of the ApiVersions exchange
	heard     atomic.Int64    // counts reads that returned bytes
	ctx       context.Context // for open; cancelled by hangUp
	cancel    context.CancelFunc

	// The Channel's lock protects these.
	conn   net.Conn
	call   *call // in flight
	hungUp bool
}

// run is the connection's goroutine. It opens the connection and sends calls until the connection ends.
func (l *line) run() {
	err := l.open()
	switch {
	case err == nil, l.ctx.Err() != nil: // closed by this node: not a failure of the peer
	case errors.Is(err, ErrLogin):
		l.c.bar(l.p, err)
	default:
		l.c.o.Watch.failed(l.c, l.p.node, l.born, err)
	}
	l.c.mu.Lock()
	if l.hungUp { // queued calls get another connection
		l.p.opening--
		err = ErrLost
	} else {
		l.p.opened(err)
	}
	if err == nil {
		l.free()
	} else {
		l.end()
	}
	l.c.mu.Unlock()
	for err == nil {
		k := l.rest()
		if k == nil {
			break
		}
		err = l.carry(k)
	}
	if l.frames != nil {
		for range l.frames { // until read has ended
		}
	}
}

// open waits for the peer's backoff, connects, authenticates and negotiates API versions.
func (l *line) open() error {
	l.c.mu.Lock()
	pause := time.Until(l.p.retry)
	l.c.mu.Unlock()
	if pause > 0 {
		t := time.NewTimer(pause)
		defer t.Stop()
		select {
		case <-t.C:
		case <-l.ctx.Done():
			l.frames = nil
			return ErrClosed
		}
	}
	ctx, cancel := context.WithTimeout(l.ctx, l.c.o.DialTimeout)
	defer cancel()
	conn, err := l.c.dial(ctx, l.p.node.Addr)
	if err != nil {
		l.frames = nil
		return fmt.Errorf("connect to %s: %w", l.p.node, err)
	}
	if conn, l.ends, err = l.c.o.Login.enter(ctx, conn, l.p.node.Addr); err != nil {
		l.frames = nil
		return fmt.Errorf("%w at %s: %w", ErrLogin, l.p.node, err)
	}
	l.c.mu.Lock()
	l.conn = conn
	if l.hungUp {
		l.closeConn()
	}
	l.c.mu.Unlock()
	l.c.work.Go(func() { l.read(conn) }) // until conn is closed
	began := time.Now()
	defer func() { l.roundTrip = time.Since(began) }()
	if l.versions, err = l.hello(ctx); errors.Is(err, ErrLost) {
		return fmt.Errorf("%w at %s: it does not answer the first request: %s", ErrLogin, l.p.node, l.c.o.Login.mismatch())
	} else if err != nil {
		return fmt.Errorf("greet %s: %w", l.p.node, err)
	}
	return nil
}

// hangUp closes the socket, which ends run. The Channel's lock must be held.
func (l *line) hangUp() {
	if !l.hungUp {
		l.hungUp = true
		l.cancel()
		l.p.idle = slices.DeleteFunc(l.p.idle, func(other *line) bool { return other == l })
		l.closeConn()
	}
}

// end closes the connection and removes it from its peer. The Channel's lock must be held.
func (l *line) end() {
	l.hangUp()
	l.p.gone(l)
}

// closeConn closes the socket on a new goroutine, because TLS first writes close_notify, which may block.
func (l *line) closeConn() {
	if conn := l.conn; conn != nil {
		l.c.work.Go(func() { _ = conn.Close() }) // ends when Close returns
	}
}

// take assigns k to the connection. The Channel's lock must be held.
func (l *line) take(k *call) {
	l.call, k.line, k.sent, k.heard = k, l, time.Now(), l.heard.Load()
	k.listen(k.sent)
}

// free assigns the oldest queued call to the connection, or marks it idle. The Channel's lock must be held.
func (l *line) free() {
	switch {
	case l.hungUp || l.c.closed:
	case len(l.p.waiting) > 0:
		k := l.p.waiting[0]
		l.p.waiting = slices.Delete(l.p.waiting, 0, 1)
		l.take(k)
		l.next <- k // cannot block: the connection had no call
	default:
		l.p.idle = append(l.p.idle, l)
	}
}

// awaitCall waits for the next call. It returns nil if the connection has ended.
func (l *line) rest() *call {
	idle := l.c.o.MaxIdle
	if !l.ends.IsZero() {
		idle = min(idle, time.Until(l.ends))
	}
	t := time.NewTimer(idle)
	defer t.Stop()
	select {
	case k := <-l.next:
		return k
	case <-t.C:
	case <-l.frames: // the peer has closed, or sent an unexpected frame
	}
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	select {
	case k := <-l.next: // assigned at the same moment
		l.giveBack(k)
	default:
	}
	l.end()
	return nil
}

// requeue puts k, which was not sent, at the head of the peer's queue. The Channel's lock must be held.
func (l *line) giveBack(k *call) {
	if l.call, k.line = nil, nil; !k.over {
		l.p.waiting = slices.Insert(l.p.waiting, 0, k)
	}
}

// sendCall sends one request and delivers its response. An error means that the connection has ended.
func (l *line) carry(k *call) error {
	frame, version, unwritable := l.encode(k.req)
	var resp response
	err := unwritable
	if err == nil {
		resp, err = l.ask(frame, k.req, version)
	}
	if unwritable == nil {
		l.judge(resp, err)
	}
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	if errors.Is(err, errUnsent) {
		l.giveBack(k)
		l.end()
		return err
	}
	if err != nil {
		err = fmt.Errorf("%s to %s: %w", k.req.Key(), l.p.node, err)
	}
	if err == nil {
		k.inTime()
	}
	l.c.finish(k, resp, err)
	l.call, k.line = nil, nil
	if err != nil && unwritable == nil {
		l.end()
		return err
	}
	if !l.ends.IsZero() && !time.Now().Before(l.ends) {
		l.end()
		return errOver
	}
	l.free() // under the same lock, so that the callback's next request can reuse this connection
	return nil
}

// maxEarlyCloses is how many connections in a row must end at their first request before that counts as an
// authentication failure. A SASL listener responds only to ApiVersions until the client authenticates.
const snubsAreDistrust = 3

// recordOutcome records whether the peer accepts requests from this node.
func (l *line) judge(resp response, err error) {
	l.c.mu.Lock()
	switch first := l.answered == 0; {
	case err == nil:
		l.answered++
		l.p.snubs = 0
	case errors.Is(err, ErrLost) && first && !l.hungUp:
		l.p.snubs++
	}
	snubs := l.p.snubs
	l.c.mu.Unlock()
	switch {
	case err == nil:
		l.c.o.Watch.answered(l.p.node)
		l.c.bar(l.p, l.c.o.Login.denied(resp, l.p.node))
	case snubs >= snubsAreDistrust:
		l.c.bar(l.p, fmt.Errorf("%w at %s: it closes each connection at the first request: %s", ErrLogin, l.p.node, l.c.o.Login.mismatch()))
	}
}

func (l *line) ask(frame []byte, req request, version int16) (response, error) {
	answer, err := l.exchange(l.c.ctx, frame)
	if err != nil {
		return nil, err
	}
	return decode(answer, req, version, l.sent)
}

// exchange writes a request and waits for the response frame. Closing the connection aborts the wait.
func (l *line) exchange(ctx context.Context, frame []byte) ([]byte, error) {
	if n, err := l.conn.Write(frame); n == 0 && err != nil {
		return nil, errUnsent
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLost, err)
	}
	select {
	case answer, ok := <-l.frames:
		if !ok {
			return nil, ErrLost
		}
		return answer, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// read passes received frames to run until the connection is closed.
func (l *line) read(conn net.Conn) {
	defer close(l.frames)
	from := &countingReader{conn, &l.heard}
	for {
		frame, err := readFrame(from, l.c.o.MaxResponseBytes)
		if err != nil {
			return
		}
		l.frames <- frame // run drains the channel until it is closed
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
func (l *line) encode(req request) (frame []byte, version int16, err error) {
	if version, err = l.versions.of(req.Key()); err != nil {
		return nil, 0, err
	}
	l.sent++
	frame = wire.AppendRequestHeader(make([]byte, 4, 512), req.Key(), version, l.sent, &l.c.o.ClientID)
	if frame, err = req.AppendTo(frame, version); err != nil {
		return nil, 0, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame, version, nil
}
