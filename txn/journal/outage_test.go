package journal

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// pod is a process with ConnectInBackground, whose network can fail.
type pod struct {
	*Journal
	cl *client.Client

	mu    sync.Mutex
	cut   bool
	only  string // if set, the only address that is cut
	conns []net.Conn
}

func (s *shop) startPod(k *fakebroker.Cluster, cut bool, opts ...Option) *pod {
	p := &pod{cut: cut}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := k.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.cut && (p.only == "" || p.only == addr) {
			return nil, errors.Join(errors.New("no route to host"), conn.Close())
		}
		p.conns = append(p.conns, conn)
		return conn, nil
	}
	var err error
	p.cl, err = client.New(client.Cluster(k), client.Dialer(dial), client.Jitter(1), client.Logger(nil))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = p.cl.Close() })

	began := time.Now()
	p.Journal, err = Open(s.t.Context(), p.cl, s.database(), "orders", append(opts, ConnectInBackground())...)
	require.NoError(s.t, err)
	require.Less(s.t, time.Since(began), 100*time.Millisecond, "Open")
	return p
}

func (s *shop) database() Database { return view{s.w.db, &process{w: s.w}}.database() }

func (p *pod) setCut(cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = cut
	for _, conn := range p.conns {
		if cut {
			conn.Close()
		}
	}
}

// serve gives the pods one order a second in turn, all with one key. It returns the longest time that a row has waited.
func (s *shop) serve(d time.Duration, pods ...*pod) (longest time.Duration) {
	for i := range int(d.Seconds()) {
		began := time.Now()
		p := pods[i%len(pods)]
		require.NoError(s.t, s.order(s.t.Context(), p.Journal, NoWait()))
		require.Less(s.t, time.Since(began), 100*time.Millisecond, "Do")
		time.Sleep(time.Second)
		h, err := p.Health(s.t.Context())
		require.NoError(s.t, err)
		longest = max(longest, h.Oldest)
	}
	return longest
}

func (s *shop) members() int {
	s.w.db.mu.Lock()
	defer s.w.db.mu.Unlock()
	return len(s.w.db.members)
}

func TestPodsStartAndServeWhileKafkaIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		old, stays := s.startPod(s.k, false), s.startPod(s.k, false)
		s.serve(2*time.Second, old, stays)
		require.NoError(t, s.k.Stop(t.Context()))
		s.serve(time.Minute, old, stays)

		fresh := s.startPod(s.k, false)
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, old.Shutdown(soon), ErrPending)
		s.serve(2*time.Minute, fresh, stays)
		require.LessOrEqual(t, s.members(), 4, "one for each pod, and one handover")
		h, err := fresh.Health(t.Context())
		require.NoError(t, err)
		require.Error(t, h.Trouble)
		require.GreaterOrEqual(t, h.Oldest, 3*time.Minute)
		require.NotContains(t, h.String(), holderSeparator)

		require.NoError(t, s.k.Restart(t.Context()))
		s.serve(20*time.Second, fresh, stays)
		require.Zero(t, s.rows())
		s.requireInOrder(1, s.n)
		require.NoError(t, errors.Join(fresh.Close(), stays.Close()))
	})
}

func TestOpenNeedsKafkaWithoutTheOptionOrForANewName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		require.NoError(t, s.k.Stop(t.Context()))
		_, err := Open(t.Context(), s.cl, s.database(), "orders", ConnectInBackground())
		require.ErrorContains(t, err, "the first Open of a name needs Kafka")

		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, s.startPod(s.k, false).Close())
		require.NoError(t, s.k.Stop(t.Context()))
		_, err = Open(t.Context(), s.cl, s.database(), "orders")
		require.Error(t, err)

		p := s.startPod(s.k, false)
		began := time.Now()
		require.NoError(t, p.Close(), "it has no rows")
		require.Less(t, time.Since(began), time.Second)
	})
}

func TestOthersSendTheRowsOfAPodThatIsCutOff(t *testing.T) {
	wiretest.LongTest(t)
	for name, fromStart := range map[string]bool{"from its start": true, "later": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t)
				good := s.startPod(s.k, false)
				alone := s.startPod(s.k, fromStart)
				s.serve(2*time.Second, good, alone)
				alone.setCut(true)

				longest := s.serve(2*time.Minute, alone, good)
				t.Log("the longest wait of a row:", longest)
				require.Less(t, longest, 2*DefaultConfig().Lease)
				require.LessOrEqual(t, s.members(), 4)
				require.NoError(t, s.order(t.Context(), alone.Journal), "a call that waits learns that another has sent")
				s.requireInOrder(1, s.n)

				require.NoError(t, s.order(t.Context(), alone.Journal, NoWait()))
				require.NoError(t, alone.Close(), "so does Close")
				s.requireInOrder(1, s.n)
			})
		})
	}
}

