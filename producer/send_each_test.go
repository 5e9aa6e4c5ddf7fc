package producer_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestSendEachWaitsOnceForAMissingTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Config("auto.create.topics.enable", "false"))
		p := newStream(t, k, producer.Linger(time.Minute)).p
		records := []producer.Record{{Topic: "orders"}, {Topic: "nope"}, {Topic: "nope"}, {Topic: "orders"}}
		began := time.Now()
		results, err := p.SendEach(t.Context(), records)
		require.ErrorContains(t, err, "2 of 4 records failed, the first at index 1")
		require.Less(t, time.Since(began), 61*time.Second)
		for i, offset := range []int64{0, -1, -1, 1} {
			require.Equal(t, offset, results[i].Offset)
			require.Equal(t, records[i].Topic, results[i].Topic)
			if offset < 0 {
				require.ErrorIs(t, results[i].Err, producer.ErrNotWritten)
			} else {
				require.NoError(t, results[i].Err)
			}
		}
	})
}

func TestSendEachWaitsOnlyForItsOwnRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("stuck", 1))
		p := newStream(t, k).p
		stuck := k.Inject(fault.On(wire.KeyProduce).Topic("stuck").Error(errcode.NotEnoughReplicas))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		results, err := p.SendEach(ctx, []producer.Record{{Topic: "stuck"}, {Topic: "orders"}})
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, results[0].Err, producer.ErrOutcomeUnknown)
		require.NoError(t, results[1].Err)

		began := time.Now()
		_, err = p.SendEach(t.Context(), []producer.Record{{Topic: "orders"}})
		require.NoError(t, err)
		require.Less(t, time.Since(began), time.Second)

		stuck.Remove()
		require.NoError(t, p.Flush(t.Context()))
		require.ErrorIs(t, results[0].Err, producer.ErrOutcomeUnknown, "a late callback changes no result")

		results, err = p.SendEach(ctx, []producer.Record{{Topic: "orders"}})
		require.ErrorIs(t, err, producer.ErrNotWritten)
		require.Len(t, results, 1)
	})
}
