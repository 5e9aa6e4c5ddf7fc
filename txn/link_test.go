package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// submitAll runs one transaction of n records of 100 bytes. key may return nil.
func submitAll(t *testing.T, k *fakebroker.Cluster, n int, key func(i int) []byte) (client.Metrics, error) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	s, err := txn.New(t.Context(), cl, "writer")
	require.NoError(t, err)
	err = s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
		for i := range n {
			r := producer.Record{Topic: "out", Key: key(i), Value: make([]byte, 100)}
			if err := tx.Submit(ctx, r, nil); err != nil {
				return err
			}
		}
		return nil
	})
	return cl.Metrics(), err
}

// One batch of the default size would take longer than request.timeout.ms.
func TestATransactionCrossesAThinLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("out", 1))
		k.Net().Delay(10*time.Millisecond, fakebroker.Clients)
		k.Net().Bandwidth(8000, fakebroker.Clients)
		metrics, err := submitAll(t, k, 3000, func(int) []byte { return nil })
		require.NoError(t, err)
		require.EqualValues(t, 3000, metrics.SentRecords)
		require.Zero(t, metrics.SendRetries)
	})
}

func TestAnInvalidRecordAbortsItsTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		configs := map[string]string{"cleanup.policy": "compact"}
		k := fakebroker.Start(t, fakebroker.TopicWith(fakebroker.TopicSpec{Name: "out", Partitions: 1, Configs: configs}))
		_, err := submitAll(t, k, 3000, func(i int) []byte {
			if i == 2000 {
				return nil
			}
			return []byte("key")
		})
		require.ErrorIs(t, err, errcode.InvalidRecord)
		require.Equal(t, txn.Abortable, txn.Class(err))
	})
}

func TestSubmitDoesNotWaitForASlowBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("out", 1))
		k.Inject(fault.Produce().Delay(20 * time.Second).Times(1))
		s := open(t, connect(t, k, client.RequestTimeout(30*time.Second)), "writer")
		require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
			began := time.Now()
			for range 8000 {
				require.NoError(t, tx.Submit(ctx, producer.Record{Topic: "out", Value: make([]byte, 1000)}, nil))
			}
			require.Less(t, time.Since(began), time.Second)
			return nil
		}))
	})
}

func TestRefusedRecordsOfATransactionAreRetriedInSmallRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("out", 1))
		time.AfterFunc(20*time.Second, k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas)).Remove)
		metrics, err := submitAll(t, k, 600, func(int) []byte { return nil })
		require.NoError(t, err)
		require.EqualValues(t, 600, metrics.SentRecords)
		require.Less(t, metrics.SendRetries, int64(5000), "20 retries of all records have 12,000")
	})
}

func TestASessionOnObjectStorageNeedsFewResponseTimes(t *testing.T) {
	const takes = 400 * time.Millisecond
	inBubbles(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level, fakebroker.Topic("out", 12))
		s := open(t, cl, "writer", txn.Producer(producer.ObjectStorage()))
		value := make([]byte, 1000)
		require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
			write := func(n int32) error {
				for i := range n {
					require.NoError(t, tx.Submit(ctx, producer.Record{Topic: "out", Value: value}.To(i%12), nil))
				}
				return tx.Flush(ctx)
			}
			require.NoError(t, write(12)) // adds the partitions
			k.Net().Delay(takes/2, fakebroker.Clients)
			began := time.Now()
			err := write(20_000)
			require.Less(t, time.Since(began), 3*takes)
			return err
		}))
		require.EqualValues(t, 20_012, cl.Metrics().SentRecords)
	})
}
