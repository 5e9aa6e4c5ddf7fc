package network

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
)

// pipeBuffer is the send buffer of one direction. A larger write blocks, and the reader copies directly from the
// writer's slices.
const pipeBuffer = 64 << 10

// errPeerClosed is the error of a write to a TCP connection that its peer has closed. Clients retry after it.
var errPeerClosed = os.NewSyscallError("write", errno.Of(syscall.EPIPE))

// A pipe is one direction of an in-memory connection.
//
// Small writes go into a buffer and return at once. A write that does not fit parks its slices in lent and waits until
// the reader took them all, so that large transfers are copied once. Nothing here blocks but sync.Cond, which
// testing/synctest sees.
type pipe struct {
	mu            sync.Mutex
	readable      sync.Cond
	writable      sync.Cond
	buf           []byte // unread bytes are buf[off:]
	off           int
	lent          [][]byte // a waiting writer's slices, read after buf
	lentBusy      bool     // a writer is parked
	cutShort      bool     // the last write failed before all its bytes were accepted
	writeEnded    bool     // writer closed: EOF after the unread bytes
	readEnded     bool     // reader closed: writes fail
	readDeadline  deadline
	writeDeadline deadline

	link, back *Link // the link of this direction, and that of the other
	transit
}

func newPipe(link, back *Link) *pipe {
	p := &pipe{link: link, back: back}
	p.readable.L = &p.mu
	p.writable.L = &p.mu
	p.readDeadline.wake = &p.readable
	p.writeDeadline.wake = &p.writable
	return p
}

func (p *pipe) readInto(dst []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		switch {
		case p.readEnded:
			return 0, net.ErrClosed
		case p.readDeadline.passed():
			return 0, os.ErrDeadlineExceeded
		case len(dst) == 0:
			return 0, nil
		}
		c := p.advance()
		switch {
		case c.Cut:
		case len(p.pieces) > 0:
			n := p.receive(dst)
			if n > 0 {
				p.advance() // the window has room again
				return n, nil
			}
		case p.off < len(p.buf) || len(p.lent) > 0:
			if !c.slows() {
				return p.take(dst), nil
			}
		case p.ended && p.reached(p.endAt):
			return 0, io.EOF
		}
		p.readDeadline.arm()
		p.readable.Wait()
	}
}

// take copies available bytes to dst, buffered bytes first.
func (p *pipe) take(dst []byte) int {
	n := copy(dst, p.buf[p.off:])
	p.off += n
	if p.off == len(p.buf) {
		p.buf, p.off = p.buf[:0], 0
	}
	for n < len(dst) && len(p.lent) > 0 {
		m := copy(dst[n:], p.lent[0])
		n += m
		p.lent[0] = p.lent[0][m:]
		if len(p.lent[0]) == 0 {
			p.lent = p.lent[1:]
		}
	}
	if p.lentBusy && len(p.lent) == 0 {
		p.writable.Broadcast()
	}
	return n
}

// write sends all slices, as one unit. The pipe does not keep them after it returned.
func (p *pipe) write(src ...[]byte) (int, error) {
	total := sizeOf(src)
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.lentBusy && p.writeError() == nil {
		p.writeDeadline.arm()
		p.writable.Wait()
	}
	if err := p.writeError(); err != nil {
		return 0, err
	}
	if p.readEnded { // a network partition hides the close from the writer
		return total, nil
	}
	p.cutShort = false
	if p.unsent()+total > p.link.condition().sendBuffer() {
		return p.lend(src, total)
	}
	p.store(src, total)
	p.advance()
	p.readable.Signal()
	return total, nil
}

// unsent returns the bytes in the send buffer and those of a parked writer.
func (p *pipe) unsent() int { return len(p.buf) - p.off + sizeOf(p.lent) }

func sizeOf(slices [][]byte) int {
	total := 0
	for _, b := range slices {
		total += len(b)
	}
	return total
}

