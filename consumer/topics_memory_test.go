package consumer_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// In these tests, the backlog of slow topics is larger than the memory for fetches, and "orders" is quick.

// A workload is records for one topic. They have keys of their own, unless keys is set.
type workload struct {
	topic               string
	records, size, keys int
	batch               int // bytes; 16 KiB by default
	codec               producer.Codec
	every               time.Duration // for traffic; five times a second by default
}

func (fl *fleet) producerOf(l workload, opts ...producer.Option) *producer.Producer {
	opts = append(opts, producer.Compression(cmp.Or(l.codec, producer.None)), producer.BatchSize(max(l.batch, 16<<10)))
	p, err := producer.New(fl.cl, opts...)
	require.NoError(fl.t, err)
	return p
}

// submitTo submits the records from that number on. A quarter of each value is random, so that it compresses fourfold.
func (l workload) submitTo(t *testing.T, p *producer.Producer, from int) {
	random := rand.NewChaCha8([32]byte{byte(from)})
	for i := from; i < from+l.records; i++ {
		key, value := i, make([]byte, l.size)
		if l.keys > 0 {
			key %= l.keys
		}
		_, _ = random.Read(value[:l.size/4]) // it never fails
		submit(t, p, producer.Record{Topic: l.topic, Key: fmt.Append(nil, key), Value: value})
	}
}

func (fl *fleet) load(l workload) {
	p := fl.producerOf(l, producer.Linger(time.Second))
	l.submitTo(fl.t, p, 0)
	require.NoError(fl.t, p.Close())
}

// traffic writes a workload again and again, and the burst once after a third of the time. It returns their number.
func (fl *fleet) traffic(each workload, burst int, lasts time.Duration) (written int) {
	p := fl.producerOf(each)
	every := cmp.Or(each.every, time.Second/5)
	steps := int(lasts / every)
	for step := range steps {
		now := each
		if step == steps/3 {
			now.records += burst
		}
		now.submitTo(fl.t, p, written)
		written += now.records
		time.Sleep(every)
	}
	require.NoError(fl.t, p.Close())
	return written
}

// A service is a client whose consumers note how long the orders wait.
type service struct {
	fl       *fleet
	cl       *client.Client
	warnings wiretest.Log
	groups   int

	orders longestWait
	slow   atomic.Int64 // calls for other topics
}

func (fl *fleet) service(budget int64) *service {
	s := &service{fl: fl}
	fl.createOffsetsTopic()
	cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(budget), client.Logger(s.warnings.Logger(slog.LevelWarn)))
	require.NoError(fl.t, err)
	fl.t.Cleanup(func() { assert.NoError(fl.t, cl.Close()) })
	s.cl = cl
	return s
}

func (s *service) consumer(topics []string, opts ...consumer.Option) *consumer.Consumer {
	s.groups++
	opts = append(opts, consumer.Group(fmt.Sprint("g", s.groups)), consumer.Topics(topics...), consumer.From(consumer.Earliest))
	c, err := consumer.New(s.cl, opts...)
	require.NoError(s.fl.t, err)
	return c
}

// handle takes 5 ms for an order, and about a second for any other record.
func (s *service) handle(ctx context.Context, r consumer.Record) error {
	takes := 5 * time.Millisecond
	if r.Topic == "orders" {
		s.orders.add(r)
	} else {
		s.slow.Add(1)
		takes = aboutASecond(r)
	}
	select {
	case <-time.After(takes):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// read runs a consumer in one of the readers, until the test ends.
func (s *service) read(way string, c *consumer.Consumer) { s.readWith(way, c, s.handle) }

func (s *service) readWith(way string, c *consumer.Consumer, handle consumer.Handler) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		readers[way](ctx, c, handle)
	}()
	s.fl.t.Cleanup(func() {
		cancel()
		<-done
	})
}

// readers are the ways to read. Each returns when ctx has ended.
var readers = map[string]func(context.Context, *consumer.Consumer, consumer.Handler){
	"Run": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) { _ = c.Run(ctx, f) },
	"Serve": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) {
		_ = waysToRead["Serve"](ctx, c, f)
	},
	"Records": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) {
		_ = waysToRead["Records"](ctx, c, f)
	},
	"Mux": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) {
		mux := consumer.NewMux(c)
		for _, topic := range c.Config().Topics {
			consumer.Handle(mux, topic, consumer.String, consumer.Bytes, func(ctx context.Context, m consumer.TypedRecord[string, []byte]) error {
				return f(ctx, m.Raw)
			})
		}
		_ = mux.Run(ctx)
	},
	"RunBatches": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) {
		_ = c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
			var calls sync.WaitGroup
			for _, r := range batch {
				calls.Go(func() { _ = f(ctx, r) })
			}
			calls.Wait()
			return ctx.Err()
		}, consumer.BatchRecords(16), consumer.Concurrency(8), consumer.BatchWait(10*time.Millisecond))
	},
	"Deliveries": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) {
		pumpedWays["Deliveries"](ctx, c, 0, func(r consumer.Record) { _ = f(ctx, r) })
	},
}

