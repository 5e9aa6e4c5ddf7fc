//go:build unix

package fakebroker_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The benchmarks of this file show that cost follows the work, on three brokers and in CPU time. docs/performance.md has the figures.
// Each runs a fixed number of operations:
//
//	go test -run '^$' -bench Cost -benchtime 1x ./fakebroker
//
// They read the CPU time of the whole process, so the client and all background work are included. Only CostOfAStop has its
// data on disk.
//
// Some work still grows with the partitions: a full Fetch request, the checkpoint files every 5 s, the check for lagging
// followers every 15 s, and that of retention every five minutes.

// beside runs f on three brokers that have idle partitions, with three replicas each. One of them is partition 0 of "busy".
func beside(b *testing.B, partitions int, f func(k *fakebroker.Cluster)) {
	const perTopic = 1000
	k := fakebroker.Start(b, fakebroker.Brokers(3), fakebroker.Topic("busy", 1))
	for left := partitions - 1; left > 0; left -= perTopic {
		require.NoError(b, k.CreateTopic(b.Context(), fakebroker.TopicSpec{Name: fmt.Sprint("idle-", left), Partitions: min(left, perTopic)}))
	}
	time.Sleep(3 * time.Second) // a few fetches of each follower: what is new is read a few times
	runtime.GC()
	f(k)
	require.NoError(b, k.Close())
}

// cpuOf returns the CPU time of one call of f, the client's part and all background work included.
func cpuOf(calls int, f func(i int)) time.Duration {
	began := cpuTime()
	for i := range calls {
		f(i)
	}
	return (cpuTime() - began) / time.Duration(calls)
}

func report(b *testing.B, costs map[int]time.Duration, sizes ...int) {
	b.ReportMetric(0, "ns/op")
	for _, n := range sizes {
		b.ReportMetric(float64(costs[n].Microseconds()), fmt.Sprint("µs@", n))
		if n != sizes[0] {
			b.ReportMetric(float64(costs[n])/float64(costs[sizes[0]]), fmt.Sprint("times@", n))
		}
	}
}

func BenchmarkCostOfAWrite(b *testing.B) {
	costs, sizes := make(map[int]time.Duration), []int{10, 10_000, 50_000}
	for _, n := range sizes {
		beside(b, n, func(k *fakebroker.Cluster) {
			c := connectTo(b, k, k.Addrs()[k.Leader("busy", 0)-1])
			costs[n] = cpuOf(10_000, func(int) { require.Zero(b, produce(c, "busy", 0, batch(b, "a")).ErrorCode) })
		})
	}
	report(b, costs, sizes...)
}

func BenchmarkCostOfIdling(b *testing.B) {
	const long = time.Minute // all checkpoints are due once
	beside(b, 10_000, func(*fakebroker.Cluster) {
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(100*cpuOf(1, func(int) { time.Sleep(long) }).Seconds()/long.Seconds(), "%core")
	})
}

func BenchmarkCostOfATopic(b *testing.B) {
	costs, sizes := make(map[int]time.Duration), []int{1000, 50_000}
	for _, n := range sizes {
		beside(b, n, func(k *fakebroker.Cluster) {
			c := connect(b, k)
			costs[n] = cpuOf(300, func(int) {
				require.NoError(b, k.CreateTopic(b.Context(), fakebroker.TopicSpec{Name: "brief", Partitions: 1}))
				deleted := call[*message.DeleteTopicsResponse](c, 5, &message.DeleteTopicsRequest{TopicNames: []string{"brief"}, TimeoutMs: 30_000})
				require.Zero(b, deleted.Responses[0].ErrorCode)
			})
		})
	}
	report(b, costs, sizes...)
}

func BenchmarkCostOfLeaving(b *testing.B) {
	const group, rounds = "shop", 5
	costs, sizes := make(map[int]time.Duration), []int{100, 1000}
	for _, n := range sizes {
		k := fakebroker.Start(b, fakebroker.Brokers(3), fakebroker.Topic("orders", n))
		var c *rawClient
		heartbeat := func(member int, epoch int32) int16 {
			req := message.NewConsumerGroupHeartbeatRequest()
			req.GroupId, req.MemberId, req.MemberEpoch = group, fmt.Sprint("member-", member), epoch
			if epoch == 0 {
				req.RebalanceTimeoutMs, req.SubscribedTopicNames = 60_000, []string{"orders"}
				req.TopicPartitions = []message.ConsumerGroupHeartbeatRequestTopicPartitions{}
			}
			return call[*message.ConsumerGroupHeartbeatResponse](c, 1, req).ErrorCode
		}
		require.Eventually(b, func() bool {
			found := call[*message.FindCoordinatorResponse](connect(b, k), 3, &message.FindCoordinatorRequest{CoordinatorKey: group})
			if found.ErrorCode != 0 {
				return false
			}
			c = connectTo(b, k, k.Addrs()[found.NodeId-1])
			return heartbeat(0, 0) == 0
		}, time.Minute, 100*time.Millisecond)
		time.Sleep(3 * time.Second)
		for range rounds {
			for i := range n {
				require.Zero(b, heartbeat(i, 0))
			}
			runtime.GC()
			costs[n] += cpuOf(n, func(i int) { require.Zero(b, heartbeat(i, -1)) }) * time.Duration(n) / rounds
		}
		require.NoError(b, k.Close())
	}
	report(b, costs, sizes...)
}

func BenchmarkCostOfAStop(b *testing.B) {
	const partitions, replicas = 200, 3
	k := fakebroker.Start(b, fakebroker.Brokers(replicas), fakebroker.Dir(b.TempDir()), fakebroker.Topic("orders", partitions))
	for i := range int32(partitions) {
		require.Zero(b, produce(connectTo(b, k, k.Addrs()[k.Leader("orders", i)-1]), "orders", i, batch(b, "a")).ErrorCode)
	}
	syncs := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskSync}) // it only counts
	require.NoError(b, k.Stop(b.Context()))
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(syncs.Hits())/partitions/replicas, "syncs/replica")
}
