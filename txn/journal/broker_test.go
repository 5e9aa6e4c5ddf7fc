package journal

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// shop is a journal with the database in memory and a broker.
type shop struct {
	t  *testing.T
	k  *fakebroker.Cluster
	w  *world
	cl *client.Client
	n  int
}

// fewInternalPartitions gives each topic of the coordinators three partitions. Kafka's 50 cost more CPU than the
// rest of most tests, and a client cannot tell the difference.
func fewInternalPartitions(s *fakebroker.Settings) {
	s.Properties["offsets.topic.num.partitions"] = "3"
	s.Properties["transaction.state.log.num.partitions"] = "3"
	s.Properties["share.coordinator.state.topic.num.partitions"] = "3"
}

func newShop(t *testing.T, opts ...fakebroker.Option) *shop {
	opts = append(opts, fakebroker.Topic("orders", 1), fakebroker.Topic("input", 1), fewInternalPartitions)
	s := &shop{t: t, k: fakebroker.Start(t, opts...), w: &world{rnd: rand.New(rand.NewPCG(1, 1)), db: newMemory("")}}
	s.connect()
	return s
}

// connect gives the journals from now on a client of their own, as in another process.
func (s *shop) connect() {
	cl, err := client.New(client.Cluster(s.k), client.Jitter(1), client.Logger(nil))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = cl.Shutdown(context.Background()) })
	s.cl = cl
}

func (s *shop) database() Database { return view{s.w.db, &process{w: s.w}}.database() }

// open returns a journal that the client does not close.
func (s *shop) open(opts ...Option) *Journal {
	cfg := Config{Lease: testLease, closeTimeout: time.Minute}
	for _, o := range opts {
		o(&cfg)
	}
	j, err := open(s.t.Context(), s.database(), newBrokers(s.cl, "orders", cfg), "orders", cfg, slog.New(slog.DiscardHandler))
	require.NoError(s.t, err)
	return j
}

func (s *shop) order(ctx context.Context, j *Journal, opts ...DoOption) error {
	s.n++
	return j.Do(ctx, func(_ context.Context, tx *Tx) error {
		return tx.Submit(producer.Record{Topic: "orders", Key: []byte("k"), Value: fmt.Append(nil, s.n)})
	}, opts...)
}

// values are what readers with read_committed see of the topic.
func (s *shop) values() (values []string) {
	synctest.Wait() // the markers are written after the EndTxn response
	c, err := consumer.New(s.cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd(), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(s.t, err)
	defer c.Close()
	for r, err := range c.Records(s.t.Context()) {
		require.NoError(s.t, err)
		values = append(values, string(r.Value))
	}
	return values
}

// requireInOrder requires that the topic has the numbers once each, in order.
func (s *shop) requireInOrder(first, last int) {
	var want []string
	for i := first; i <= last; i++ {
		want = append(want, fmt.Sprint(i))
	}
	require.Equal(s.t, want, s.values())
}

func (s *shop) rows() int { return s.w.db.waiting() }

// A lost response of Kafka does no harm: the receipts say whether the records are there.
func TestLostAnswersOfKafkaRepeatNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		j := s.open()
		for _, key := range []wire.Key{wire.KeyEndTxn, wire.KeyProduce, wire.KeyInitProducerId} {
			s.k.Inject(fault.On(key).LoseResponse().Times(1))
			require.NoError(t, s.order(t.Context(), j))
		}
		s.k.Inject(fault.On(wire.KeyEndTxn).LoseResponse().Times(1))
		require.NoError(t, s.order(t.Context(), j, NoWait()))
		j.abandon() // as a kill -9
		j = s.open()
		require.NoError(t, s.order(t.Context(), j))
		require.NoError(t, j.Close())
		s.requireInOrder(1, s.n)
	})
}

func TestKafkaIsAwayForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		j := s.open()
		require.NoError(t, s.order(t.Context(), j))
		require.NoError(t, s.k.Stop(t.Context()))
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := s.order(soon, j)
		require.ErrorIs(t, err, ErrPending)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		for range 60 {
			require.NoError(t, s.order(t.Context(), j, NoWait()))
			time.Sleep(time.Second)
		}
		h, err := j.Health(t.Context())
		require.NoError(t, err)
		require.Equal(t, 61, h.Rows, "%s", h)
		require.GreaterOrEqual(t, h.Oldest, time.Minute)
		require.Error(t, h.Trouble)
		require.Contains(t, h.String(), "61 rows wait")
		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, s.order(t.Context(), j))
		time.Sleep(time.Second)
		require.Zero(t, s.rows(), "rows that are left in the journal")
		s.requireInOrder(1, s.n)
		require.NoError(t, j.Close())
	})
}

// A process dies with a row that is only in the database. Another one sends it within the time of Lease.
func TestOthersSendWhatTheDeadHaveLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		dies := s.open()
		s.connect()
		alive := s.open()
		s.k.Inject(fault.Produce().Delay(time.Hour).Times(1)) // it does not get further than the database
		require.NoError(t, s.order(t.Context(), dies, NoWait()))
		time.Sleep(100 * time.Millisecond) // its request is on the way
		require.Equal(t, 1, s.rows())
		died := time.Now()
		for dies.abandon(); s.rows() > 0; time.Sleep(time.Millisecond) {
			require.Less(t, time.Since(died), testLease)
		}
		require.NoError(t, s.order(t.Context(), alive))
		require.NoError(t, alive.Close())
		s.requireInOrder(1, s.n)
	})
}

func TestCloseDoesNotWaitForAClientThatIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		j := s.open()
		require.NoError(t, s.cl.Close())
		require.NoError(t, s.order(t.Context(), j, NoWait()))
		began := time.Now()
		require.ErrorIs(t, j.Close(), ErrPending)
		require.Less(t, time.Since(began), time.Second)
		require.Equal(t, 1, s.rows(), "the next process sends it")
	})
}
