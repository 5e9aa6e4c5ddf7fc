//go:build explore

package sweep

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A conn has one request at a time. A request that waits, such as a JoinGroup, does not hold up the others.
type conn struct {
	net.Conn
	addr   string
	frames chan []byte // closed when the connection ends
}

// An exchange is a request that waits for its response.
type exchange struct {
	subject
	conn    *conn
	request message.Request
}

func (c *conn) read() {
	defer close(c.frames)
	for {
		var size [4]byte
		if _, err := io.ReadFull(c, size[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(c, frame); err != nil {
			return
		}
		c.frames <- frame
	}
}

// connect returns an idle connection or a new one. It returns nil if the broker refuses it.
func (r *run) connect(addr string) *conn {
	if idle := r.idle[addr]; len(idle) > 0 {
		r.idle[addr] = idle[1:]
		return idle[0]
	}
	nc, err := r.k.DialContext(r.t.Context(), "tcp", addr)
	if err != nil {
		return nil
	}
	c := &conn{nc, addr, make(chan []byte, 1)}
	go c.read() // ends with hangUp
	if r.logsIn {
		r.write(c, &message.SaslHandshakeRequest{Mechanism: "PLAIN"}, 1)
		<-c.frames
		r.write(c, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00ann\x00x")}, 1)
		<-c.frames
	}
	return c
}

func (r *run) write(c *conn, req message.Request, version int16) {
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, 1, new("c")), version)
	require.NoError(r.t, err, "%s version %d", req.Key(), version)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, _ = c.Write(frame) // the broker may have closed it, which collect notices
}

// send sends a request, lets a moment pass, and collects all responses that have come.
func (r *run) send(req message.Request, version int16) {
	c := r.connect(r.address())
	if c == nil {
		return
	}
	r.print(">", req.Key(), version, req)
	r.write(c, req, version)
	if produce, ok := req.(*message.ProduceRequest); ok && produce.Acks == 0 {
		_ = c.Close()
	} else {
		x := &exchange{r.subject, c, req}
		x.version = version
		r.waiting = append(r.waiting, x)
	}

	time.Sleep(37 * time.Millisecond)
	r.collect()
}

func (r *run) collect() {
	synctest.Wait()
	r.waiting = slices.DeleteFunc(r.waiting, func(x *exchange) bool {
		select {
		case frame, open := <-x.conn.frames:
			if open {
				r.receive(x, frame)
			} else {
				_ = x.conn.Close()
			}
			return true
		default:
			return false
		}
	})
}

func (r *run) receive(x *exchange, frame []byte) {
	key, resp, reader := x.request.Key(), x.request.NewResponse(), wire.NewReader(frame)
	_, err := wire.ReadResponseHeader(reader, key, x.version)
	require.NoError(r.t, err, "%s version %d", key, x.version)
	err = resp.ReadFrom(reader, x.version)
	if key != wire.KeyApiVersions { // a profile refuses a newer version with a response of version 0
		require.NoError(r.t, err, "%s version %d", key, x.version)
		require.Zero(r.t, reader.Remaining(), "bytes after the response to %s version %d", key, x.version)
	}

	r.print("<", key, x.version, resp)
	r.responses[key]++
	r.learn(x, resp)
	r.idle[x.conn.addr] = append(r.idle[x.conn.addr], x.conn)
}

// hangUp closes all connections.
func (r *run) hangUp() {
	for _, x := range r.waiting {
		_ = x.conn.Close()
	}
	for _, addr := range r.k.Addrs() {
		for _, c := range r.idle[addr] {
			_ = c.Close()
		}
	}
	r.waiting = nil
	clear(r.idle)
}

func (r *run) print(direction string, key wire.Key, version int16, body any) {
	if r.traces {
		text, _ := json.Marshal(body)
		fmt.Printf("%s %d %s %d %s\n", direction, r.step, key, version, text)
	}
}
