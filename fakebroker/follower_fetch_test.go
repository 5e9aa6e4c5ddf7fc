package fakebroker_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A follower learns an epoch from its first record. Until then Apache Kafka's refuses a consumer that names this epoch.
func TestAFollowerRefusesAnEpochThatItHasNoRecordOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(2), fakebroker.Topic("orders", 1))
		synctest.Wait()
		id := k.Leader("orders", 0)
		leader, follower := connectTo(t, k, k.Addrs()[id-1]), connectTo(t, k, k.Addrs()[id%2])
		fetch := func(c *rawClient, offset int64, lastEpoch int32) errcode.Code {
			req := fetchRequest("orders", 0, offset)
			req.Topics[0].Partitions[0].LastFetchedEpoch = lastEpoch
			return errcode.Code(call[*message.FetchResponse](c, 12, req).Responses[0].Partitions[0].ErrorCode)
		}
		require.Equal(t, errcode.None, fetch(leader, 0, 0))
		require.Equal(t, errcode.None, fetch(follower, 0, -1))
		require.Equal(t, errcode.OffsetOutOfRange, fetch(follower, 0, 0))

		require.Zero(t, produce(leader, "orders", 0, batch(t, "a")).ErrorCode)
		synctest.Wait()
		require.Equal(t, errcode.None, fetch(follower, 1, 0))
	})
}