func onOneAndThreeBrokers(t *testing.T, f func(t *testing.T, fl *fleet), opts ...fakebroker.Option) {
	t.Run("one broker", func(t *testing.T) { withFleet(t, 3, f, opts...) })
	t.Run("three brokers", func(t *testing.T) { withFleet(t, 3, f, append(opts, threeLeaders)...) })
}

var (
	bothTopics  = []string{"orders", "mails"}
	sixtyOrders = workload{topic: "orders", records: 12, size: kB} // a second
)

// With OTTLA_EFFORT=full, the next three tests have the default limits or a budget of 32 MiB, and last for ten minutes.
// Otherwise all sizes are divided by scale.
func scaleOf(t *testing.T) (scale int, lasts time.Duration) {
	return wiretest.Effort(t, 16, 1), wiretest.Effort(t, 10*time.Second, 10*time.Minute)
}

func scaled(scale int) consumer.Option {
	return func(c *consumer.Config) {
		c.MaxBytes /= scale
		c.MaxPartitionBytes /= scale
	}
}

func TestAQuickTopicGetsRecordsAboveTheLimitOfFetchingAhead(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, fl *fleet) {
		scale, lasts := scaleOf(t)
		fl.load(workload{topic: "mails", records: 75_000 / scale, size: 4 * kB})
		s := fl.service(0)
		c := s.consumer(bothTopics, scaled(scale))
		s.read("Run", c)
		time.Sleep(5 * time.Second)

		written := fl.traffic(sixtyOrders, 0, lasts)
		time.Sleep(2 * time.Second)
		s.orders.isBelow(t, 2*time.Second, written)
		assert.Empty(t, s.warnings.Lines())
		backlog := s.cl.Metrics().FetchedBytes - int64(written)*(kB+200) - s.slow.Load()*4*kB
		assert.Less(t, backlog, int64(4*c.Config().MaxBytes), "the mails stay at the brokers")
	}, fakebroker.Topic("mails", 48))
}

func TestABurstOfAQuickTopicTakesNoTurnsWithASlowOne(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, fl *fleet) {
		scale, lasts := scaleOf(t)
		scale = min(scale, 4)
		fl.load(workload{topic: "mails", records: 50_000 / scale, size: kB})
		s := fl.service(32 << 20 / int64(scale))
		s.read("Run", s.consumer(bothTopics))
		time.Sleep(5 * time.Second)

		written := fl.traffic(sixtyOrders, 9000/scale, lasts)
		time.Sleep(2 * time.Second)
		s.orders.isBelow(t, wiretest.Effort(t, 4*time.Second, 10*time.Second), written)
		assert.Empty(t, s.warnings.Lines())
	}, fakebroker.Topic("mails", 12))
}

func TestAQuickConsumerDoesNotWaitForTheMemoryOfASlowOne(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, fl *fleet) {
		scale, lasts := scaleOf(t)
		fl.load(workload{topic: "mails", records: 50_000 / scale, size: kB})
		s := fl.service(32 << 20 / int64(scale))
		s.read("Run", s.consumer([]string{"mails"}))
		time.Sleep(5 * time.Second)
		s.read("Run", s.consumer([]string{"orders"}))
		time.Sleep(5 * time.Second)

		written := fl.traffic(sixtyOrders, 0, lasts)
		time.Sleep(time.Second)
		s.orders.isBelow(t, time.Second, written)
		assert.Empty(t, s.warnings.Lines())
	}, fakebroker.Topic("mails", 12))
}

// All records of a batch run at once, and are more than the topic's share of the budget.
func TestTheNextSmallFetchFollowsTheEndOfTheCalls(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.load(workload{topic: "mails", records: 1500, size: 2 * kB, keys: 5})
		s := fl.service(1 << 20)
		s.read("Run", s.consumer(bothTopics))
		time.Sleep(3 * time.Second)

		written := fl.traffic(workload{topic: "orders", records: 1, size: 10 * kB, batch: 128 << 10}, 300, 3*time.Second)
		time.Sleep(time.Second)
		s.orders.isBelow(t, time.Second, written)
	}, fakebroker.Topic("mails", 12))
}

