package client

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/fresh"
	"github.com/ottla-kafka/ottla/client/internal/liveness"
	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/internal/window"
)

// conn is a connection that has negotiated API versions and authenticated. The link's goroutine writes to it, and a
// goroutine of its own reads. Either closes the socket when it fails, which stops the other. The link's goroutine
// cleans up after both have stopped.
type conn struct {
	l        *link
	nc       net.Conn
	vectored bool // the socket supports writev
	br       *bufio.Reader
	arrivals *core.Arrivals // br reads from it
	addr     string
	versions *machine.Versions
	nextCorr int32
	login    *login          // the latest authentication
	session  machine.Session // when that authentication expires

	roundTrip time.Duration // the quickest exchange of the handshake

	readerGone chan struct{} // closed when the reading goroutine has stopped

	// Guarded by link.mu.
	readErr     error     // why reading stopped; set before the link is woken
	brokenOff   error     // why link.breakOff has closed the socket
	written     uint64    // number of the last write that completed
	stopped     bool      // the writer has stopped, so it reads no more buffers
	waiting     bool      // the reader waits for written or stopped to change
	writeUntil  time.Time // the socket's write deadline, or an earlier time
	wroteAt     time.Time // when the socket took the last piece of a write that had to wait
	responses   int64
	unsolicited unsolicited
	relogin     *relogin // the re-authentication in progress, or nil

	progress chan struct{} // signals a change of written or stopped; capacity 1
	trusted  int           // largest frame received so far; only for the reader

	// Only for the writer: the number of the write that failed, and how many of its bytes were sent.
	failedWrite uint64
	failedAt    int64
}

func newConn(l *link, nc net.Conn, addr string) *conn {
	c := &conn{l: l, nc: nc, addr: addr, arrivals: core.NewArrivals(nc), roundTrip: math.MaxInt64}
	c.arrivals.Slow = c.arriving
	c.br = bufio.NewReaderSize(c.arrivals, readBuffer)
	_, c.vectored = nc.(*net.TCPConn)
	return c
}

// signalProgress wakes the reader if it waits for a write to finish.
func (c *conn) signalProgress() {
	select {
	case c.progress <- struct{}{}:
	default:
	}
}

// readBuffer holds the first chunk of a frame. So the frame's own buffer need not be allocated before that much has
// arrived.
const readBuffer = machine.FirstChunk

// read is the reader goroutine. It reads responses and calls Done for each, in order.
func (c *conn) read() {
	err := c.readResponses()
	c.l.mu.Lock()
	c.readErr = err
	c.l.mu.Unlock()
	c.nc.Close()
	close(c.readerGone)
	c.l.signal()
}

func (c *conn) readResponses() error {
	var head [4]byte
	for {
		if _, err := io.ReadFull(c.br, head[:]); err != nil {
			return err // io.EOF exactly between two frames
		}
		began := c.arrivals.Last()
		n, err := machine.FrameLength(head[:], c.l.c.cfg.MaxResponseBytes)
		if err != nil {
			return protocolError(err)
		}
		c.arrivals.Expect(n - c.br.Buffered())
		frame, err := c.readFrame(n)
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		c.l.c.traffic.bytesIn.Add(int64(4 + n))
		if err := c.handleResponse(frame, began); err != nil {
			return err
		}
	}
}

// readFrame reads a frame of n bytes. The buffer grows with the bytes that arrive, so a false length cannot exhaust
// memory (machine.NextSize). Frames of an expected size get one exact allocation.
func (c *conn) readFrame(n int) ([]byte, error) {
	trusted := c.trusted
	var memory func(int) []byte
	if n > machine.FirstChunk {
		var most int
		most, memory = c.expected()
		if n > most {
			memory = nil
		}
		trusted = max(trusted, most)
	}
	if _, err := c.br.Peek(min(n, machine.FirstChunk)); err != nil {
		return nil, err
	}
	var buf []byte
	if memory != nil {
		buf = memory(n)
	} else {
		buf = fresh.Bytes(machine.NextSize(machine.FirstChunk, n, trusted))
	}
	have := 0
	for {
		m, err := io.ReadFull(c.br, buf[have:])
		have += m
		if err != nil {
			return nil, err
		}
		if have == n {
			c.trusted = max(c.trusted, n)
			return buf, nil
		}
		grown := fresh.Bytes(machine.NextSize(have, n, trusted))
		copy(grown, buf)
		buf = grown
	}
}

