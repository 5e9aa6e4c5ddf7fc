package changes

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestMissingTopicLeavesTheOthersFresh(t *testing.T) {
	inWorld(t, []fakebroker.Option{fakebroker.Config("auto.create.topics.enable", "false")}, func(w *world) {
		cl := w.client()
		p := w.producer(cl)
		w.sendToAll(p, "")
		_, err := admin.New(w.client()).CreatePartitions(w.ctx, admin.MorePartitions{Topic: "t", Total: 4})
		require.NoError(w, err)
		go cl.AwaitTopics(w.within(time.Hour), "audit")
		for range 7 {
			w.sendToAll(p, "")
			time.Sleep(time.Minute)
		}
		require.True(w, cl.Health(w.ctx).OK)
		require.Len(w, cl.Topology().Topic("t").Partitions, 4)
	})
}

func TestHealthNeedsABrokerAndNotOnlyTheSeed(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		onlySeed := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr != "seed:9092" {
				return nil, &net.DNSError{Name: addr, Err: "no such host", IsNotFound: true}
			}
			return w.dial(ctx, network, w.k.Addrs()[0])
		}
		cl := w.client(client.Seeds("seed:9092"), client.Dialer(onlySeed))
		for range 9 {
			h := cl.Health(w.within(2 * time.Second))
			require.False(w, h.OK)
			require.Error(w, h.Err)
			time.Sleep(10 * time.Second)
		}
	})
}

func TestIdleTopicsAreLookedUpTogether(t *testing.T) {
	var topics []string
	var opts []fakebroker.Option
	for i := range 100 {
		topics = append(topics, fmt.Sprint("idle-", i))
		opts = append(opts, fakebroker.Topic(topics[i], 1))
	}
	inWorld(t, append(opts, fakebroker.Topic("deleted", 1)), func(w *world) {
		cl := w.client()
		p := w.producer(cl)
		require.NoError(w, p.Warm(w.ctx, append(topics, "deleted")...))
		time.Sleep(11 * time.Minute)
		adm := admin.New(w.client())
		_, err := adm.DeleteTopics(w.ctx, "deleted")
		require.NoError(w, err)

		before := w.k.Requests(wire.KeyMetadata)
		for _, name := range topics {
			require.NoError(w, p.Submit(w.ctx, producer.Record{Topic: name, Key: []byte("k")}, nil))
		}
		require.NoError(w, p.Flush(w.ctx))
		require.Less(w, w.k.Requests(wire.KeyMetadata)-before, int64(15))
		time.Sleep(time.Minute)
		require.Zero(w, w.k.Leader("deleted", 0), "no record has asked for it")
	})
}

func TestRestoredClusterIsFollowedWithinAMinute(t *testing.T) {
	inWorld(t, threeBrokers, func(w *world) {
		p := w.producer(w.client())
		_, run := w.run(w.client())
		w.sendToAll(p, "kept")
		time.Sleep(10 * time.Second)
		backup, err := w.k.Snapshot(w.ctx)
		require.NoError(w, err)
		for range 7 {
			for partition := range int32(2) {
				require.NoError(w, w.k.MoveLeader(w.ctx, "t", partition, w.k.Leader("t", partition)%3+1))
			}
			w.sendToAll(p, "lost")
		}
		time.Sleep(10 * time.Second)

		require.NoError(w, w.k.Kill(w.ctx))
		w.route(w.cluster(fakebroker.From(backup)), w.k.Addrs()...)
		require.Less(w, timed(func() {
			w.sendToAll(p, "restored")
			for i := 0; i < 60 && w.count("restored") < 3; i++ {
				time.Sleep(time.Second)
			}
		}), time.Minute)
		require.Equal(w, 3, w.count("restored"))
		require.Empty(w, run)
		require.Contains(w, w.log(), "restore from a backup")
	})
}

