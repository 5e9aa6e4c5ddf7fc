package txn_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestConcurrentCallsOfAWriterShareTransactionsAndKeepTheirOrder(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		var callers sync.WaitGroup
		for caller := range 100 {
			callers.Go(func() {
				for i := range 5 {
					assert.NoError(t, g.pay(t.Context(), fmt.Sprint(caller, " ", i)))
				}
			})
		}
		callers.Wait()
		require.LessOrEqual(t, g.k.Requests(wire.KeyEndTxn), int64(15))

		sequences := map[string]string{}
		for _, value := range g.paid() {
			caller, i, _ := strings.Cut(value, " ")
			sequences[caller] += i
		}
		require.Len(t, sequences, 100)
		for _, sequence := range sequences {
			require.Equal(t, "01234", sequence)
		}
		require.Empty(t, g.log.String())
	})
}

func TestALoneCallOfAWriterDoesNotWaitForCompany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, writerCluster(t, 2), txn.Producer(producer.Linger(time.Second)))
		require.NoError(t, g.pay(t.Context(), "first"))
		time.Sleep(5 * time.Second)
		began := time.Now()
		require.NoError(t, g.pay(t.Context(), "second"))
		require.NoError(t, g.Send(t.Context()))
		require.Less(t, time.Since(began), time.Millisecond)
	})
}

func TestNewWriterChecksItsConfigurationAndDoesNotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, writerCluster(t, 2))
		time.Sleep(time.Minute)
		require.Zero(t, g.cl.Metrics().Dials)

		_, err := txn.NewWriter(g.cl, "", txn.TransactionTimeout(0))
		require.ErrorContains(t, err, "the prefix is empty")
		require.ErrorContains(t, err, "transaction.timeout.ms")
		_, err = txn.NewWriter(g.cl, "checkout", txn.Producer(producer.StopOnFailure()))
		require.ErrorContains(t, err, "StopOnFailure")
	})
}

func TestWritersWithOnePrefixDoNotFenceEachOther(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		other := newGateway(t, g.k) // its client has the same seed
		for range 3 {
			require.NoError(t, g.pay(t.Context(), "a"))
			require.NoError(t, other.pay(t.Context(), "b"))
		}
		require.Len(t, g.transactionalIDs(), 4)
	})
}

func (g *gateway) transactionalIDs() (ids []string) {
	all, err := g.k.Transactions(g.t.Context())
	require.NoError(g.t, err)
	for _, tx := range all {
		require.True(g.t, strings.HasPrefix(tx.ID, "checkout-"), tx.ID)
		ids = append(ids, tx.ID)
	}
	return ids
}

func TestAWriterRenewsExpiredSessionsWithTheSameIDs(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		for range 3 {
			require.NoError(t, g.pay(t.Context(), "before"))
		}
		ids := g.transactionalIDs()
		time.Sleep(2 * time.Minute)
		require.Empty(t, g.transactionalIDs())

		for range 3 {
			require.NoError(t, g.payWithin(time.Second, "after"))
			time.Sleep(time.Second)
		}
		require.ElementsMatch(t, ids, g.transactionalIDs())
		require.Len(t, g.paid(), 6)
		require.NoError(t, g.cl.Live())
		require.Empty(t, g.log.String())
	}, fakebroker.Config("transactional.id.expiration.ms", "60000"),
		fakebroker.Config("transaction.remove.expired.transaction.cleanup.interval.ms", "10000"))
}

// The producer that chooses a writer's partitions never gets a record, so it takes each topic for idle.
func TestAWriterFollowsNewPartitionsAfterMinutes(t *testing.T) {
	wiretest.LongTest(t)
	for _, pause := range []time.Duration{time.Minute, 12 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			g := newGateway(t, writerCluster(t, 2))
			sendFor := func(d time.Duration) {
				for range d / pause {
					require.NoError(t, g.Send(t.Context(), keyed("audit", "old")))
					time.Sleep(pause)
				}
			}
			sendFor(12 * time.Minute)
			_, err := admin.New(connect(t, g.k)).CreatePartitions(t.Context(), admin.MorePartitions{Topic: "audit", Total: 4})
			require.NoError(t, err)
			sendFor(6 * time.Minute)

			for i := range 20 {
				require.NoError(t, g.Send(t.Context(), keyed("audit", fmt.Sprint(i))))
			}
			used := map[int32]bool{}
			for _, r := range readCommitted(t, g.k, "audit") {
				used[r.Partition] = true
			}
			require.Len(t, used, 4)
		})
	}
}

