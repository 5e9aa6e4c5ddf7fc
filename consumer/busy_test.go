package consumer_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var errTooMany = errors.New("429 Too Many Requests")

func busyFor(d time.Duration) error { return consumer.Busy(consumer.RetryAfter(errTooMany, d)) }

const apiLatency = 80 * time.Millisecond

// limitedAPI takes 100 calls a second: in bursts of ten, or eight at once.
type limitedAPI struct {
	perSecond  float64 // if set, it takes so many instead, with bursts of a tenth
	hasSlots   bool
	retryAfter time.Duration
	done       tally

	mu                sync.Mutex
	tokens            float64
	filled            time.Time
	running, refusals int
	refusedAt         map[string]time.Time
	longest           time.Duration // for which a record was refused
}

func (a *limitedAPI) admit(r consumer.Record) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	rate := cmp.Or(a.perSecond, 100)
	a.tokens, a.filled = min(a.tokens+rate*now.Sub(a.filled).Seconds(), max(rate/10, 1)), now
	if a.refusedAt == nil {
		a.refusedAt = map[string]time.Time{}
	}
	if _, known := a.refusedAt[string(r.Value)]; !known {
		a.refusedAt[string(r.Value)] = now
	}
	a.longest = max(a.longest, now.Sub(a.refusedAt[string(r.Value)]))

	if (a.hasSlots && a.running == 8) || (!a.hasSlots && a.tokens < 1) {
		a.refusals++
		return busyFor(a.retryAfter)
	}
	a.tokens--
	a.running++
	return nil
}

// firstCalls returns how many records had their first call before any call ended.
func (a *limitedAPI) firstCalls() (n int) {
	times := slices.Collect(maps.Values(a.refusedAt))
	first := slices.MinFunc(times, time.Time.Compare)
	return len(slices.DeleteFunc(times, func(at time.Time) bool { return at.Sub(first) >= apiLatency }))
}

func (a *limitedAPI) handle(_ context.Context, r consumer.Record) error {
	if err := a.admit(r); err != nil {
		return err
	}
	time.Sleep(apiLatency)
	a.done.add(r)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.running--
	return nil
}

// keepsUp checks the next 40 s, and that so many records are then finished once. It returns for how long a record was
// refused.
func (a *limitedAPI) keepsUp(t *testing.T, records int) (longest time.Duration) {
	t.Helper()
	before := a.done.len()
	time.Sleep(40 * time.Second)
	percent := (a.done.len() - before) / 40
	assert.GreaterOrEqual(t, percent, 90)

	time.Sleep(time.Minute)
	a.done.once(t, records)
	a.mu.Lock()
	defer a.mu.Unlock()
	assert.Less(t, a.refusals, 2*records)
	t.Logf("%d %% of the limit, %.2f refusals for a success, refused for up to %s", percent, float64(a.refusals)/float64(records), a.longest)
	return a.longest
}

func refusedCalls(cl *client.Client) (n int64) {
	for _, row := range cl.Metrics().Topics {
		n += row.RefusedCalls
	}
	return n
}

func TestBusyIsUnavailableAndNeverPermanent(t *testing.T) {
	require.NoError(t, consumer.Busy(nil))
	require.False(t, consumer.IsBusy(consumer.Unavailable(errTooMany)))
	for _, err := range []error{consumer.Permanent(busyFor(time.Second)), consumer.RetryAfter(consumer.Busy(errTooMany), time.Second),
		errors.Join(errWrite, fmt.Errorf("charging: %w", busyFor(time.Second)))} {
		assert.True(t, consumer.IsBusy(err) && consumer.IsUnavailable(err) && !consumer.IsPermanent(err), err)
		assert.Equal(t, time.Second, consumer.RetryDelay(err))
		assert.ErrorIs(t, err, errTooMany)
	}
}

func limitedAPIs() map[string]*limitedAPI {
	return map[string]*limitedAPI{"rate": {}, "Retry-After": {retryAfter: time.Second}, "slots": {hasSlots: true}}
}

