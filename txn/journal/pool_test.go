package journal

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// startWithPool adds a pod. The poolWait of its process delays the pod's statements.
func (s *shop) startWithPool() (*pod, *process) {
	s.connect()
	p := &process{w: s.w}
	j, err := Open(s.t.Context(), s.cl, view{s.w.db, p}.database(), "orders")
	require.NoError(s.t, err)
	return &pod{Journal: j}, p
}

func TestASenderWithABusyPoolGivesWay(t *testing.T) {
	for _, poolWait := range []time.Duration{200 * time.Millisecond, time.Second, 2 * time.Second, 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t)
			_, first := s.startWithPool()
			_, second := s.startWithPool()
			healthy, _ := s.startWithPool()
			first.poolWait.Store(int64(poolWait))
			second.poolWait.Store(int64(poolWait))

			require.Less(t, s.serve(20*time.Second, healthy), DefaultConfig().Lease, poolWait)
			require.True(t, healthy.sends.Load(), poolWait)
			require.Zero(t, s.serve(40*time.Second, healthy), poolWait)
			s.requireInOrder(1, s.n)
			first.poolWait.Store(0)
			second.poolWait.Store(0)
		})
	}
}

func TestRecordsArriveIfAllPoolsAreBusyAndAllPodsSaySo(t *testing.T) {
	for _, poolWait := range []time.Duration{300 * time.Millisecond, 3 * time.Second, 6 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t)
			sender, first := s.startWithPool()
			other, second := s.startWithPool()
			first.poolWait.Store(int64(poolWait))
			second.poolWait.Store(int64(poolWait))
			ctx, cancel := context.WithTimeout(t.Context(), 200*poolWait)
			defer cancel()
			for range 10 {
				require.NoError(t, s.order(ctx, other.Journal), poolWait)
			}
			require.LessOrEqual(t, s.k.Requests(wire.KeyInitProducerId), int64(3), "sessions")
			for _, p := range []*pod{sender, other} {
				h, err := p.Health(t.Context())
				require.NoError(t, err)
				require.ErrorContains(t, h.Trouble, "free connection of the pool")
			}
			first.poolWait.Store(0)
			second.poolWait.Store(0)
		})
	}
}

func TestABusySenderThatDiesIsReplacedWithinTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		dies, first := s.startWithPool()
		other, second := s.startWithPool()
		first.poolWait.Store(int64(300 * time.Millisecond))
		second.poolWait.Store(int64(300 * time.Millisecond))
		time.Sleep(20 * time.Second)
		dies.detach()
		dies.abandon()
		time.Sleep(DefaultConfig().Lease)
		require.True(t, other.sends.Load())
		first.poolWait.Store(0)
		second.poolWait.Store(0)
	})
}

func TestEachPodReportsASenderThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		pods := []*pod{s.startPod(s.k, false), s.startPod(s.k, false)}
		rule := s.k.Inject(fault.Produce().Delay(20 * time.Second))
		defer rule.Remove()
		s.serve(10*time.Second, pods...)
		for _, p := range pods {
			h, err := p.Health(t.Context())
			require.NoError(t, err)
			require.ErrorContains(t, h.Trouble, "the sender waits for Kafka")
		}
	})
}
