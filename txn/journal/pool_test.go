package journal

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// startWithPool adds a pod. The poolWait of the process that it returns delays the pod's statements.
func (f *fleet) startWithPool() *process {
	p := &process{w: f.w}
	f.pods = append(f.pods, f.newPodOn(view{f.w.db, p}.database()))
	time.Sleep(time.Second)
	return p
}

// Two waits for the pool are longer than a lease, but one is not. So nothing but renewals may come between renewals.
func TestABusyPoolCostsNoLease(t *testing.T) {
	for name, option := range map[string]Option{"default": nil, "clock": NumberFromClock(), "one sender": OneSender()} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, 0, option)
				p := f.startWithPool()
				observer, err := Open(t.Context(), f.cl, f.database(), "orders")
				require.NoError(t, err)

				p.poolWait.Store(int64(3 * time.Second))
				for range 120 {
					time.Sleep(500 * time.Millisecond)
					h, err := observer.Health(t.Context())
					require.NoError(t, err)
					require.NotContains(t, h.String(), "lost")
				}

				p.poolWait.Store(0)
				time.Sleep(15 * time.Second)
				require.False(t, f.pods[0].current().hasLapsed(), "each call still moves the numbers")
			})
		})
	}
}

func TestAHostWithABusyPoolGivesWay(t *testing.T) {
	const short, long = 500 * time.Millisecond, 2 * time.Second
	for _, poolWait := range wiretest.Effort(t, []time.Duration{short, long}, []time.Duration{short, time.Second, long}) {
		t.Run(fmt.Sprint(poolWait), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, 0, OneSender())
				for range 2 {
					f.startWithPool().poolWait.Store(int64(poolWait))
				}
				f.startWithPool()
				healthy := &pod{Journal: f.pods[2]}

				t.Logf("records wait for %s", f.serve(time.Minute, healthy))
				require.Equal(t, 2, hostOf(t, f.pods...))
				require.NotEmpty(t, f.log.Lines("pool"))
				require.Less(t, f.serve(time.Minute, healthy), time.Second)
				f.requireInOrder(1, f.n)
			})
		})
	}
}

func TestAHostStaysIfAllPoolsAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 0, OneSender())
		for _, p := range []*process{f.startWithPool(), f.startWithPool()} {
			p.poolWait.Store(int64(500 * time.Millisecond))
		}
		f.offer(1, 30*time.Second, oneKey)
		at := hostOf(t, f.pods...)
		term := f.pods[at].hosted.Load()
		f.offer(1, time.Minute, oneKey)
		require.NoError(t, term.life.Err())

		f.pods[at].abandon()
		time.Sleep(30 * time.Second)
		require.Equal(t, 1-at, hostOf(t, f.pods...))
	})
}

// lateRenewals is a pool that serves all other statements before the renewals, as database/sql may: it gives a free
// connection to a random caller.
type lateRenewals struct {
	view
	until time.Time
}

func (l lateRenewals) renew(ctx context.Context, m member, lease time.Duration) (bool, error) {
	if err := wait.Sleep(ctx, time.Until(l.until)); err != nil {
		return false, err
	}
	return l.view.renew(ctx, m, lease)
}

func TestAHostWhoseRenewalIsLateDoesNotTakeOverFromItself(t *testing.T) {
	for name, hasEnded := range map[string]bool{"running": false, "ended": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, 0, OneSender())
				late := lateRenewals{view{f.w.db, &process{w: f.w}}, time.Now().Add(12 * time.Second)}
				j := f.newPodOn(Database{names: late.view, store: backend{late, late, late}})
				f.pods = append(f.pods, j)
				time.Sleep(time.Second)
				term := j.hosted.Load()
				if hasEnded {
					term.stop(errRetired)
				}

				f.offer(1, 15*time.Second, oneKey)
				isCurrent, err := j.db.current(t.Context(), term.member)
				require.NoError(t, err)
				require.Equal(t, !hasEnded, isCurrent, "only the member of an ended sender is taken over")
			})
		})
	}
}