func TestBusyFollowsALimit(t *testing.T) {
	for name, workers := range pairs(t, namesOf(limitedAPIs()), []int{16, 128}) {
		api := limitedAPIs()[name]
		t.Run(fmt.Sprint(name, "/", workers), func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 4500)
				c, cl, log := fl.watched(consumer.From(consumer.Earliest))
				running(t, c, api.handle, consumer.Concurrency(workers), consumer.Attempts(1))
				time.AfterFunc(30*time.Second, func() {
					assert.Len(t, log.Lines("work waits", "cause=busy", errTooMany.Error()), 1, log.String())
				})

				assert.Less(t, api.keepsUp(t, 4500), 20*time.Second)
				assert.EqualValues(t, api.refusals, refusedCalls(cl))
				assert.Zero(t, cl.Metrics().RecordRetries)
				assert.Len(t, log.Lines("the wait is over"), 1)
				assert.Len(t, log.Lines("WARN"), 2, log.String())
			})
		})
	}
}

func TestBusyInBatchErrorsRepeatsOnlyTheRefusedRecords(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 4500)
		var api limitedAPI
		batching(t, fl.member(), func(_ context.Context, batch []consumer.Record) error {
			failed := consumer.BatchErrors{}
			for i, r := range batch {
				if len(failed) > 0 {
					failed[i] = consumer.ErrNotTried
				} else if err := api.admit(r); err != nil {
					failed[i] = err
				} else {
					api.done.add(r)
				}
			}
			return failed
		}, consumer.BatchRecords(50), consumer.Attempts(1), consumer.Concurrency(2))
		assert.Less(t, api.keepsUp(t, 4500), 20*time.Second)
	})
}

func TestBusyUsesUpNoRetryTopic(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 4500)
		api := limitedAPI{retryAfter: time.Second}
		running(t, fl.member(), func(ctx context.Context, r consumer.Record) error {
			if r.Offset%3 == 0 && consumer.Attempt(ctx) == 1 {
				return errWrite
			}
			return api.handle(ctx, r)
		}, consumer.RetryTopic("retry", time.Second))
		api.keepsUp(t, 4500) // the retries compete as another member would, so one may be refused for longer
	}, fakebroker.Topic("retry", 1))
}

func TestALimitedTopicLeavesWorkersToTheOthers(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "limited", 0, 4500)
		api := limitedAPI{retryAfter: time.Second}
		running(t, fl.member(consumer.Topics("orders", "limited")), func(ctx context.Context, r consumer.Record) error {
			if r.Topic == "limited" {
				return api.handle(ctx, r)
			}
			time.Sleep(10 * time.Millisecond)
			assert.Less(t, time.Since(r.Timestamp), 3*time.Second)
			return nil
		}, consumer.Concurrency(32))
		go writeSteadily(within(t, 40*time.Second), t, fl.cl, 20, 100*time.Millisecond)
		assert.Less(t, api.keepsUp(t, 4500), 20*time.Second)
	}, fakebroker.Topic("limited", 3))
}

func TestAUsedUpQuotaDelaysNoOtherTopic(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "limited", 0, 500)
		c, cl, _ := fl.watched(consumer.Topics("orders", "limited"), consumer.From(consumer.Earliest))
		var others tally
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if r.Topic == "limited" {
				return busyFor(time.Hour)
			}
			time.Sleep(apiLatency)
			assert.Less(t, time.Since(r.Timestamp), time.Second)
			others.add(r)
			return nil
		})
		time.Sleep(10 * time.Second)
		writeSteadily(within(t, 99500*time.Millisecond), t, fl.cl, 20, time.Second)
		others.once(t, 2000)
		assert.Less(t, refusedCalls(cl), int64(20))
	}, fakebroker.Topic("limited", 1))
}

