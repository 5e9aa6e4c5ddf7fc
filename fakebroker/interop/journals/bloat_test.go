//go:build unix

package journals

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// fill leaves the backlog of fillJournal, and returns its rows. Its key 0 is that of hotRecord.
func (s *shop) fill(rows, processes int, key string) int {
	require.NoError(s.t, s.open(way{}).Close())
	j := s.cutOff().open(way{}, journal.ConnectInBackground())
	require.NoError(s.t, commit(s.t.Context(), j, way{}, `SELECT 1`, hotRecord, journal.NoWait()))
	s.exec(fmt.Sprintf(fillJournal, rows, processes, key))
	gone, cancel := context.WithCancel(s.t.Context())
	cancel()
	require.ErrorIs(s.t, j.Shutdown(gone), journal.ErrPending)
	return rows
}

var hotRecord = producer.Record{Topic: "orders", Key: []byte("00000000")}

// drain sends the backlog with a process of its own.
func (s *shop) drain(rows int, w way) {
	j := s.open(w, journal.Lease(3*time.Second))
	sent := func() bool { return s.count(`SELECT count(*) FROM ottla_journal WHERE name = 'orders'`) == 0 }
	require.Eventually(s.t, sent, time.Minute+time.Duration(rows)*time.Millisecond, time.Duration(rows)*time.Microsecond)
	require.NoError(s.t, j.Close())
}

// threeLiveRows are of a journal that no process has open. In a service, ANALYZE finds a few rows that are being sent.
// They also keep vacuum from shrinking the table.
const threeLiveRows = `INSERT INTO ottla_journal SELECT 'other', 1, i, 1, i, 0, repeat('x', 120)::BYTEA FROM generate_series(1, 3) i`

// It waits for the real autovacuum, which takes up to a minute.
func TestNoOrderFailsAfterABacklog(t *testing.T) {
	onlyWithFullEffort(t)
	const perSecond, orders = 80, 2880
	for pool, w := range pools {
		t.Run(pool, func(t *testing.T) {
			s := newShop(t, emptyServer(t), nil).with("pool_max_conns=10")
			s.db.SetMaxOpenConns(10)
			s.db.SetMaxIdleConns(10)
			rows := s.fill(100_000, 2, `i`)
			s.exec(threeLiveRows)
			s.drain(rows, w)
			j := s.open(w)
			require.Eventually(t, func() bool {
				return s.count(`SELECT count(*) FROM pg_stat_user_tables JOIN pg_class ON oid = relid
					WHERE relid = 'ottla_journal'::REGCLASS AND autovacuum_count > 0 AND reltuples < 10`) == 1
			}, 3*time.Minute, 100*time.Millisecond, "autovacuum has not run")

			var failed atomic.Int64
			var calls sync.WaitGroup
			next := time.Tick(time.Second / perSecond)
			for i := range orders {
				<-next
				calls.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
					defer cancel()
					insert := fmt.Sprintf(`INSERT INTO orders VALUES ('%d', 'book')`, i)
					if commit(ctx, j, w, insert, producer.Record{Topic: "invoices", Key: fmt.Append(nil, i)}, journal.NoWait()) != nil {
						failed.Add(1)
					}
				})
			}
			calls.Wait()
			t.Logf("%d of %d orders failed; PostgreSQL %d, can compile: %d", failed.Load(), orders,
				s.count(`SHOW server_version_num`), s.count(`SELECT pg_jit_available()::INT`))
			require.Zero(t, failed.Load())
			s.exec(`DELETE FROM ottla_journal WHERE name = 'other'`)
			s.read("invoices", orders)
		})
	}
}

// insertTimer times the inserts of the journal's rows.
type insertTimer struct {
	mu    sync.Mutex
	times []time.Duration
}

type insertBegan struct{}

func (*insertTimer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if !strings.Contains(q.SQL, "newest") {
		return ctx
	}
	return context.WithValue(ctx, insertBegan{}, time.Now())
}

func (i *insertTimer) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryEndData) {
	if began, ok := ctx.Value(insertBegan{}).(time.Time); ok {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.times = append(i.times, time.Since(began))
	}
}

// takeMedian also forgets the times.
func (i *insertTimer) takeMedian() time.Duration {
	i.mu.Lock()
	defer i.mu.Unlock()
	times := slices.Sorted(slices.Values(i.times))
	i.times = nil
	return times[len(times)/2]
}

// Half of the backlog has the key of the later inserts. Two servers take turns, so that other load slows both.
func TestAnInsertIsQuickAfterAMillionRows(t *testing.T) {
	onlyWithFullEffort(t)
	var onNew, onUsed insertTimer
	fresh, used := newShop(t, emptyServer(t), &onNew), newShop(t, emptyServer(t), &onUsed)
	rows := used.fill(1_000_000, 1, `i % 2 * i`)
	used.exec(threeLiveRows)
	used.drain(rows, way{pgx: true})
	used.exec(`VACUUM ANALYZE ottla_journal`)
	onUsed.takeMedian()

	for mode, opts := range map[string][]journal.Option{"default": {patientLease}, "OneSender": {patientLease, journal.OneSender()}} {
		for pool, w := range pools {
			journals := []*journal.Journal{fresh.open(w, opts...), used.open(w, opts...)}
			for i := range 600 {
				require.NoError(t, commit(t.Context(), journals[i%2], w, `SELECT 1`, hotRecord))
			}
			before, after := onNew.takeMedian(), onUsed.takeMedian()
			t.Logf("%s, %s: an insert takes %s on a new table, and %s after the backlog", mode, pool, before, after)
			require.LessOrEqual(t, after, 2*before)
			for _, j := range journals {
				require.NoError(t, j.Close())
			}
		}
	}
}
