//go:build unix

package fakebroker_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/hash"
	"github.com/ottla-kafka/ottla/wire/message"
)

// filled is a running cluster with 100 partitions and 1 GB, written in batches of 16 KiB.
func filled(b *testing.B) *fakebroker.Cluster {
	k := fakebroker.Start(b, fakebroker.Topic("orders", 100))
	c, raw := connect(b, k), batch(b, strings.Repeat("x", 16<<10))
	for i := range int32(1 << 16) {
		require.Zero(b, produce(c, "orders", i%100, raw).ErrorCode)
	}
	return k
}

// cpuTime is what this process has worked: other load on the machine does not count.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// scope is a test that ends when its end is called.
type scope struct {
	testing.TB
	cleanups []func()
}

func (s *scope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *scope) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// The aims: at most 3 ms and 1 MB of heap for each fork of a running cluster. All forks run at the same time.
func BenchmarkFork(b *testing.B) {
	k := filled(b)
	for _, forks := range []int{1, 100, 1000} {
		b.Run(fmt.Sprint("forks=", forks), func(b *testing.B) {
			var used int64
			var forking, working time.Duration
			for b.Loop() {
				test := &scope{TB: b}
				before, began, cpu := heap(), time.Now(), cpuTime()
				for range forks {
					k.Fork(test)
				}
				forking += time.Since(began)
				working += cpuTime() - cpu
				used += heap() - before
				test.end()
			}
			n := float64(b.N * forks)
			b.ReportMetric(forking.Seconds()*1000/n, "ms/fork")
			b.ReportMetric(working.Seconds()*1000/n, "cpu-ms/fork")
			b.ReportMetric(float64(used)/n/1e6, "MB/fork")
		})
	}
}

// BenchmarkSuite runs 1,000 tests that need the same 10 topics with 2,000 records of 1 KB, eight at a time. Each writes one more
// record and reads a topic.
func BenchmarkSuite(b *testing.B) {
	seeded := func(tb testing.TB, end *scope) *fakebroker.Cluster {
		k := fakebroker.Start(end)
		for i := range 10 {
			topic := fmt.Sprint("topic-", i)
			require.NoError(tb, k.CreateTopic(tb.Context(), fakebroker.TopicSpec{Name: topic, Partitions: 3}))
			c := connect(end, k)
			for j := range int32(200) {
				require.Zero(tb, produce(c, topic, j%3, batch(tb, strings.Repeat("x", 1000))).ErrorCode)
			}
		}
		return k
	}
	suite := func(b *testing.B, start func(test *scope) *fakebroker.Cluster) {
		for b.Loop() {
			cpu, tests := cpuTime(), make(chan struct{}, 1000)
			for range cap(tests) {
				tests <- struct{}{}
			}
			close(tests)
			var workers sync.WaitGroup
			for range 8 {
				workers.Go(func() { // ends with the tests
					for range tests {
						test := &scope{TB: b}
						k := start(test)
						require.Zero(b, produce(connect(test, k), "topic-7", 0, batch(b, "mine")).ErrorCode)
						require.Len(b, texts(b, k, "topic-7", 0), 68)
						test.end()
					}
				})
			}
			workers.Wait()
			b.ReportMetric((cpuTime() - cpu).Seconds(), "cpu-s")
		}
	}
	b.Run("fork", func(b *testing.B) {
		all := &scope{TB: b}
		defer all.end()
		k := seeded(b, all)
		suite(b, func(test *scope) *fakebroker.Cluster { return k.Fork(test) })
	})
	b.Run("fresh", func(b *testing.B) {
		suite(b, func(test *scope) *fakebroker.Cluster { return seeded(b, test) })
	})
}

// BenchmarkStartWithOffsets starts a cluster whose 1,000 groups have committed 100 offsets each. It measures the start,
// and the time until the coordinators have loaded all groups.
func BenchmarkStartWithOffsets(b *testing.B) {
	const groups, partitions = 1000, 100
	name := func(i int) string { return fmt.Sprint("group-", i) }
	all := &scope{TB: b}
	defer all.end()
	k := fakebroker.Start(all, fakebroker.Topic("orders", partitions))
	one := make(map[int32]string) // a group of each coordinator
	c := connect(all, k)
	call[*message.FindCoordinatorResponse](c, 4, &message.FindCoordinatorRequest{CoordinatorKeys: []string{name(0)}}) // makes their topic
	for i := range groups {
		topic := message.OffsetCommitRequestTopic{Name: "orders"}
		for p := range int32(partitions) {
			topic.Partitions = append(topic.Partitions, message.OffsetCommitRequestPartition{PartitionIndex: p, CommittedOffset: int64(i), CommittedLeaderEpoch: -1})
		}
		resp := call[*message.OffsetCommitResponse](c, 9, &message.OffsetCommitRequest{GroupId: name(i), GenerationIdOrMemberEpoch: -1,
			RetentionTimeMs: -1, Topics: []message.OffsetCommitRequestTopic{topic}})
		require.Zero(b, resp.Topics[0].Partitions[partitions-1].ErrorCode)
		one[hash.CoordinatorPartition(name(i), 50)] = name(i)
	}
	measure := func(b *testing.B, before func(), start func(*scope) *fakebroker.Cluster) {
		b.ReportAllocs()
		var starting, working time.Duration
		for b.Loop() {
			b.StopTimer()
			before()
			test := &scope{TB: b}
			b.StartTimer()
			began, cpu := time.Now(), cpuTime()
			started := start(test)
			starting += time.Since(began)
			for _, group := range one {
				_, err := started.AwaitGroup(b.Context(), group, fakebroker.GroupIs("Empty"))
				require.NoError(b, err)
			}
			working += cpuTime() - cpu
			b.StopTimer()
			test.end()
			b.StartTimer()
		}
		b.ReportMetric(starting.Seconds()*1000/float64(b.N), "ms-to-start")
		b.ReportMetric(working.Seconds()*1000/float64(b.N), "cpu-ms/op")
	}
	b.Run("fork", func(b *testing.B) {
		measure(b, func() {}, func(s *scope) *fakebroker.Cluster { return k.Fork(s) })
	})
	b.Run("restart", func(b *testing.B) {
		measure(b, func() { require.NoError(b, k.Stop(b.Context())) }, func(*scope) *fakebroker.Cluster {
			require.NoError(b, k.Restart(b.Context()))
			return k
		})
	})
}