// store copies src, which has total bytes, to the send buffer.
func (p *pipe) store(src [][]byte, total int) {
	held := len(p.buf) - p.off
	cheapToMove := held <= max(p.off, pipeBuffer)
	if p.off > 0 && len(p.buf)+total > cap(p.buf) && cheapToMove {
		p.buf = p.buf[:copy(p.buf, p.buf[p.off:])]
		p.off = 0
	}
	for _, b := range src {
		p.buf = append(p.buf, b...)
	}
}

// lend parks src until it has all been taken, or the pipe ends. On a limited link the send buffer takes the last bytes.
func (p *pipe) lend(src [][]byte, total int) (int, error) {
	p.lent = append(p.lent, src...)
	p.lentBusy = true
	var err error
	for p.readable.Signal(); ; {
		for len(p.lent) > 0 && len(p.lent[0]) == 0 {
			p.lent = p.lent[1:]
		}
		if p.readEnded && p.back.condition().Cut {
			p.lent = nil // lost in the network partition
		}
		c := p.advance()
		if len(c.Limits) > 0 && !p.writeEnded && p.unsent() <= c.sendBuffer() {
			p.store(p.lent, sizeOf(p.lent))
			p.lent = nil
		}
		if len(p.lent) == 0 {
			break
		}
		if err = p.writeError(); err != nil {
			break
		}
		p.writeDeadline.arm()
		p.writable.Wait()
	}
	total -= sizeOf(p.lent)
	p.lent, p.lentBusy = nil, false
	p.cutShort = err != nil
	p.advance()
	p.writable.Broadcast() // wake all: a small write does not wake the next writer
	return total, err
}

func (p *pipe) writeError() error {
	switch {
	case p.writeEnded:
		return net.ErrClosed
	case p.readEnded && !p.back.condition().Cut:
		return errPeerClosed
	case p.writeDeadline.passed():
		return os.ErrDeadlineExceeded
	}
	return nil
}

// end closes the pipe from its writer's or its reader's side.
func (p *pipe) end(writer bool) {
	p.mu.Lock()
	if writer {
		p.writeEnded = true
		p.writeDeadline.stop()
		// Closing in the middle of a write resets the connection, so the rest does not occupy a limited link.
		if (p.lentBusy || p.cutShort) && len(p.link.condition().Limits) > 0 {
			p.buf, p.off = nil, 0
		}
		if !p.lentBusy {
			p.advance()
		}
	} else {
		p.readEnded = true
		p.readDeadline.stop()
		p.leaveLink()
	}
	p.readable.Broadcast()
	p.writable.Broadcast()
	p.mu.Unlock()
}

// reset drops the bytes in the send buffer. No write may be in progress.
func (p *pipe) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.buf, p.off = nil, 0
}

func (p *pipe) setDeadline(l *deadline, t time.Time) {
	p.mu.Lock()
	l.at = t
	l.wake.Broadcast()
	p.mu.Unlock()
}

// A deadline is a read or write deadline of a pipe. Its timer runs only while a goroutine waits, and is not reset when
// the deadline moves later. Setting it for each request is therefore cheap. The pipe's lock must be held.
type deadline struct {
	at    time.Time // zero = none
	armed time.Time // when timer fires; zero = it does not
	timer *time.Timer
	wake  *sync.Cond
}

func (l *deadline) passed() bool { return !l.at.IsZero() && !time.Now().Before(l.at) }

// arm ensures that the waiting goroutine wakes at or before the deadline.
func (l *deadline) arm() {
	if l.at.IsZero() || (!l.armed.IsZero() && !l.armed.After(l.at)) {
		return
	}
	l.armed = l.at
	if d := time.Until(l.at); l.timer == nil {
		l.timer = time.AfterFunc(d, l.fire)
	} else {
		l.timer.Reset(d)
	}
}

func (l *deadline) fire() {
	l.wake.L.Lock()
	l.armed = time.Time{}
	l.wake.Broadcast()
	l.wake.L.Unlock()
}

func (l *deadline) stop() {
	if l.timer != nil {
		l.timer.Stop()
	}
	l.at, l.armed = time.Time{}, time.Time{}
}
