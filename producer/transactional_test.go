package producer

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer/internal/hooks"
)

// A flush finishes on another goroutine, so the next transaction may begin while the loop still handles the previous
// one. The new records must not fail with the previous transaction's error.
func TestRecordsOfTheNextTransactionAreNotDroppedWithTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, err := client.New(client.Cluster(fakebroker.Start(t, fakebroker.Topic("orders", 1))))
		require.NoError(t, err)
		defer cl.Close()
		p, err := start(cl, DefaultConfig(), new("billing"), hooks.Hooks{Enlist: func([]client.TopicPartition) {}, Doomed: func(hooks.Doom) {}})
		require.NoError(t, err)
		tr, first, second := &transactional{p}, errors.New("the first is aborted"), errors.New("the second is aborted")
		defer tr.Close(t.Context())
		require.NoError(t, tr.Warm(t.Context(), "orders"))
		tr.Begin(1, 7, 0, false)
		tr.Drop(first)

		goOn, result := make(chan struct{}), make(chan error, 1)
		p.loop.control(func() { // a turn that stalls, and then looks for records
			<-goOn
			for pt := range p.partitions {
				p.loop.gather(pt, false, &p.loop.events)
			}
		})
		synctest.Wait()
		tr.Begin(2, 7, 0, false)
		require.NoError(t, tr.Submit(t.Context(), 2, Record{Topic: "orders"}, func(_ Ack, err error) { result <- err }))
		close(goOn)
		synctest.Wait()
		tr.Drop(second)
		require.ErrorIs(t, <-result, second)
	})
}