func TestABurstPassesBesideMoreSlowTopicsThanTheBudgetHolds(t *testing.T) {
	names, topics := manyTopics(20)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		for _, name := range names {
			fl.load(workload{topic: name, records: 150, size: 4 * kB, batch: 128 << 10})
		}
		s := fl.service(smallBudget)
		running(t, s.consumer(append(names, "orders")), s.handle, consumer.Concurrency(32))
		time.Sleep(5 * time.Second)

		written := fl.traffic(workload{topic: "orders", records: 1, size: kB}, 300, 6*time.Second)
		time.Sleep(4 * time.Second)
		s.orders.isBelow(t, 8*time.Second, written)
	}, topics...)
}

func TestAQuickTopicWithABacklogStartsBesideManySlowOnes(t *testing.T) {
	const budget = 4 << 20
	var names []string
	var topics []fakebroker.Option
	for i := range 10 {
		names = append(names, fmt.Sprint("jobs-", i))
		topics = append(topics, fakebroker.Topic(names[i], 12))
	}
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		for _, name := range names {
			fl.load(workload{topic: name, records: 400, size: 4 * kB, batch: 128 << 10})
		}
		fl.load(workload{topic: "orders", records: 600, size: kB})
		s := fl.service(budget)
		s.read("Run", s.consumer(append(names, "orders")))

		time.Sleep(6 * time.Second)
		s.orders.isBelow(t, 6*time.Second, 600)
		assert.Less(t, clientseam.BudgetOf(s.cl).Resident().Load(), int64(budget+10*128<<10), "each topic gets a whole batch")
	}, topics...)
}

func TestStuckPartitionsStopNoOtherBesideASlowConsumer(t *testing.T) {
	withFleet(t, 12, func(t *testing.T, fl *fleet) {
		fl.load(workload{topic: "mails", records: 3000, size: 2 * kB})
		s := fl.service(4 << 20)
		s.read("Run", s.consumer([]string{"mails"}))
		time.Sleep(5 * time.Second)

		var healthy longestWait
		running(t, s.consumer([]string{"orders"}, consumer.MaxPartitionBytes(128<<10)), func(_ context.Context, r consumer.Record) error {
			if r.Partition >= 2 {
				healthy.add(r)
			} else if r.Offset == 0 {
				return consumer.RetryAfter(errWrite, 4*time.Minute)
			}
			return nil
		})
		time.Sleep(5 * time.Second)

		fl.traffic(workload{topic: "orders", records: 12, size: 4 * kB}, 0, 20*time.Second)
		time.Sleep(time.Second)
		ends, err := fl.admin().ListOffsets(t.Context(), admin.Latest, partitionsOf("orders", 2, 12)...)
		require.NoError(t, err)
		written := 0
		for _, end := range ends {
			written += int(end.Offset)
		}
		healthy.isBelow(t, time.Second, written)
	}, fakebroker.Topic("mails", 12))
}

func TestAHotKeyDoesNotCountAsWorkForItsWholeTopic(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.load(workload{topic: "mails", records: 3000, size: 2 * kB})
		fl.load(workload{topic: "orders", records: 200, size: kB, keys: 1})
		s := fl.service(0)
		running(t, s.consumer(bothTopics, consumer.MaxBytes(2<<20)), func(ctx context.Context, r consumer.Record) error {
			if r.Topic == "orders" && string(r.Key) == "0" {
				time.Sleep(time.Second)
				return nil
			}
			return s.handle(ctx, r)
		})
		time.Sleep(5 * time.Second)

		written := fl.traffic(workload{topic: "orders", records: 1, size: kB}, 0, 4*time.Second)
		time.Sleep(2 * time.Second)
		s.orders.isBelow(t, 2*time.Second, written-1) // the first has the hot key
	}, fakebroker.Topic("mails", 12))
}

func partitionsOf(topic string, from, to int32) (list []consumer.TopicPartition) {
	for p := from; p < to; p++ {
		list = append(list, tp(topic, p))
	}
	return list
}

func manyTopics(n int) (names []string, topics []fakebroker.Option) {
	for i := range n {
		names = append(names, fmt.Sprint("jobs-", i))
		topics = append(topics, fakebroker.Topic(names[i], 1))
	}
	return names, topics
}