func TestAWriterStartsWhileKafkaIsDown(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		require.NoError(t, g.k.Stop(t.Context(), 1))
		assertOutcome(t, g.payWithin(5*time.Second, "lost"), producer.ErrNotWritten, context.DeadlineExceeded)
		result := g.begin(t.Context(), "patient")
		time.Sleep(30 * time.Second)
		require.NoError(t, g.k.Restart(t.Context(), 1))
		require.NoError(t, <-result)
		require.Equal(t, []string{"patient"}, g.paid())
	})
}

func TestAWriterExplainsAnOutageOfItsCoordinator(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		outage := g.k.Inject(fault.InitProducerID().Error(errcode.CoordinatorNotAvailable))
		assertOutcome(t, g.pay(t.Context(), "lost"), producer.ErrNotWritten, producer.ErrDeliveryTimeout, errcode.CoordinatorNotAvailable)
		time.Sleep(5 * time.Second)
		waits := g.cl.Metrics().Waits
		require.NotEmpty(t, waits)
		require.Equal(t, "COORDINATOR_NOT_AVAILABLE", waits[0].Cause)
		require.NoError(t, g.cl.Live())

		outage.Remove()
		require.NoError(t, g.pay(t.Context(), "healed"))
		time.Sleep(5 * time.Second)
		require.Empty(t, g.cl.Metrics().Waits)
	})
}

// witness is an interceptor that remembers what it has seen.
type witness struct {
	sent atomic.Int64
	mu   sync.Mutex
	ends []string
}

type callerKey struct{}

func (w *witness) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	w.sent.Add(1)
	r.Headers.Set("trace", fmt.Append(nil, ctx.Value(callerKey{})))
	return ctx, nil
}

func (w *witness) OnEnd(ctx context.Context, r *producer.Record, ack producer.Ack, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ends = append(w.ends, fmt.Sprint(ctx.Value(callerKey{}), " ", r.Topic, " ", ack.Offset >= 0, " ", err == nil))
}

func TestInterceptorsAndMetricsSeeEachRecordOfAWriterOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var seen witness
		k := writerCluster(t, 2)
		k.Net().Delay(time.Millisecond, fakebroker.Clients)
		g := newGateway(t, k, txn.Producer(producer.Intercept(&seen)))
		good := g.begin(context.WithValue(t.Context(), callerKey{}, "good"), "good", keyed("table", "good"))
		bad := g.begin(context.WithValue(t.Context(), callerKey{}, "bad"), "bad", text("table", "no key"))
		require.NoError(t, <-good)
		assertOutcome(t, <-bad, producer.ErrNotWritten, errcode.InvalidRecord)

		require.EqualValues(t, 6, seen.sent.Load())
		require.ElementsMatch(t, []string{"good orders true true", "good audit true true", "good table true true",
			"bad orders false false", "bad audit false false", "bad table false false"}, seen.ends)
		records := readCommitted(t, k, "orders")
		require.Len(t, records, 1)
		require.Equal(t, "good", string(records[0].Headers.Get("trace")))
		require.EqualValues(t, 3, g.cl.Metrics().SendErrors)
		require.Zero(t, g.cl.Metrics().BufferedBytes)
		require.Len(t, g.log.Lines("records have failed", "INVALID_RECORD"), 1)
	})
}

func keyed(topic, value string) producer.Record {
	return producer.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}
}

func TestAWriterKeepsNullApartFromEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, writerCluster(t, 2))
		require.NoError(t, g.Send(t.Context(), producer.Record{Topic: "audit", Key: []byte{}}))
		r := readCommitted(t, g.k, "audit")[0]
		require.NotNil(t, r.Key)
		require.Nil(t, r.Value)
	})
}

func TestTheWaitingCallsOfAWriterAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway(t, writerCluster(t, 2), txn.Producer(producer.BufferMemory(1<<20)))
		large := producer.Record{Topic: "table", Key: []byte("k"), Value: make([]byte, 400<<10)}
		assertOutcome(t, g.Send(t.Context(), large, large, large), producer.ErrNotWritten, producer.ErrRecordTooLarge)

		outage := g.k.Inject(fault.InitProducerID().Error(errcode.CoordinatorNotAvailable))
		first, second := g.begin(t.Context(), "first", large), g.begin(t.Context(), "second", large)
		assertOutcome(t, g.pay(t.Context(), "too many", large), producer.ErrNotWritten, producer.ErrBufferFull)
		require.InDelta(t, 800<<10, g.cl.Metrics().BufferedBytes, 2<<10)

		third := g.begin(t.Context(), "third", large)
		outage.Remove()
		for _, result := range []<-chan error{first, second, third} {
			require.NoError(t, <-result)
		}
		require.Len(t, g.paid(), 3)
	})
}

