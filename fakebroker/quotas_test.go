package fakebroker_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// limited starts a cluster with one quota for each client, in virtual time, and connects.
func limited(t *testing.T, key string, value float64, test func(t *testing.T, k *fakebroker.Cluster, c *rawClient)) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Config("transaction.state.log.num.partitions", "1"))
		c := connect(t, k)
		set := &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasRequestEntryData{{
			Entity: []message.AlterClientQuotasRequestEntityData{{EntityType: "client-id"}}, Ops: []message.OpData{{Key: key, Value: value}}}}}
		require.Zero(t, call[*message.AlterClientQuotasResponse](c, 1, set).Entries[0].ErrorCode)
		test(t, k, c)
		require.NoError(t, k.Close())
	})
}

// took returns how much time a call takes.
func took(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

// The response comes at once, and the connection's next request waits for its throttle time.
func TestAProducerOverItsQuotaIsSilentForTheTimeThatItIsTold(t *testing.T) {
	limited(t, "producer_byte_rate", 10_000, func(t *testing.T, k *fakebroker.Cluster, c *rawClient) {
		write := func(acks int16) (ms int32) {
			req := produceRequest("orders", 0, acks, batch(t, strings.Repeat("x", 20_000)))
			if acks == 0 {
				c.send(12, req)
				return 0
			}
			return call[*message.ProduceResponse](c, 12, req).ThrottleTimeMs
		}
		for range 4 {
			require.Zero(t, took(func() { require.Zero(t, write(1)) }))
		}
		var ms int32
		require.Zero(t, took(func() { ms = write(1) }), "five times 20 kB and their headers are a bit more than ten seconds may have")
		require.InDelta(t, 50, ms, 50)
		require.NotZero(t, ms)
		throttle := time.Duration(ms) * time.Millisecond
		require.Equal(t, throttle, took(func() { ms = write(1) }))
		require.InDelta(t, 2000, ms, 100)
		require.Zero(t, took(func() { call[*message.MetadataResponse](connect(t, k), 12, message.NewMetadataRequest()) }), "another connection")
		require.Equal(t, time.Duration(ms)*time.Millisecond, took(func() { call[*message.MetadataResponse](c, 12, message.NewMetadataRequest()) }))
		write(0)
		require.Greater(t, took(func() { call[*message.MetadataResponse](c, 12, message.NewMetadataRequest()) }), time.Second, "without an answer the silence is the same")
	})
}

func TestAConsumerOverItsQuotaGetsNothingAndComesAgain(t *testing.T) {
	limited(t, "consumer_byte_rate", 10_000, func(t *testing.T, _ *fakebroker.Cluster, c *rawClient) {
		for range 4 {
			require.Zero(t, produce(c, "orders", 0, batch(t, strings.Repeat("x", 40_000))).ErrorCode)
		}
		read := func(offset int64) (bytes int, ms int32) {
			req := fetchRequest("orders", 0, offset)
			req.MaxBytes, req.Topics[0].Partitions[0].PartitionMaxBytes = 70_000, 70_000
			resp := call[*message.FetchResponse](c, 12, req)
			for _, r := range resp.Responses {
				bytes += len(r.Partitions[0].Records)
			}
			return bytes, resp.ThrottleTimeMs
		}
		bytes, ms := read(0)
		require.Equal(t, 70_000, bytes)
		require.Zero(t, ms)
		bytes, ms = read(1)
		require.Zero(t, bytes)
		require.EqualValues(t, 4000, ms, "140 kB are four seconds more than ten seconds may have")
		for ms > 0 {
			bytes, ms = read(1)
		}
		require.Greater(t, bytes, 40_000, "it gets it in the end")
	})
}

func TestChangesOverTheQuotaAreRefusedOrPunished(t *testing.T) {
	limited(t, "controller_mutation_rate", 1, func(t *testing.T, k *fakebroker.Cluster, c *rawClient) {
		create := func(version int16, name string) *message.CreateTopicsResponse {
			return call[*message.CreateTopicsResponse](c, version, &message.CreateTopicsRequest{Topics: []message.CreatableTopic{{Name: name, NumPartitions: 10, ReplicationFactor: 1}}})
		}
		require.Zero(t, create(7, "a").Topics[0].ErrorCode)
		require.Zero(t, create(7, "b").Topics[0].ErrorCode, "more than there is, which is allowed once")
		refused := create(7, "c")
		require.EqualValues(t, errcode.ThrottlingQuotaExceeded, refused.Topics[0].ErrorCode)
		require.EqualValues(t, 9000, refused.ThrottleTimeMs)
		old := create(5, "d")
		require.Zero(t, old.Topics[0].ErrorCode, "old clients cannot be refused")
		require.EqualValues(t, 10_000, old.ThrottleTimeMs)
		more := &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "a", Count: 12}}}
		require.Zero(t, call[*message.CreatePartitionsResponse](c, 3, more).Results[0].ErrorCode)
		gone := &message.DeleteTopicsRequest{Topics: []message.DeleteTopicState{{Name: new("b")}}}
		require.EqualValues(t, errcode.ThrottlingQuotaExceeded, call[*message.DeleteTopicsResponse](c, 6, gone).Responses[0].ErrorCode)
		require.Zero(t, call[*message.DeleteTopicsResponse](c, 6, gone).Responses[0].ErrorCode)
	})
}
