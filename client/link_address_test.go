package client_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A connection that is never idle must follow too, and no call may fail for it.
func TestBusyConnectionFollowsItsBrokerWithoutAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer, c := start(t, 2, func(r *wiretest.Request) message.Response {
			if r.Key != wire.KeyDescribeCluster {
				return nil
			}
			time.Sleep(time.Second)
			return message.NewDescribeClusterResponse()
		})
		done := make(chan error)
		for range 2 {
			go func() {
				var err error
				for i := 0; i < 5 && err == nil; i++ {
					_, err = c.Request(t.Context(), client.Broker(2), clusterRequest())
				}
				done <- err
			}()
		}
		time.Sleep(2500 * time.Millisecond)
		peer.Move(2, "elsewhere:9092")
		c.RefreshMetadata()
		require.NoError(t, <-done)
		require.NoError(t, <-done)
		requests := peer.Requests(wire.KeyDescribeCluster)
		require.Len(t, requests, 10)
		require.NotEqual(t, requests[0].Conn, requests[9].Conn)
		require.Zero(t, c.Metrics().RequestErrors)
	})
}

func TestDialOfAnAddressThatTheBrokerHasLeftEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cluster atomic.Pointer[wiretest.Peer]
		peer, c := start(t, 2, nil, client.Seeds("broker-1:9092"),
			client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
				if addr == "broker-2:9092" { // this address never responds
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return cluster.Load().DialContext(ctx, network, addr)
			}))
		cluster.Store(peer)
		time.AfterFunc(time.Second, func() {
			peer.Move(2, "elsewhere:9092")
			c.RefreshMetadata()
		})
		began := time.Now()
		_, err := c.Request(t.Context(), client.Broker(2), message.NewApiVersionsRequest())
		require.NoError(t, err)
		require.Less(t, time.Since(began), 3*time.Second)
	})
}
