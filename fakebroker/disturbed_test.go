package fakebroker_test

import (
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// A test that has frozen a broker or its disk must not freeze, too.
func TestEveryMethodEndsWithItsContext(t *testing.T) {
	pause := func(k *fakebroker.Cluster) { assert.NoError(t, k.Pause(context.Background())) }
	hang := func(k *fakebroker.Cluster) { k.InjectDisk(fakebroker.DiskFault{Delay: time.Hour}) }
	for _, c := range []struct {
		name    string
		brokers int
		disturb func(*fakebroker.Cluster)
	}{{"one is paused", 1, pause}, {"three are paused", 3, pause}, {"one disk hangs", 1, hang}, {"three disks hang", 3, hang}} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Brokers(c.brokers), fakebroker.Topic("orders", 1), fakebroker.Topic("__consumer_offsets", 1))
				time.Sleep(time.Second) // the coordinator has loaded
				leader := connectTo(t, k, k.Addrs()[k.Leader("orders", 0)-1])
				require.Zero(t, produce(leader, "orders", 0, batch(t, "book")).ErrorCode)
				coordinator := connectTo(t, k, k.Addrs()[k.Leader("__consumer_offsets", 0)-1])
				require.Zero(t, call[*message.ConsumerGroupHeartbeatResponse](coordinator, 1, consumerJoin("g", "A", "orders")).ErrorCode)
				c.disturb(k)
				var calls sync.WaitGroup
				for _, name := range slices.Sorted(maps.Keys(withContext)) {
					if slices.Contains([]string{"Stop", "Kill", "PowerOff", "Restart", "Resume", "Pause", "Play"}, name) {
						continue // they end the trouble; TestAnyMethodAtAnyTime has them
					}
					ctx, began := within(t, time.Millisecond), time.Now()
					calls.Go(func() {
						_ = withContext[name](ctx, k)
						assert.LessOrEqual(t, time.Since(began), time.Millisecond, name)
					})
					time.Sleep(2 * time.Millisecond)
				}
				require.NoError(t, k.Kill(t.Context()))
				calls.Wait()
			})
		})
	}
}

// After a start, logs and their older segments are opened when they are first used.
func TestAPausedBrokerCanBeLookedAt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		for range 3 {
			require.Zero(t, produce(connect(t, k), "orders", 0, batch(t, "book")).ErrorCode)
			require.NoError(t, k.Roll(t.Context(), "orders"))
		}
		require.NoError(t, k.Restart(t.Context()))
		require.NoError(t, k.Pause(t.Context()))
		defer time.AfterFunc(time.Hour, func() { _ = k.Resume(context.Background()) }).Stop()
		began := time.Now()
		require.NoError(t, k.WriteMetrics(t.Context(), io.Discard))
		require.NoError(t, k.AwaitRecords(t.Context(), "orders", 0, 3))
		require.Zero(t, time.Since(began))
		records, err := k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Len(t, records, 3)
		require.Zero(t, time.Since(began))
	})
}

func TestMethodsGoOnWithoutTheController(t *testing.T) {
	for _, is := range []fakebroker.Trouble{fakebroker.Paused, fakebroker.SplitOff, fakebroker.Killed} {
		t.Run(is.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Brokers(4), fakebroker.Topic("orders", 1))
				require.NoError(t, k.Reassign(t.Context(), "orders", 0, 2, 3, 1))
				outage, end := context.WithCancel(t.Context())
				wait := k.Play(outage, fakebroker.Schedule{{For: time.Hour, Broker: k.Controller(), Is: is}})
				ctx := within(t, 30*time.Second)
				var calls sync.WaitGroup
				calls.Go(func() { assert.NoError(t, k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "new", Partitions: 1})) })
				calls.Go(func() { assert.NoError(t, k.Reassign(ctx, "orders", 0, 2, 3, 4)) })
				calls.Go(func() { assert.NoError(t, k.Roll(ctx, "orders")) })
				calls.Wait()
				require.ErrorContains(t, k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "new", Partitions: 1}), "exists")
				require.NoError(t, k.MoveLeader(ctx, "orders", 0, 4))
				end()
				require.ErrorIs(t, wait(), context.Canceled)
				time.Sleep(15 * time.Second)
				replicas := metadata(connectTo(t, k, k.Addrs()[3]), "orders").Topics[0].Partitions[0].ReplicaNodes
				require.Equal(t, []int32{4, 2, 3}, replicas, "the old controller is back, and does not repeat the first Reassign")
			})
		})
	}
}

func TestKillEndsAStopThatWaitsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
		id := k.Controller()
		k.Net().Split(id)
		require.ErrorIs(t, k.Stop(within(t, time.Millisecond), id), context.DeadlineExceeded)
		require.NoError(t, k.Kill(within(t, time.Millisecond), id))
		k.Net().Heal()
		require.NoError(t, k.Restart(t.Context(), id))
	})
}

func TestAPausedBrokerDoesNotWakeUpToBeKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		for range 50 {
			c := connect(t, k)
			metadata(c, "orders")
			require.NoError(t, k.Pause(t.Context()))
			c.send(12, produceRequest("orders", 0, 1, batch(t, "never read")))
			synctest.Wait()
			require.NoError(t, k.Kill(t.Context()))
			require.NoError(t, k.Restart(t.Context()))
		}
		records, err := k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Empty(t, records)
	})
}

// Leader returns 0 for a mistyped topic. A fault of broker 0 would do nothing, and the test would pass without it.
func TestABrokerThatDoesNotExistIsAMistake(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Brokers(3))
	for want, f := range map[string]func(){
		"Split: there is no broker 0":       func() { k.Net().Split(k.Leader("ordres", 0)) },
		"Drop: there is no broker 4":        func() { k.Net().Drop(fakebroker.Clients, 4) },
		"OneWay: there is no broker 4":      func() { k.Net().OneWay(4, 1) },
		"Delay: there is no broker 4":       func() { k.Net().Delay(time.Second, 4) },
		"Bandwidth: there is no broker 4":   func() { k.Net().Bandwidth(1000, 4) },
		"Inject: there is no broker 4":      func() { k.Inject(fault.Produce().Broker(4).Hang()) },
		"InjectDisk: there is no broker 4":  func() { k.InjectDisk(fakebroker.DiskFault{Broker: 4}) },
		"Disconnect: there is no broker 4":  func() { k.Disconnect(1, 4) },
		"Requests: there is no broker 4":    func() { k.Requests(wire.KeyFetch, 4) },
		"Connections: there is no broker 4": func() { k.Connections(4) },
	} {
		require.PanicsWithValue(t, "fakebroker: "+want+": the brokers are 1 to 3", f)
	}
	require.Empty(t, k.Net().Faults())
	_, err := k.Metrics(t.Context(), 4)
	require.EqualError(t, err, "fakebroker: there is no broker 4: the brokers are 1 to 3")
}
