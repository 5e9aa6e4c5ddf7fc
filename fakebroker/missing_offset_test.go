package fakebroker_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Each log has a start and an end. If a broker responds with -1 and no error, its clients retry after a backoff.
func TestClientsRetryAStartOrEndOfMinusOne(t *testing.T) {
	orders := client.TopicPartition{Topic: "orders"}
	noOffset := fault.ListOffsets().Times(3).Respond(func(fault.Point) message.Response {
		partitions := []message.ListOffsetsPartitionResponse{{Offset: -1, Timestamp: -1, LeaderEpoch: -1}}
		return &message.ListOffsetsResponse{Topics: []message.ListOffsetsTopicResponse{{Name: "orders", Partitions: partitions}}}
	})
	reader := func(t *testing.T, cl *client.Client, from consumer.Where) *consumer.Consumer {
		c, err := consumer.New(cl, consumer.Assign("orders", 0), consumer.From(from))
		require.NoError(t, err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	for name, check := range map[string]func(*testing.T, context.Context, *client.Client){
		"From": func(t *testing.T, ctx context.Context, cl *client.Client) {
			records, err := reader(t, cl, consumer.Earliest).Poll(ctx, 1)
			require.NoError(t, err)
			require.Len(t, records, 1)
		},
		"EndOffsets": func(t *testing.T, ctx context.Context, cl *client.Client) {
			ends, err := reader(t, cl, consumer.Latest).EndOffsets(ctx, orders)
			require.NoError(t, err)
			require.EqualValues(t, 1, ends[orders])
		},
		"admin": func(t *testing.T, ctx context.Context, cl *client.Client) {
			rows, err := admin.New(cl).ListOffsets(ctx, admin.Earliest, orders)
			require.NoError(t, err)
			require.Zero(t, rows[0].Offset)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
				cl, err := client.New(client.Cluster(k))
				require.NoError(t, err)
				t.Cleanup(func() { cl.Close() })
				require.NoError(t, order(ctx, cl, "orders", "book"))

				k.Inject(noOffset)
				began := time.Now()
				check(t, ctx, cl)
				require.Greater(t, time.Since(began), 50*time.Millisecond)
			})
		})
	}
}
