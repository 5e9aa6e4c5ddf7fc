package harness_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A partitioned broker still claims to be leader and coordinator. A client that has only contacted it must find the
// others.
func TestClientsLeaveABrokerThatIsSplitOff(t *testing.T) {
	read := func(ctx context.Context, cl *client.Client) error {
		c, err := consumer.New(cl, consumer.Topics("in"), consumer.From(consumer.Earliest))
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Poll(ctx, 1)
		return err
	}
	for name, c := range map[string]struct {
		do     func(context.Context, *client.Client) error
		within time.Duration
	}{"send": {sendOne, 45 * time.Second}, "commit": {commitZero, 20 * time.Second}, "read": {read, 61 * time.Second}} { // a reader gets no error
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := splitOff(t, 1)
				require.NoError(t, sendOne(t.Context(), r.clientOf(2)))
				ctx, cancel := context.WithTimeout(t.Context(), c.within)
				defer cancel()
				require.NoError(t, c.do(ctx, r.clientOf(1)))
			})
		})
	}
}

// Another member has read on at the new leader. The old leader lacks that position, which is no reason to start all over.
func TestAnOldLeaderDoesNotResetAPosition(t *testing.T) {
	for name, epoch := range map[string]bool{"with the epoch": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := splitOff(t, 2)
				for range 3 {
					require.NoError(t, sendOne(t.Context(), r.clientOf(2)))
				}
				at := admin.NewOffset{Offset: 2}
				if epoch {
					top, err := r.clientOf(2).AwaitTopics(t.Context(), "in")
					require.NoError(t, err)
					at.LeaderEpoch = &top.Topic("in").Partition(0).LeaderEpoch
				}
				require.EqualValues(t, 2, r.firstAfterCommit(at, 1))
			})
		})
	}
}

// A position that no leader has is given up in the end.
func TestAPositionFromAnotherClusterIsReset(t *testing.T) {
	for _, at := range []admin.NewOffset{{Offset: 99}, {Offset: 99, LeaderEpoch: new(int32(99))}} {
		synctest.Test(t, func(t *testing.T) {
			r := splitOff(t, 2)
			require.NoError(t, sendOne(t.Context(), r.clientOf(2)))
			require.Zero(t, r.firstAfterCommit(at, 2))
		})
	}
}

// firstAfterCommit commits an offset of in-0, and returns the offset of the first record that a client of a broker gets.
func (r *replicated) firstAfterCommit(at admin.NewOffset, broker int) int64 {
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*time.Minute)
	defer cancel()
	_, err := admin.New(r.clientOf(2)).AlterGroupOffsets(ctx, "billing", map[admin.TopicPartition]admin.NewOffset{{Topic: "in"}: at})
	require.NoError(r.t, err)
	c, err := consumer.New(r.clientOf(broker), consumer.Group("billing"), consumer.Assign("in", 0), consumer.From(consumer.Earliest))
	require.NoError(r.t, err)
	defer c.Close()
	records, err := c.Poll(ctx, 1)
	require.NoError(r.t, err)
	return records[0].Offset
}

// splitOff returns a cluster that has replaced broker 1, the leader of in. Broker 1 does not know that.
func splitOff(t *testing.T, coordinator int32) *replicated {
	r := newReplicated(t)
	t.Cleanup(func() { r.k.Net().Heal(); r.close() })
	r.create("in")
	require.NoError(t, commitZero(t.Context(), r.cl))
	for p := range int32(3) {
		require.NoError(t, errors.Join(r.k.MoveLeader(t.Context(), "in", p, 1), r.k.MoveLeader(t.Context(), "__consumer_offsets", p, coordinator)))
	}
	r.k.Net().Split(1)
	time.Sleep(15 * time.Second)
	// If broker 1 was the active controller, an election comes before its session can expire.
	require.Eventually(t, func() bool {
		leader, err := r.k.AwaitLeader(t.Context(), "in", 0)
		return err == nil && leader != 1
	}, time.Minute, time.Second)
	time.Sleep(time.Second) // the other brokers replay the change
	return r
}

// clientOf returns a client with one broker as its seed.
func (r *replicated) clientOf(broker int) *client.Client {
	cl, err := client.New(client.Seeds(r.k.Addrs()[broker-1]), client.Dialer(r.k.DialContext), client.MetadataMaxAge(time.Minute))
	require.NoError(r.t, err)
	r.t.Cleanup(func() { cl.Close() })
	return cl
}

func sendOne(ctx context.Context, cl *client.Client) error {
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	defer p.Close()
	_, err = p.Send(ctx, producer.Record{Topic: "in"}.To(0))
	return err
}

func commitZero(ctx context.Context, cl *client.Client) error {
	_, err := admin.New(cl).AlterGroupOffsets(ctx, "billing", map[admin.TopicPartition]admin.NewOffset{{Topic: "in"}: {}})
	return err
}

// A broker is cut off at any moment of its start, for longer than its session. Afterwards the start comes to its end.
func TestAStartOutlastsASplit(t *testing.T) {
	stride := wiretest.Effort[time.Duration](t, 3, 1)
	for step := time.Duration(0); step < 30; step += stride {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Brokers(3))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.NoError(t, k.Stop(ctx, 3))
			k.Net().Delay(10 * time.Millisecond)
			split := k.Play(ctx, fakebroker.Schedule{{At: (10*step + 5) * time.Millisecond, For: 12 * time.Second, Broker: 3, Is: fakebroker.SplitOff}})
			require.NoError(t, errors.Join(k.Restart(ctx, 3), split()), "step %d", step)
		})
	}
}

// A frozen broker was the leader and the source of metadata. The client waits for neither the request's time-out nor that of the dial.
func TestAClientDoesNotWaitForAFrozenBrokerThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t)
		defer r.close()
		r.create("in")
		require.NoError(t, r.k.MoveLeader(t.Context(), "in", 0, 2))
		cl := r.clientOf(2)
		_, err := cl.AwaitTopics(t.Context(), "in")
		require.NoError(t, err)
		over := r.k.Play(t.Context(), lasting(time.Minute, fakebroker.Paused, 2))
		time.Sleep(15 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
		defer cancel()
		c, err := consumer.New(cl, consumer.Assign("in", 0), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		defer c.Close()
		cl.RefreshMetadata()
		require.NoError(t, sendOne(ctx, r.clientOf(1)))
		_, err = c.Poll(ctx, 1)
		require.NoError(t, errors.Join(err, over()))
	})
}
