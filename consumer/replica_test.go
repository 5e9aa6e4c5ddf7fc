package consumer_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// inRacks has "orders" led by broker 1, and a consumer in the rack of broker 3.
func inRacks(t *testing.T, f func(t *testing.T, fl *fleet, c *consumer.Consumer, unreachable *atomic.Bool)) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		require.NoError(t, fl.k.MoveLeader(t.Context(), "orders", 0, 1))
		var unreachable atomic.Bool
		cl, err := client.New(client.Seeds(fl.k.Addrs()[0]), client.Rack("c"), client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			if unreachable.Load() && addr == fl.k.Addrs()[2] {
				return nil, errors.New("no route to host")
			}
			return fl.k.DialContext(ctx, network, addr)
		}))
		require.NoError(t, err)
		defer cl.Close()
		c, err := consumer.New(cl, afterDelay, consumer.From(consumer.Earliest))
		require.NoError(t, err)
		f(t, fl, c, &unreachable)
	}, fakebroker.Brokers(3), fakebroker.Racks("a", "b", "c"), fakebroker.Config("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"))
}

var firstOfOrders = consumer.Assignment{TopicPartition: tp("orders", 0)}

func TestAFollowerThatRefusesCausesNoHotLoop(t *testing.T) {
	inRacks(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, _ *atomic.Bool) {
		fl.k.Net().Delay(time.Millisecond)
		fl.k.Inject(fault.Fetch().Broker(3).Topic("orders").Error(errcode.OffsetOutOfRange))
		fl.writeTo("orders", 0, 3)
		require.NoError(t, c.Add(firstOfOrders))
		time.Sleep(10 * time.Second)
		require.Less(t, c.Client().Metrics().FetchLatency.Count, int64(40))
		take(t, c, 3)
	})
}

func TestAWarningNamesThePartitionsThatWaitForAFollower(t *testing.T) {
	inRacks(t, func(t *testing.T, fl *fleet, _ *consumer.Consumer, _ *atomic.Bool) {
		n := fl.fill(1, 400*kB, batchesOf(400*kB))
		fl.link(20*time.Millisecond, 8*kB)
		r := fl.remote(client.Rack("c"))
		readBy(t, "Records", r.reader(), n, nil)
		warnings := r.warnings.Lines(slowLink)
		require.NotEmpty(t, warnings)
		require.Contains(t, warnings[0], "partitions=orders-0")
		require.Contains(t, warnings[0], "broker 3")
	})
}

func TestAnEmptyPartitionIsReadFromTheFollower(t *testing.T) {
	inRacks(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, _ *atomic.Bool) {
		fl.k.Net().Delay(time.Millisecond)
		var atLeader atomic.Int32
		fl.k.Inject(fault.Fetch().Broker(1).Client(c.Client().Config().ClientID).OnArrival(func(fault.Point) { atLeader.Add(1) }))
		require.NoError(t, c.Add(firstOfOrders))
		nothing(t, c, 10*time.Second)
		require.EqualValues(t, 1, atLeader.Load())
	})
}

func TestTheLeaderServesWhileTheFollowerCannotBeReached(t *testing.T) {
	inRacks(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, unreachable *atomic.Bool) {
		unreachable.Store(true)
		fl.writeTo("orders", 0, 3)
		require.NoError(t, c.Add(firstOfOrders))
		take(t, c, 3)
		unreachable.Store(false)
		nothing(t, c, time.Minute)
		require.Positive(t, fl.k.Requests(wire.KeyFetch, 3), "the consumer is back at the follower")
	})
}

func TestConsumerLeavesAFollowerThatFallsBehind(t *testing.T) {
	inRacks(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, _ *atomic.Bool) {
		require.NoError(t, c.Add(firstOfOrders))
		nothing(t, c, 5*time.Second)
		fl.k.Net().Drop(1, 3)
		fl.writeTo("orders", 0, 100) // returns when broker 3 is out of the ISR
		began := time.Now()
		time.Sleep(6 * time.Second)
		require.Equal(t, map[int32]int64{0: 100}, lagOf(c))
		take(t, c, 100)
		require.Less(t, time.Since(began), 15*time.Second)
	})
}

func TestElectionsBeforeTheFirstRecordAreNoTruncation(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		move := func() { require.NoError(t, fl.k.MoveLeader(t.Context(), "orders", 0, fl.k.Leader("orders", 0)%3+1)) }
		fl.writeTo("orders", 0, 5)
		move()
		c, err := consumer.New(fl.cl, afterDelay, consumer.From(consumer.Fail))
		require.NoError(t, err)
		require.NoError(t, c.Add(consumer.Assignment{TopicPartition: tp("orders", 0), Start: consumer.Latest}))
		nothing(t, c, 2*time.Second)
		move()
		nothing(t, c, 2*time.Second)
		at, _ := c.Position(tp("orders", 0))
		require.Equal(t, consumer.Position{Offset: 5, Epoch: -1}, at, "no record has told its epoch")
		fl.writeTo("orders", 0, 1)
		require.EqualValues(t, 5, take(t, c, 1)[0].Offset)
	}, fakebroker.Brokers(3))
}
