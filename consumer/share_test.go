package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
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
)

// share runs a test in virtual time with a queue of n records in one partition.
func share(t *testing.T, n int, f func(t *testing.T, k *fakebroker.Cluster, cl *client.Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), deadJobs, fewInternalPartitions)
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		_, err = admin.New(cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.Resource{Type: admin.GroupResource, Name: "billing"},
			Name: "share.auto.offset.reset", Value: "earliest"})
		require.NoError(t, err)
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range n {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, i)}, nil))
		}
		require.NoError(t, p.Flush(t.Context()))
		f(t, k, cl)
	})
}

func sharer(t *testing.T, cl *client.Client, opts ...consumer.Option) *consumer.Consumer {
	t.Helper()
	c, err := consumer.New(cl, append(opts, consumer.ShareGroup("billing"), consumer.Topics("orders"))...)
	require.NoError(t, err)
	return c
}

// TestRunEmptiesAQueue has two members with many handlers each: every record is done once, one that fails comes again, one that is
// given up does not, and handlers may take longer than a lock.
func TestRunEmptiesAQueue(t *testing.T) {
	const n = 300
	share(t, n, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		var mu sync.Mutex
		done, failed, total := make(map[string]int), 0, 0
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		handle := func(ctx context.Context, r consumer.Record) error {
			value := string(r.Value)
			if value == "7" {
				time.Sleep(2 * time.Minute) // four locks
				if ctx.Err() != nil {
					t.Errorf("the lock was lost: %v", context.Cause(ctx))
				}
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case value == "13" && failed < 2:
				failed++
				return errors.New("not now")
			case value == "14":
				total++
				return consumer.Permanent(errors.New("never"))
			}
			done[value]++
			if total++; total == n {
				stop()
			}
			return nil
		}
		var members sync.WaitGroup
		for range 2 {
			c := sharer(t, cl)
			members.Go(func() {
				if err := c.Run(ctx, handle, toDeadJobs); !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
				if err := c.Close(); err != nil {
					t.Error(err)
				}
			})
		}
		members.Wait()
		require.Len(t, done, n-1)
		for value, times := range done {
			require.Equal(t, 1, times, value)
		}
	})
}

// A record that is released or not acknowledged is delivered again, with a higher count.
func TestDeliveriesAreAnsweredOneByOne(t *testing.T) {
	share(t, 3, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl)
		var seen []string
		for d, err := range c.Deliveries(t.Context()) {
			require.NoError(t, err)
			seen = append(seen, fmt.Sprintf("%s/%d", d.Value, d.Count))
			switch {
			case string(d.Value) == "0":
				d.Accept()
				d.Release() // too late: the first acknowledgement counts
			case string(d.Value) == "1" && d.Count == 1:
				d.Release()
			case string(d.Value) == "1":
				d.Reject()
			case d.Count == 2:
				d.Accept()
			}
			if len(seen) == 5 {
				break
			}
		}
		require.ElementsMatch(t, []string{"0/1", "1/1", "2/1", "1/2", "2/2"}, seen)
		require.NoError(t, c.Close())

		next := sharer(t, cl)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for d, err := range next.Deliveries(ctx) {
			require.ErrorIs(t, err, context.DeadlineExceeded, "%s is done", d.Value)
		}
		require.NoError(t, next.Close())
	})
}

// TestRecordsOfAShareGroup accepts a record when the loop goes on, and gives back the one at which it ends.
func TestRecordsOfAShareGroup(t *testing.T) {
	share(t, 4, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		until := func(last int64) (offsets []int64) {
			c := sharer(t, cl)
			for r, err := range c.Records(t.Context()) {
				require.NoError(t, err)
				if offsets = append(offsets, r.Offset); r.Offset == last {
					break
				}
			}
			require.NoError(t, c.Close())
			return offsets
		}
		require.Equal(t, []int64{0, 1, 2}, until(2))
		require.Equal(t, []int64{2, 3}, until(3))
	})
}

// TestWhatOneMemberCannotReadAnotherGets: a batch above a member's limit is not counted as done.
func TestWhatOneMemberCannotReadAnotherGets(t *testing.T) {
	share(t, 1, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		p, err := producer.New(cl, producer.Compression(producer.Gzip))
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, 100_000)})
		require.NoError(t, err)

		small := sharer(t, cl, func(c *consumer.Config) { c.MaxDecompressed = 10_000 })
		err = small.Run(t.Context(), func(context.Context, consumer.Record) error { return errors.New("later") }, toDeadJobs)
		require.ErrorContains(t, err, "offsets 1 to 1 cannot be read")
		require.NoError(t, small.Close())

		seen := 0
		for d, err := range sharer(t, cl).Deliveries(t.Context()) {
			require.NoError(t, err)
			d.Accept()
			if seen++; seen == 2 {
				require.Len(t, d.Value, 100_000)
				break
			}
		}
	})
}

