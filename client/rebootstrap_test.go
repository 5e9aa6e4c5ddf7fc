package client_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The brokers' names move to a new gateway. The old one keeps its connections, and gets new ones until DNS follows.
func TestRebootstrapRequiredReplacesAllConnections(t *testing.T) {
	for _, dnsDelay := range []time.Duration{0, 10 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			var lastOld atomic.Int64 // the connections up to this number lead to the old gateway
			peer, c := start(t, 2, func(r *wiretest.Request) message.Response {
				if r.Key == wire.KeyMetadata && int64(r.Conn) <= lastOld.Load() {
					resp := message.NewMetadataResponse()
					resp.ErrorCode = int16(errcode.RebootstrapRequired)
					return resp
				}
				return serveCluster(r)
			})
			fetchConnection := func() int64 {
				_, err := c.Request(t.Context(), client.Broker(2).Via(seam.Fetch), clusterRequest())
				require.NoError(t, err)
				all := peer.Requests(wire.KeyDescribeCluster)
				return int64(all[len(all)-1].Conn)
			}
			refresh := func(wait time.Duration) {
				c.RefreshMetadata()
				time.Sleep(wait)
				synctest.Wait()
			}
			first := fetchConnection()
			if dnsDelay > 0 {
				lastOld.Store(1 << 30)
				refresh(dnsDelay)
				require.Equal(t, first, fetchConnection(), "a connection stays while there is no better one")
				require.Less(t, peer.Dialled(), 100, "the attempts back off")
			}

			lastOld.Store(int64(peer.Dialled()))
			refresh(5 * time.Second)
			replaced := fetchConnection()
			require.Greater(t, replaced, lastOld.Load())
			require.Empty(t, c.Health(t.Context()).LastError)

			refresh(5 * time.Second)
			require.Equal(t, replaced, fetchConnection(), "later responses close nothing")
		})
	}
}
