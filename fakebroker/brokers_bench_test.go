package fakebroker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// BenchmarkBrokers measures the time until a cluster with a topic serves clients, without Close. The goals are 10 ms
// for three brokers, and 50 ms at most. heap-KB is the memory of an idle cluster.
//
//	go test -run '^$' -bench Brokers ./fakebroker
func BenchmarkBrokers(b *testing.B) {
	for _, n := range []int{1, 3, 5} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var ready time.Duration
			before := heap()
			for b.Loop() {
				began := time.Now()
				k, err := fakebroker.New(fakebroker.Brokers(n), fakebroker.Topic("orders", 6))
				require.NoError(b, err)
				ready += time.Since(began)
				require.NoError(b, k.Close())
			}
			b.ReportMetric(float64(ready.Microseconds())/1000/float64(b.N), "ms/ready")
			k := fakebroker.Start(b, fakebroker.Brokers(n), fakebroker.Topic("orders", 6))
			b.ReportMetric(float64(heap()-before)/1000, "heap-KB")
			require.NoError(b, k.Close())
		})
	}
}

// BenchmarkForkOfThree measures forking three brokers, one request, and closing the fork.
func BenchmarkForkOfThree(b *testing.B) {
	k := fakebroker.Start(b, fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
	var ready time.Duration
	for b.Loop() {
		began := time.Now()
		fork := k.Fork(b)
		ready += time.Since(began)
		require.NoError(b, fork.Close())
	}
	b.ReportMetric(float64(ready.Microseconds())/1000/float64(b.N), "ms/ready")
}
