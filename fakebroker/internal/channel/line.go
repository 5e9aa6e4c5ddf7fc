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
	// errOver ends a line whose login counts no longer. The next one logs in again.
	errOver = errors.New("channel: the login has ended")
)

// A line is one connection to a node. It carries one request after the other:
//
//	open ─► log in ─► hello ─► ┌─► next ─► exchange ─┐ ─► end: the connection broke, rested for too long, or the Channel closed; the
//	                           └─────────────────────┘        login ends soon
type line struct {
	c         *Channel
	p         *peer
	next      chan *call  // what peer.add gives to a line that rests
	frames    chan []byte // what has come; closed when nothing comes any more; nil if there has never been a connection
	versions  versions
	sent      int32     // correlation id of the last request
	answered  int       // requests
	ends      time.Time // of the login: the other side takes no request after it; zero if it counts for ever
	born      time.Time
	roundTrip time.Duration   // of the question for versions
	heard     atomic.Int64    // counts reads that have brought bytes
	ctx       context.Context // of open; ends by hangUp
	cancel    context.CancelFunc

	// The Channel's lock protects these.
	conn   net.Conn
	call   *call // under way
	hungUp bool
}

// run is the line's life.
func (l *line) run() {
	err := l.open()
	switch {
	case err == nil, l.ctx.Err() != nil: // what this side has ended was not refused
	case errors.Is(err, ErrLogin):
		l.c.bar(l.p, err)
	default:
		l.c.o.Watch.failed(l.c, l.p.node, l.born, err)
	}
	l.c.mu.Lock()
	if l.hungUp { // those who wait get another line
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

// open connects, when it may, and asks for the versions.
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

// hangUp closes the connection, which ends the line. The lock is held.
func (l *line) hangUp() {
	if !l.hungUp {
		l.hungUp = true
		l.cancel()
		l.p.idle = slices.DeleteFunc(l.p.idle, func(other *line) bool { return other == l })
		l.closeConn()
	}
}

// end takes the line out of use. The lock is held.
func (l *line) end() {
	l.hangUp()
	l.p.gone(l)
}

// closeConn closes the connection on a goroutine of its own: TLS says goodbye first, and that may wait.
func (l *line) closeConn() {
	if conn := l.conn; conn != nil {
		l.c.work.Go(func() { _ = conn.Close() }) // ends with that
	}
}

// take has the line carry k. The lock is held.
func (l *line) take(k *call) {
	l.call, k.line, k.sent, k.heard = k, l, time.Now(), l.heard.Load()
	k.listen(k.sent)
}

// free gives the line to who has waited longest, or lets it rest. The lock is held.
func (l *line) free() {
	switch {
	case l.hungUp || l.c.closed:
	case len(l.p.waiting) > 0:
		k := l.p.waiting[0]
		l.p.waiting = slices.Delete(l.p.waiting, 0, 1)
		l.take(k)
		l.next <- k // it has room: the line carried nothing
	default:
		l.p.idle = append(l.p.idle, l)
	}
}

// rest waits for the next call. It returns nil when the line is to end.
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
	case <-l.frames: // the other side has hung up, or says something that nobody asked for
	}
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	select {
	case k := <-l.next: // given in the same moment
		l.giveBack(k)
	default:
	}
	l.end()
	return nil
}

// giveBack has another line carry k, of which nothing was sent. The lock is held.
func (l *line) giveBack(k *call) {
	if l.call, k.line = nil, nil; !k.over {
		l.p.waiting = slices.Insert(l.p.waiting, 0, k)
	}
}

// carry takes one request there and its answer back. An error ends the line.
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
	l.free() // with the same lock: the next request of who gets the answer finds this line
	return nil
}

// snubsAreDistrust is how many connections in a row have to end at their first request until that is no accident: a listener that wants
// a login answers nothing but the question for versions.
const snubsAreDistrust = 3

// judge notes whether the other side deals with this node.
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

// exchange writes a request and waits for what comes back. Whoever does not want to wait any longer closes the connection.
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

// read hands over what comes, until the connection is closed.
func (l *line) read(conn net.Conn) {
	defer close(l.frames)
	from := &countingReader{conn, &l.heard}
	for {
		frame, err := readFrame(from, l.c.o.MaxResponseBytes)
		if err != nil {
			return
		}
		l.frames <- frame // run takes them until the end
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

// encode makes the frame of a request, in the newest version that both sides know.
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