// Under a limit on requests, smaller batches would lower the rate.
func TestARefusedBatchStaysWholeAndTheWarningNamesItsOption(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 200)
		c, _, log := fl.watched(consumer.From(consumer.Earliest))
		up := time.Now().Add(5 * time.Minute)
		batching(t, c, func(_ context.Context, batch []consumer.Record) error {
			assert.Len(t, batch, 200)
			if time.Now().Before(up) {
				return busyFor(0)
			}
			return nil
		})
		time.Sleep(30 * time.Second)
		assert.NotEmpty(t, log.Lines("lower BatchRecords"))
		time.Sleep(5 * time.Minute)
		assert.EqualValues(t, 200, fl.offset())
	})
}

func TestAQuotaForEachMinuteFiresNoAlertForAnOutage(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 500)
		c, _, log := fl.watched(consumer.From(consumer.Earliest))
		var used [10]atomic.Int64
		var l tally
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if now := time.Now(); used[now.Minute()].Add(1) > 100 {
				return busyFor(time.Duration(60-now.Second()) * time.Second)
			}
			time.Sleep(apiLatency)
			l.add(r)
			return nil
		})
		time.Sleep(270 * time.Second)
		l.once(t, 500)
		assert.NotEmpty(t, log.Lines("cause=busy", "refuses all calls"))
		assert.Len(t, log.Lines("WARN"), len(log.Lines("cause=busy")), log.String())
	})
}

func TestOneRefusedKeyDelaysNoOther(t *testing.T) {
	for retryAfter, workers := range map[time.Duration]int{0: 16, time.Minute: 16, time.Hour: 2} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			c, cl, log := fl.watched(consumer.From(consumer.Earliest), consumer.MaxPollInterval(time.Minute))
			var others tally
			running(t, c, func(_ context.Context, r consumer.Record) error {
				if string(r.Key) == "key-0" {
					return busyFor(retryAfter)
				}
				assert.Less(t, time.Since(r.Timestamp), 500*time.Millisecond)
				time.Sleep(5 * time.Millisecond)
				others.add(r)
				return nil
			}, consumer.SetAside(1<<20), consumer.Buffer(100), consumer.Concurrency(workers))
			time.Sleep(5 * time.Second)
			writeSteadily(within(t, 59500*time.Millisecond), t, fl.cl, 30, time.Second)

			time.Sleep(3 * time.Minute)
			assert.Equal(t, 60*29, others.len())
			assert.NotEmpty(t, log.Lines("cause=key", "orders-0 offset 0", "its calls are refused", errTooMany.Error()), log.String())
			assert.Len(t, log.Lines("WARN"), len(log.Lines("cause=key")), log.String())
			assert.NoError(t, cl.Live())
		})
	}
}

func TestARefusedTenantIsAWarningWithTheRemedy(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 3000)
		c, _, log := fl.watched(consumer.From(consumer.Earliest))
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if r.Offset%97 < 40 {
				return busyFor(time.Second)
			}
			time.Sleep(apiLatency)
			return nil
		}, consumer.SetAside(8<<20))
		time.Sleep(32 * time.Second)
		assert.NotEmpty(t, log.Lines(errTooMany.Error(), "for that of one tenant, return RetryAfter"), log.String())
	})
}

func TestRefusalsThatDelayNothingAreQuiet(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, cl, log := fl.watched(consumer.From(consumer.Earliest))
		running(t, c, new(limitedAPI).handle)
		writeSteadily(within(t, time.Minute), t, fl.cl, 20, time.Second)
		assert.Greater(t, refusedCalls(cl), int64(60))
		assert.Empty(t, log.String())
	})
}

// outlastsRefusals refuses all calls for ten minutes. The consumer has so many records to read.
func outlastsRefusals(t *testing.T, c *consumer.Consumer, records int, retryAfter time.Duration) {
	time.Sleep(2 * time.Second) // or the first success and a sample of the progress fall into the same instant

	var l tally
	up := time.Now().Add(10 * time.Minute)
	running(t, c, func(ctx context.Context, r consumer.Record) error {
		assert.Equal(t, 1, consumer.Attempt(ctx))
		if l.len() >= records/2 && time.Now().Before(up) {
			return busyFor(retryAfter)
		}
		l.add(r)
		return nil
	}, toDeadJobs)
	for range 9 {
		time.Sleep(time.Minute)
		require.NoError(t, c.Client().Live())
		require.True(t, c.Health().OK)
		require.Positive(t, c.Health().Outage)
	}
	time.Sleep(90 * time.Second)
	l.once(t, records)
	require.Zero(t, c.Health().Outage)
}

