package network

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
)

// classify returns what clients check in an error when they decide whether to retry.
func classify(err error) string {
	op, ok := err.(*net.OpError)
	if !ok {
		return fmt.Sprintf("%T %v", err, err)
	}
	_, system := errors.AsType[*os.SyscallError](err)
	return fmt.Sprintf("%s: timeout %v, system call %v, closed %v, peer closed %v, refused %v", op.Op, op.Timeout(), system,
		errors.Is(err, net.ErrClosed), errno.Is(err, syscall.EPIPE) || errno.Is(err, syscall.ECONNRESET),
		errno.Is(err, syscall.ECONNREFUSED))
}

// failures makes a connection to l fail in each way.
func failures(t *testing.T, l net.Listener, dial func(context.Context) (net.Conn, error)) (all []string) {
	note := func(_ any, err error) { all = append(all, classify(err)) }
	accepted := make(chan net.Conn, 1)
	go func() {
		peer, _ := l.Accept()
		accepted <- peer
	}()
	c, err := dial(t.Context())
	require.NoError(t, err)
	peer, b := <-accepted, []byte{0}

	require.NoError(t, c.SetDeadline(time.Unix(1, 0)))
	note(c.Read(b))
	note(c.Write(b))
	require.NoError(t, c.SetDeadline(time.Time{}))
	require.NoError(t, peer.Close())
	_, err = c.Read(b)
	require.Equal(t, io.EOF, err)
	for err = nil; err == nil; { // until TCP's reset has arrived
		_, err = c.Write(b)
	}
	note(nil, err)
	require.NoError(t, c.Close())
	note(c.Read(b))
	note(c.Write(b))

	late, cancel := context.WithDeadline(t.Context(), time.Unix(1, 0))
	defer cancel()
	note(dial(late))
	return all
}

func TestConnectionsInMemoryFailLikeTCP(t *testing.T) {
	tcp, err := Listen("127.0.0.1:0")
	require.NoError(t, err)
	defer tcp.Close()
	var d net.Dialer
	want := failures(t, tcp, func(ctx context.Context) (net.Conn, error) { return d.DialContext(ctx, "tcp", tcp.Addr().String()) })
	memory := NewMemoryListener("broker:9092")
	require.Equal(t, want, failures(t, memory, memory.Dial))

	held, err := d.Dial("tcp", tcp.Addr().String()) // its own port has no listener, and no other process can take it
	require.NoError(t, err)
	defer held.Close()
	_, refusal := d.Dial("tcp", held.LocalAddr().String())
	require.NoError(t, memory.Close())
	_, err = memory.Dial(t.Context())
	require.Equal(t, classify(refusal), classify(err))
	require.ErrorIs(t, err, syscall.ECONNREFUSED, "on Windows too")
	_, err = new(Mesh).Dial(t.Context(), "tcp", "broker:9092")
	require.Equal(t, classify(refusal), classify(err))
}

func TestDialOverACutLinkTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Mesh{}
		Place{m, 1}.Listen("broker:9092")
		m.SetConditions(func(_, _ int32) Condition { return Condition{Cut: true} })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := Place{m, 2}.Dial(ctx, "tcp", "broker:9092")
		require.Contains(t, classify(err), "dial: timeout true")
	})
}
