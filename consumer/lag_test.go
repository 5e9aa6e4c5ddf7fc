package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// lagOf is what the client says of the lag of "orders".
func lagOf(c *consumer.Consumer) map[int32]int64 {
	out := map[int32]int64{}
	for _, p := range c.Client().Metrics().Lag {
		out[p.Partition] = p.Lag
	}
	return out
}

func TestLagIsRightWhateverKeepsAPartitionFromBeingRead(t *testing.T) {
	hang := func(ctx context.Context, r consumer.Record) error { <-ctx.Done(); return ctx.Err() }
	for name, read := range map[string]struct {
		begin func(t *testing.T, c *consumer.Consumer)
		lag   int64 // of partition 0, which has 501 records before it stops and 2000 more
	}{
		"a handler hangs": {func(t *testing.T, c *consumer.Consumer) { running(t, c, hang) }, 2501},
		"a loop hangs": {func(t *testing.T, c *consumer.Consumer) {
			_, err := c.Poll(within(t, time.Minute), 1)
			require.NoError(t, err)
		}, 2500},
		"it is paused": {func(t *testing.T, c *consumer.Consumer) {
			_, err := c.Poll(within(t, time.Minute), 1)
			require.NoError(t, err)
			require.NoError(t, c.Pause(tp("orders", 0)))
		}, 2500},
		"it is paused from its beginning": {func(t *testing.T, c *consumer.Consumer) {
			idle(t, c)
			time.Sleep(time.Second)
		}, 2501},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 501)
				opts := []consumer.Option{func(c *consumer.Config) { c.MaxPartitionBytes = 1000 }}
				var c *consumer.Consumer
				if name == "it is paused from its beginning" {
					opts = append(opts, consumer.OnAssigned(func(context.Context, []consumer.TopicPartition) {
						require.NoError(t, c.Pause(tp("orders", 0)))
					}))
				}
				c = fl.member(opts...)
				read.begin(t, c)
				time.Sleep(time.Second)
				fl.writeTo("orders", 0, 2000)
				time.Sleep(20 * time.Second)
				require.Equal(t, map[int32]int64{0: read.lag, 1: 0}, lagOf(c), "partition 1 is quiet")
				require.Equal(t, read.lag, c.Client().Health(t.Context()).TotalLag)
				require.NoError(t, c.Shutdown(t.Context()))
				require.Empty(t, lagOf(c))
			})
		})
	}
}

func TestLagOfAHaltedPartitionGrows(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 10)
		cl, err := client.New(client.Cluster(fl.k))
		require.NoError(t, err)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.AssignAt("orders", 0, consumer.AtOffset(100)), consumer.From(consumer.Fail))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Poll(within(t, time.Minute), 1)
		require.ErrorIs(t, err, consumer.ErrOutOfRange)
		fl.writeTo("orders", 0, 150)
		time.Sleep(20 * time.Second)
		require.Equal(t, map[int32]int64{0: 60}, lagOf(c))
	})
}

func TestEndOfAQuietPartitionIsKnownAfterRemoveAndAdd(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 5)
		c, err := consumer.New(fl.cl, consumer.Assign("orders", 0, 1), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		take(t, c, 5)
		nothing(t, c, 1200*time.Millisecond)
		require.NoError(t, c.Remove(tp("orders", 0)))
		require.NoError(t, c.Add(consumer.Assignment{TopicPartition: tp("orders", 0), Start: consumer.AtOffset(5)}))
		nothing(t, c, 2*time.Second)
		require.EqualValues(t, 5, c.Partitions()[0].End)
		require.Zero(t, c.Partitions()[0].Lag())
	})
}
