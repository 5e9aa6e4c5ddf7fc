package txn_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func writeFlowOutput(_ context.Context, r consumer.Record) ([]producer.Record, error) {
	time.Sleep(20 * time.Millisecond)
	return []producer.Record{flowOutput(r)}, nil
}

// settledRate is the rate of the second and third minute. The quick run looks at a part of that.
func (x *flow) settledRate() float64 {
	time.Sleep(time.Minute)
	return x.rate(wiretest.Effort(x.t, 32*time.Second, 2*time.Minute))
}

func TestTransformKeepsUpIfTransactionsAreSlowWhateverTheirSize(t *testing.T) {
	wiretest.LongTest(t)
	writes := fault.On(wire.KeyProduce, wire.KeyAddPartitionsToTxn, wire.KeyAddOffsetsToTxn, wire.KeyTxnOffsetCommit, wire.KeyEndTxn)
	cases := map[string]struct {
		level      int16
		slow       fault.Rule
		retryEvery int
	}{
		"a slow coordinator":               {level: 2, slow: fault.On(wire.KeyEndTxn).Delay(3200 * time.Millisecond)},
		"slow writes beside a retry topic": {level: 1, slow: writes.Delay(400 * time.Millisecond), retryEvery: 25},
		"only Produce is slow":             {level: 2, slow: fault.Produce().Delay(3200 * time.Millisecond)},
	}
	for name, c := range wiretest.QuickCases(t, cases, "slow writes beside a retry topic", "only Produce is slow") {
		t.Run(name, func(t *testing.T) {
			inFlow(t, c.level, 12, strconv.Itoa, func(t *testing.T, x *flow) {
				x.k.Inject(c.slow.Client("a"))
				x.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
					if c.retryEvery > 0 && numberOf(r)%c.retryEvery == 0 && consumer.Attempt(ctx) == 1 {
						return nil, errCall
					}
					return writeFlowOutput(ctx, r)
				}, consumer.Concurrency(64), consumer.RetryTopic("retry", time.Second))
				rate := x.settledRate()
				t.Logf("%.0f records a second", rate)
				require.GreaterOrEqual(t, rate, 95.0)
			})
		})
	}
}

func TestTransformKeepsUpWithPipeBesideASlowBroker(t *testing.T) {
	wiretest.LongTest(t)
	for _, level := range wiretest.Effort(t, []int16{2}, levels) {
		warmUp := time.Minute
		if level < 2 {
			warmUp = 5 * time.Minute // a timeout would end the session, so its transactions grow more slowly
		}
		for _, broker := range wiretest.Effort(t, []int32{1}, []int32{1, 2, 3}) {
			t.Run(fmt.Sprintf("transaction.version %d, broker %d", level, broker), func(t *testing.T) {
				measure := func(start func(*pod)) (rate float64) {
					inFlow(t, level, 12, strconv.Itoa, func(t *testing.T, x *flow) {
						w := x.pod("a")
						x.k.Net().Delay(700*time.Millisecond, broker)
						start(w)
						time.Sleep(warmUp)
						rate = x.rate(5 * time.Minute) // about 17 transactions
					})
					return rate
				}
				pipe := measure(func(w *pod) {
					w.start(func(ctx context.Context) error {
						return w.s.Pipe(ctx, w.c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
							return tx.Submit(ctx, flowOutput(r), nil)
						})
					})
				})
				transform := measure(func(w *pod) { w.transform(writeFlowOutput, consumer.Concurrency(64)) })
				t.Logf("Transform writes %.0f records a second, and Pipe %.0f", transform, pipe)
				require.GreaterOrEqual(t, transform, 0.8*pipe)
			})
		}
	}
}

