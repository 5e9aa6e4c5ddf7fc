package producer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
)

// upload is how long the broker takes for each request.
const upload = 400 * time.Millisecond

func TestObjectStorageSendsABacklogWithoutMeasuringFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, 0, producer.ObjectStorage())
		overlapping(s.k, upload)
		began := time.Now()
		require.Equal(t, 30_000, submitBacklog(t, s.p, 30_000))
		require.Less(t, time.Since(began), 3*upload, "the first batch of a partition goes alone, and then all others")
	})
}

func TestObjectStorageSpreadsSmallRequestsOverAResponseTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, upload, producer.ObjectStorage())
		for range 1000 {
			s.submit(1, 100, nil)
			time.Sleep(10 * time.Millisecond)
		}
		s.requireNoFailure()
		require.Less(t, s.delay(0.9), upload*5/4, "one of five requests leaves in each fifth of a response time")
	})
}

func TestObjectStorageKeepsToASmallerMemoryBudget(t *testing.T) {
	for _, budget := range []int64{256 << 10, 4 << 20} {
		synctest.Test(t, func(t *testing.T) {
			k := distant(t, 1, 12, upload)
			cl, err := client.New(client.Cluster(k), client.MemoryBudget(budget))
			require.NoError(t, err)
			defer cl.Close()
			p, err := producer.New(cl, producer.ObjectStorage())
			require.NoError(t, err)
			require.Equal(t, 12, submitBacklog(t, p, 12))
			k.Inject(fault.Produce().OnArrival(func(fault.Point) {
				assert.LessOrEqual(t, cl.Metrics().BudgetUsed, budget)
			}))

			began, records := time.Now(), int(4*budget/1000)
			require.Equal(t, records, submitBacklog(t, p, records))
			require.Less(t, time.Since(began), 12*upload, "a response time carries at least a third of %d bytes", budget)
		})
	}
}

// A record that fails only at the broker would abort its whole transaction, and so end a Pipe with a dead-letter topic.
func TestObjectStorageRefusesALargeRecordAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, 0, producer.ObjectStorage())
		err := s.p.Submit(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, 2<<20)}, nil)
		require.ErrorIs(t, err, producer.ErrRecordTooLarge)
		require.ErrorContains(t, err, "set MaxRequestSize")
	})
}
