package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// model is a shop whose topic is in memory too.
type model struct {
	shop
	log wiretest.Log
}

func newModel(t *testing.T, way way) *model {
	w := &world{way: way, rnd: rand.New(rand.NewPCG(1, 1)), db: newMemory(lease/2, ""), topic: newTopic("")}
	return &model{shop: shop{t: t, w: w}}
}

// start starts a process that reaches Kafka after a delay.
func (m *model) start(delay time.Duration) *Journal {
	p := &process{w: m.w, away: time.Now().Add(delay)}
	return m.startWith(view{m.w.db, p}.backend(), p)
}

func (m *model) startWith(db backend, p *process) *Journal {
	cfg := Config{Lease: lease, closeTimeout: time.Minute, background: true, fromClock: m.w.clock}
	j, err := open(m.t.Context(), db, p, "orders", cfg, m.log.Logger(slog.LevelWarn), false)
	require.NoError(m.t, err)
	m.t.Cleanup(j.abandon)
	return j
}

func (m *model) orders(j *Journal, n int) {
	for range n {
		require.NoError(m.t, m.order(m.t.Context(), j, NoWait()))
	}
}

func (m *model) requireAllSent() {
	time.Sleep(3 * lease)
	var want []string
	for i := range m.n {
		want = append(want, fmt.Sprint(i+1))
	}
	require.Equal(m.t, want, m.w.topic.values("k"))
	require.Zero(m.t, m.rows())
}

// No process knows the old numbers, and Kafka is down. With the clock, the new process may even die.
func TestAnOldWitnessCoversNoNewRow(t *testing.T) {
	for _, way := range []way{{}, {onlyUsage: true}, {clock: true}} {
		for _, later := range []int{5, 20} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t, way)
				restore := m.w.db.backUp()
				j := m.start(0)
				m.orders(j, 10)
				require.NoError(t, j.Close())
				restore()
				j = m.start(lease)
				m.orders(j, later)
				if way.clock {
					j.abandon()
					m.start(0)
				}
				m.requireAllSent()
				require.Equal(t, !way.clock, len(m.log.Lines("has gone back")) == 1)
			})
		}
	}
}

func TestSentRowsThatComeBackAreDeletedAndNotRepeated(t *testing.T) {
	for _, restart := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, way{onlyUsage: true})
			j := m.start(lease)
			m.orders(j, 5)
			restore := m.w.db.backUp()
			m.orders(j, 10)
			m.requireAllSent()
			if restart {
				require.NoError(t, j.Close())
			}
			restore()
			m.start(0)
			m.requireAllSent()
			require.NotEmpty(t, m.log.Lines("has gone back"))
		})
	}
}

// The second process knows only lower numbers, so nothing but the first one's row shows that the sequence has gone back.
func TestANumberBelowAnotherMembersRowOfTheKeyIsRefused(t *testing.T) {
	for without, want := range map[string][]string{"": {"1", "2"}, "numbers of other members": {"2", "1"}} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, way{})
			d := m.w.db
			d.without = without
			late, quick := m.start(lease/4), m.start(0)
			setSequence := func(n int64) {
				d.mu.Lock()
				defer d.mu.Unlock()
				d.top = n
			}
			setSequence(100)
			m.orders(late, 1)
			setSequence(50) // the next number is odd, so that insert is at READ COMMITTED

			r := producer.Record{Topic: "orders", Key: []byte("k"), Value: []byte("2")}
			err := commitOrder(t.Context(), quick, r, false, nil)
			if without == "" {
				require.ErrorIs(t, err, ErrLeaseLost)
				time.Sleep(lease / 20)
				err = commitOrder(t.Context(), quick, r, false, nil)
			}
			require.NoError(t, err)
			time.Sleep(lease)
			require.Equal(t, want, m.w.topic.values("k"))
		})
	}
}

