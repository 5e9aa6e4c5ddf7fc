package network

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// shape gives each direction between nodes 1 and 2 the condition c, and a limit of its own if rate is not 0.
func shape(m *Mesh, rate int, c Condition) {
	m.SetConditions(func(int32, int32) Condition {
		if rate > 0 {
			c.Limits = []*Limit{NewLimit(rate)}
		}
		return c
	})
}

// stream writes n bytes in writes of the given size, and closes c.
func stream(c net.Conn, n, size int) {
	defer c.Close()
	b := make([]byte, size)
	for ; n > 0; n -= size {
		_, err := c.Write(b[:min(n, size)])
		if err != nil {
			return
		}
	}
}

// drain reads c to its end. It returns the number of bytes and the time that they took.
func drain(c net.Conn) (int, time.Duration) {
	began := time.Now()
	n, _ := io.Copy(io.Discard, c)
	return int(n), time.Since(began)
}

func TestATransferTakesItsSizeByTheRatePlusTheDelay(t *testing.T) {
	for _, c := range []struct {
		rate, bytes, write int
		delay, want        time.Duration
	}{
		{1, 10, 3, 0, 10 * time.Second},
		{8000, 400_000, 100, 0, 50 * time.Second},
		{1e6, 3e6, 1 << 20, 20 * time.Millisecond, 3020 * time.Millisecond},
		{100e6, 50e6, 16 << 10, 100 * time.Millisecond, 600 * time.Millisecond},
		{100e6, 50e6, 4 << 20, 100 * time.Millisecond, 600 * time.Millisecond},
		{0, 50e6, 256 << 10, 100 * time.Millisecond, 100 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := new(Mesh)
			one, other := two(t, m)
			shape(m, c.rate, Condition{Delay: c.delay})
			go stream(one, c.bytes, c.write)
			n, took := drain(other)
			require.Equal(t, c.bytes, n, "%+v", c)
			require.Equal(t, c.want, took, "%+v", c)
		})
	}
}

func TestConnectionsShareALimitFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		large, largeEnd := two(t, m)
		small, smallEnd := two(t, m)
		beat, beatEnd := two(t, m)
		shape(m, 1e6, Condition{})
		began := time.Now()
		go stream(large, 3e6, 3e6)
		go stream(small, 1e6, 1000)
		time.Sleep(time.Second)
		go stream(beat, 100, 100)
		_, took := drain(beatEnd)
		require.Less(t, took, 11*time.Millisecond, "one piece of each other connection")
		go func() { _, _ = largeEnd.Write(make([]byte, 1e6)) }() // the other direction has a limit of its own
		drain(smallEnd)
		require.InDelta(t, 2, time.Since(began).Seconds(), 0.02)
		drain(largeEnd)
		require.InDelta(t, 4, time.Since(began).Seconds(), 0.02)
	})
}

func TestALimitBlocksTheWriterAndBytesTrickle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, other := two(t, m)
		shape(m, 8000, Condition{})
		began := time.Now()
		_, err := one.Write(make([]byte, pipeBuffer+8000))
		require.NoError(t, err)
		require.Equal(t, time.Second, time.Since(began), "it returns when the rest fits the send buffer")
		receive(t, other, 8000)
		n, err := other.Read(make([]byte, 1<<20))
		require.NoError(t, err)
		require.Equal(t, 400, n)
		require.NoError(t, one.SetWriteDeadline(time.Now().Add(time.Second)))
		_, err = one.Write(make([]byte, 1<<20))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, 2050*time.Millisecond, time.Since(began))
	})
}

func TestAReaderThatStopsBlocksTheWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, _ := two(t, m)
		shape(m, 100e6, Condition{})
		require.NoError(t, one.SetWriteDeadline(time.Now().Add(time.Hour)))
		n, err := one.Write(make([]byte, 4*receiveBuffer))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, receiveBuffer, n)
	})
}

