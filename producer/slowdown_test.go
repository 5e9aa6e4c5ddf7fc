package producer_test

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// connected returns a stream whose connection has measured its round trip.
func connected(t *testing.T, roundTrip time.Duration, opts ...producer.Option) *stream {
	s := newStream(t, distant(t, 1, 12, roundTrip), opts...)
	s.submit(1, 100, nil)
	require.NoError(t, s.p.Flush(t.Context()))
	return s
}

// overlapping makes each request take that much longer, however many there are.
func overlapping(k *fakebroker.Cluster, d time.Duration) { k.Net().Delay(d/2, fakebroker.Clients) }

// steady submits 50 records of 1 kB a second.
func (s *stream) steady(d time.Duration) {
	for range d / (200 * time.Millisecond) {
		s.submit(10, 1000, nil)
		time.Sleep(200 * time.Millisecond)
	}
}

// delay returns the delay that a share of the records has at most.
func (s *stream) delay(share float64) time.Duration {
	sorted := slices.SortedFunc(slices.Values(s.results), func(a, b result) int { return cmp.Compare(a.took, b.took) })
	return sorted[int(share*float64(len(sorted)-1))].took
}

func TestAGradualSlowdownStarvesNoRecord(t *testing.T) {
	type slowdown struct{ to, within time.Duration }
	all := []slowdown{{2 * time.Second, 5 * time.Second}}
	for _, to := range []time.Duration{700, 5000, 12_000} {
		for _, within := range []time.Duration{1, 20, 60} {
			all = append(all, slowdown{to * time.Millisecond, within * time.Second})
		}
	}
	for _, x := range wiretest.Effort(t, all[:1], all) {
		t.Run(fmt.Sprint(x.to, " within ", x.within), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := connected(t, 50*time.Millisecond)
				began := time.Now()
				s.k.Inject(fault.Produce().OnArrival(func(fault.Point) {
					time.Sleep(time.Duration(float64(x.to) * min(1, float64(time.Since(began))/float64(x.within))))
				}))
				s.steady(x.within + 15*x.to)
				s.requireNoFailure()
				require.Less(t, s.delay(1), 6*x.to+time.Second)
			})
		})
	}
}

func TestABrokerThatWorksOnManyRequestsGetsThem(t *testing.T) {
	const takes = 400 * time.Millisecond
	responseTimes := func(opts ...producer.Option) (n int) {
		synctest.Test(t, func(t *testing.T) {
			s := connected(t, 0, opts...)
			overlapping(s.k, takes)
			began := time.Now()
			require.Equal(t, 30_000, submitBacklog(t, s.p, 30_000))
			n = int(time.Since(began) / takes)
		})
		return n
	}
	limit := func(n string) producer.Option {
		return producer.Properties(map[string]string{"max.in.flight.requests.per.connection": n})
	}

	require.LessOrEqual(t, responseTimes(), 6)
	// The window takes three responses to grow, or four if the first request leaves before a batch is full.
	require.InDelta(t, 30/3+3, responseTimes(limit("3")), 1)
}

func TestSmallRequestsWaitOnlyForABrokerThatWorksOnOneAtATime(t *testing.T) {
	const takes = 2 * time.Second
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, 0)
		overlapping(s.k, takes)
		s.steady(30 * time.Second)
		s.requireNoFailure()
		require.Less(t, s.delay(0.5), takes*5/4)
	})
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, 0)
		s.k.Inject(fault.Produce().Delay(takes))
		s.steady(30 * time.Second)
		s.requireNoFailure()
		require.Less(t, s.delay(0.5), 2*takes)
		require.Less(t, s.delay(1), 4*takes)
	})
}

func TestAFlushTakesOneResponseTimeOfABrokerThatWorksOnManyRequests(t *testing.T) {
	const takes = 2 * time.Second
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, 0)
		overlapping(s.k, takes)
		for range 5 {
			s.submit(1, 100, nil)
			time.Sleep(20 * time.Millisecond) // longer than linger.ms
			s.submit(1, 100, nil)

			began := time.Now()
			require.NoError(t, s.p.Flush(t.Context()))
			require.Less(t, time.Since(began), takes*21/20)
		}
	})
}

func TestCloseUsesFullRequestsIfTheBrokerHasBecomeSlow(t *testing.T) {
	const takes = 5 * time.Second
	synctest.Test(t, func(t *testing.T) {
		s := connected(t, 20*time.Millisecond)
		for range 5 {
			s.submit(1, 1000, nil)
			require.NoError(t, s.p.Flush(t.Context()))
		}
		s.k.Inject(fault.Produce().Delay(takes))
		for range 1500 {
			s.submit(1, 1000, nil)
			synctest.Wait() // or the scheduler decides where batches are cut, and an uneven cut costs a request
		}
		began := time.Now()
		require.NoError(t, s.p.Close())
		require.Less(t, time.Since(began), 4*takes)
	})
}

func TestRefusalsDoNotEnlargeRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 3, 0)
		s := newStream(t, k)
		var requests atomic.Int64
		tooFew := k.Inject(fault.Produce().When(func(fault.Point) bool { return requests.Add(1) > 0 }).
			Error(errcode.NotEnoughReplicas))
		s.submit(600, 1000, nil)
		time.Sleep(20 * time.Second)
		require.Less(t, s.p.Client().Metrics().SendRetries, 20*requests.Load(), "records")
		tooFew.Remove()
		s.requireNoFailure()
	})
}
