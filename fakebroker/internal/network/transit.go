package network

import (
	"slices"
	"time"
)

// transit is the state of a pipe whose link has a delay or a limit. Bytes then take this way:
//
//	writer ──> send buffer ──────> pieces under way ──────> reader
//	                      Limits                    Delay
//
// On a link that has neither, the reader takes them straight from the send buffer. The pipe's lock protects all fields.
type transit struct {
	pieces []piece // sent and not yet read, in order
	unread int     // their bytes
	ended  bool    // the end of the stream has been sent
	endAt  time.Time

	booked   int       // size of the piece that is being sent; its bytes are still in the send buffer
	bookedOn []*Limit  // the limits that it was booked on
	sentAt   time.Time // when it will have been sent
	sending  *time.Timer

	due     time.Time // when the reader's timer fires
	watched bool      // the link wakes the pipe at its next change
}

type piece struct {
	bytes   []byte
	arrives time.Time
}

// advance sends as much as the link allows by now, and returns the link's condition. p.mu must be held.
func (p *pipe) advance() Condition {
	writeAborted := p.writeEnded && p.lentBusy // the writer is about to take its slices back
	if p.readEnded || writeAborted {
		return p.link.condition()
	}
	c := p.link.watch(p)
	if c.Cut || !slices.Equal(c.Limits, p.bookedOn) {
		p.booked = 0
	}
	switch {
	case len(c.Limits) > 0 && !c.Cut:
		p.sendLimited(c)
	case len(c.Limits) == 0 && c.Delay > 0:
		p.send(min(p.unsent(), c.window()-p.unread), time.Now().Add(c.Delay))
	}
	// Without a delay or a limit, the end follows the bytes in the send buffer at once.
	endPending := p.writeEnded && !p.ended
	if endPending && (p.unsent() == 0 || !c.slows()) {
		p.ended = true
		p.endAt = time.Now().Add(c.Delay)
		p.readable.Broadcast()
	}
	return c
}

// sendLimited sends the pieces whose time has come, and books the next one.
func (p *pipe) sendLimited(c Condition) {
	now := time.Now()
	ready := now
	for p.booked == 0 || !p.sentAt.After(now) {
		if p.booked > 0 {
			p.send(min(p.booked, p.unsent()), p.sentAt.Add(c.Delay))
			ready = p.sentAt // a timer that fires late must not cost bandwidth
		}
		p.booked = max(0, min(p.unsent(), c.pieceSize(), c.window()-p.unread))
		if p.booked == 0 {
			return
		}
		p.bookedOn, p.sentAt = c.Limits, ready
		for _, l := range c.Limits {
			p.sentAt = later(p.sentAt, l.book(ready, p.booked))
		}
		if p.sending == nil {
			p.sending = time.AfterFunc(p.sentAt.Sub(now), p.resume)
		} else {
			p.sending.Reset(p.sentAt.Sub(now))
		}
	}
}

// send moves n bytes from the send buffer onto the link.
func (p *pipe) send(n int, arrives time.Time) {
	if n <= 0 {
		return
	}
	bytes := make([]byte, n)
	p.take(bytes)
	if len(p.pieces) == 0 {
		p.readable.Signal()
	}
	p.pieces = append(p.pieces, piece{bytes, arrives})
	p.unread += n
	if p.lentBusy {
		p.writable.Broadcast()
	}
}

// receive copies the bytes that have arrived to dst. A piece never overtakes another, even if the delay has shrunk.
func (p *pipe) receive(dst []byte) int {
	n := 0
	for n < len(dst) && len(p.pieces) > 0 && p.reached(p.pieces[0].arrives) {
		first := &p.pieces[0]
		copied := copy(dst[n:], first.bytes)
		n += copied
		first.bytes = first.bytes[copied:]
		if len(first.bytes) == 0 {
			*first = piece{}
			p.pieces = p.pieces[1:]
		}
	}
	p.unread -= n
	return n
}

// reached reports whether the time has come. If not, the reader is woken then.
func (p *pipe) reached(at time.Time) bool {
	wait := time.Until(at)
	if wait > 0 && !p.due.Equal(at) {
		p.due = at
		time.AfterFunc(wait, p.wakeReader)
	}
	return wait <= 0
}

func (p *pipe) wakeReader() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readable.Broadcast()
}

// resume continues to send when a piece has left.
func (p *pipe) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.advance()
}

// linkChanged applies the link's new condition to the bytes that wait.
func (p *pipe) linkChanged() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watched = false
	p.advance()
	p.readable.Broadcast()
}

// leaveLink drops the bytes under way, because the reader has closed.
func (p *pipe) leaveLink() {
	if p.sending != nil {
		p.sending.Stop()
	}
	if p.watched {
		p.link.forget(p)
	}
	p.transit = transit{}
}
