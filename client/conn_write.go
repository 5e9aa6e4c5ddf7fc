package client

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// maxWriteBytes is the size at which no further request is added to a write.
const maxWriteBytes = 1 << 20

// keepBuffer is the largest encoding buffer that is kept for the next write.
const keepBuffer = 1<<20 + 64<<10

// writer is the writing half of a connection; the link's goroutine owns it.
type writer struct {
	c          *conn
	vec        core.Vec
	batch      []*core.Call // in vec, in order; not to be touched after the write, when Done may have run
	noResponse []*core.Call // the calls in batch with NoResponse
	parts      [][]byte     // of the write, in order
	piece      [][]byte     // the next of those, or parts of them, for one system call
	bufs       net.Buffers
	joined     []byte // a copy of piece, for a socket without writev
	writes     uint64
	slow       bool // at the last write, the link or the broker was slow
	timer      *time.Timer
	armed      time.Time // when timer fires; zero when it does not
}

// These errors close a connection in the normal course of things.
var (
	errIdle    = errors.New("connection was idle for connections.max.idle.ms")
	errExpired = errors.New("the session ended")
	errRetired = errors.New("connection is not needed any more")
	// errAbandoned is the only one that can leave calls in flight; see Call.Arriving.
	errAbandoned = errors.New("the rest of a slow response is not wanted")
)

// serve writes requests to a connection until it ends, and returns the cause. If a request timed out, timedOut is its
// call.
func (l *link) serve(c *conn) (timedOut *core.Call, cause error) {
	c.readerGone, c.progress = make(chan struct{}), make(chan struct{}, 1)
	l.mu.Lock()
	l.conn = c
	l.checkAddress() // metadata may have changed since the dial
	l.inflight = newInflight(l.c.cfg.MaxIdle)
	l.inflight.Started(time.Now(), c.nextCorr)
	l.gauge.Connected(c.roundTrip)
	closed := l.closed
	l.mu.Unlock()
	l.c.traffic.connections.Add(1)
	if closed || !l.c.life.Go(c.read) {
		close(c.readerGone)
		return nil, ErrClosed
	}
	w := &writer{c: c, timer: time.NewTimer(time.Hour)}
	defer w.timer.Stop()
	for {
		queue, late, err := w.next()
		if err != nil {
			return late, err
		}
		if err := w.writeAll(queue); err != nil {
			return nil, err
		}
		l.mu.Lock()
		clear(queue)
		l.spare = queue[:0]
		l.mu.Unlock()
	}
}

// next waits for calls to write. It returns a cause if the connection must be closed.
func (w *writer) next() (queue []*core.Call, timedOut *core.Call, cause error) {
	l, c := w.c.l, w.c
	for {
		now := time.Now()
		l.mu.Lock()
		expired := c.keepLoggedIn(now)
		w.extendTimeouts(now)
		mayWrite := len(l.queue) > 0 && !l.moved && !l.muted.After(now)
		switch {
		case l.closed:
			cause = ErrClosed
		case c.readErr != nil:
			cause = c.readErr
		case expired != nil:
			cause = expired
		case mayWrite && !c.heldBack(now) && !w.oldestExpired(now):
			queue, l.queue = l.queue, l.spare[:0]
			l.spare = nil
			l.muted = time.Time{}
		default:
			timedOut, cause = w.closeReason(now)
		}
		var wakeAt time.Time
		if cause == nil && queue == nil {
			wakeAt = w.wakeAt(now)
		}
		held := len(l.queue) > 0
		l.mu.Unlock()
		if cause != nil || queue != nil {
			return queue, timedOut, cause
		}
		if held { // held back by a throttle, a new address or re-authentication; they may expire
			if next := l.expireQueued(now); !next.IsZero() && (wakeAt.IsZero() || next.Before(wakeAt)) {
				wakeAt = next
			}
		}
		w.park(now, wakeAt)
	}
}

// extendTimeouts counts the timeout of a late request from the last bytes that have arrived, or from the end of a write
// that had to wait. The link is slow then, not dead, and another attempt would take as long. The caller holds link.mu.
func (w *writer) extendTimeouts(now time.Time) {
	c, l := w.c, w.c.l
	for {
		s, late := l.inflight.Expired(now)
		if !late {
			return
		}

		last, arrived := c.wroteAt, c.arrivals.Last()
		responding := c.responses > 0 || arrived.After(s.At) // the handshake does not count
		if responding && arrived.After(last) {
			last = arrived
		}
		deadline := last.Add(l.timeoutOf(s.Value))
		if !deadline.After(now) {
			return
		}
		l.inflight.Postpone(deadline.Sub(s.Deadline))
	}
}

// oldestExpired reports whether the oldest request in flight has timed out. It is the cheap check for a busy writer.
// The caller holds link.mu.
func (w *writer) oldestExpired(now time.Time) bool {
	s, ok := w.c.l.inflight.Oldest()
	return ok && s.Deadline.Before(now)
}

