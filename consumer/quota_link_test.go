package consumer_test

import (
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// The broker responds with nothing to a fetch that exceeds the rest of the quota, so grown fetches would starve.
func TestConsumersThatShareAQuotaAllGetRecords(t *testing.T) {
	const rate, members, backlog = 500 * kB, 3, 15 * mB
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		n := fl.fill(1, backlog, batchesOf(16*kB))
		fl.link(2*time.Millisecond, 0)
		var readers sync.WaitGroup
		for range members {
			cl, err := client.New(client.Cluster(fl.k), client.Logger(slog.New(slog.DiscardHandler)))
			require.NoError(t, err)
			defer cl.Close()
			c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
			require.NoError(t, err)
			readers.Go(func() {
				last, longest := time.Now(), time.Duration(0)
				took := readBy(t, "Records", c, n, func(int, consumer.Record) {
					longest = max(longest, time.Since(last))
					last = time.Now()
				})
				assert.Less(t, longest, 40*time.Second, "the longest wait for a record")
				assert.Less(t, took.Seconds(), 1.5*members*backlog/rate)
			})
		}
		readers.Wait()
	}, fakebroker.Quota(fakebroker.QuotaSpec{ConsumerByteRate: rate}))
}