func TestANumberInDoubtGoesToNoOtherCall(t *testing.T) {
	q := newQueue(10)
	first, second := q.enter(), q.enter()
	require.True(t, q.numbered(first, row{n: q.unused(first, 11)}))
	require.False(t, q.numbered(second, row{n: 11}), "PostgreSQL has forgotten it")
	require.EqualValues(t, 12, q.unused(second, 11), "SQLite has rolled it back")
	q.committed(first, row{n: 11})
	require.False(t, q.numbered(second, row{n: 11}))
	require.False(t, q.numbered(second, row{n: q.unused(second, 10)}))
	require.True(t, q.numbered(second, row{n: 12}))
}

func TestARowOfTheNextHolderIsNotTheCallsOwn(t *testing.T) {
	for stored, want := range map[string]error{"own": nil, "other": ErrOutcomeUnknown} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, way{})
			s, ticket := m.start(time.Hour).newTicket()
			m.w.db.mu.Lock()
			m.w.db.members[1].holder = "next"
			m.w.db.rows = []saved{{row: row{n: 2, records: []byte(stored)}, member: 1}}
			m.w.db.mu.Unlock()
			w := waiting{s, ticket, row{n: 2, records: []byte("own")}}
			require.ErrorIs(t, w.lookUp(errNoResponse), want)
		})
	}
}

type withoutTake struct {
	view
	refuses atomic.Bool
}

func (d *withoutTake) take(ctx context.Context, m member, lease time.Duration) (int64, bool, error) {
	if d.refuses.Load() {
		return 0, false, errors.New("disk full")
	}
	return d.view.take(ctx, m, lease)
}

func TestAProcessThatCannotJoinSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, way{})
		db := &withoutTake{view: view{m.w.db, &process{w: m.w}}}
		restore := db.backUp()
		j := m.startWith(backend{db, db, db}, db.p)
		db.refuses.Store(true)
		restore()
		time.Sleep(2 * lease)
		h, err := j.Health(t.Context())
		require.NoError(t, err)
		require.ErrorContains(t, h.Trouble, "cannot join again: disk full")
		require.Len(t, m.log.Lines("cannot join again", "disk full"), 1)

		db.refuses.Store(false)
		m.orders(j, 1)
		m.requireAllSent()
		require.Empty(t, j.waits())
	})
}

func TestSharedKeysAreAWarningOnlyIfRecordsAreLate(t *testing.T) {
	wiretest.LongTest(t)
	for orders, warns := range map[int]bool{30: false, 1000: true} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, way{})
			one, two := m.start(lease), m.start(lease)
			for range orders {
				m.orders(one, 1)
				m.orders(two, 1)
			}
			time.Sleep(10 * lease)
			m.requireAllSent()
			require.Equal(t, warns, len(m.log.Lines("take turns")) > 0)
		})
	}
}

// latePool is a pool whose connections are silent if they are taken before back. It is also its own transaction.
type latePool struct {
	driver.Tx
	back  time.Time
	stale atomic.Int64  // silent connections that it has after that
	queue time.Duration // the wait for a connection
}

func (p *latePool) Begin(ctx context.Context) (driver.Tx, error) {
	if time.Now().Before(p.back) || p.stale.Add(-1) >= 0 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return p, wait.Sleep(ctx, p.queue)
}

func (*latePool) Rollback() error { return nil }

func TestStatementsLeaveSilentConnectionsAndSlowOnesFinish(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		outage, queue, statement, within time.Duration
		stale                            int64
	}{
		"a long outage":      {outage: time.Hour, within: 5 * s},
		"a warm pool":        {stale: 5, within: 10 * s},
		"a busy pool":        {queue: 20 * s, within: 25 * s},
		"a slow statement":   {statement: 600 * s, within: 3 * 600 * s},
		"an outage and slow": {outage: time.Minute, statement: 8 * s, within: 15 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			pool := &latePool{back: time.Now().Add(c.outage), queue: c.queue}
			pool.stale.Store(c.stale)
			var p postgres
			p.idle.Store(int64(DefaultConfig().valid()))
			work := func(ctx context.Context, _ driver.Tx) error { return wait.Sleep(ctx, c.statement) }
			for p.transact(t.Context(), pool, work) != nil {
				require.Less(t, time.Since(pool.back), c.within, name)
			}
			require.LessOrEqual(t, time.Since(pool.back), c.within, name)
		})
	}
}
