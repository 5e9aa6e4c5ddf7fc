package channel

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func waitingFetch() *message.FetchRequest {
	req := message.NewFetchRequest()
	req.MaxWaitMs = 500
	return req
}

// slowly responds to a Fetch after d, and to other requests at once.
func slowly(d time.Duration) wiretest.Script {
	return func(r *wiretest.Request) message.Response {
		if r.Key == wire.KeyFetch {
			time.Sleep(d)
		}
		return message.NewResponse(r.Key)
	}
}

func TestASilentFetchIsGivenUpAndASlowNodeIsWaitedFor(t *testing.T) {
	bubble(t, Options{}, slowly(7*time.Second), func(t *testing.T, c *Channel, _ *wiretest.Peer) {
		for _, after := range []time.Duration{2500 * time.Millisecond, 4500 * time.Millisecond} {
			got := <-send(t, c, one, waitingFetch(), time.Minute)
			require.ErrorIs(t, got.err, ErrTimeout)
			require.Equal(t, after, got.after)
		}
		for range 2 {
			require.NoError(t, (<-send(t, c, one, waitingFetch(), time.Minute)).err)
		}
	})
}

// trickle is a connection that brings one byte each second, after the greeting.
type trickle struct {
	net.Conn
	slow bool
}

func (c *trickle) Read(b []byte) (int, error) {
	if c.slow {
		time.Sleep(time.Second)
		b = b[:1]
	}
	n, err := c.Conn.Read(b)
	c.slow = c.slow || n > 4 && binary.BigEndian.Uint32(b) == 1 // the versions have come
	return n, err
}

func TestAResponseThatIsArrivingIsNotGivenUp(t *testing.T) {
	var peer *wiretest.Peer
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := peer.DialContext(ctx, network, addr)
		return &trickle{Conn: conn}, err
	}
	bubble(t, Options{Dial: dial}, slowly(0), func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		peer = nodes
		got := <-send(t, c, one, waitingFetch(), time.Minute)
		require.NoError(t, got.err)
		require.Greater(t, got.after, 10*time.Second)
	})
}

func TestSilenceClosesTheOtherConnectionsToThatNode(t *testing.T) {
	bubble(t, Options{}, slowly(10*time.Second), func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		other := New(Options{Dial: nodes.DialContext, Watch: c.o.Watch})
		defer other.Close()
		for _, n := range []Node{one, two} {
			require.NoError(t, (<-send(t, other, n, heartbeatRequest(7), time.Second)).err)
		}
		require.ErrorIs(t, (<-send(t, c, one, waitingFetch(), time.Minute)).err, ErrTimeout)
		dialled := nodes.Dialled()
		require.NoError(t, (<-send(t, other, two, heartbeatRequest(7), time.Second)).err)
		require.Equal(t, dialled, nodes.Dialled())
		require.NoError(t, (<-send(t, other, one, heartbeatRequest(7), time.Second)).err)
		require.Equal(t, dialled+1, nodes.Dialled())
		time.Sleep(10 * time.Second) // for the script
	})
}

func TestAnUnreachableNodeIsLoggedOnceAndSoIsItsReturn(t *testing.T) {
	var log wiretest.Log
	var up atomic.Bool
	var peer *wiretest.Peer
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if !up.Load() {
			return nil, syscall.ECONNREFUSED
		}
		return peer.DialContext(ctx, network, addr)
	}
	bubble(t, Options{Dial: dial, Logger: log.Logger(slog.LevelInfo)}, slowly(0), func(t *testing.T, c *Channel, nodes *wiretest.Peer) {
		peer = nodes
		try := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); {
				require.Error(t, (<-send(t, c, one, heartbeatRequest(7), time.Second)).err)
			}
			synctest.Wait()
		}
		try(8 * time.Second)
		require.Empty(t, log.String(), "it may be a restart")
		try(20 * time.Second)
		up.Store(true)
		time.Sleep(3 * time.Second) // without any request of its users
		synctest.Wait()
		conns := strings.Split(strings.TrimSpace(log.String()), "\n")
		require.Len(t, conns, 2)
		require.Contains(t, conns[0], `level=WARN msg="a node is unreachable" node=1 address=broker-1:9092 err="connect to node 1`)
		require.Contains(t, conns[1], `msg="a node is reachable again" node=1`)
	})
}
