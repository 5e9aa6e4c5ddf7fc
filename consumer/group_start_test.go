package consumer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// refusedOffsetFetches returns how often a member requests its offsets in a minute in which the broker refuses them.
func refusedOffsetFetches(t *testing.T, backoff client.Option, from consumer.Option) (hits int) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		refusal := k.Inject(fault.On(wire.KeyOffsetFetch).Error(errcode.GroupAuthorizationFailed))
		cl, err := client.New(client.Cluster(k), backoff)
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), from)
		require.NoError(t, err)
		for minute := within(t, time.Minute); minute.Err() == nil; {
			_, _ = c.Poll(minute, 1) // it reports the refusals
		}
		hits = refusal.Hits()
		require.NoError(t, cl.Shutdown(context.Background()))
	})
	return hits
}

func TestLookupsOfTheStartFollowTheConfiguredBackoff(t *testing.T) {
	for _, c := range []struct {
		first, most     time.Duration
		atLeast, atMost int // requests of one retry loop
	}{
		{10 * time.Second, 10 * time.Second, 5, 8},
		{10 * time.Millisecond, 100 * time.Millisecond, 50, 90}, // no flood
		{0, 0, 50, 90}, // no busy loop
	} {
		backoff := client.RetryBackoff(c.first, c.most)
		hits := refusedOffsetFetches(t, backoff, consumer.From(consumer.Earliest))
		require.GreaterOrEqual(t, hits, c.atLeast, "%+v", c)
		require.LessOrEqual(t, hits, c.atMost, "%+v", c)

		// With Latest, a long wait would skip records. A second loop records which partitions have offsets.
		hits = refusedOffsetFetches(t, backoff, consumer.From(consumer.Latest)) / 2
		require.InDelta(t, 70, hits, 20, "%+v", c)
	}
}

// readNewTopic subscribes to a missing topic, writes ten records to it two seconds later, and requires them all.
func readNewTopic(t *testing.T, k *fakebroker.Cluster, opts ...client.Option) {
	cl, err := client.New(append(opts, client.Cluster(k))...)
	require.NoError(t, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("new"), consumer.From(consumer.Latest))
	require.NoError(t, err)
	other, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer other.Close()
	time.AfterFunc(2*time.Second, func() { write(t, other, "new", 0, 10) })
	read := 0
	for limit := within(t, 2*time.Minute); read < 10 && limit.Err() == nil; {
		records, _ := c.Poll(limit, 10) // it reports refusals
		read += len(records)
	}
	require.Equal(t, 10, read)
}

func TestATopicThatIsCreatedDuringABackoffIsReadFromItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		k.Inject(fault.On(wire.KeyOffsetFetch).Error(errcode.GroupAuthorizationFailed).Times(1))
		readNewTopic(t, k, client.RetryBackoff(5*time.Second, time.Minute), client.AutoCreateTopics(false))
	})
}

// startTogether starts a classic member of a new group on each client, and counts the records that they read.
func startTogether(t *testing.T, topic string, clients ...*client.Client) (read *atomic.Int64) {
	read = new(atomic.Int64)
	for _, cl := range clients {
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics(topic), consumer.GroupProtocol("classic"),
			consumer.From(consumer.Latest))
		require.NoError(t, err)
		go func() { // ends with the client
			for _, err := range c.Records(context.Background()) {
				if err == nil {
					read.Add(1)
				}
			}
		}()
	}
	return read
}

func clientsOf(t *testing.T, k *fakebroker.Cluster, ids ...string) (clients []*client.Client) {
	for _, id := range ids {
		cl, err := client.New(client.Cluster(k), client.ClientID(id))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, cl.Close()) })
		clients = append(clients, cl)
	}
	return clients
}

func TestAnAutoCreatedTopicIsReadFromItsStartWhileTheCoordinatorLoads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Config("num.partitions", "4"))
		loading := k.Inject(fault.On(wire.KeyFindCoordinator).Error(errcode.CoordinatorNotAvailable))
		clients := clientsOf(t, k, "member", "writer")
		read := startTogether(t, "new", clients[0])
		time.Sleep(time.Second)
		write(t, clients[1], "new", 0, 40)
		loading.Remove()
		time.Sleep(time.Minute)
		require.EqualValues(t, 40, read.Load())
	})
}

func TestASlowMemberOfANewGroupReadsNoOldRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 6),
			fakebroker.Config("group.initial.rebalance.delay.ms", "3000"))
		clients := clientsOf(t, k, "quick", "slow")
		write(t, clients[0], "orders", 0, 60)
		k.Inject(fault.On(wire.KeyMetadata).Client("slow").Times(3).Delay(4 * time.Second))
		read := startTogether(t, "orders", clients...)
		time.Sleep(time.Minute)
		require.Zero(t, read.Load())
	})
}

// The consumer's own request creates the topic. Whether that is before or after it has joined depends on the order of
// goroutines.
func TestAnAutoCreatedTopicIsReadFromItsStart(t *testing.T) {
	for range wiretest.Amount(t, wiretest.Effort(t, 10, 30)) {
		synctest.Test(t, func(t *testing.T) { readNewTopic(t, fakebroker.Start(t)) })
	}
}

func TestAFirstStartAtLatestLosesNothing(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		first := fl.member(consumer.From(consumer.Latest), consumer.ManualCommit())
		ctx, cancel := context.WithCancel(context.Background())
		go func() { first.Poll(ctx, 1) }()
		awaitClaims(t, first, 1)
		// It dies before it has committed anything, and records come before the next one starts.
		cancel()
		require.NoError(t, first.Shutdown(context.Background()))
		write(t, fl.cl, "orders", 50, 30)
		second := fl.member(consumer.From(consumer.Latest))
		rs, err := second.Poll(within(t, time.Minute), 100)
		require.NoError(t, err)
		require.EqualValues(t, 50, rs[0].Offset, "where the group first stood")
	})
}

func TestNothingIsFetchedBeforeTheStartIsCommitted(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		in := fl.k.Inject(fault.On(wire.KeyOffsetCommit).Error(errcode.CoordinatorLoadInProgress).Times(5))
		a := fl.member(consumer.From(consumer.Latest))
		before := fl.k.Requests(wire.KeyFetch)
		go func() { a.Poll(within(t, 10*time.Second), 1) }()
		require.NoError(t, in.Await(context.Background(), 3))
		require.Equal(t, before, fl.k.Requests(wire.KeyFetch))
		awaitClaims(t, a, 1)
		time.Sleep(time.Second)
		require.Greater(t, fl.k.Requests(wire.KeyFetch), before)
	})
}

func TestAResetOfACommittedOffsetIsAnEvent(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 50)
		a := fl.member(consumer.ManualCommit())
		_, err := a.Poll(within(t, time.Minute), 1)
		require.NoError(t, err)
		require.NoError(t, a.CommitOffsets(within(t, time.Minute), map[consumer.TopicPartition]consumer.Offset{tp("orders", 0): consumer.OffsetAt(900)}))
		require.NoError(t, a.Shutdown(context.Background()))
		events := make(chan consumer.Event, 32)
		b := fl.member(consumer.From(consumer.Nearest), consumer.OnEvent(func(e consumer.Event) { events <- e }))
		idle(t, b)
		for e := range events {
			if e.Kind == consumer.EventReset {
				require.EqualValues(t, 900, e.Old.Offset)
				require.EqualValues(t, 50, e.New.Offset)
				break
			}
		}
	})
}
