package recipes

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestFranzGoSurvivesAKilledLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // of virtual time
		defer cancel()
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		cl, err := kgo.NewClient(kgo.SeedBrokers(k.Addrs()...), kgo.Dialer(k.DialContext),
			kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
			kgo.DisableAutoCommit()) // its goroutine waits for a mutex during a rebalance, which stops virtual time
		require.NoError(t, err)
		defer cl.Close()

		var sent, read []string
		leader := k.Leader("orders", 0)
		for i := range 10 {
			if i == 5 {
				require.NoError(t, k.Kill(ctx, leader))
			}
			sent = append(sent, strconv.Itoa(i))
			require.NoError(t, cl.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(sent[i])}).FirstErr())
		}
		require.NotEqual(t, leader, k.Leader("orders", 0))

		for len(read) < len(sent) {
			fetches := cl.PollFetches(ctx)
			require.NoError(t, ctx.Err())
			fetches.EachRecord(func(r *kgo.Record) { read = append(read, string(r.Value)) })
		}
		require.Equal(t, sent, read)
		require.NoError(t, cl.CommitUncommittedOffsets(ctx))
	})
}
