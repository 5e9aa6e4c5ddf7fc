package producer_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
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

// The first flush takes the sealed batches from their partition. The second must still find them.
func TestTwoFlushesAtOnceBothWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, p := start(t, []fakebroker.Option{fakebroker.Topic("orders", 1)}, producer.BatchSize(1))
		require.NoError(t, p.Warm(t.Context(), "orders"))
		k.Inject(fault.Produce().Delay(time.Second))
		release := producer.HoldLoop(p)
		var acked atomic.Bool
		require.NoError(t, p.Submit(t.Context(), text("orders", "full"), func(producer.Ack, error) { acked.Store(true) }))
		var flushes sync.WaitGroup
		for range 2 {
			flushes.Go(func() {
				assert.NoError(t, p.Flush(t.Context()))
				assert.True(t, acked.Load(), "Flush has returned before the callback")
			})
		}
		synctest.Wait()
		release()
		flushes.Wait()
	})
}

// Both calls leave one batch at once. It must be freed once, or two later records would share it.
func TestTwoSendsWithdrawAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, p := start(t, []fakebroker.Option{fakebroker.Topic("orders", 2)}, producer.BatchSize(300))
		require.NoError(t, p.Warm(t.Context(), "orders"))
		k.Inject(fault.InitProducerID().Delay(time.Second)) // so the batch waits
		ctx, cancel := context.WithCancel(t.Context())
		var sends sync.WaitGroup
		for range 2 {
			sends.Go(func() {
				_, err := p.Send(ctx, text("orders", strings.Repeat("x", 100)).To(0))
				assert.ErrorIs(t, err, producer.ErrNotWritten)
			})
		}
		synctest.Wait()
		release := producer.HoldLoop(p)
		cancel()
		synctest.Wait()
		release()
		sends.Wait()

		var acked atomic.Int32
		for partition := range int32(2) {
			require.NoError(t, p.Submit(t.Context(), text("orders", "later").To(partition), func(a producer.Ack, err error) {
				assert.NoError(t, err)
				assert.Equal(t, partition, a.Partition)
				acked.Add(1)
			}))
		}
		require.NoError(t, p.Flush(t.Context()))
		require.EqualValues(t, 2, acked.Load())
	})
}
