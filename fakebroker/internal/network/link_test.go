package network

import (
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// two nodes and their connection.
func two(t *testing.T, m *Mesh) (one, other net.Conn) {
	l := Place{m, 2}.Listen("two:1")
	accepted := make(chan net.Conn, 1)
	go func() { c, _ := l.Accept(); accepted <- c }()
	one, err := Place{m, 1}.Dial(t.Context(), "", "two:1")
	require.NoError(t, err)
	return one, <-accepted
}

func receive(t *testing.T, c net.Conn, n int) string {
	b := make([]byte, n)
	_, err := io.ReadFull(c, b)
	require.NoError(t, err)
	return string(b)
}

func TestACutHoldsBackWhatIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, other := two(t, m)
		m.SetConditions(func(from, to int32) Condition { return Condition{Cut: from == 1 && to == 2} })
		_, err := one.Write([]byte("held"))
		require.NoError(t, err)
		_, err = other.Write([]byte("free"))
		require.NoError(t, err)
		require.Equal(t, "free", receive(t, one, 4), "the other direction works")
		require.NoError(t, other.SetReadDeadline(time.Now().Add(time.Hour)))
		_, err = other.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, other.SetReadDeadline(time.Time{}))
		time.AfterFunc(time.Minute, func() { m.SetConditions(func(int32, int32) Condition { return Condition{} }) })
		began := time.Now()
		require.Equal(t, "held", receive(t, other, 4))
		require.Equal(t, time.Minute, time.Since(began))
	})
}

// A node behind a cut does not hear that its peer has gone, until the cut ends.
func TestNobodyHearsOfAnEndBehindACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, other := two(t, m)
		m.SetConditions(func(int32, int32) Condition { return Condition{Cut: true} })
		large := make(chan error, 1)
		go func() { _, err := one.Write(make([]byte, 1<<20)); large <- err }()
		synctest.Wait()
		require.Empty(t, large, "the buffer is full")
		require.NoError(t, other.Close())
		require.NoError(t, <-large)
		_, err := one.Write([]byte("lost"))
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = Place{m, 1}.Dial(ctx, "", "two:1")
		require.ErrorContains(t, err, "no response")
		m.SetConditions(func(int32, int32) Condition { return Condition{} })
		_, err = one.Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
		_, err = one.Write([]byte("x"))
		require.ErrorIs(t, err, syscall.EPIPE)
	})
}

func TestADelayKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, other := two(t, m)
		slow := func(d time.Duration) { m.SetConditions(func(int32, int32) Condition { return Condition{Delay: d} }) }
		began := time.Now()
		slow(time.Second)
		_, _ = one.Write([]byte("a"))
		time.Sleep(500 * time.Millisecond)
		_, _ = one.Write([]byte("b"))
		slow(0)
		_, _ = one.Write([]byte("c"))
		_ = one.Close()
		require.Equal(t, "a", receive(t, other, 1))
		require.Equal(t, time.Second, time.Since(began))
		require.Equal(t, "bc", receive(t, other, 2))
		require.Equal(t, 1500*time.Millisecond, time.Since(began))
		_, err := other.Read(make([]byte, 1))
		require.ErrorIs(t, err, io.EOF)
	})
}

func TestTCPClientsFeelTheNetwork(t *testing.T) {
	m := new(Mesh)
	in, out := m.Link(-1, 1), m.Link(1, -1)
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer plain.Close()
	client, err := net.Dial("tcp", plain.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := Linked(plain, in, out).Accept()
	require.NoError(t, err)
	cut := func(yes bool) { m.SetConditions(func(int32, int32) Condition { return Condition{Cut: yes} }) }
	cut(true)
	_, err = client.Write([]byte("in"))
	require.NoError(t, err)
	got := make(chan string, 1)
	go func() { got <- receive(t, server, 2) }()
	select {
	case <-got:
		t.Fatal("it came through a cut")
	case <-time.After(20 * time.Millisecond):
	}
	cut(false)
	require.Equal(t, "in", <-got)
	cut(true)
	go func() { _, err := server.Write([]byte("out")); got <- err.Error() }()
	_ = server.Close()
	require.Contains(t, <-got, "closed")
}