func TestPodsThatCannotReachOneBrokerLeaveTheRowsToTheOthers(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, fakebroker.Brokers(3))
		var pods []*pod
		for range 4 { // each looks for rows to adopt before the next one, and the healthy one last
			pods = append(pods, s.startPod(s.k, false))
			time.Sleep(100 * time.Millisecond)
		}
		s.serve(8*time.Second, pods...)
		for _, p := range pods[:3] {
			p.mu.Lock()
			p.only = s.k.Addrs()[s.k.Leader("orders", 0)-1]
			p.mu.Unlock()
			p.setCut(true)
		}

		longest := s.serve(4*time.Minute, pods...)
		t.Log("the longest wait of a row:", longest)
		for _, p := range pods {
			p.setCut(false)
		}
		require.Less(t, longest, maxStall/2)
		s.serve(time.Minute, pods[3])
		s.requireInOrder(1, s.n)
	})
}

func TestAPodThatIsCutOffGivesBackWhatItHasAdopted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		first := s.startPod(s.k, false)
		dies := s.startPod(s.k, true)
		require.NoError(t, s.order(t.Context(), dies.Journal, NoWait()))
		dies.abandon()
		s.k.Inject(fault.Produce().Hang().Times(1))
		time.Sleep(DefaultConfig().Lease)
		require.Len(t, first.senders(), 2)

		first.setCut(true)
		s.startPod(s.k, false)
		time.Sleep(45 * time.Second)
		require.Zero(t, s.rows())
		s.requireInOrder(1, 1)
	})
}

// A broker responds to the pod, but its coordinator does not.
func TestAPodWithoutASessionAdoptsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		require.NoError(t, s.startPod(s.k, false).Close())
		s.k.Inject(fault.InitProducerID().Hang())
		lame, dies := s.startPod(s.k, false), s.startPod(s.k, true)
		require.NoError(t, s.order(t.Context(), dies.Journal, NoWait()))
		dies.abandon()
		time.Sleep(2 * DefaultConfig().Lease)
		require.Len(t, lame.senders(), 1)
	})
}

// If each pod gave up after a few seconds, none would finish a transaction.
func TestSlowBrokersGetAllRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		a, b := s.startPod(s.k, false), s.startPod(s.k, false)
		s.k.Net().Delay(2500 * time.Millisecond)
		s.serve(3*time.Second, a, b)
		time.Sleep(4 * time.Minute)
		require.Zero(t, s.rows())
		s.k.Net().Heal()
		s.requireInOrder(1, s.n)
	})
}

func TestNothingIsSentToAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		require.NoError(t, s.startPod(s.k, false).Close())
		other := newShop(t, fakebroker.ClusterID("AAAAAAAAAAAAAAAAAAAAAw"))
		wrong := s.startPod(other.k, false)
		s.serve(20*time.Second, wrong)
		h, err := wrong.Health(t.Context())
		require.NoError(t, err)
		require.ErrorContains(t, h.Trouble, "belongs to the Kafka cluster "+s.w.db.name.cluster)
		waits := wrong.cl.Metrics().Waits
		require.Len(t, waits, 1)
		require.ErrorContains(t, waits[0].Err, "belongs to the Kafka cluster")

		s.startPod(s.k, false)
		require.NoError(t, wrong.Close())
		require.Empty(t, other.values())
		s.requireInOrder(1, s.n)
	})
}

// bottomless is a database that commits each row, and keeps none.
type bottomless struct {
	view
	transaction
	n *atomic.Int64
}

func (b bottomless) begin(context.Context) (transaction, error) { return b, nil }
func (bottomless) sqlTx() *sql.Tx                               { return nil }
func (bottomless) Commit() error                                { return nil }
func (bottomless) Rollback() error                              { return nil }

func (b bottomless) lastNumbers(context.Context, string) (last, stored int64, err error) {
	return 1 + b.n.Load(), 0, nil
}

func (b bottomless) insert(_ context.Context, e entry) (row, bool, error) {
	return row{n: 1 + b.n.Add(1), records: e.records}, true, nil
}

// OTTLA_EFFORT=full makes it an hour at 200 orders a second.
func TestAnOutageKeepsTheBoundOfMemory(t *testing.T) {
	wiretest.LongTest(t)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		require.NoError(t, s.k.Stop(t.Context()))
		cfg := DefaultConfig()
		cfg.background = true
		db := bottomless{view: view{s.w.db, &process{w: s.w}}, n: new(atomic.Int64)}
		j, err := open(t.Context(), backend{db, db, db}, sessions{cl: s.cl}, "orders", cfg, slog.New(slog.DiscardHandler), false)
		require.NoError(t, err)
		defer j.abandon()

		gone, cancel := context.WithCancel(t.Context())
		cancel()
		r := producer.Record{Topic: "orders", Key: []byte("k"), Value: make([]byte, wiretest.Effort(t, 1000, 100))}
		order := func(_ context.Context, tx *Tx) error { return tx.Submit(r) }
		before, most := heap(), int64(0)
		for second := range wiretest.Effort(t, 150, 3600) {
			for range 100 {
				require.NoError(t, j.Do(t.Context(), order, NoWait()))
				require.ErrorIs(t, j.Do(gone, order), ErrPending) // a caller that has given up
			}
			time.Sleep(time.Second)
			if second%30 == 29 {
				most = max(most, heap()-before)
			}
		}
		t.Logf("%d rows wait, and the heap has grown by at most %.1f MiB", db.n.Load(), float64(most)/(1<<20))
		require.Less(t, most, int64(20<<20))
	})
}
