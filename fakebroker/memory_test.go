package fakebroker_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func TestAtItsMemoryLimitAClusterReadsAndDeletes(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			const limit = 12 << 20
			k := fakebroker.Start(t, fakebroker.Brokers(brokers), fakebroker.MemoryLimit(limit), fakebroker.Topic("big", 1), fakebroker.Topic("small", 1))
			at := func(topic string) *rawClient { return connectTo(t, k, k.Addrs()[k.Leader(topic, 0)-1]) }
			big, small, value := at("big"), at("small"), strings.Repeat("x", 200_000)
			taken := 0
			got := produce(big, "big", 0, batch(t, value))
			for ; got.ErrorCode == 0 && taken < 100; got = produce(big, "big", 0, batch(t, value)) {
				taken++
			}
			require.EqualValues(t, errcode.KafkaStorageError, got.ErrorCode)
			require.Regexp(t, "limit of 12.6 MB: delete topics, keep the data on disk with --data", *got.ErrorMessage)
			require.InDelta(t, limit/len(value)/brokers, taken, 1.5, "the brokers share the limit")
			require.NotZero(t, produce(small, "small", 0, batch(t, value)).ErrorCode)
			read := call[*message.FetchResponse](big, 12, fetchRequest("big", 0, 0)).Responses[0].Partitions[0]
			require.EqualValues(t, taken, read.HighWatermark)
			require.NotEmpty(t, read.Records)

			full := heap()
			deleted := call[*message.DeleteTopicsResponse](big, 5, &message.DeleteTopicsRequest{TopicNames: []string{"big"}, TimeoutMs: 5000})
			require.Zero(t, deleted.Responses[0].ErrorCode)
			synctest.Wait()
			require.Greater(t, full-heap(), int64(limit*2/3), "the memory is free at once")
			require.Zero(t, produce(small, "small", 0, batch(t, value)).ErrorCode)
		})
	}
}

func TestAMemoryLimitIsChecked(t *testing.T) {
	_, err := fakebroker.New(fakebroker.MemoryLimit(-1))
	require.ErrorContains(t, err, "the memory limit is -1")
	_, err = fakebroker.New(fakebroker.MemoryLimit(1<<30), fakebroker.Dir(t.TempDir()))
	require.ErrorContains(t, err, "a memory limit is for data in memory")
}

func TestAProducerThatGivesUpSaysThatMemoryIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.MemoryLimit(1), fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		defer p.Close()
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders"})
		require.ErrorIs(t, err, producer.ErrDeliveryTimeout)
		require.ErrorContains(t, err, "keep the data on disk with --data")
	})
}
