package journal

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

func TestEachNameHasATopicOfItsOwn(t *testing.T) {
	topics := map[string]bool{}
	for _, name := range []string{"a-b", "a_b", "a.b", "a/b", "a b", "aäb", strings.Repeat("/", maxName)} {
		require.True(t, wire.ValidTopicName(receiptsTopic(name)), name)
		topics[strings.ReplaceAll(receiptsTopic(name), ".", "_")] = true
	}
	require.Len(t, topics, 7)
	require.Equal(t, "journal-a_b-receipts", receiptsTopic("a_b"))
	require.Equal(t, "journal-shop-orders-644f7b8c-receipts", receiptsTopic("shop/orders"), "stored receipts are there")
}

func TestATransactionWithSeveralReceiptsIsNotRepeatedAfterARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows = 2*receiptRows + 1
		s := newShop(t)
		j := s.open()
		defer j.Close()
		require.NoError(t, s.k.Stop(t.Context()))
		require.NoError(t, j.Do(t.Context(), func(_ context.Context, tx *Tx) (err error) {
			for s.n < rows && err == nil {
				s.n++
				err = tx.Submit(producer.Record{Topic: "orders", Value: fmt.Append(nil, s.n)})
			}
			return err
		}, NoWait()))
		backup := s.w.db.backup()
		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, s.order(t.Context(), j))

		s.w.db.restore(backup)
		require.NoError(t, s.order(t.Context(), j))
		s.requireInOrder(1, s.n)
	})
}

// tracer is an interceptor that lists the trace of each record, and can refuse all.
type tracer struct {
	refuses atomic.Bool
	mu      sync.Mutex
	ended   []string
}

func (x *tracer) OnSend(ctx context.Context, _ *producer.Record) (context.Context, error) {
	if x.refuses.Load() {
		return ctx, errors.New("not now")
	}
	return ctx, nil
}

func (x *tracer) OnEnd(_ context.Context, r *producer.Record, _ producer.Ack, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err == nil {
		x.ended = append(x.ended, fmt.Sprintf("%s %s", r.Topic, r.Headers))
	}
}

func TestAnInterceptorSeesTheRecordsButNoReceipt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		var x tracer
		x.refuses.Store(true)
		j := s.open(Producer(producer.Intercept(&x)))
		defer j.Close()
		r := producer.Record{Topic: "orders", Headers: producer.Headers{{Key: "traceparent", Value: []byte("1")}}}
		brief, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := j.Do(brief, func(_ context.Context, tx *Tx) error { return tx.Submit(r) })
		require.ErrorIs(t, err, ErrPending)
		require.ErrorContains(t, err, "an interceptor")

		x.refuses.Store(false)
		time.Sleep(5 * time.Second)
		h, err := j.Health(t.Context())
		require.NoError(t, err)
		require.Equal(t, Health{Name: "orders", Sender: h.Sender, Sent: 1, Transactions: 1}, h)
		x.mu.Lock()
		defer x.mu.Unlock()
		require.Equal(t, []string{fmt.Sprintf("orders %s", r.Headers)}, x.ended)
	})
}

func TestTheTopicOfReceiptsHasThreeReplicasIfItCan(t *testing.T) {
	for name, c := range map[string]struct {
		cluster  fakebroker.Option
		stopped  []int32
		replicas int
	}{
		"one broker":                 {cluster: fakebroker.Brokers(1), replicas: 1},
		"two brokers":                {cluster: fakebroker.Brokers(2), replicas: 2},
		"one of three is down":       {cluster: fakebroker.Brokers(3), stopped: []int32{3}, replicas: 3},
		"a service that wants three": {cluster: fakebroker.Profile("confluent-cloud"), replicas: 1}, // on its one broker
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t, c.cluster)
				for _, id := range c.stopped {
					require.NoError(t, s.k.Stop(t.Context(), id))
					time.Sleep(time.Minute)
				}
				k := newBrokers(s.cl, "orders", Config{Lease: testLease})
				require.NoError(t, k.prepare(t.Context()))
				time.Sleep(time.Second) // for the other brokers to learn of it
				topics, err := admin.New(s.cl).DescribeTopics(t.Context(), k.topic)
				require.NoError(t, err)
				require.Len(t, topics[0].Partitions[0].Replicas, c.replicas)
			})
		})
	}
}
