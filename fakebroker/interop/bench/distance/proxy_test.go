package distance

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The proxy holds up to 64 MiB for each connection and direction. That is more than any row sends in all, so it adds no
// limit of bandwidth.
const chunkBytes, heldChunks = 64 << 10, 1024

// proxy passes connections on to one address, and holds their bytes for a time in each direction.
type proxy struct {
	listener net.Listener
	target   string
	delay    time.Duration
	running  sync.WaitGroup
}

// startProxy starts a proxy on loopback. It ends with the test.
func startProxy(t *testing.T, target string, roundTrip time.Duration) *proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &proxy{listener: l, target: target, delay: roundTrip / 2}
	p.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			p.running.Go(func() { p.serve(t.Context(), conn) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		p.running.Wait()
	})
	return p
}

// dial connects to the proxy, whichever address the broker has advertised.
func (p *proxy) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, p.listener.Addr().String())
}

func (p *proxy) serve(ctx context.Context, near net.Conn) {
	defer near.Close()
	far, err := new(net.Dialer).DialContext(ctx, "tcp", p.target)
	if err != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { far.Close() })()
	p.running.Go(func() { p.pass(far, near) })
	p.pass(near, far)
}

// pass copies bytes until from ends, and then closes to.
func (p *proxy) pass(to, from net.Conn) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	held := make(chan chunk, heldChunks)
	p.running.Go(func() {
		defer close(held)
		for {
			buf := make([]byte, chunkBytes)
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			held <- chunk{buf[:n], time.Now().Add(p.delay)}
		}
	})
	for c := range held {
		time.Sleep(time.Until(c.due))
		_, err := to.Write(c.bytes)
		if err != nil {
			from.Close() // ends the reader
		}
	}
	to.Close()
}

func TestProxyDelaysBothDirections(t *testing.T) {
	echo, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer echo.Close()
	go func() { // ends with its connection
		conn, err := echo.Accept()
		if err == nil {
			defer conn.Close()
			io.Copy(conn, conn)
		}
	}()
	const roundTrip = 20 * time.Millisecond
	conn, err := startProxy(t, echo.Addr().String(), roundTrip).dial(t.Context(), "tcp", "")
	require.NoError(t, err)
	defer conn.Close()

	began := time.Now()
	_, err = io.WriteString(conn, "ping")
	require.NoError(t, err)
	got := make([]byte, 4)
	_, err = io.ReadFull(conn, got)
	require.NoError(t, err)
	assert.Equal(t, "ping", string(got))
	assert.GreaterOrEqual(t, time.Since(began), roundTrip)
}
