package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestHangingTenantsDelayNoOther(t *testing.T) {
	wiretest.LongTest(t)
	for name, option := range map[string]consumer.RunOption{
		"the defaults": nil, "SetAside": consumer.SetAside(1 << 20), "RetryTopic": consumer.RetryTopic("retry", 20*time.Second),
	} {
		for _, hanging := range [][]string{{"a"}, {"a", "b"}} {
			t.Run(fmt.Sprint(name, hanging), func(t *testing.T) {
				withFleet(t, 3, func(t *testing.T, fl *fleet) {
					const seconds = 400
					var mu sync.Mutex
					var waits []time.Duration
					c := fl.member(only("orders", "a", "b"), consumer.HandlerTimeout(10*time.Second))
					running(t, c, func(ctx context.Context, r consumer.Record) error {
						if slices.Contains(hanging, r.Topic) {
							<-ctx.Done()
							return ctx.Err()
						}
						mu.Lock()
						waits = append(waits, time.Since(r.Timestamp))
						mu.Unlock()
						time.Sleep(20 * time.Millisecond)
						return nil
					}, option, consumer.DeadLetter("dead"))
					time.Sleep(5 * time.Second)

					p, err := producer.New(fl.cl)
					require.NoError(t, err)
					for i := range seconds {
						for _, topic := range []string{"orders", "a", "b", "orders"} {
							submit(t, p, producer.Record{Topic: topic, Key: fmt.Append(nil, i)})
							time.Sleep(time.Second / 4)
						}
					}
					require.NoError(t, p.Close())

					mu.Lock()
					defer mu.Unlock()
					slices.Sort(waits)
					require.Len(t, waits, (4-len(hanging))*seconds)
					t.Log("the 99th percentile of the wait is", waits[len(waits)*99/100])
					require.Less(t, waits[len(waits)*99/100], 100*time.Millisecond)
				}, fakebroker.Topic("a", 3), fakebroker.Topic("b", 3), fakebroker.Topic("retry", 3), fakebroker.Topic("dead", 1))
			})
		}
	}
}

func TestATenantThatHasHungDoesNotRetakeTheWorkersWhileItsLettersAreWritten(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.slowJobs("a", 100)
		fl.k.Inject(fault.Produce().Topic("retry").Delay(time.Second))
		var orders longestWait
		running(t, fl.member(only("orders", "a")), func(_ context.Context, r consumer.Record) error {
			if r.Topic == "orders" {
				orders.add(r)
				return nil
			}
			time.Sleep(10 * time.Second)
			return errWrite
		}, consumer.RetryTopic("retry", time.Hour))
		time.Sleep(12 * time.Second)

		write(t, fl.cl, "orders", 0, 1)
		time.Sleep(10 * time.Second)
		orders.isBelow(t, 100*time.Millisecond, 1)
	}, fakebroker.Topic("a", 3), fakebroker.Topic("retry", 1))
}

func TestATenantWhoseCallsPartlyHangDelaysNoOther(t *testing.T) {
	for _, percent := range []int64{10, 20, 80} {
		t.Run(fmt.Sprint(percent), func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				var calls atomic.Int64
				var orders longestWait
				running(t, fl.member(only("orders", "a")), func(_ context.Context, r consumer.Record) error {
					switch {
					case r.Topic == "orders":
						orders.add(r)
					case calls.Add(1)*37%100 < percent:
						time.Sleep(10 * time.Second)
						return errWrite
					}
					time.Sleep(20 * time.Millisecond)
					return nil
				}, consumer.DeadLetter("dead"))
				fl.slowJobs("a", 3000)
				time.Sleep(30 * time.Second)

				orders.isBelow(t, 100*time.Millisecond, fl.writeQuickRecords(10))
			}, fakebroker.Topic("a", 3), fakebroker.Topic("dead", 1))
		})
	}
}

func TestATopicWithASlowFailureKeepsItsWorkersBesideABacklog(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.slowJobs("bulk", 50_000)
		var orders longestWait
		var failed atomic.Bool
		running(t, fl.member(only("orders", "bulk")), func(_ context.Context, r consumer.Record) error {
			if r.Topic == "orders" && string(r.Value) == "slow" && !failed.Swap(true) {
				time.Sleep(10 * time.Second)
				return errWrite
			}
			if r.Topic == "orders" && string(r.Value) != "slow" {
				orders.add(r)
			}
			time.Sleep(200 * time.Millisecond)
			return nil
		})
		fl.slowJobs("orders", 1)
		time.Sleep(11 * time.Second)

		orders.isBelow(t, time.Second, fl.writeQuickRecords(20))
	}, fakebroker.Topic("bulk", 3))
}

func TestHowManyWorkersATopicGetsWhoseCallsHang(t *testing.T) {
	for name, of := range map[string]struct {
		topics  []string
		option  consumer.RunOption
		workers int64
	}{
		"alone":                     {[]string{"orders"}, nil, 16},
		"alone, with a retry topic": {[]string{"orders"}, consumer.RetryTopic("retry", time.Second), 16},
		"beside another":            {[]string{"orders", "a"}, nil, 8},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				fl.slowJobs("orders", 3000)
				var calls atomic.Int64
				var recovered atomic.Bool
				running(t, fl.member(only(of.topics...)), func(context.Context, consumer.Record) error {
					calls.Add(1)
					defer calls.Add(-1)
					time.Sleep(10 * time.Second)
					if recovered.Load() {
						return nil
					}
					return errWrite
				}, of.option, consumer.DeadLetter("dead"))

				time.Sleep(45 * time.Second)
				require.Equal(t, of.workers, calls.Load())
				recovered.Store(true)
				time.Sleep(20 * time.Second)
				require.EqualValues(t, 16, calls.Load())
			}, fakebroker.Topic("a", 1), fakebroker.Topic("retry", 3), fakebroker.Topic("dead", 1))
		})
	}
}
