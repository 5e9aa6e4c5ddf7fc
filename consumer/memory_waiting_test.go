package consumer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestAFailedRecordDoesNotKeepTheJobsOfItsBatch(t *testing.T) {
	const batch, batches = 2000, 30
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(batch*batches, ownKeys)
		fl.createOffsetsTopic()
		before, c := liveHeap(), fl.member()
		var handled atomic.Int64
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			ended <- c.RunBatches(ctx, func(_ context.Context, records []consumer.Record) error {
				failed := consumer.BatchErrors{}
				for i, r := range records {
					if r.Offset%batch == 7 {
						failed[i] = consumer.RetryAfter(errWrite, time.Hour)
					}
				}
				handled.Add(int64(len(records)))
				return failed
			}, consumer.BatchRecords(batch), consumer.Concurrency(2))
		}()

		time.Sleep(20 * time.Second)
		grown := liveHeap() - before
		stop()
		require.ErrorIs(t, <-ended, context.Canceled)
		require.EqualValues(t, batch*batches, handled.Load())
		require.Less(t, grown, int64(8<<20), "the jobs of all batches have over 20 MB")
	})
}

func TestAFailedJobOfAShareGroupDoesNotKeepItsBatch(t *testing.T) {
	const batch, batches = 50, 30
	share(t, 0, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		p, err := producer.New(cl, producer.Compression(producer.LZ4), producer.BatchSize(mB), producer.Linger(time.Minute))
		require.NoError(t, err)
		for range batches {
			for range batch {
				submit(t, p, producer.Record{Topic: "orders", Value: make([]byte, 18*kB)})
			}
			require.NoError(t, p.Flush(t.Context()))
		}
		require.NoError(t, p.Close())

		before := liveHeap()
		for _, delivered := range []int{batch * batches, batches} { // the second member gets the failed jobs again
			var handled atomic.Int64
			c := sharer(t, cl)
			stop := running(t, c, func(_ context.Context, r consumer.Record) error {
				if handled.Add(1); r.Offset%batch == 7 {
					return consumer.RetryAfter(errWrite, time.Hour)
				}
				return nil
			}, toDeadJobs)
			time.Sleep(20 * time.Second)
			grown := liveHeap() - before
			require.ErrorIs(t, stop(), context.Canceled)
			require.NoError(t, c.Close())
			require.EqualValues(t, delivered, handled.Load())
			require.Less(t, grown, int64(5<<20), "the batches have 27 MB")
		}
	})
}
