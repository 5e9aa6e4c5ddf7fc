package producer_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func distant(t *testing.T, brokers, partitions int, roundTrip time.Duration) *fakebroker.Cluster {
	k := fakebroker.Start(t, fakebroker.Brokers(brokers), fakebroker.Topic("orders", partitions))
	k.Net().Delay(roundTrip/2, fakebroker.Clients)
	return k
}

func TestABacklogFillsAThinLink(t *testing.T) {
	links := []struct{ rate, records, brokers, partitions int }{
		{2000, 1000, 1, 3}, {8000, 5000, 3, 12}, {8000, 5000, 1, 1}, {8000, 5000, 3, 300}, {32_000, 20_000, 1, 1},
	}
	for _, x := range wiretest.Effort(t, links[:2], links) {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := distant(t, x.brokers, x.partitions, 100*time.Millisecond)
				k.Net().Bandwidth(x.rate, fakebroker.Clients)
				s := newStream(t, k)
				began := time.Now()
				s.submit(x.records, 100, nil)
				s.requireNoFailure()
				m := s.p.Client().Metrics()
				require.Zero(t, m.SendRetries)
				require.Greater(t, float64(m.SentBytes)/time.Since(began).Seconds(), 0.8*float64(x.rate))
			})
		})
	}
}

func TestABacklogSurvivesALinkThatBecomesThin(t *testing.T) {
	for name, option := range map[string]producer.Option{"defaults": nil, "zstd": producer.Compression(producer.Zstd)} {
		for _, partitions := range wiretest.Effort(t, []int{1}, []int{1, 12}) {
			t.Run(fmt.Sprint(name, partitions), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					k := distant(t, 3, partitions, 20*time.Millisecond)
					s := newStream(t, k, option)
					s.submit(5000, 1000, nil)
					require.NoError(t, s.p.Flush(t.Context()))
					k.Net().Bandwidth(8000, fakebroker.Clients)
					s.submit(3000, 100, nil) // 42 s, after one or two timeouts
					s.requireNoFailure()
				})
			})
		}
	}
}

// A timeout makes the window small, although the link is fast and the broker may have the batches.
func TestLargeBatchesInDoubtKeepTheirOffsets(t *testing.T) {
	for name, ends := range map[string][2]int32{"not written": {fakebroker.Clients, 1}, "written": {1, fakebroker.Clients}} {
		sampledVariants(t, name, "defaults", func(t *testing.T, option producer.Option) {
			k := distant(t, 1, 2, 20*time.Millisecond)
			s := newStream(t, k, option)
			s.submit(500, 1000, nil)
			require.NoError(t, s.p.Flush(t.Context()))
			time.AfterFunc(31*time.Second, k.Net().OneWay(ends[0], ends[1]).Heal)
			s.submit(4000, 1000, nil)
			s.requireNoFailure()
			require.Positive(t, s.p.Client().Metrics().SendRetries)
		})
	}
}

func TestALargeRecordCrossesAThinLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 1, 20*time.Millisecond)
		k.Net().Bandwidth(8000, fakebroker.Clients)
		s := newStream(t, k)
		s.submit(1, 100, func(_ int, r *producer.Record) { r.Value = make([]byte, 400_000) })
		s.requireNoFailure()
	})
}

func TestALongLinkCarriesFiveFullRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 20 * time.Millisecond
		s := newStream(t, distant(t, 1, 1, roundTrip))
		s.submit(1, 100, nil)
		require.NoError(t, s.p.Flush(t.Context()))
		began := time.Now()
		s.submit(19_000, 1000, nil)
		require.NoError(t, s.p.Flush(t.Context()))
		require.LessOrEqual(t, time.Since(began), 8*roundTrip)
		s.requireNoFailure()
	})
}

// roundTripsOf50MB returns how many round trips 50 MB take on a new client.
func roundTripsOf50MB(t *testing.T, roundTrip time.Duration, opts ...producer.Option) (trips int) {
	k := distant(t, 1, 12, roundTrip)
	began := time.Now()
	p := newStream(t, k, opts...).p
	require.Equal(t, 50_000, submitBacklog(t, p, 50_000))
	return int((time.Since(began) + roundTrip/2) / roundTrip)
}

func TestALongLinkGetsMoreThanFiveFullRequests(t *testing.T) {
	for _, roundTrip := range wiretest.Effort(t, []time.Duration{20}, []time.Duration{20, 100}) {
		synctest.Test(t, func(t *testing.T) {
			require.LessOrEqual(t, roundTripsOf50MB(t, roundTrip*time.Millisecond), 11)
		})
	}
}

func TestALimitForRequestsInFlightIsHonoured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		five := producer.Properties(map[string]string{"max.in.flight.requests.per.connection": "5"})
		require.GreaterOrEqual(t, roundTripsOf50MB(t, 20*time.Millisecond, five), 5+50/5)
	})
}

func TestASlowBrokerStillGetsLargeRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 4, 0)
		s := newStream(t, k)
		s.submit(2000, 1000, nil)
		require.NoError(t, s.p.Flush(t.Context()))
		k.Inject(fault.Produce().Delay(5 * time.Second))
		s.submit(15_000, 1000, nil)
		s.requireNoFailure()
	})
}

// Whatever is cut, removed or sent again, each result is true, and the order holds.
func TestResultsAreTrueOnAChangingLink(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 2, 60)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 1))
				k := fakebroker.Start(t, compacted(1+random.IntN(3)))
				k.Net().Delay(10*time.Millisecond, fakebroker.Clients)
				codec := []producer.Codec{producer.None, producer.LZ4}[random.IntN(2)]
				s := newStream(t, k, producer.Compression(codec))
				bad := func(i int) bool { return seed%2 == 0 && i%701 == 700 }
				for range 12 {
					heal := func() {}
					switch random.IntN(6) {
					case 0, 1:
						heal = k.Net().Bandwidth(2000<<random.IntN(5), fakebroker.Clients).Heal
					case 2:
						k.Inject(fault.Produce().LoseResponse().Nth(1 + random.IntN(3)))
					case 3:
						k.Inject(fault.Produce().Delay(30*time.Second - 15*time.Millisecond).Nth(1 + random.IntN(3)))
					case 4:
						heal = k.Net().Split(fakebroker.Clients).Heal
					}
					for range random.IntN(20) {
						s.submit(random.IntN(1<<random.IntN(10)), 300, withoutKeyIf(bad))
						time.Sleep(time.Duration(random.IntN(16_000)) * time.Millisecond)
					}
					heal()
				}
				var expired []result
				for _, r := range s.finish() {
					if !bad(r.number) {
						expired = append(expired, r)
					}
				}
				requireWholeTimeout(t, s, expired)
			})
		})
	}
}

// Two round trips connect to the seed, one gets the metadata, two connect to the leader, and one carries the record.
func TestTheLeaderIsConnectedWhileTheProducerIDIsRequested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const roundTrip = 20 * time.Millisecond
		k := distant(t, 3, 1, roundTrip)
		began := time.Now()
		s := newStream(t, k)
		s.submit(1, 100, nil)
		require.NoError(t, s.p.Flush(t.Context()))
		require.Equal(t, 6*roundTrip, time.Since(began))
	})
}

func TestABrokerThatIsSlowFromTheStartGetsLargeRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 12, 0)
		k.Inject(fault.Produce().Delay(9 * time.Second))
		s := newStream(t, k)
		s.submit(6000, 1000, nil)
		s.requireNoFailure()
	})
}

// The broker reads one request at a time, so the writes of the later ones block for longer than their timeout.
func TestABrokerThatKeepsRespondingCausesNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 1, 0)
		s := newStream(t, k)
		s.submit(200, 1000, nil)
		require.NoError(t, s.p.Flush(t.Context()))
		k.Inject(fault.Produce().Delay(10 * time.Second))
		for range 200 {
			s.submit(15, 1000, nil)
			time.Sleep(time.Second)
		}
		s.requireNoFailure()
		require.Zero(t, s.p.Client().Metrics().SendRetries)
	})
}

func TestAJobWithASlowBrokerIsDoneWhenCloseGivesUp(t *testing.T) {
	for delay, records := range map[time.Duration]int{2 * time.Second: 5000, 5 * time.Second: 2000} {
		synctest.Test(t, func(t *testing.T) {
			k := distant(t, 1, 12, 0)
			k.Inject(fault.Produce().Delay(delay))
			s := newStream(t, k)
			s.submit(records, 1000, nil)
			require.NoError(t, s.p.Close(), "each request takes %s", delay)
		})
	}
}

// Requests take longer to write than WriteTimeout.
func TestAWriteThatProgressesIsNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 1, 0)
		k.Net().Bandwidth(100_000, fakebroker.Clients)
		cl, err := client.New(client.Cluster(k), func(c *client.Config) { c.WriteTimeout = 2 * time.Second })
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		s := &stream{t: t, k: k, p: p}
		s.submit(6000, 1000, nil)
		s.requireNoFailure()
	})
}

// Close has time for two requests. The first has one record, so that the others form one batch whatever the order of
// goroutines.
func TestCloseSendsTheRestAtOnceIfThereIsNoTimeToProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 1, 0)
		k.Inject(fault.Produce().Delay(12 * time.Second))
		s := newStream(t, k)
		s.submit(1, 100, func(_ int, r *producer.Record) { r.Value = make([]byte, 32<<10) })
		time.Sleep(time.Second)
		s.submit(200, 1000, nil)
		require.NoError(t, s.p.Close())
	})
}

