package producer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
)

// Close does not wait for a record that comes after its flush, so such a record would never get a result.
func TestAPartitionThatAppearsDuringCloseRefusesRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, p := start(t, []fakebroker.Option{fakebroker.Topic("orders", 1)})
		k.Inject(fault.Produce().Delay(10 * time.Second))
		require.NoError(t, p.Submit(t.Context(), text("orders", "first"), nil))
		closed := make(chan error, 1)
		go func() { closed <- p.Close() }()
		synctest.Wait()

		_, err := admin.New(p.Client()).CreatePartitions(t.Context(), admin.MorePartitions{Topic: "orders", Total: 2})
		require.NoError(t, err)
		p.Client().RefreshMetadata()
		time.Sleep(time.Second)
		n, err := p.Partitions(t.Context(), "orders")
		require.NoError(t, err)
		require.EqualValues(t, 2, n)

		require.ErrorIs(t, p.Submit(t.Context(), text("orders", "late").To(1), nil), producer.ErrClosed)
		require.NoError(t, <-closed)
	})
}