// The calls together take 40 s on the link.
func TestASlowLinkTimesNoTransactionOfAWriterOut(t *testing.T) {
	wiretest.LongTest(t)
	withGateway(t, func(t *testing.T, g *gateway) {
		g.k.Net().Bandwidth(50_000, fakebroker.Clients)
		var callers sync.WaitGroup
		for range 200 {
			callers.Go(func() { assert.NoError(t, g.Send(t.Context(), text("audit", strings.Repeat("x", 10_000)))) })
		}
		callers.Wait()
		written, err := g.k.Records("audit", 0, 0)
		require.NoError(t, err)
		require.Len(t, written, 200, "none was aborted")
	})
}

func TestACallThatIsTooLargeForTheLinkLetsOthersPass(t *testing.T) {
	wiretest.LongTest(t)
	withGateway(t, func(t *testing.T, g *gateway) {
		require.NoError(t, g.pay(t.Context(), "before"))
		g.k.Net().Bandwidth(50_000, fakebroker.Clients)
		var records []producer.Record
		for range 200 {
			records = append(records, keyed("table", strings.Repeat("x", 5000)))
		}
		large := g.begin(t.Context(), "large", records...)
		require.NoError(t, g.pay(t.Context(), "small"))
		assertOutcome(t, <-large, producer.ErrNotWritten, txn.ErrTimedOut)
		g.k.Net().Heal()
		require.Equal(t, []string{"before", "small"}, g.paid())
	})
}

func TestClosingAWriterFinishesItsCalls(t *testing.T) {
	for name, closeIt := range map[string]func(*gateway) error{
		"the writer": func(g *gateway) error { return g.Close() },
		"the client": func(g *gateway) error { return g.cl.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			withGateway(t, func(t *testing.T, g *gateway) {
				require.NoError(t, g.pay(t.Context(), "first"))
				open, queued := g.begin(t.Context(), "open"), g.begin(t.Context(), "queued")
				missing := g.begin(t.Context(), "missing", text("nowhere", ""))
				require.NoError(t, closeIt(g))
				require.NoError(t, <-open)
				require.NoError(t, <-queued)
				assertOutcome(t, <-missing, producer.ErrNotWritten, txn.ErrClosed)
				assertOutcome(t, g.pay(t.Context(), "late"), producer.ErrNotWritten, txn.ErrClosed, producer.ErrClosed)
				require.NoError(t, g.Close())
				require.Equal(t, []string{"first", "open", "queued"}, g.paid())
			})
		})
	}
}

func TestShutdownOfAWriterKeepsItsDeadline(t *testing.T) {
	for key, outcome := range map[wire.Key]error{wire.KeyProduce: producer.ErrNotWritten, wire.KeyEndTxn: producer.ErrOutcomeUnknown} {
		withGateway(t, func(t *testing.T, g *gateway) {
			require.NoError(t, g.pay(t.Context(), "first"))
			g.k.Inject(fault.On(key).Hang())
			open := g.begin(t.Context(), "open")
			time.Sleep(time.Second)
			queued := g.begin(t.Context(), "queued")

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			began := time.Now()
			require.ErrorContains(t, g.Shutdown(ctx), "given up 2 calls")
			require.Less(t, time.Since(began), 1500*time.Millisecond)
			assertOutcome(t, <-open, outcome)
			assertOutcome(t, <-queued, producer.ErrNotWritten, txn.ErrClosed)
		})
	}
}

func TestConsumersWaitAtMost20SecondsAfterTheCrashOfAWriter(t *testing.T) {
	withGateway(t, func(t *testing.T, g *gateway) {
		var host host
		cl, err := client.New(client.Cluster(g.k), client.Dialer(host.dialer(g.k)), client.Logger(nil))
		require.NoError(t, err)
		w, err := txn.NewWriter(cl, "checkout")
		require.NoError(t, err)
		g.k.Inject(fault.Produce().Times(1).OnAnswer(func(fault.Point) { host.kill() }))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		assertOutcome(t, w.Send(ctx, text("orders", "lost")), producer.ErrNotWritten)
		_ = cl.Shutdown(ctx)

		require.NoError(t, g.pay(t.Context(), "successor"))
		require.Equal(t, []string{"successor"}, g.paid())
		require.Greater(t, time.Since(began), 10*time.Second)
		require.Less(t, time.Since(began), 21*time.Second)
	})
}
