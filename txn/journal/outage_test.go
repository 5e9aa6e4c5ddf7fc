package journal

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// pod is a process whose network can fail.
type pod struct {
	*Journal
	cl    *client.Client
	muted atomic.Bool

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
		return mutable{conn, &p.muted}, nil
	}
	var err error
	p.cl, err = client.New(client.Cluster(k), client.Dialer(dial), client.Jitter(1), client.Logger(nil))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = p.cl.Close() })

	began := time.Now()
	p.Journal, err = Open(s.t.Context(), p.cl, s.database(), "orders", opts...)
	require.NoError(s.t, err)
	require.Less(s.t, time.Since(began), openPatience+100*time.Millisecond, "Open")
	return p
}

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

func TestOthersSendTheRowsOfAPodThatIsCutOff(t *testing.T) {
	wiretest.LongTest(t)
	for name, fromStart := range map[string]bool{"from its start": true, "later": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShop(t)
				alone := s.startPod(s.k, fromStart) // it is the sender if it can be
				good := s.startPod(s.k, false)
				s.serve(2*time.Second, good, alone)
				alone.setCut(true)

				longest := s.serve(2*time.Minute, alone, good)
				t.Log("the longest wait of a row:", longest)
				require.Less(t, longest, 2*DefaultConfig().Lease)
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
		for range 4 { // each looks at the lease before the next one, and the healthy one last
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
		require.Less(t, longest, 4*DefaultConfig().Lease, "each pod tries once")
		s.serve(time.Minute, pods[3])
		s.requireInOrder(1, s.n)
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

// A broker takes the requests of a connection one by one. So if the sender's probes pile up, the client's own wait.
func TestProbesOfAStalledSenderDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		p := s.startPod(s.k, false)
		s.serve(3*time.Second, p)
		const each = 5 * time.Second
		slow := s.k.Inject(fault.Any().Delay(each))
		var orders sync.WaitGroup
		orders.Go(func() { s.serve(3*time.Minute, p) })

		var longest time.Duration
		for range 8 {
			time.Sleep(each)
			longest = max(longest, p.cl.Health(t.Context()).RoundTrip)
		}
		orders.Wait()
		slow.Remove()
		require.LessOrEqual(t, longest, 3*each, "one probe, one refresh of the metadata, and the request itself")
	})
}

func TestNothingIsSentToAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		require.NoError(t, s.startPod(s.k, false).Close())
		other := newShop(t, fakebroker.ClusterID("AAAAAAAAAAAAAAAAAAAAAw"))
		_, err := Open(t.Context(), other.cl, s.database(), "orders")
		require.ErrorContains(t, err, "belongs to the Kafka cluster")
		wrong := s.startPod(other.k, true)
		wrong.setCut(false)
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

func TestTheFirstOpenOfANameNeedsNoKafka(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		require.NoError(t, s.k.Stop(t.Context()))
		idle, began := s.startPod(s.k, false), time.Now()
		require.NoError(t, idle.Close(), "it has no rows")
		require.Less(t, time.Since(began), openPatience+time.Second)

		p := s.startPod(s.k, false)
		s.serve(3*time.Second, p)
		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, p.Close())
		s.requireInOrder(1, 3)
		require.NotEmpty(t, s.w.db.name.cluster)
	})
}

func TestASenderWhoseConnectionsGoSilentIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		silent, good := s.startPod(s.k, false), s.startPod(s.k, false)
		silent.muted.Store(true)
		require.Less(t, s.serve(time.Minute, good, silent), 2*DefaultConfig().Lease)
		silent.muted.Store(false)
		s.requireInOrder(1, s.n)
	})
}

// mutable is a connection that drops what its pod writes while that is muted.
type mutable struct {
	net.Conn
	muted *atomic.Bool
}

func (c mutable) Write(b []byte) (int, error) {
	if c.muted.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func TestThreePodsKeepUpWithOneKeyThroughADeploy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		pods := []*pod{s.startPod(s.k, false), s.startPod(s.k, false), s.startPod(s.k, false)}
		for i := range 900 {
			if i%300 == 100 {
				require.NoError(t, pods[i/300].Close())
				pods[i/300] = s.startPod(s.k, false)
			}
			require.NoError(t, s.order(t.Context(), pods[i%3].Journal, NoWait()))
			time.Sleep(time.Second / 150)
			require.Less(t, s.rows(), 150, "the orders of a second")
		}
		time.Sleep(100 * time.Millisecond)
		s.requireInOrder(1, s.n)
	})
}

func TestAnIdleSenderMakesFewQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		p := &process{w: s.w}
		j, err := Open(t.Context(), s.cl, view{s.w.db, p}.database(), "orders")
		require.NoError(t, err)
		defer j.Close()
		require.NoError(t, s.order(t.Context(), j))
		time.Sleep(time.Second)
		before := p.calls.Load()
		time.Sleep(10 * time.Second)
		require.Less(t, p.calls.Load()-before, int64(10*22))
	})
}

// Round trips to Kafka take 6 ms.
func TestTheSenderKeepsUpWithSharedKeys(t *testing.T) {
	for _, c := range []struct{ pods, keys, perSecond int }{{10, 1000, 500}, {3, 10, 300}, {3, 1, 200}} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t)
			s.k.Net().Delay(3 * time.Millisecond)
			var pods []*pod
			for range c.pods {
				pods = append(pods, s.startPod(s.k, false))
			}
			orders := c.perSecond * wiretest.Amount(t, 1)
			var calls sync.WaitGroup
			for i := range orders {
				r := producer.Record{Topic: "orders", Key: fmt.Append(nil, min(i%10, 1)*i%c.keys)} // one key has a tenth
				calls.Go(func() {
					assert.NoError(t, pods[i%c.pods].Do(t.Context(), func(_ context.Context, tx *Tx) error { return tx.Submit(r) }, NoWait()))
				})
				time.Sleep(time.Second / time.Duration(c.perSecond))
			}
			calls.Wait()
			time.Sleep(100 * time.Millisecond)
			require.Zero(t, s.rows(), "%+v", c)
			require.Len(t, s.values(), orders)
		})
	}
}