func TestRefusalsOfAllCallsAreAnOutage(t *testing.T) {
	wiretest.LongTest(t)
	for _, retryAfter := range []time.Duration{0, 10 * time.Minute} {
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 400)
			c, _, log := fl.watched(consumer.From(consumer.Earliest))
			outlastsRefusals(t, c, 400, retryAfter)
			assert.NotEmpty(t, log.Lines("cause=outage", "refuses all calls", errTooMany.Error()))
			assert.Len(t, log.Lines("WARN"), len(log.Lines("cause=outage"))+len(log.Lines("cause=busy")), log.String())
		})
		share(t, 400, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
			outlastsRefusals(t, sharer(t, cl), 400, retryAfter)
		})
	}
}

func TestAStopWaitsForNoRest(t *testing.T) {
	for _, refused := range []int64{1, 100} { // with one, workers are left
		stops := func(t *testing.T, c *consumer.Consumer) {
			began := time.Now()
			require.NoError(t, c.Run(within(t, 10*time.Second), func(_ context.Context, r consumer.Record) error {
				if r.Offset%2 == 0 && r.Offset < refused {
					return busyFor(3 * time.Second)
				}
				return nil
			}, consumer.GracePeriod(20*time.Second), toDeadJobs))
			assert.Positive(t, refusedCalls(c.Client()))
			assert.Less(t, time.Since(began), 11*time.Second)
		}
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 200)
			stops(t, fl.member())
		})
		share(t, 200, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) { stops(t, sharer(t, cl)) })
	}
}

func TestARebalanceWaitsForNoRest(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 200)
		running(t, fl.member(), func(_ context.Context, r consumer.Record) error {
			if r.Offset%2 == 0 {
				return busyFor(4 * time.Second)
			}
			return nil
		})
		time.Sleep(5 * time.Second)

		var began atomic.Bool
		running(t, fl.member(), func(context.Context, consumer.Record) error {
			began.Store(true)
			return nil
		})
		time.Sleep(2 * time.Second)
		assert.True(t, began.Load())
	})
}

func TestBusyFollowsALimitInAShareGroup(t *testing.T) {
	wiretest.LongTest(t)
	for name, workers := range pairs(t, []string{"slots", "Retry-After"}, []int{16, 128}) {
		api := limitedAPIs()[name]
		share(t, 5000, func(t *testing.T, k *fakebroker.Cluster, _ *client.Client) {
			own, log := logging(t, k, slog.LevelWarn)
			defer own.Close()
			running(t, sharer(t, own), func(ctx context.Context, r consumer.Record) error {
				assert.Equal(t, 1, consumer.Attempt(ctx))
				return api.handle(ctx, r)
			}, consumer.Concurrency(workers), toDeadJobs)
			time.Sleep(6 * time.Second)
			assert.Less(t, api.keepsUp(t, 5000), 20*time.Second)
			assert.NotEmpty(t, log.Lines("cause=busy", errTooMany.Error()))
			assert.Len(t, log.Lines("WARN"), len(log.Lines("cause=busy")), log.String())
		})
	}
}

func TestRefusedJobsStopNoShareMember(t *testing.T) {
	for retryAfter, refused := range map[time.Duration]int64{0: 30, time.Hour: 17} {
		share(t, 100, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
			var l tally
			var seen sync.Map
			var count atomic.Int64
			running(t, sharer(t, cl), func(_ context.Context, r consumer.Record) error {
				if _, isRefused := seen.Load(string(r.Value)); isRefused || count.Add(1) <= refused {
					seen.Store(string(r.Value), true)
					return busyFor(retryAfter)
				}
				l.add(r)
				return nil
			}, toDeadJobs)
			time.Sleep(8 * time.Minute)
			assert.EqualValues(t, 100-refused, l.len())
		})
	}
}

