package producer

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// A request that failed unwritten can be called back while its failure waits in the inbox. The machine must hear of its end once.
func TestARequestThatFailedAndIsCalledBackEndsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		var holdNext atomic.Bool
		refuse, goOn := make(chan struct{}), make(chan struct{})
		cl, err := client.New(client.Seeds(k.Addrs()...), client.Logger(nil), client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			if holdNext.Swap(false) {
				<-refuse
				return nil, net.ErrClosed
			}
			return k.DialContext(ctx, network, addr)
		}))
		require.NoError(t, err)
		defer cl.Close()
		p, err := New(cl, Linger(0), Properties(map[string]string{"enable.idempotence": "false"}))
		require.NoError(t, err)
		require.NoError(t, p.Warm(t.Context(), "orders"))
		holdNext.Store(true)
		result, calledBack := make(chan error, 1), false
		require.NoError(t, p.Submit(t.Context(), Record{Topic: "orders"}, func(_ Ack, err error) { result <- err }))
		synctest.Wait()

		l := p.loop
		l.control(func() { <-goOn; calledBack = l.revoke(l.inFlight[0]) })
		synctest.Wait()
		close(refuse)
		synctest.Wait()
		l.mu.Lock()
		waiting := len(l.replies)
		l.mu.Unlock()
		close(goOn)
		require.NoError(t, <-result)
		require.True(t, calledBack)
		require.Equal(t, 1, waiting)
		stored, err := k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Len(t, stored, 1)
	})
}
