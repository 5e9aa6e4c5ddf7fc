package consumer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// The client still takes a stopped broker for the leader. A lookup must go on at the new one.
func TestEndOffsetsFollowALeaderThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Assign("orders", 0))
		require.NoError(t, err)
		var all []consumer.TopicPartition
		for p := range int32(6) {
			all = append(all, consumer.TopicPartition{Topic: "orders", Partition: p})
		}
		_, err = c.EndOffsets(t.Context(), all...)
		require.NoError(t, err)
		require.NoError(t, k.Kill(t.Context(), k.Leader("orders", 1)))
		start := time.Now()
		ends, err := c.EndOffsets(t.Context(), all...)
		require.NoError(t, err)
		require.Len(t, ends, 6)
		require.Less(t, time.Since(start), 20*time.Second)
	})
}