// smallBudget is a third of smallBacklog. An order of largeOrders is no small lag under it.
const smallBudget = 1 << 20

var (
	smallBacklog = workload{topic: "mails", records: 3000, size: kB}
	largeOrders  = workload{topic: "orders", records: 1, size: 40 * kB, every: 2 * time.Second}
)

func TestEachWayToReadGetsRecordsOfAQuickTopic(t *testing.T) {
	budgets := map[string]int64{"budget": smallBudget, "ahead": 0}
	for way, limit := range pairs(t, []string{"Mux", "Serve", "RunBatches", "Deliveries"}, namesOf(budgets)) {
		budget := budgets[limit]
		t.Run(way+" "+limit, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				fl.load(smallBacklog)
				s := fl.service(budget)
				s.read(way, s.consumer(bothTopics, consumer.MaxBytes(256<<10), consumer.MaxPartitionBytes(128<<10)))
				time.Sleep(5 * time.Second)

				written := fl.traffic(largeOrders, 0, 12*time.Second)
				time.Sleep(4 * time.Second)
				s.orders.isBelow(t, 4*time.Second, written)
			}, fakebroker.Topic("mails", 6))
		})
	}
}

func TestATableFollowsItsTopicBesideASlowConsumer(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.load(smallBacklog)
		fl.load(workload{topic: "orders", records: 500, size: kB})
		s := fl.service(smallBudget)
		s.read("Run", s.consumer([]string{"mails"}))
		time.Sleep(5 * time.Second)

		table, err := consumer.NewTable(within(t, 2*time.Second), s.cl, "orders", consumer.String, consumer.String)
		require.NoError(t, err)
		fl.load(workload{topic: "orders", records: 1000, size: kB})
		time.Sleep(time.Second)
		assert.Equal(t, 1000, table.Len())
		assert.NoError(t, table.Close())
	}, fakebroker.Topic("mails", 6))
}

func TestARetryDoesNotWaitForTheMemoryOfABacklog(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		fl.load(smallBacklog)
		s := fl.service(smallBudget)
		running(t, s.consumer(bothTopics), func(ctx context.Context, r consumer.Record) error {
			if r.Topic == "orders" && consumer.Attempt(ctx) == 1 {
				return errWrite
			}
			return s.handle(ctx, r)
		}, consumer.Attempts(1), consumer.RetryTopic("retry", time.Second))
		time.Sleep(5 * time.Second)

		written := fl.traffic(largeOrders, 0, 12*time.Second)
		time.Sleep(4 * time.Second)
		s.orders.isBelow(t, 4*time.Second, written)
	}, fakebroker.Topic("mails", 6), fakebroker.Topic("retry", 3))
}

func TestAPausedTopicKeepsNoOtherFromItsRecords(t *testing.T) {
	for _, way := range []string{"Run", "Serve", "Deliveries"} {
		t.Run(way, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				fl.load(smallBacklog)
				s := fl.service(smallBudget)
				c := s.consumer(bothTopics)
				s.read(way, c)
				time.Sleep(5 * time.Second)
				for p := range int32(6) {
					require.NoError(t, c.Pause(tp("mails", p)))
				}

				written := fl.traffic(largeOrders, 0, 12*time.Second)
				time.Sleep(2 * time.Second)
				s.orders.isBelow(t, 2*time.Second, written)
			}, fakebroker.Topic("mails", 6))
		})
	}
}

func TestAFetchThatWaitsForMemoryDoesNotBlameTheBroker(t *testing.T) {
	withFleet(t, 40, func(t *testing.T, fl *fleet) {
		fl.load(workload{topic: "orders", records: 4000, size: kB})
		s := fl.service(0)
		c := s.consumer([]string{"orders"}, consumer.MaxBytes(256<<10), consumer.MaxPartitionBytes(64<<10))
		running(t, c, func(context.Context, consumer.Record) error {
			time.Sleep(time.Second)
			return nil
		}, consumer.Concurrency(2))

		time.Sleep(time.Minute)
		assert.NotEmpty(t, s.warnings.Lines("cause=processing", "waits for memory"))
		assert.Empty(t, s.warnings.Lines("broker"))
	})
}

