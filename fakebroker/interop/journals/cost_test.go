//go:build unix

package journals

import (
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// fillOutbox adds the rows of an outage. Each has one record, whose value has 100 digits of its number. Every second
// one has the key of hotRecord.
const fillOutbox = `SET LOCAL jit = off;
INSERT INTO ottla_outbox (id, name, n, created, keys, records)
SELECT decode(md5(i::TEXT), 'hex'), 'orders', nextval('ottla_journal_number'), 0, int8send(k),
	'\x0106'::BYTEA || 'orders'::BYTEA || '\x000009'::BYTEA || lpad(k::TEXT, 8, '0')::BYTEA ||
	'\x65'::BYTEA || lpad(i::TEXT, 100, '0')::BYTEA || '\x00'::BYTEA
FROM generate_series(1, %d) i, LATERAL (SELECT i %% 2 * i AS k) keys`

var hotRecord = producer.Record{Topic: "invoices", Key: []byte("00000000")}

// threeLiveRows are of a journal that no process has open. In a service, ANALYZE finds a few rows that are being sent.
// They also keep vacuum from shrinking the table.
const threeLiveRows = `INSERT INTO ottla_outbox (id, name, n, created, records)
	SELECT int4send(i), 'other', i, 0, repeat('x', 120)::BYTEA FROM generate_series(1, 3) i`

// drain waits until the sender has deleted a backlog.
func (s *shop) drain(rows int) {
	const left = `SELECT count(*) FROM (SELECT FROM ottla_outbox WHERE name = 'orders' AND n IS NOT NULL AND held IS NULL ORDER BY n DESC LIMIT 1) last`
	began := time.Now()
	require.Eventually(s.t, func() bool { return s.count(left) == 0 }, time.Minute+time.Duration(rows)*time.Millisecond, 100*time.Millisecond)
	if rows > 0 {
		s.t.Logf("%d rows drain at %.0f a second", rows, float64(rows)/time.Since(began).Seconds())
	}
}

// With OTTLA_EFFORT=full, the backlog has a million rows. Otherwise, PostgreSQL's threshold for compiling shrinks with it.
func TestCostAfterABacklog(t *testing.T) {
	rows := wiretest.Effort(t, 20_000, 1_000_000)
	db := emptyServer(t)
	db.exec(`ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements`)
	db.exec(fmt.Sprint(`ALTER SYSTEM SET jit_above_cost = `, rows/10))
	db.stop()
	db.start()
	used := newShop(t, db, noNewTopics)
	owner := used.with("jit=off")
	owner.exec(`CREATE EXTENSION pg_stat_statements; CREATE SCHEMA fresh; ALTER TABLE ottla_outbox SET (autovacuum_enabled = off);
		ALTER DATABASE postgres SET pg_stat_statements.track = 'all'`)
	used = used.with("")
	fresh := used.with("search_path=fresh")
	fresh.exec(journal.PostgresSchema)
	fresh.k, fresh.cl = startCluster(t, fakebroker.Topic("invoices", 1))
	fresh.pause()

	compare := func(state, change string) {
		owner.exec(change)
		resume := owner.pause()
		for pool, w := range pools {
			journals := [2]*journal.Journal{fresh.open(w), used.open(w)}
			times := timeInserts([2]*shop{fresh, used}, journals, w)
			t.Logf("%s, %s: an insert and its commit take %s in a new table, and %s in this one", state, pool, times[0], times[1])
			assert.LessOrEqual(t, times[1], 2*times[0], state)
			used.health(journals[1])
			for _, j := range journals {
				_ = abandon(j)
			}
		}
		resume()
	}
	send := func(w way, rows int) { // also holds a row, and lets a second process wait for one
		sender, other := used.open(w), used.open(w)
		owner.drain(rows)
		require.NoError(t, commit(t.Context(), other, w, `SELECT 1`, hotRecord))
		require.NoError(t, commit(t.Context(), other, w, `SELECT 1`, refund, journal.NoWait()))
		owner.await(heldRows, 1)
		used.health(sender)
		owner.exec(`DELETE FROM ottla_outbox WHERE held IS NOT NULL`)
		require.NoError(t, errors.Join(other.Close(), sender.Close()))
	}
	send(way{}, 0)
	owner.exec(`VACUUM ANALYZE ottla_outbox`)
	compare("full", fmt.Sprintf(fillOutbox, rows)+";"+threeLiveRows)
	compare("full, analyzed", `ANALYZE ottla_outbox`)
	send(way{pgx: true}, rows)
	for i, change := range []string{`SELECT 1`, `ANALYZE ottla_outbox`, `VACUUM ANALYZE ottla_outbox`} {
		compare("drained, then "+change, change)
		send(way{pgx: i%2 == 1}, 0)
	}
	owner.requireNothingWasCompiled()

	last := map[string]string{}
	for _, r := range used.committed("orders", rows) {
		if last[string(r.Key)] >= string(r.Value) {
			require.Failf(t, "a record is repeated or out of order", "%s", r.Value)
		}
		last[string(r.Key)] = string(r.Value)
	}
}

// timeInserts returns the lowest deciles, because other load can interrupt most inserts. The shops take turns, so that
// it slows both.
func timeInserts(shops [2]*shop, journals [2]*journal.Journal, w way) (deciles [2]time.Duration) {
	var times [2][]time.Duration
	for i := range 300 {
		s, began := shops[i%2], time.Time{}
		require.NoError(s.t, s.transact(journals[i%2], w, func(w work) {
			began = time.Now()
			require.NoError(s.t, w.put(hotRecord))
		}))
		times[i%2] = append(times[i%2], time.Since(began))
	}
	for i := range times {
		slices.Sort(times[i])
		deciles[i] = times[i][len(times[i])/10]
	}
	return deciles
}

func (s *shop) requireNothingWasCompiled() {
	if s.count(`SHOW server_version_num`) < 150000 || s.with("jit=on").count(`SELECT pg_jit_available()::INT`) == 0 {
		s.t.Log("this PostgreSQL cannot compile, or does not count that")
		return
	}
	s.with("jit=on jit_above_cost=0").count(`SELECT count(*) AS control FROM accounts`)
	var compiled string
	require.NoError(s.t, s.db.QueryRow(`SELECT string_agg(query, '; ') FROM pg_stat_statements
		WHERE jit_functions > 0 AND query NOT LIKE 'SET %'`).Scan(&compiled))
	require.Equal(s.t, `SELECT count(*) AS control FROM accounts`, compiled)
	require.NotZero(s.t, s.count(`SELECT count(*) FROM pg_stat_statements WHERE NOT toplevel AND query LIKE 'DELETE FROM ottla_outbox%'`),
		"the statements inside functions are not counted")
	s.t.Logf("none of %d statements was compiled", s.count(`SELECT count(*) FROM pg_stat_statements WHERE query LIKE '%ottla%'`))
}

// A report keeps vacuum from removing any row. Three processes send a backlog, and then take 150 orders a second: for a
// minute with OTTLA_EFFORT=full.
func TestCostUnderAnOldSnapshot(t *testing.T) {
	t.Parallel()
	backlog, each := wiretest.Effort(t, 10_000, 100_000), wiretest.Effort(t, 150, 3000)
	s := newShop(t, emptyServer(t))
	report, err := s.db.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
	require.NoError(t, err)
	defer report.Rollback()
	_, err = report.Exec(`SELECT count(*) FROM accounts`)
	require.NoError(t, err)

	// pages closes the pools of the pods, because a session reports its counts late, or when it ends.
	pages := func(pods *shop) int {
		pods.pool.Close()
		require.NoError(t, pods.db.Close())
		s.await(`SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pod'`, 0)
		return s.count(`SELECT sum(heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read) FROM pg_statio_user_tables WHERE relname LIKE 'ottla%'`)
	}
	pods := s.with("application_name=pod")
	pods.exec(`ALTER TABLE ottla_outbox SET (autovacuum_enabled = off);` + fmt.Sprintf(fillOutbox, backlog))
	j := pods.open(way{})
	pods.drain(backlog)
	require.NoError(t, j.Close())
	before := pages(pods)

	pods = s.with("application_name=pod")
	var calls sync.WaitGroup
	for i := range 3 {
		w := way{pgx: i > 0}
		j := pods.open(w)
		calls.Go(func() {
			next := time.Tick(time.Second / 50)
			for n := range each {
				<-next
				assert.NoError(t, pods.order(j, w, "invoices", fmt.Sprint(n%100), journal.NoWait()))
			}
			assert.NoError(t, j.Close())
		})
	}
	calls.Wait()
	perOrder := (pages(pods) - before) / (3 * each)
	t.Logf("after %d rows, each of %d orders costs %d pages", backlog, 3*each, perOrder)
	require.LessOrEqual(t, perOrder, 200)
	require.Greater(t, perOrder, 5, "the pages are not counted")
	s.read("invoices", 3*each)
}