// An acknowledgement fails if the lock has expired and another member has the record.
func TestLateAnswerIsTold(t *testing.T) {
	share(t, 1, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		var reported []consumer.Event
		c := sharer(t, cl, consumer.OnEvent(func(e consumer.Event) { reported = append(reported, e) }))
		for d, err := range c.Deliveries(t.Context()) {
			require.NoError(t, err)
			time.Sleep(31 * time.Second)
			d.Accept()
			break
		}
		require.NoError(t, c.Close())
		require.NotEmpty(t, reported)
		require.Equal(t, consumer.EventCommitFailed, reported[0].Kind)
		require.ErrorIs(t, reported[0].Err, consumer.ErrLost)
		require.Regexp(t, "accept of orders-0 offset 0 came 1s too late.*30s .share.record.lock.duration.ms", reported[0].Err)
	})
}

func TestShareGroupRefusesWhatItHasNoUseFor(t *testing.T) {
	cl, err := client.New(client.Seeds("127.0.0.1:1"))
	require.NoError(t, err)
	defer cl.Close()
	_, err = consumer.New(cl, consumer.ShareGroup("s"), consumer.Group("g"), consumer.From(consumer.Fail), consumer.Pattern("a.*"))
	require.ErrorContains(t, err, "a consumer is in one group")
	require.ErrorContains(t, err, "share.auto.offset.reset")
	require.ErrorContains(t, err, "neither Pattern nor Assign")

	c, err := consumer.New(cl, consumer.ShareGroup("s"), consumer.Topics("orders"))
	require.NoError(t, err)
	_, err = c.Poll(t.Context(), 1)
	require.ErrorIs(t, err, consumer.ErrSharing)
	require.ErrorIs(t, c.SeekToBeginning(), consumer.ErrSharing)
	require.ErrorIs(t, c.Unassign(), consumer.ErrSharing)
	require.ErrorContains(t, c.Run(t.Context(), func(context.Context, consumer.Record) error { return nil }, consumer.Attempts(3)), "share.delivery.count.limit")
	for key, value := range map[string]string{"enable.auto.commit": "false", "partition.assignment.strategy": "range", "group.protocol": "consumer", "session.timeout.ms": "20000"} {
		_, err = consumer.New(cl, consumer.ShareGroup("s"), consumer.Topics("orders"), consumer.Properties(map[string]string{key: value}))
		require.Regexp(t, key+".*cannot be combined with ShareGroup: .", err)
	}
	require.ErrorIs(t, c.Commit(t.Context()), consumer.ErrSharing)
}

// The group sends an assignment only once, unless the heartbeat repeats the subscription.
func TestALostHeartbeatDoesNotLoseThePartitions(t *testing.T) {
	share(t, 1, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		for n := 2; n < 12; n += 2 { // the partitions come with one of them, and the next one is another attempt
			k.Inject(fault.On(wire.KeyShareGroupHeartbeat).Nth(n).LoseResponse())
		}
		c := sharer(t, cl)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for r, err := range c.Records(ctx) {
			require.NoError(t, err)
			require.Equal(t, "0", string(r.Value))
			break
		}
		require.NoError(t, ctx.Err())
		require.NoError(t, c.Close())
	})
}

// TestAQueueFollowsItsTopics: the subscription changes, and a topic is deleted and created again with more partitions.
func TestAQueueFollowsItsTopics(t *testing.T) {
	share(t, 0, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		own, err := client.New(client.Cluster(k), client.AutoCreateTopics(false)) // else the subscription may create the topic first
		require.NoError(t, err)
		defer own.Close()
		c, adm := sharer(t, own), admin.New(cl)
		go c.Run(ctx, func(context.Context, consumer.Record) error { return nil }, toDeadJobs) // ends with ctx
		require.NoError(t, c.Subscribe("refunds"))
		for last := range 2 {
			_, err := adm.CreateTopics(ctx, admin.NewTopic{Name: "refunds", Partitions: last + 1, Replicas: 1})
			require.NoError(t, err)
			other, err := client.New(client.Cluster(k))
			require.NoError(t, err)
			p, _ := producer.New(other)
			_, err = p.Send(ctx, producer.Record{Topic: "refunds"}.To(int32(last)))
			require.NoError(t, errors.Join(err, other.Close(), k.AwaitAccepted(ctx, "billing", "refunds")))
			_, err = adm.DeleteTopics(ctx, "refunds")
			require.NoError(t, err)
		}
		g, err := k.Group(ctx, "billing")
		require.NoError(t, err)
		require.Equal(t, g.Members[0].ID, c.Membership().Generation.MemberID)
	})
}

// Writes of share state wait for replication, so they must not take the connections that followers fetch on.
func TestAQueueOfManyReplicatedPartitionsStarts(t *testing.T) {
	for _, group := range []string{"a", "b"} { // their coordinators differ
		withFleet(t, 40, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 200)
			c, err := consumer.New(fl.cl, consumer.ShareGroup(group), consumer.Topics("orders"))
			require.NoError(t, err)
			began := time.Now()
			require.NoError(t, readAll(t, "Records", c, &tally{}, 200))
			require.Less(t, time.Since(began), 20*time.Second)
		}, fakebroker.Brokers(2), fakebroker.GroupConfig(group, "share.auto.offset.reset", "earliest"))
	}
}
