package fakebroker_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func TestRecordsOfATopicAreAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 6))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		go func() {
			for i := range 20 {
				time.Sleep(time.Second)
				_ = p.Submit(context.Background(), producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: []byte("book")}, nil)
			}
		}()
		records, err := k.TopicRecords(t.Context(), "orders", 10)
		require.NoError(t, err)
		require.Len(t, records, 10)
		require.Equal(t, "book", string(records[9].Value))
		_, err = k.TopicRecords(timedOut(t), "orders", 100)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "topic orders has ")
		require.ErrorContains(t, err, " of 100 records")
		_, err = k.TopicRecords(timedOut(t), "missing", 0)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		records, err = k.TopicRecords(t.Context(), "orders", 20)
		require.NoError(t, err)
		require.Len(t, records, 20)
	})
}

// A log is read in pieces, which end inside a batch.
func TestAllRecordsOfALongPartitionAreReturned(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	c := connect(t, k)
	for range 25 {
		require.Zero(t, produce(c, "orders", 0, batch(t, string(make([]byte, 100_000)))).ErrorCode)
	}
	records, err := k.Records("orders", 0, 0)
	require.NoError(t, err)
	require.Len(t, records, 25)
}

func TestTopicRecordsAreThoseThatAConsumerGets(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Brokers(brokers), fakebroker.Topic("orders", 1))
			s, err := txn.New(t.Context(), quietClient(t, k), "shop")
			require.NoError(t, err)
			defer s.Close()
			write := func(value string) *txn.Tx {
				tx, err := s.Begin(t.Context())
				require.NoError(t, err)
				_, err = tx.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte(value)})
				require.NoError(t, err)
				return tx
			}

			tx := write("aborted")
			_, err = k.TopicRecords(timedOut(t), "orders", 1)
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.ErrorContains(t, err, "topic orders has 0 of 1 records, and orders-0 has an open transaction at offset 0")
			require.NoError(t, tx.Abort(t.Context()))
			_, err = k.TopicRecords(timedOut(t), "orders", 1)
			require.ErrorContains(t, err, "topic orders has 0 of 1 records, and 1 record of aborted transactions")

			tx = write("committed")
			committed := make(chan error)
			commitAt := time.Now().Add(time.Second)
			time.AfterFunc(time.Second, func() { committed <- tx.Commit(t.Context()) })
			records, err := k.TopicRecords(t.Context(), "orders", 1)
			require.NoError(t, <-committed)
			require.NoError(t, err)
			require.WithinRange(t, time.Now(), commitAt, commitAt.Add(time.Second))
			require.Len(t, records, 1)
			require.Equal(t, "committed", string(records[0].Value))

			all, err := k.Records("orders", 0, 0)
			require.NoError(t, err)
			require.Len(t, all, 2, "Records has the aborted one too")
		})
	}
}

// The transactions of two producers are interleaved, and a read of the log ends within them.
func TestTopicRecordsSkipOnlyTheAbortedTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		both := []*transactional{begin(connect(t, k), "a", time.Minute), begin(connect(t, k), "b", time.Minute)}
		padding := string(make([]byte, 300_000))
		var want []string
		for round := range 4 {
			for i := range 6 {
				p, value := both[i%2], fmt.Sprint(round, i)
				require.Zero(t, p.add("orders", 0))
				require.Zero(t, p.write("orders", 0, value+padding))
				if i%2 == round%2 {
					want = append(want, value)
				}
			}
			for i, p := range both {
				require.Zero(t, p.end(3, i == round%2))
			}
			synctest.Wait() // for the markers
		}
		records, err := k.TopicRecords(t.Context(), "orders", 1)
		require.NoError(t, err)
		var got []string
		for _, r := range records {
			got = append(got, string(r.Value[:len(r.Value)-len(padding)]))
		}
		require.Equal(t, want, got)
	})
}
