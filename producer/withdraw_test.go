package producer

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// The ctx of a Send ends just before its acknowledgement, so the order to take its record back is carried out after Send has returned.
// That must not hit the record of the next Send.
func TestALateWithdrawalLeavesTheNextSendAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := New(cl, Linger(0))
		require.NoError(t, err)
		callbacks, loop := make(chan struct{}), make(chan struct{})
		require.NoError(t, p.Submit(t.Context(), Record{Topic: "orders"}, func(Ack, error) { <-callbacks }))
		require.NoError(t, k.AwaitRecords(t.Context(), "orders", 0, 1))
		synctest.Wait()

		ctx, cancel := context.WithCancel(t.Context())
		var first, second Ack
		sent := make(chan error, 2)
		go func() {
			var err error
			first, err = p.Send(ctx, Record{Topic: "orders"})
			sent <- err
			second, err = p.Send(t.Context(), Record{Topic: "orders"})
			sent <- err
		}()
		require.NoError(t, k.AwaitRecords(t.Context(), "orders", 0, 2))
		synctest.Wait() // its result is in line behind the callback
		p.loop.control(func() { <-loop })
		synctest.Wait()
		cancel()
		synctest.Wait()
		close(callbacks)
		synctest.Wait()
		close(loop)
		require.NoError(t, <-sent)
		require.NoError(t, <-sent)
		require.NoError(t, p.Close())
		stored, err := k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Len(t, stored, 3)
		require.Equal(t, []int64{1, 2}, []int64{first.Offset, second.Offset})
	})
}