// closeReason returns a cause if a request has timed out, or if the connection is idle and no longer needed. The caller
// holds link.mu.
func (w *writer) closeReason(now time.Time) (timedOut *core.Call, cause error) {
	l := w.c.l
	if s, late := l.inflight.Expired(now); late {
		return s.Value, fmt.Errorf("%w: %v got none within %s", ErrTimeout, s.Key, now.Sub(s.At).Round(time.Millisecond))
	}
	if l.inflight.Len() == 0 && w.c.relogin == nil {
		switch {
		case l.inflight.Idle(now):
			return nil, errIdle
		case l.moved:
			return nil, errMoved
		case l.retired:
			l.retired = false
			return nil, errRetired
		}
	}
	return nil, nil
}

// wakeAt returns the writer's next deadline, or zero. The caller holds link.mu.
func (w *writer) wakeAt(now time.Time) time.Time {
	l := w.c.l
	at := l.inflight.Deadline()
	earlier := func(t time.Time) {
		if t.After(now) && (at.IsZero() || t.Before(at)) {
			at = t
		}
	}
	if len(l.queue) > 0 {
		earlier(l.muted)
	}
	if len(l.queue)+l.inflight.Len() > 0 { // an idle connection re-authenticates at its next use
		earlier(w.c.session.Deadline(now))
	}
	return at
}

// park waits for a signal or for wakeAt. The timer is reset only if it would fire too late. Deadlines mostly move
// forward, so that is rare, and an early wake-up is cheap.
func (w *writer) park(now, wakeAt time.Time) {
	if !wakeAt.IsZero() && (w.armed.IsZero() || wakeAt.Before(w.armed)) {
		w.timer.Reset(wakeAt.Sub(now))
		w.armed = wakeAt
	}
	select {
	case <-w.c.l.wake:
	case <-w.timer.C:
		w.armed = time.Time{}
	}
}

// writeAll writes calls in as few writes as their size allows.
func (w *writer) writeAll(queue []*core.Call) error {
	for len(queue) > 0 {
		w.reset()
		n := 0
		for n < len(queue) && (n == 0 || w.takesMore()) {
			w.encode(queue[n])
			queue[n] = nil
			n++
		}
		if len(w.batch) > 0 {
			if err := w.flush(); err != nil {
				w.c.l.requeue(queue[n:])
				return err
			}
		}
		queue = queue[n:]
	}
	return nil
}

// takesMore reports whether another call may join the write. A response is held until its write has ended. So a slow
// broker gets large requests one by one, or its responses would stay unseen and the write would time out.
func (w *writer) takesMore() bool {
	return w.vec.Len() < maxWriteBytes && !(w.slow && len(w.vec.Refs) > 0)
}

// requeue returns unwritten calls to the head of the queue.
func (l *link) requeue(calls []*core.Call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queue = append(append([]*core.Call(nil), calls...), l.queue...)
}

func (w *writer) reset() {
	if cap(w.vec.B) > keepBuffer {
		w.vec.B = nil
	}
	clear(w.vec.Refs)
	clear(w.batch)
	clear(w.noResponse)
	clear(w.parts)
	clear(w.piece[:cap(w.piece)])
	w.vec.B = w.vec.B[:0]
	w.vec.Refs = w.vec.Refs[:0]
	w.vec.Size = 0
	w.batch = w.batch[:0]
	w.noResponse = w.noResponse[:0]
	w.parts = w.parts[:0]
}

// encode appends one call to the write. A call that cannot be encoded ends here, with nothing written.
func (w *writer) encode(call *core.Call) {
	l, v := w.c.l, &w.vec
	version, err := w.c.versions.Pick(call.Key, call.MinVersion, call.MaxVersion)
	if err != nil {
		var ve *machine.VersionError
		if errors.As(err, &ve) {
			err = (*VersionError)(ve)
		}
		l.refuse(call, err, "")
		return
	}
	start := len(v.B)
	refs := len(v.Refs)
	size := v.Size
	call.State.Correlation = l.inflight.Correlation() // no lock: only this goroutine takes ids
	v.B = append(v.B, 0, 0, 0, 0)
	v.B = wire.AppendRequestHeader(v.B, call.Key, version, call.State.Correlation, &l.c.cfg.ClientID)
	if call.AppendVec != nil {
		err = call.AppendVec(v, version)
	} else {
		var body []byte
		body, err = call.Append(v.B, version)
		if err == nil {
			v.B = body
		}
	}
	if err != nil {
		v.B = v.B[:start]
		v.Refs = v.Refs[:refs]
		v.Size = size
		l.refuse(call, fmt.Errorf("encode %v version %d: %w", call.Key, version, err), "")
		return
	}
	n := len(v.B) - start - 4 + v.Size - size
	binary.BigEndian.PutUint32(v.B[start:], uint32(n))
	call.State.Version = version
	call.State.Size = n + 4
	call.State.Refs = len(v.Refs) > refs
	call.State.Start = int64(v.Len() - n - 4)
	w.batch = append(w.batch, call)
	if call.NoResponse {
		w.noResponse = append(w.noResponse, call)
	}
}

