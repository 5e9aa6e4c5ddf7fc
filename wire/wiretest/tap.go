package wiretest

import (
	"context"
	"encoding/binary"
	"net"
	"sync"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Dial opens a connection, as net.Dialer.DialContext does.
type Dial func(ctx context.Context, network, addr string) (net.Conn, error)

// Tap records the frames on connections. It replaces SASL passwords and tokens with "[redacted]".
type Tap struct {
	mu     sync.Mutex
	frames []TapFrame
	conns  int
}

// TapFrame is one frame without its length.
type TapFrame struct {
	Conn    int // number of the connection, from 1
	Request bool
	Frame   []byte
}

// Through returns a dial function. The Tap records the connections that it opens.
func (t *Tap) Through(dial Dial) Dial {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.conns++
		return &tapped{Conn: nc, tap: t, n: t.conns}, nil
	}
}

// Frames returns the frames so far. Requests are in the order in which they were written, and each precedes its
// response.
func (t *Tap) Frames() []TapFrame {
	t.mu.Lock()
	defer t.mu.Unlock()
	return append([]TapFrame(nil), t.frames...)
}

// tapped is a connection that is being recorded. Reads and writes are concurrent, so each direction has its own buffer.
type tapped struct {
	net.Conn
	tap     *Tap
	n       int
	in, out []byte // bytes of a frame that is not complete
}

func (c *tapped) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.in = c.tap.note(c.n, false, append(c.in, b[:n]...))
	return n, err
}

// Write records the request first, because the response may be read before the write returns.
func (c *tapped) Write(b []byte) (int, error) {
	c.out = c.tap.note(c.n, true, append(c.out, b...))
	return c.Conn.Write(b)
}

// note records the complete frames at the start of b, and returns the rest.
func (t *Tap) note(conn int, request bool, b []byte) []byte {
	for len(b) >= 4 {
		n := int64(binary.BigEndian.Uint32(b))
		if int64(len(b)) < 4+n {
			break
		}
		t.mu.Lock()
		t.frames = append(t.frames, TapFrame{conn, request, withoutSecret(request, append([]byte(nil), b[4:4+n]...))})
		t.mu.Unlock()
		b = b[4+n:]
	}
	return b
}

// withoutSecret redacts the token of a SaslAuthenticate request.
func withoutSecret(request bool, frame []byte) []byte {
	if !request || len(frame) < 2 || wire.Key(binary.BigEndian.Uint16(frame)) != wire.KeySaslAuthenticate {
		return frame
	}
	r, err := parseRequest(frame)
	if err != nil {
		return frame[:min(len(frame), 8)] // malformed, but it may still contain a secret
	}
	r.Body.(*message.SaslAuthenticateRequest).AuthBytes = []byte("[redacted]")
	out, err := r.Body.AppendTo(wire.AppendRequestHeader(nil, r.Key, r.Version, r.CorrelationID, &r.ClientID), r.Version)
	if err != nil {
		return frame[:8]
	}
	return out
}