func TestASlowCoordinatorDoesNotHideASlowLinkOrAQuota(t *testing.T) {
	for name, quota := range map[string]float64{"a slow link": 1e9, "a quota": 50_000} {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 2, func(t *testing.T, p *plant) {
				p.write(3000)
				p.k.Inject(fault.On(wire.KeyEndTxn).Delay(3200 * time.Millisecond))
				if name == "a slow link" {
					p.k.Net().Bandwidth(100_000, fakebroker.Clients)
				}
				w := p.pod("a").transform(func(context.Context, consumer.Record) ([]producer.Record, error) {
					time.Sleep(100 * time.Millisecond)
					return []producer.Record{{Topic: "out", Value: padding[:4000]}}, nil
				}, consumer.GracePeriod(20*time.Second))
				time.Sleep(time.Minute)
				require.NoError(t, w.stop())
				p.k.Net().Heal()
				require.Len(t, p.outcome(), int(w.calls.Load()))
			}, fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "a", ProducerByteRate: quota}))
		})
	}
}

// The least window takes 14 s here. A larger one could time out.
func TestANarrowLinkGetsNoLargerTransaction(t *testing.T) {
	wiretest.LongTest(t)
	inPlant(t, 2, 12, func(t *testing.T, p *plant) {
		p.write(1200)
		p.k.Net().Bandwidth(5_000, fakebroker.Clients)
		w := p.pod("a").transform(writeKeyedOutput, consumer.GracePeriod(time.Minute))
		require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, 1))
		for range 8 {
			began := time.Now()
			require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, p.k.Requests(wire.KeyEndTxn)+1))
			require.Less(t, time.Since(began), 25*time.Second)
		}
		p.k.Net().Heal()
		require.NoError(t, w.stop())
	}, fakebroker.Brokers(3), fakebroker.Topic("wide", 12), fakebroker.Config("replica.fetch.wait.max.ms", "5000"))
}

// The link might be narrow, so only a smaller transaction can safely show that the size makes no difference.
func TestTransactionsGrowIfOnlyProduceIsVerySlow(t *testing.T) {
	wiretest.LongTest(t)
	inPlant(t, 2, 2, func(t *testing.T, p *plant) {
		p.write(3000)
		first := p.k.Inject(fault.Produce().Delay(2 * time.Second).Client("a")) // so that the first slow transaction is full
		w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			time.Sleep(time.Millisecond)
			return []producer.Record{{Topic: "out", Key: padding[:1000], Value: r.Value}}, nil
		}, consumer.GracePeriod(time.Minute))
		time.Sleep(1500 * time.Millisecond)
		first.Remove()
		p.k.Inject(fault.Produce().Delay(9 * time.Second).Client("a"))
		time.Sleep(150 * time.Second) // the least window would write a third of the records

		require.Len(t, p.outcome(), 3000)
		require.NoError(t, w.stop())
	})
}

// The first slow transaction holds what has arrived since the last quick one, so its size depends on the load.
func TestVerySlowTransactionsGrowFromAnyFirstSize(t *testing.T) {
	wiretest.LongTest(t)
	loads := map[string]struct{ first, size int }{
		"5 kB":               {first: 5, size: 1000},
		"10 kB":              {first: 10, size: 1000},
		"20 kB":              {first: 20, size: 1000},
		"30 kB":              {first: 30, size: 1000},
		"50 kB":              {first: 50, size: 1000},
		"an output of 20 kB": {first: 1, size: 20_000},
		"an output of 40 kB": {first: 1, size: 40_000},
	}
	for name, load := range wiretest.QuickCases(t, loads, "20 kB", "an output of 20 kB") {
		t.Run(name, func(t *testing.T) {
			inPlant(t, 2, 1, func(t *testing.T, p *plant) {
				w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
					time.Sleep(time.Millisecond)
					return []producer.Record{{Topic: "out", Key: padding[:load.size], Value: r.Value}}, nil
				}, consumer.GracePeriod(time.Minute))
				p.write(1)
				require.NoError(t, p.k.AwaitRequests(t.Context(), wire.KeyEndTxn, 1))

				p.k.Inject(fault.Produce().Delay(9 * time.Second).Client("a"))
				p.write(load.first)
				time.Sleep(time.Second)
				backlog := 3_000_000 / load.size
				p.write(backlog)
				time.Sleep(200 * time.Second) // the least window would write half of the records

				require.Len(t, p.outcome(), 1+load.first+backlog)
				require.NoError(t, w.stop())
			})
		})
	}
}
