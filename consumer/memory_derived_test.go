package consumer_test

import (
	"context"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// smallestBudget is what a client derives from a GOMEMLIMIT of 24 MiB or less.
const smallestBudget = 8 << 20

// limited returns a client that was created under a GOMEMLIMIT. The test itself runs without that limit.
func (fl *fleet) limited(limit int64, opts ...client.Option) *client.Client {
	before := debug.SetMemoryLimit(limit)
	cl, err := client.New(append(opts, client.Cluster(fl.k))...)
	debug.SetMemoryLimit(before)
	require.NoError(fl.t, err)
	fl.t.Cleanup(func() { require.NoError(fl.t, cl.Close()) })
	return cl
}

func (fl *fleet) memberOn(cl *client.Client, opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(cl, append(opts, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest))...)
	require.NoError(fl.t, err)
	return c
}

func TestABacklogStaysWithinAThirdOfTheMemoryLimit(t *testing.T) {
	withFleet(t, 24, func(t *testing.T, fl *fleet) {
		fl.backlog(24, 100, 10_000)
		cl, l := fl.limited(3*smallestBudget), &tally{}
		running(t, fl.memberOn(cl), func(_ context.Context, r consumer.Record) error {
			time.Sleep(time.Second)
			l.add(r)
			return nil
		})
		for range 160 {
			time.Sleep(time.Second)
			require.LessOrEqual(t, cl.Metrics().BudgetUsed, int64(smallestBudget))
		}
		l.once(t, 2400)
	})
}

func TestStuckPartitionsDoNotStopTheOthersUnderADerivedBudget(t *testing.T) {
	const stuck = 20
	fail := func(r consumer.Record) error {
		if r.Partition < stuck {
			return consumer.RetryAfter(errWrite, 24*time.Hour)
		}
		return nil
	}
	for name, start := range map[string]func(*testing.T, *consumer.Consumer, *tally){
		"Run": func(t *testing.T, c *consumer.Consumer, l *tally) {
			running(t, c, func(_ context.Context, r consumer.Record) error {
				if fail(r) == nil {
					l.add(r)
				}
				return fail(r)
			})
		},
		"RunBatches": func(t *testing.T, c *consumer.Consumer, l *tally) {
			batching(t, c, func(_ context.Context, batch []consumer.Record) error {
				failed := consumer.BatchErrors{}
				for i, r := range batch {
					failed[i] = fail(r)
					if failed[i] == nil {
						l.add(r)
					}
				}
				return failed
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, stuck+1, func(t *testing.T, fl *fleet) {
				fl.backlog(stuck, 100, 10_000)
				l := &tally{}
				start(t, fl.memberOn(fl.limited(1<<20)), l)
				time.Sleep(time.Minute)
				fl.writeTo("orders", stuck, 50)
				time.Sleep(5 * time.Second)
				l.once(t, 50)
			})
		})
	}
}

func TestDeliveriesFillTheirWindowUnderADerivedBudget(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 2000, 10_000)
		cl := fl.limited(1 << 20)
		c, began := fl.memberOn(cl), time.Now()
		accept(opened(t, c, 1000)...)
		require.Len(t, opened(t, c, 1000), 1000)
		require.Less(t, time.Since(began), 2*time.Second)
		c.Abandon()
		synctest.Wait()
		require.EqualValues(t, smallestBudget, cl.Metrics().BudgetLimit)
	})
}

func TestADerivedBudgetGrowsByEachSetAside(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		for range 300 {
			submit(t, p, producer.Record{Topic: "orders", Key: []byte("waits"), Value: make([]byte, 100_000)})
		}
		require.NoError(t, p.Close())
		write(t, fl.cl, "orders", 0, 500)

		cl, l := fl.limited(3*smallestBudget), &tally{}
		stop := running(t, fl.memberOn(cl), func(_ context.Context, r consumer.Record) error {
			if string(r.Key) == "waits" {
				return consumer.RetryAfter(errWrite, time.Hour)
			}
			l.add(r)
			return nil
		}, consumer.SetAside(64<<20))
		time.Sleep(10 * time.Second)
		l.once(t, 500)
		require.EqualValues(t, smallestBudget+64<<20, cl.Metrics().BudgetLimit)
		require.Greater(t, cl.Metrics().BudgetUsed, int64(3*smallestBudget))
		require.ErrorIs(t, stop(), context.Canceled)
		require.EqualValues(t, smallestBudget, cl.Metrics().BudgetLimit)
	})
}

func TestABudgetThatEqualsTheDerivedOneStillLimitsSetAside(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c := fl.memberOn(fl.limited(3*smallestBudget, client.MemoryBudget(smallestBudget)))
		require.ErrorContains(t, c.Run(t.Context(), nop, consumer.SetAside(64<<20)), "a quarter of client.MemoryBudget")
	})
}

func TestAProducerDoesNotWaitForADerivedBudget(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		cl := fl.limited(1 << 20)
		lingering, err := producer.New(cl, producer.Linger(time.Minute), producer.BatchSize(16<<20),
			producer.MaxRequestSize(16<<20), producer.BufferMemory(64<<20))
		require.NoError(t, err)
		other, err := producer.New(cl)
		require.NoError(t, err)

		began := time.Now()
		submit(t, lingering, producer.Record{Topic: "large", Value: make([]byte, 12<<20)})
		_, err = other.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("urgent")})
		require.NoError(t, err)
		require.Less(t, time.Since(began), time.Second)
		require.NoError(t, lingering.Close())
	}, fakebroker.Topic("large", 1), fakebroker.Config("message.max.bytes", "20000000"))
}

func TestARecordLargerThanADerivedBudgetIsRead(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		cl := fl.limited(1 << 20)
		p, err := producer.New(cl, producer.MaxRequestSize(16<<20), producer.Compression(producer.None))
		require.NoError(t, err)
		for range 2 {
			submit(t, p, producer.Record{Topic: "orders", Value: make([]byte, 10<<20)})
		}
		require.NoError(t, p.Close())
		c := fl.memberOn(cl, consumer.MaxBytes(100<<20), consumer.MaxPartitionBytes(100<<20), consumer.MinBytes(16<<20))
		require.Len(t, take(t, c, 2)[1].Value, 10<<20)
	}, fakebroker.Config("message.max.bytes", "20000000"))
}