func TestAnotherClusterAtTheOldAddresses(t *testing.T) {
	wiretest.LongTest(t)
	for _, profile := range []string{"3.9", "4.4"} {
		t.Run(profile, func(t *testing.T) {
			opts := append(threeBrokers, fakebroker.Profile(profile))
			inWorld(t, opts, func(w *world) {
				other := w.cluster(append(opts, fakebroker.ClusterID("another-cluster-id-00A"))...)
				theirs := w.producer(w.client(client.Dialer(other.DialContext)))
				for range 3 {
					w.sendToAll(theirs, "foreign")
				}
				cl := w.client()
				p := w.producer(cl)
				c, run := w.run(cl)
				w.sendToAll(p, "before")
				time.Sleep(5 * time.Second)

				w.route(other, w.k.Addrs()...)
				require.ErrorIs(w, w.send(p, 0, "refused", 10*time.Second), client.ErrWrongCluster)
				_, err := admin.New(cl).DescribeCluster(w.within(10 * time.Second))
				require.ErrorIs(w, err, client.ErrWrongCluster)
				require.Contains(w, w.log(), "broker belongs to another cluster")
				time.Sleep(200 * time.Second)
				require.Greater(w, c.Health().Stuck, 200*time.Second)
				require.ErrorIs(w, cl.Health(w.within(time.Second)).Err, client.ErrWrongCluster)

				w.route(w.k, w.k.Addrs()...)
				w.sendToAll(p, "after")
				time.Sleep(20 * time.Second)
				require.Empty(w, run)
				require.Equal(w, []int{3, 0}, []int{w.count("after"), w.count("foreign")})
				require.Zero(w, c.Health().Stuck)
				require.Equal(w, slices.Repeat([]string{"foreign"}, 3), w.stored(other, 0))
			})
		})
	}
}

func TestOneForeignAddressIsRefusedAlone(t *testing.T) {
	for _, profile := range []string{"3.9", "4.4"} {
		t.Run(profile, func(t *testing.T) {
			opts := append(threeBrokers, fakebroker.Profile(profile))
			inWorld(t, opts, func(w *world) {
				other := w.cluster(append(opts, fakebroker.ClusterID("another-cluster-id-00A"))...)
				for _, k := range []*fakebroker.Cluster{w.k, other} {
					require.NoError(w, k.MoveLeader(w.ctx, "t", 0, 1))
					require.NoError(w, k.MoveLeader(w.ctx, "t", 1, 2))
				}
				cl := w.client()
				p := w.producer(cl)
				w.sendToAll(p, "before")

				w.route(other, w.k.Addrs()[0]) // also the only bootstrap server
				require.Error(w, w.send(p, 0, "refused", 10*time.Second))
				require.NoError(w, w.send(p, 1, "own", time.Second))
				require.True(w, cl.Health(w.within(time.Second)).OK)
				require.NoError(w, w.k.MoveLeader(w.ctx, "t", 0, 2))
				require.NoError(w, w.send(p, 0, "moved", 5*time.Second))
				require.Empty(w, w.stored(other, 0))
			})
		})
	}
}

func TestAnotherClusterIsUsedWithoutTheCheck(t *testing.T) {
	inWorld(t, []fakebroker.Option{fakebroker.Profile("3.9")}, func(w *world) {
		other := w.cluster(fakebroker.Profile("3.9"), fakebroker.ClusterID("another-cluster-id-00A"))
		p := w.producer(w.client(client.Properties(map[string]string{"metadata.cluster.check.enable": "false"})))
		w.sendToAll(p, "before")
		w.route(other, w.k.Addrs()...)
		w.sendToAll(p, "after")
		require.Equal(w, []string{"after"}, w.stored(other, 0))
	})
}

// The old leader or coordinator still responds to clients, so no request is late.
func TestConsumerLeavesALeaderThatIsCutOffFromItsCluster(t *testing.T) {
	wiretest.LongTest(t)
	var others []string // the client of Run knows too many topics to refresh all at each check
	opts := append(threeBrokers, fakebroker.Topic("out", 1))
	for i := range 20 {
		others = append(others, fmt.Sprint("other-", i))
		opts = append(opts, fakebroker.Topic(others[i], 1))
	}
	for broker := range int32(3) {
		inWorld(t, opts, func(w *world) {
			cl := w.client(client.Seeds(w.k.Addrs()[broker]))
			require.NoError(w, w.producer(cl).Warm(w.ctx, others...))
			w.run(cl)
			w.pipe(w.client(client.Seeds(w.k.Addrs()[broker])))
			assigned, err := consumer.New(w.client(client.Seeds(w.k.Addrs()[broker])), consumer.Assign("t", 0, 1, 2))
			require.NoError(w, err)
			time.Sleep(10 * time.Second)
			w.k.Net().Split(broker + 1)
			time.Sleep(15 * time.Second)
			w.sendToAll(w.producer(w.client(client.Seeds(w.k.Addrs()[(broker+1)%3]))), "after")
			time.Sleep(90 * time.Second)
			require.Equal(w, 3, w.count("after"))
			require.NoError(w, w.k.AwaitCommitted(w.within(time.Minute), "pipe", "t"))
			for range 3 {
				_, err := assigned.Poll(w.within(time.Second), 1)
				require.NoError(w, err)
			}
		})
	}
}