func TestTheWarningNamesARefusedJob(t *testing.T) {
	for _, workers := range []int{1, 16} {
		share(t, 200, func(t *testing.T, k *fakebroker.Cluster, _ *client.Client) {
			own, log := logging(t, k, slog.LevelWarn)
			defer own.Close()
			var l tally
			running(t, sharer(t, own), func(_ context.Context, r consumer.Record) error {
				if r.Offset == 3 && r.Partition == 0 {
					return busyFor(0)
				}
				time.Sleep(10 * time.Millisecond)
				l.add(r)
				return nil
			}, consumer.Concurrency(workers), toDeadJobs)
			time.Sleep(36 * time.Second)
			assert.Equal(t, 199, l.len())
			assert.NotEmpty(t, log.Lines("cause=handler", "-0 offset 3 has been refused", errTooMany.Error()), log.String())
		})
	}
}

// The cause "handler" fires a critical alert. Under a shared limit, a record can be refused for a while by chance.
func TestARefusedRecordIsBlamedLaterUnderASharedLimit(t *testing.T) {
	for perSecond, blamedEarly := range map[float64]bool{1e6: true, 10: false} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.slowJobs("orders", 2000)
			cl, log := logging(t, fl.k, slog.LevelWarn)
			defer cl.Close()
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"))
			require.NoError(t, err)
			api := &limitedAPI{perSecond: perSecond}
			running(t, c, func(ctx context.Context, r consumer.Record) error {
				if r.Offset == 3 {
					return busyFor(0)
				}
				return api.handle(ctx, r)
			})

			blamed := func() bool { return len(log.Lines("its calls are refused, while later ones")) > 0 }
			time.Sleep(time.Minute)
			assert.Equal(t, blamedEarly, blamed(), log.String())
			time.Sleep(time.Minute)
			assert.True(t, blamed(), log.String())
		})
	}
}

func TestARecordOfTheSlowerOfTwoAPIsDoesNotStarve(t *testing.T) {
	wiretest.LongTest(t)
	for _, retryAfter := range []time.Duration{time.Second, 0} {
		t.Run(retryAfter.String(), func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				fl.distinctBacklog(19_000)
				fl.slowJobs("limited", 1000)
				quick, slow := &limitedAPI{retryAfter: retryAfter}, &limitedAPI{retryAfter: retryAfter, perSecond: 2}
				apis := map[string]*limitedAPI{"orders": quick, "limited": slow}
				err := fl.member(consumer.Topics("orders", "limited")).Run(within(t, 3*time.Minute), func(ctx context.Context, r consumer.Record) error {
					r.Value = fmt.Append(nil, r.Partition, r.Offset)
					return apis[r.Topic].handle(ctx, r)
				}, consumer.Concurrency(64))
				require.ErrorIs(t, err, context.DeadlineExceeded)

				// The slow topic starts with half of the workers, or with up to all if its records arrive first.
				sharing := time.Duration(max(slow.firstCalls(), 32))
				assert.Less(t, slow.longest, sharing*45*time.Second/32, "%d records share two calls a second", sharing)
				assert.Greater(t, quick.done.len(), 17_000)
			}, fakebroker.Topic("limited", 3))
		})
	}
}

func TestManyTopicsFollowOneLimit(t *testing.T) {
	for _, retryAfter := range []time.Duration{time.Second, 0} {
		t.Run(retryAfter.String(), func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				for i := range 20 {
					write(t, fl.cl, fmt.Sprint("tenant-", i), 300*i, 300)
				}
				api := limitedAPI{retryAfter: retryAfter}
				c, err := consumer.New(fl.cl, consumer.Group("g"), consumer.Pattern("tenant-.*"))
				require.NoError(t, err)
				running(t, c, api.handle, consumer.Concurrency(64))
				time.Sleep(10 * time.Second)
				api.keepsUp(t, 6000)
			})
		})
	}
}
