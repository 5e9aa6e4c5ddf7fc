package txn_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// This file has the sizes, stops and rebalances of Transform if even the smallest transaction takes many seconds.

func writeKeyedOutput(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
	r.Key = r.Value
	return writeFlowOutput(ctx, r)
}

// besideASlowBroker calls f when one of three brokers has got 700 ms of delay. A transaction then takes 14 to 20 s.
func besideASlowBroker(t *testing.T, backlog int, f func(*testing.T, *plant, *pod)) {
	inPlant(t, 2, 12, func(t *testing.T, p *plant) {
		p.write(backlog)
		w := p.pod("a").transform(writeKeyedOutput, consumer.GracePeriod(45*time.Second))
		time.Sleep(200 * time.Millisecond)
		p.k.Net().Delay(700*time.Millisecond, 2)
		defer p.k.Net().Heal()
		f(t, p, w)
	}, fakebroker.Brokers(3), fakebroker.Topic("wide", 12), fakebroker.Config("replica.fetch.wait.max.ms", "5000"))
}

func TestAStopBesideASlowBrokerTakesTwoTransactions(t *testing.T) {
	wiretest.LongTest(t)
	for _, seconds := range wiretest.Effort(t, []time.Duration{188}, []time.Duration{60, 180, 184, 188, 192}) {
		t.Run(fmt.Sprint(seconds*time.Second), func(t *testing.T) {
			besideASlowBroker(t, 60_000, func(t *testing.T, p *plant, w *pod) {
				time.Sleep(seconds * time.Second)
				before := p.k.Requests(wire.KeyTxnOffsetCommit)
				require.NoError(t, w.stop())
				require.LessOrEqual(t, p.k.Requests(wire.KeyTxnOffsetCommit)-before, int64(2))
			})
		})
	}
}

// A small transaction says nothing about the bandwidth. One of a megabyte would time out here.
func TestLongLatencyDoesNotHideASlowLink(t *testing.T) {
	wiretest.LongTest(t)
	besideASlowBroker(t, 8000, func(t *testing.T, p *plant, w *pod) {
		p.k.Net().Bandwidth(15_000, fakebroker.Clients)
		for range 12 {
			began := time.Now()
			require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, p.k.Requests(wire.KeyEndTxn)+1))
			require.Less(t, time.Since(began), 50*time.Second)
		}
		p.k.Net().Heal()
		require.NoError(t, w.stop())
	})
}

// The last commit of a rebalance has 30 s. Here the open transaction and the next take 24 s each.
func TestARebalanceWaitsForTwoSlowTransactions(t *testing.T) {
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(3000)
		slow := p.k.Inject(fault.On(wire.KeyProduce, wire.KeyTxnOffsetCommit, wire.KeyEndTxn).Delay(8 * time.Second).Client("a"))
		handle := func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			time.Sleep(time.Second)
			return copyOf(r), nil
		}
		a := p.pod("a").transform(handle, consumer.GracePeriod(time.Minute))
		require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, 2))
		b := p.pod("b").transform(handle, consumer.GracePeriod(time.Minute))
		time.Sleep(time.Minute)

		slow.Remove()
		require.NoError(t, a.stop())
		require.NoError(t, b.stop())
		require.Positive(t, b.calls.Load())
		require.Len(t, p.outcome(), int(a.calls.Load()+b.calls.Load()))
	})
}

// Each Produce request has room for 64 kB. So a larger transaction needs more of them, and gains no rate.
func TestSmallBatchesKeepSlowTransactionsShort(t *testing.T) {
	wiretest.LongTest(t)
	inPlant(t, 2, 12, func(t *testing.T, p *plant) {
		p.write(90_000)
		p.k.Inject(fault.Produce().Delay(1200 * time.Millisecond).Client("a"))
		w := p.pod("a", producer.BatchSize(16<<10)).transform(writeKeyedOutput, consumer.GracePeriod(20*time.Second))
		for range 100 {
			began := time.Now()
			require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, p.k.Requests(wire.KeyEndTxn)+1))
			require.Less(t, time.Since(began), 10*time.Second)
		}
		require.NoError(t, w.stop())
	}, fakebroker.Brokers(3), fakebroker.Topic("wide", 12), fakebroker.Config("replica.fetch.wait.max.ms", "5000"))
}

// Writing takes over a third of the timeout, so the session's transactions do not grow.
func TestAStopTakesTwoTransactionsOfASessionThatStaysSmall(t *testing.T) {
	inPlant(t, 1, 2, func(t *testing.T, p *plant) {
		p.write(2000)
		p.k.Inject(fault.Produce().Delay(12 * time.Second).Client("a"))
		p.k.Inject(fault.On(wire.KeyEndTxn).Delay(4 * time.Second).Client("a"))
		w := p.pod("a", txn.TransactionTimeout(35*time.Second)).transform(writeKeyedOutput,
			consumer.Concurrency(4), consumer.GracePeriod(45*time.Second))
		require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, 5))
		time.Sleep(5 * time.Second)

		require.NoError(t, w.stop())
		require.EqualValues(t, 5+2, p.k.Requests(wire.KeyEndTxn))
	}, fakebroker.Topic("wide", 1))
}

// The session's room begins at 2 MiB, and stands still while the transactions are smaller. That must not hold back the window.
func TestSlowTransactionsGrowBeyondTheSessionsFirstRoom(t *testing.T) {
	wiretest.LongTest(t)
	inPlant(t, 2, 12, func(t *testing.T, p *plant) {
		p.write(3000)
		slow := p.k.Inject(fault.On(wire.KeyProduce, wire.KeyEndTxn).Delay(10 * time.Second).Client("a"))
		var bytes atomic.Int64
		count := client.OnBatch(func(e client.BatchEvent) {
			if e.Role == "producer" {
				bytes.Add(int64(e.Bytes))
			}
		})
		roomy := producer.MaxRequestSize(8 << 20) // so that an uneven spread over the leaders limits no transaction
		w := p.pod("a", count, roomy).transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			return []producer.Record{{Topic: "wide", Key: r.Value, Value: padding[:4000]}}, nil
		}, consumer.GracePeriod(time.Minute))

		var sizes []int64
		for n := range int64(7) {
			require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, n+1))
			sizes = append(sizes, bytes.Swap(0))
		}
		require.IsIncreasing(t, sizes[1:]) // the first takes what happens to be ready
		require.Greater(t, sizes[6], int64(2<<20))
		slow.Remove()
		require.NoError(t, w.stop())
	}, fakebroker.Brokers(3), fakebroker.Topic("wide", 12), fakebroker.Config("replica.fetch.wait.max.ms", "5000"))
}

// The last commit of a stop has 30 s. Here it may wait for three transactions of 18 s, two of them for the retry topic.
func TestAStopWaitsForTheSlowTransactionsOfARetryTopic(t *testing.T) {
	wiretest.LongTest(t)
	inTransformPlant(t, 2, func(t *testing.T, p *plant) {
		p.write(3000)
		slow := p.k.Inject(fault.On(wire.KeyProduce, wire.KeyTxnOffsetCommit, wire.KeyEndTxn).Delay(6 * time.Second).Client("a"))
		w := p.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			time.Sleep(time.Second)
			if numberOf(r)%4 == 0 && consumer.Attempt(ctx) == 1 {
				return nil, errCall
			}
			return copyOf(r), nil
		}, consumer.Concurrency(2), consumer.RetryTopic("retry", 20*time.Second), consumer.GracePeriod(2*time.Minute))
		require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, 8))
		time.Sleep(time.Second)

		require.NoError(t, w.stop())
		slow.Remove()
	})
}