func TestStuckRecordsGetNoSmallFetches(t *testing.T) {
	withFleet(t, 24, func(t *testing.T, fl *fleet) {
		fl.load(workload{topic: "orders", records: 4000, size: kB, keys: 100})
		s := fl.service(smallBudget)
		running(t, s.consumer(bothTopics), func(context.Context, consumer.Record) error {
			return consumer.RetryAfter(errWrite, time.Hour)
		})

		time.Sleep(time.Minute)
		assert.Less(t, s.cl.Metrics().FetchedBytes, int64(smallBudget*5/4))
		assert.NotEmpty(t, s.warnings.Lines("waits for memory"))
	}, fakebroker.Topic("mails", 1))
}

// loadFourBatches writes four batches of that size to each topic.
func (fl *fleet) loadFourBatches(topics []string, batch int, codec producer.Codec) {
	l := workload{records: 4 * 16, size: batch/16 - 100, batch: batch, codec: codec}
	p := fl.producerOf(l, producer.Linger(time.Second))
	for _, l.topic = range topics {
		l.submitTo(fl.t, p, 0)
	}
	require.NoError(fl.t, p.Close())
}

// mostResident watches the client's memory for that long.
func (s *service) mostResident(lasts time.Duration) (most int64) {
	for range lasts / (time.Second / 10) {
		time.Sleep(time.Second / 10)
		most = max(most, clientseam.BudgetOf(s.cl).Resident().Load())
	}
	return most
}

// The unit of OTTLA_EFFORT is the KiB of a batch. The budget is 64 batches, and each topic has four.
func TestTheBudgetHoldsWithTwoHundredTopics(t *testing.T) {
	wiretest.LongTest(t)
	names, topics := manyTopics(200)
	for _, codec := range wiretest.Effort(t, []producer.Codec{producer.LZ4}, []producer.Codec{producer.None, producer.LZ4}) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			batch := wiretest.Amount(t, 64) << 10
			fl.loadFourBatches(names, batch, codec)

			s := fl.service(64 * int64(batch))
			s.read("Run", s.consumer(names))
			most := s.mostResident(time.Minute)
			t.Logf("%v: at most %.2f of the budget is resident", codec, float64(most)/float64(64*batch))
			assert.Less(t, most, (64+3)*int64(batch), "each broker sends a whole batch")
			assert.Greater(t, s.slow.Load(), int64(15*58), "the workers are busy")
			assert.NotEmpty(t, s.warnings.Lines("topics=", "waits for memory"), "whole topics wait")
		}, append(topics, threeLeaders)...)
	}
}

// The first response has sixteen topics, which are few enough to go before the budget if no others follow.
func TestTheBudgetHoldsWhenOneBrokerRespondsFirst(t *testing.T) {
	const batch = 64 << 10
	names, topics := manyTopics(60)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.loadFourBatches(names, batch, producer.LZ4)
		s := fl.service(64 * batch)
		fl.k.Inject(fault.Fetch().Broker(1).Times(1).Delay(100 * time.Millisecond))
		fl.k.Inject(fault.Fetch().Broker(2).Times(1).Delay(400 * time.Millisecond))
		fl.k.Inject(fault.Fetch().Broker(3).Times(1).Delay(400 * time.Millisecond))
		s.read("Run", s.consumer(names))

		assert.Less(t, s.mostResident(5*time.Second), int64(64*batch))
		assert.Greater(t, s.slow.Load(), int64(15*4), "the workers are busy")
	}, append(topics, threeLeaders)...)
}

// The topics of the silent brokers are empty, but the consumer cannot know that.
func TestNoTopicWaitsLongForTheRivalsAtASilentBroker(t *testing.T) {
	const batch = 64 << 10
	names, topics := manyTopics(90)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		loaded := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return fl.k.Leader(name, 0) != 1 })
		loaded = loaded[:min(len(loaded), 14)]
		fl.loadFourBatches(loaded, batch, producer.LZ4)
		s := fl.service(64 * batch)
		fl.k.Inject(fault.Fetch().Broker(1).Times(1).Delay(100 * time.Millisecond))
		fl.k.Inject(fault.Fetch().Broker(2).Hang())
		fl.k.Inject(fault.Fetch().Broker(3).Hang())
		var mu sync.Mutex
		started := map[string]bool{}
		s.readWith("Run", s.consumer(names), func(ctx context.Context, r consumer.Record) error {
			mu.Lock()
			started[r.Topic] = true
			mu.Unlock()
			return s.handle(ctx, r)
		})

		time.Sleep(4 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		assert.Len(t, started, len(loaded))
	}, append(topics, threeLeaders)...)
}