// expected returns Call.MaxResponse and Call.Memory of the oldest request in flight.
func (c *conn) expected() (most int, memory func(n int) []byte) {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	if s, ok := c.l.inflight.Oldest(); ok {
		return s.Value.MaxResponse, s.Value.Memory
	}
	return 0, nil
}

// arriving reports a slow response to its call. It returns errAbandoned if the call does not want the rest.
func (c *conn) arriving(recent window.Sample, missing int) error {
	l := c.l
	l.mu.Lock()
	l.trouble.arrivedAt = time.Now()
	s, waits := l.inflight.Oldest()
	if !waits || s.Value.Arriving == nil {
		l.mu.Unlock()
		return nil
	}
	timeout := l.timeoutOf(s.Value)
	l.gauge.Arriving(recent, timeout)
	goOn, w := s.Value.Arriving, l.gauge.Window(timeout)
	l.mu.Unlock()
	if !goOn(missing, w) {
		return errAbandoned
	}
	return nil
}

// measure gives the link's gauge a response of n bytes, which arrived from began to now. The caller holds link.mu.
func (l *link) measure(sent machine.Sent[*core.Call], n int, began, now time.Time) window.Window {
	call := sent.Value
	l.gauge.Responded(max(began.Sub(sent.At), 0))
	timeout := l.timeoutOf(call)
	if l.purpose.Base() != core.Produce {
		// The wait for the first byte says nothing about the link: a fetch waits for records.
		l.gauge.Received(window.Sample{Bytes: n, Took: now.Sub(began) + l.gauge.RoundTrip()}, timeout)
		return l.gauge.Window(timeout)
	}
	l.responded += int64(call.State.Size)
	all := window.Sample{Bytes: int(l.responded - call.State.Responded), Took: now.Sub(sent.At)}
	own := window.Sample{Bytes: call.State.Size, Took: min(all.Took, now.Sub(l.respondedAt))}
	l.respondedAt = now
	l.sender.Add(own, all, l.gauge.RoundTrip(), timeout)
	return l.sender.Window(l.gauge.RoundTrip())
}

// handleResponse matches a frame with its call, and completes the call. The frame's first bytes arrived at began.
func (c *conn) handleResponse(frame []byte, began time.Time) error {
	l, now := c.l, time.Now()
	corr := int32(binary.BigEndian.Uint32(frame))
	l.mu.Lock()
	if c.unsolicited.possible {
		if oldest, waits := l.inflight.Oldest(); c.unsolicited.discards(corr, oldest.CorrelationID, waits) {
			l.mu.Unlock()
			return nil
		}
	}
	if c.relogin != nil && c.relogin.hasTurn {
		defer l.mu.Unlock()
		return c.relogin.deliver(frame)
	}
	sent, err := l.inflight.Answer(now, corr)
	if err != nil {
		l.mu.Unlock()
		return protocolError(err)
	}
	c.responses++
	if c.responses == 1 {
		l.trouble.down, l.trouble.downErr = period{}, nil
		l.c.reached.add(c.addr)
	}
	l.failures = 0
	l.served = sent.At
	call := sent.Value
	l.latency = liveness.LatencyAfter(call, l.broker, now.Sub(sent.At)-l.heldFor(call), l.latency)
	replaced := l.replaces
	l.replaces = nil
	measured := l.measure(sent, len(frame), began, now)
	c.extendWrites(now) // a broker reads the next request only now
	// Done returns the request's buffers to the caller, so wait until the socket no longer reads them.
	var held time.Duration
	for call.State.Refs && c.written < call.State.Write && !c.stopped {
		c.waiting = true
		l.mu.Unlock()
		<-c.progress
		held = time.Since(now)
		l.mu.Lock()
	}
	idle := (l.moved || (l.retired && len(l.queue) == 0)) && l.inflight.Len() == 0
	l.mu.Unlock()
	if idle {
		l.signal()
	}
	if replaced != nil {
		replaced.outrun()
	}
	r := core.Reply{Version: sent.Version, Written: true, Latency: now.Sub(sent.At), Held: held, Size: call.State.Size}
	r.Window = measured
	body, err := stripHeader(frame, sent.Key, sent.Version)
	if err != nil {
		r.Err = l.callError(call, protocolError(err), "")
		l.finish(call, r)
		return protocolError(err)
	}
	r.Body = body
	if d := core.ThrottleOf(sent.Key, sent.Version, body); d > 0 && core.ClientWaits(sent.Key, sent.Version) {
		l.throttled(now, sent.Key, d)
	} else if d > 0 {
		l.reportThrottle(now, sent.Key, d)
	}
	l.finish(call, r)
	return nil
}
