package consumer_test

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// twoLeaders has a topic whose partition p is only on broker p+1, and has one record "p".
type twoLeaders struct {
	*testing.T
	k  *fakebroker.Cluster
	cl *client.Client
}

func withTwoLeaders(t *testing.T, test func(*testing.T, twoLeaders)) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 2),
			fakebroker.Config("offsets.topic.num.partitions", "1"))
		for p := range int32(2) {
			require.NoError(t, k.Reassign(t.Context(), "orders", p, p+1))
		}
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		t.Cleanup(func() { cl.Close() })
		_, _ = admin.New(cl).DescribeGroups(t.Context(), "g") // it creates __consumer_offsets
		require.NoError(t, k.Reassign(t.Context(), "__consumer_offsets", 0, 3))

		l := twoLeaders{t, k, cl}
		l.write(0, "0")
		l.write(1, "1")
		test(t, l)
	})
}

func (l twoLeaders) write(partition int32, value string) {
	cl, err := client.New(client.Cluster(l.k)) // a connection of l.cl may hang
	require.NoError(l, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(l, err)
	defer p.Close()
	_, err = p.Send(l.Context(), producer.Record{Topic: "orders", Value: []byte(value)}.To(partition))
	require.NoError(l, err)
}

func (l twoLeaders) consumer(opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(l.cl, append(opts, consumer.Topics("orders"))...)
	require.NoError(l, err)
	l.Cleanup(func() { c.Close() })
	return c
}

// stop takes partition 1 offline.
func (l twoLeaders) stop() (repair func()) {
	require.NoError(l, l.k.Stop(l.Context(), 2))
	return func() { require.NoError(l, l.k.Restart(l.Context(), 2)) }
}

// silence makes the leader of partition 1 ignore ListOffsets. It also blocks what is sent behind such a request, as
// those of a group that joins at that moment may be.
func (l twoLeaders) silence() (repair func()) {
	rule := l.k.Inject(fault.On(wire.KeyListOffsets).Broker(2).Hang())
	return func() { rule.Remove() }
}

// poll gives the call a ctx that ends with it.
func (l twoLeaders) poll(c *consumer.Consumer, limit time.Duration) (values string, err error) {
	ctx, cancel := context.WithTimeout(l.Context(), limit)
	defer cancel()
	list, err := c.Poll(ctx, 0)
	for _, r := range list {
		values += string(r.Value)
	}
	return values, err
}

func TestUntilEndReadsEachPartitionByItself(t *testing.T) {
	for name, day := range map[string]struct {
		trouble func(twoLeaders) (repair func())
		group   consumer.Option
	}{
		"offline":            {twoLeaders.stop, nil},
		"offline in a group": {twoLeaders.stop, consumer.Group("g")},
		"silent":             {twoLeaders.silence, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoLeaders(t, func(t *testing.T, l twoLeaders) {
				repair := day.trouble(l)
				c := l.consumer(day.group, consumer.From(consumer.Earliest), consumer.UntilEnd())
				got, err := l.poll(c, 10*time.Second)
				require.NoError(t, err)
				require.Equal(t, "0", got)

				l.write(0, "after the end")
				_, err = l.poll(c, 5*time.Second)
				require.ErrorIs(t, err, context.DeadlineExceeded, "partition 1 has not reached its end")

				repair()
				got, err = l.poll(c, time.Minute)
				require.NoError(t, err)
				require.Equal(t, "1", got)
				_, err = l.poll(c, time.Minute)
				require.Equal(t, io.EOF, err)
			})
		})
	}
}

func TestShortPollsGetTheRecordsBesideASilentLeader(t *testing.T) {
	withTwoLeaders(t, func(t *testing.T, l twoLeaders) {
		l.silence()
		c, got := l.consumer(consumer.From(consumer.Earliest), consumer.UntilEnd()), ""
		for range 100 {
			values, err := l.poll(c, 100*time.Millisecond)
			require.NotEqual(t, io.EOF, err)
			got += values
		}
		require.Equal(t, "0", got)
	})
}

func shortTimeout(c *consumer.Config) { c.APITimeout = 15 * time.Second }

func TestUntilEndFailsWithoutTheEndOfAPartition(t *testing.T) {
	for way, read := range ways {
		t.Run(way, func(t *testing.T) {
			withTwoLeaders(t, func(t *testing.T, l twoLeaders) {
				c := l.consumer(consumer.Group("g"), consumer.From(consumer.Earliest), consumer.UntilEnd(), shortTimeout)
				_, err := read(t.Context(), c)
				require.NoError(t, err)
				l.write(0, "a")
				l.write(1, "b")

				rule := l.k.Inject(fault.On(wire.KeyListOffsets).Broker(2).Error(errcode.LeaderNotAvailable))
				got, err := read(t.Context(), c)
				require.ErrorContains(t, err, "EndOffsets orders-1")
				require.ErrorIs(t, err, errcode.LeaderNotAvailable)
				require.Equal(t, []string{"a"}, got)

				rule.Remove()
				got, err = read(t.Context(), c)
				require.NoError(t, err)
				require.Equal(t, []string{"b"}, got)
			})
		})
	}
}

func TestUntilEndWaitsForAnEndUntilALaterDeadline(t *testing.T) {
	withTwoLeaders(t, func(t *testing.T, l twoLeaders) {
		defer time.AfterFunc(20*time.Second, l.silence()).Stop()
		c := l.consumer(consumer.From(consumer.Earliest), consumer.UntilEnd(), shortTimeout)
		for _, want := range []string{"0", "1"} {
			got, err := l.poll(c, time.Hour)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	})
}

func TestAPartitionStartsAtLatestBesideASilentLeader(t *testing.T) {
	withTwoLeaders(t, func(t *testing.T, l twoLeaders) {
		l.silence()
		c := l.consumer(consumer.Group("g"), consumer.From(consumer.Latest))
		_, err := l.poll(c, 10*time.Second)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		l.write(0, "new")
		got, err := l.poll(c, 5*time.Second)
		require.NoError(t, err)
		require.Equal(t, "new", got)
	})
}