// flush writes the encoded calls. It registers them as in flight first, because a response may arrive before the system
// call returns.
func (w *writer) flush() error {
	l := w.c.l
	c := w.c
	now := time.Now()
	w.writes++
	l.mu.Lock()
	extension := l.throttleLeft(now) // a throttle may have begun since the calls left the queue
	for _, call := range w.batch {
		call.State.Write = w.writes
		call.State.Responded = l.responded
		if call.NoResponse {
			c.unsolicited.sent(call.State.Correlation)
			continue
		}
		l.inflight.Send(machine.Sent[*core.Call]{CorrelationID: call.State.Correlation, Key: call.Key, Version: call.State.Version,
			At: now, Deadline: call.State.Deadline.Add(extension), Value: call})
	}
	c.extendWrites(now.Add(extension))
	w.slow = l.sender.Slow()
	l.mu.Unlock()
	l.c.traffic.requests.Add(int64(len(w.batch)))
	n, err := w.write(now)
	l.c.traffic.bytesOut.Add(n)
	l.mu.Lock()
	if err == nil {
		c.written = w.writes
	} else {
		c.failedWrite, c.failedAt = w.writes, n
	}
	waiting := c.waiting
	c.waiting = false
	l.inflight.Touch(now)
	l.mu.Unlock()
	if waiting {
		c.signalProgress()
	}
	for _, call := range w.noResponse {
		r := core.Reply{Version: call.State.Version, Written: true, Size: call.State.Size}
		if err != nil {
			r.Written = c.reached(call)
			r.Err = l.callError(call, fmt.Errorf("%w: %w", ErrDisconnected, err), "")
		}
		l.finish(call, r)
	}
	return err
}

// reached reports whether any byte of a call may have been sent. That is so unless its write failed before the call's
// first byte.
func (c *conn) reached(call *core.Call) bool {
	return call.State.Write != c.failedWrite || call.State.Start < c.failedAt
}

// extendWrites gives the socket's writes the write timeout from a time on. To save work, it does so only when less
// than two thirds of that is left. The caller holds link.mu.
func (c *conn) extendWrites(from time.Time) {
	limit := c.l.c.writeLimit
	if c.writeUntil.Sub(from) < limit*2/3 {
		c.writeUntil = from.Add(limit)
		c.nc.SetWriteDeadline(c.writeUntil)
	}
}

// Each piece of a write renews the write timeout, so a link has to carry only one piece in that time.
const (
	// smallPiece is also the size for which TLS makes a system call anyway.
	smallPiece = 16 << 10
	// largePiece saves system calls while responses are quick.
	largePiece = 256 << 10
)

// blockedWrite is longer than a write into the free buffer of a socket takes.
const blockedWrite = 10 * time.Millisecond

// write sends the encoded bytes, in pieces.
func (w *writer) write(began time.Time) (written int64, err error) {
	c, v := w.c, &w.vec
	at := 0
	for _, ref := range v.Refs {
		if ref.At > at {
			w.parts = append(w.parts, v.B[at:ref.At])
			at = ref.At
		}
		w.parts = append(w.parts, ref.Part)
	}
	if at < len(v.B) {
		w.parts = append(w.parts, v.B[at:])
	}

	size := smallPiece
	if c.vectored && !w.slow {
		size = largePiece
	}
	for rest := w.parts; len(rest) > 0 && err == nil; {
		rest = w.takePiece(rest, size)
		var n int64
		n, err = w.writePiece()
		written += n

		// A dead connection also takes bytes, until its buffer is full. Only a write that had to wait shows that the
		// peer reads.
		if v.Len() > smallPiece && time.Since(began) > blockedWrite {
			c.l.mu.Lock()
			c.wroteAt = time.Now()
			c.extendWrites(c.wroteAt)
			c.l.mu.Unlock()
		}
	}
	return written, err
}

// takePiece moves up to size bytes from the front of parts to w.piece, and returns the other parts.
func (w *writer) takePiece(parts [][]byte, size int) [][]byte {
	w.piece = w.piece[:0]
	for len(parts) > 0 && size > 0 {
		n := min(len(parts[0]), size)
		w.piece = append(w.piece, parts[0][:n])
		size -= n

		parts[0] = parts[0][n:]
		if len(parts[0]) == 0 {
			parts = parts[1:]
		}
	}
	return parts
}

// writePiece sends w.piece with one system call.
func (w *writer) writePiece() (int64, error) {
	if w.c.vectored && len(w.piece) > 1 {
		w.bufs = w.piece
		return w.bufs.WriteTo(w.c.nc)
	}

	b := w.piece[0]
	if len(w.piece) > 1 {
		w.joined = w.joined[:0]
		for _, part := range w.piece {
			w.joined = append(w.joined, part...)
		}
		b = w.joined
	}
	n, err := w.c.nc.Write(b)
	return int64(n), err
}