func TestAClosedConnectionLeavesTheLink(t *testing.T) {
	for _, closer := range []string{"writer", "reader"} {
		synctest.Test(t, func(t *testing.T) {
			m := new(Mesh)
			writer, reader := two(t, m)
			one, other := two(t, m)
			shape(m, 8000, Condition{})
			go stream(writer, 1e6, 30_000)
			time.Sleep(time.Second)
			require.NoError(t, map[string]net.Conn{"writer": writer, "reader": reader}[closer].Close())
			go stream(one, 80_000, 1000)
			_, took := drain(other)
			require.InDelta(t, 10, took.Seconds(), 0.06, closer)
		})
	}
}

func TestAChangeAppliesToBytesThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, other := two(t, m)
		shape(m, 1e6, Condition{})
		go stream(one, 5e6, 5e6)
		for i, step := range []struct {
			rate, want int
			cut        bool
		}{{1e6, 1e6, false}, {1000, 1000, false}, {1e6, 0, true}, {2e6, 2e6, false}, {0, 1_999_000, false}} {
			shape(m, step.rate, Condition{Cut: step.cut})
			require.NoError(t, other.SetReadDeadline(time.Now().Add(time.Second+1)))
			n, _ := drain(other)
			require.Equal(t, step.want, n, "step %d", i)
		}
	})
}

func TestBytesStayInOrderWhileTheLinkChanges(t *testing.T) {
	want := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	for seed := range uint64(30) {
		synctest.Test(t, func(t *testing.T) {
			m := new(Mesh)
			one, other := two(t, m)
			r := rand.New(rand.NewPCG(seed, 0))
			for i := range 50 {
				rate := []int{0, 1000, 1e5, 1e7}[r.IntN(4)]
				c := Condition{Cut: i < 49 && r.IntN(4) == 0, Delay: time.Duration(r.IntN(3)) * 9 * time.Millisecond}
				time.AfterFunc(time.Duration(i)*7*time.Millisecond, func() { shape(m, rate, c) })
			}
			go func() {
				defer one.Close()
				for rest := want; len(rest) > 0; time.Sleep(time.Duration(r.IntN(9)) * time.Millisecond) {
					n, _ := one.Write(rest[:min(len(rest), 1<<r.IntN(19))])
					rest = rest[n:]
				}
			}()
			got, err := io.ReadAll(other)
			require.NoError(t, err)
			require.True(t, bytes.Equal(want, got), "seed %d", seed)
		})
	}
}

func TestASlowLinkIsNoWriteTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := new(Mesh)
		one, other := two(t, m)
		shape(m, 8000, Condition{})
		s := newSender(one, time.Second)
		s.now = time.Now()
		go func() {
			defer one.Close()
			_ = s.write(make([]byte, 100), []Splice{{At: 50, Bytes: [][]byte{make([]byte, 300_000)}}})
		}()
		n, _ := drain(other)
		require.Equal(t, 300_100, n)
	})
}

func TestLimitAndDelayApplyOverTCP(t *testing.T) {
	m := new(Mesh)
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer plain.Close()
	client, err := net.Dial("tcp", plain.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := Linked(plain, m.Link(1, 2), m.Link(2, 1)).Accept()
	require.NoError(t, err)
	shape(m, 10e6, Condition{Delay: 50 * time.Millisecond})
	want := bytes.Repeat([]byte("0123456789"), 100_000)
	began := time.Now()
	go func() { _, _ = client.Write(want) }()
	got := make([]byte, len(want))
	for i := 0; i < len(got); i += 1000 { // a delay for each read would take 50 s
		copy(got[i:], receive(t, server, 1000))
	}
	require.GreaterOrEqual(t, time.Since(began), 150*time.Millisecond)
	require.NoError(t, server.SetReadDeadline(time.Now().Add(time.Millisecond)))
	_, err = server.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	go func() {
		_, _ = server.Write(got)
		server.(*linkedConn).finish(time.Minute)
	}()
	echo, err := io.ReadAll(client)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, echo))
	require.GreaterOrEqual(t, time.Since(began), 300*time.Millisecond)
	require.Less(t, time.Since(began), 25*time.Second)
}