// The batch is cut for the link, and its last piece has only the record of the Send.
func TestFlushWaitsForThePiecesBeforeASendThatGivesUp(t *testing.T) {
	for timeout := 5 * time.Second; timeout <= 25*time.Second; timeout += 5 * time.Second {
		synctest.Test(t, func(t *testing.T) {
			k := distant(t, 1, 1, 20*time.Millisecond)
			k.Net().Bandwidth(1000, fakebroker.Clients)
			s := newStream(t, k)
			s.submit(2, 100, func(_ int, r *producer.Record) { r.Value = make([]byte, 20_000) })
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			go s.p.Send(ctx, producer.Record{Topic: "orders", Value: make([]byte, 20_000)})
			time.Sleep(time.Millisecond)
			require.NoError(t, s.p.Flush(t.Context()))
			require.Len(t, s.results, 2)
		})
	}
}

// The old leader has stale metadata. The fault makes its REQUEST_TIMED_OUT come before the client's own timeout.
func TestAProducerLeavesALeaderThatIsCutOff(t *testing.T) {
	for leader := int32(1); leader <= 3; leader++ {
		synctest.Test(t, func(t *testing.T) {
			k := distant(t, 3, 1, 2*time.Millisecond)
			require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, leader))
			s := newStream(t, k, func(c *producer.Config) { c.RequestTimeout = 10 * time.Second })
			s.submit(1, 100, nil)
			require.NoError(t, s.p.Flush(t.Context()))
			k.Inject(fault.Produce().Broker(leader).Error(errcode.RequestTimedOut))
			cut := k.Net().Split(leader)
			began := time.Now()
			s.submit(1, 100, nil)
			require.NoError(t, s.p.Flush(t.Context()))
			require.Less(t, time.Since(began), 45*time.Second)
			cut.Heal()
			s.requireNoFailure()
		})
	}
}

// uneven makes each Produce request take a random time.
func uneven(k *fakebroker.Cluster, seed uint64, shortest, longest time.Duration) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 1))
	k.Inject(fault.Produce().OnArrival(func(fault.Point) {
		mu.Lock()
		delay := shortest + time.Duration(random.Int64N(int64(longest-shortest)))
		mu.Unlock()
		time.Sleep(delay)
	}))
}

func TestAnUnevenBrokerKeepsUpWithASteadyLoad(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 2, 20)) {
		synctest.Test(t, func(t *testing.T) {
			k := distant(t, 1, 6, 0)
			uneven(k, seed, 5*time.Second, 20*time.Second)
			s := newStream(t, k, func(c *producer.Config) { c.MaxInFlight = 1 })
			for range 240 {
				s.submit(30, 1000, nil)
				time.Sleep(time.Second)
			}
			s.requireNoFailure()
		})
	}
}

func TestAnUnevenBrokerGetsAJobInFewRequests(t *testing.T) {
	const jobs, longest = 8, 14 * time.Second
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 2, 20)) {
		synctest.Test(t, func(t *testing.T) {
			k := distant(t, 1, 6, 0)
			uneven(k, seed, 5*time.Second, longest)
			s := newStream(t, k)
			for job := range jobs {
				began := time.Now()
				s.submit(800, 1000, nil)
				require.NoError(t, s.p.Flush(t.Context()))
				if job > 0 { // the first one measures the link
					require.Less(t, time.Since(began), 4*longest, "job %d, seed %d", job, seed)
				}
			}
			s.requireNoFailure()
		})
	}
}

func TestASlowBrokerThatHangsIsNoticedInTime(t *testing.T) {
	const hanging = 4 // the number of the request
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 6, 0)
		var requests atomic.Int32
		k.Inject(fault.Produce().OnArrival(func(fault.Point) {
			delays := map[int32]time.Duration{1: 4 * time.Second, 2: 2 * time.Second, hanging: 3 * time.Minute}
			time.Sleep(cmp.Or(delays[requests.Add(1)], 3*time.Second))
		}))
		s := newStream(t, k)
		for i := range 2000 {
			s.submit(5, 1000, nil)
			time.Sleep(100 * time.Millisecond)
			if i == 500 {
				assert.Greater(t, requests.Load(), int32(hanging), "no retry after 50 s")
			}
		}
		s.requireNoFailure()
	})
}

// The large record takes longer than the timeout.
func TestASmallRequestWaitsForALargeOneOnAThinLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 1, 1, 20*time.Millisecond)
		k.Net().Bandwidth(8000, fakebroker.Clients)
		s := newStream(t, k)
		for range 2 {
			s.submit(12, 1000, nil)
			require.NoError(t, s.p.Flush(t.Context()))
		}
		s.submit(1, 100, func(_ int, r *producer.Record) { r.Value = make([]byte, 300_000) })
		time.Sleep(time.Second)
		s.submit(1, 100, nil)
		s.requireNoFailure()
		require.Zero(t, s.p.Client().Metrics().SendRetries)
	})
}
