//go:build unix

package journals

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// deferredKeys makes each account refer to a product of its name, which is checked at COMMIT.
const deferredKeys = `CREATE TABLE products (key TEXT PRIMARY KEY);
	ALTER TABLE accounts ADD FOREIGN KEY (key) REFERENCES products DEFERRABLE INITIALLY DEFERRED;
	INSERT INTO products VALUES ('free');`

// A job locks the products of some orders for longer than Lease and statement_timeout: for 20 s with OTTLA_EFFORT=full.
func (s *shop) requireOnlyTheWaitingOrderWaits() {
	hold := wiretest.Effort(s.t, 3*time.Second, 20*time.Second)
	lease := journal.Lease(wiretest.Effort(s.t, 4*time.Second, 10*time.Second))
	s.exec(deferredKeys + `INSERT INTO products SELECT i::TEXT FROM generate_series(0, 99) i`)
	s.openHost(patientLease)
	job, err := s.db.Begin()
	require.NoError(s.t, err)
	defer job.Rollback()
	_, err = job.Exec(`SELECT FROM products WHERE key <> 'free' FOR UPDATE`)
	require.NoError(s.t, err)

	var calls sync.WaitGroup
	var others []func() error
	for _, setting := range []string{"", "statement_timeout=2s"} {
		for _, w := range ways {
			s := s.with(setting)
			j, key := s.open(w, journal.OneSender(), lease), fmt.Sprint(len(others))
			calls.Go(func() { assert.NoError(s.t, s.order(j, w, "orders", key), "%+v %s", w, setting) })
			others = append(others, func() error {
				ctx, cancel := context.WithTimeout(s.t.Context(), 15*time.Second)
				defer cancel()
				return commit(ctx, j, w, `SELECT 1`, producer.Record{Topic: "invoices"})
			})
		}
	}
	const waiting = `SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'transactionid'`
	s.await(waiting, len(others))
	over := time.After(hold)

	const unrelated = 32
	var late atomic.Int64
	var orders sync.WaitGroup
	for i := range unrelated {
		orders.Go(func() {
			if others[i%len(others)]() != nil {
				late.Add(1)
			}
		})
	}
	orders.Wait()
	assert.Zero(s.t, late.Load())
	<-over
	require.Equal(s.t, len(others), s.count(waiting))
	require.NoError(s.t, job.Commit())
	calls.Wait()
	s.requireAccounts(len(others))
	s.t.Logf("%d of %d other orders waited with the %d that waited for %s", late.Load(), unrelated, len(others), hold)
}

// The waiting order has the only connection of its pod, which therefore cannot renew its lease.
func (s *shop) requireAWaitingOrderOutlastsItsLease() {
	s.exec(deferredKeys + `INSERT INTO products SELECT i::TEXT FROM generate_series(0, 9) i`)
	lease := journal.Lease(2 * time.Second)
	s.openHost(lease)
	job, err := s.db.Begin()
	require.NoError(s.t, err)
	defer job.Rollback()
	_, err = job.Exec(`SELECT FROM products FOR UPDATE`)
	require.NoError(s.t, err)

	var calls sync.WaitGroup
	levels := []string{"", "default_transaction_isolation='repeatable read'"}
	for i, level := range levels {
		pod := s.with(level)
		pod.db.SetMaxOpenConns(1)
		j := pod.open(way{}, journal.OneSender(), lease)
		calls.Go(func() { assert.NoError(s.t, pod.order(j, way{}, "orders", fmt.Sprint(i), journal.NoWait()), level) })
	}
	s.await(`SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'transactionid' AND query NOT LIKE '%UPDATE ottla%'`, len(levels))
	time.Sleep(5 * time.Second)
	require.NoError(s.t, job.Rollback())
	calls.Wait()
	require.Equal(s.t, len(levels), s.count(`SELECT count(*) FROM accounts`))
}

// Without OneSender, COMMIT runs the constraints.
func (s *shop) requireDeferredErrorsAreThoseOfCommit() {
	s.exec(deferredKeys + `INSERT INTO products VALUES ('blocked'), ('locked');
		ALTER TABLE accounts ADD EXCLUDE ((1) WITH =) WHERE (key IN ('blocked', 'taken')) DEFERRABLE INITIALLY DEFERRED`)
	s.exec(`INSERT INTO products VALUES ('taken'); INSERT INTO accounts (key, version) VALUES ('taken', 0)`)
	s.openHost(patientLease)
	job, err := s.db.Begin()
	require.NoError(s.t, err)
	defer job.Rollback()
	_, err = job.Exec(`SELECT FROM products WHERE key = 'locked' FOR UPDATE`)
	require.NoError(s.t, err)

	impatient := s.with("lock_timeout=200ms")
	for _, w := range ways {
		plain, guest := s.open(w), impatient.open(w, journal.OneSender(), patientLease)
		for key, state := range map[string]string{"missing": "23503", "blocked": "23P01"} {
			want, got := s.order(plain, w, "orders", key), impatient.order(guest, w, "orders", key)
			require.Equal(s.t, want, got, "%+v", w)
			s.requireState(got, state)
		}
		s.requireState(impatient.order(guest, w, "orders", "locked"), "55P03")
		require.NoError(s.t, impatient.order(guest, w, "orders", "free"))
	}
	s.requireAccounts(len(ways))
}

func (s *shop) requireState(err error, state string) {
	var failure *pgconn.PgError
	require.ErrorAs(s.t, err, &failure)
	require.Equal(s.t, state, failure.Code)
	require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
}

// The first trigger inserts an invoice before its line, and the second counts the lines. SET CONSTRAINTS ALL IMMEDIATE
// would run the second between the two inserts. It would also hold their locks for three more round trips.
func (s *shop) requireDeferredTriggersRunInCommit() {
	s.exec(`CREATE TABLE other (key TEXT UNIQUE DEFERRABLE)`)
	s.openHost(patientLease)
	journals := map[way]*journal.Journal{}
	for _, w := range ways {
		journals[w] = s.open(w, journal.OneSender(), patientLease)
		require.NoError(s.t, s.order(journals[w], w, "orders", fmt.Sprint("before", w)))
	}

	s.exec(`CREATE TABLE bills (key TEXT, lines INT); CREATE TABLE lines (key TEXT);
		CREATE FUNCTION book() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO bills VALUES (NEW.key); INSERT INTO lines VALUES (NEW.key); RETURN NULL; END';
		CREATE FUNCTION total() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN UPDATE bills SET lines = (SELECT count(*) FROM lines WHERE key = NEW.key) WHERE key = NEW.key; RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER book AFTER INSERT ON accounts INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION book();
		CREATE CONSTRAINT TRIGGER total AFTER INSERT ON bills INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION total()`)
	time.Sleep(time.Second) // until running pods have seen the migration
	for w, j := range journals {
		require.NoError(s.t, s.order(j, w, "orders", fmt.Sprint(w)))
	}
	s.requireAccounts(2 * len(ways))
	require.Equal(s.t, len(ways), s.count(`SELECT count(*) FROM bills WHERE lines = 1`))
}

func (s *shop) requireInsertKeepsTheStatementTimeout() {
	s.exec(`ALTER TABLE used ADD timeout TEXT DEFAULT current_setting('statement_timeout');
		CREATE TABLE other (key TEXT UNIQUE DEFERRABLE)`)
	s.openHost(patientLease)
	for _, w := range pools {
		j := s.with("statement_timeout=30s").open(w, journal.OneSender(), patientLease)
		require.NoError(s.t, commit(s.t.Context(), j, w, `SET LOCAL statement_timeout = '40s'`, oneRecord[0]))
		require.NoError(s.t, commit(s.t.Context(), j, w, `SELECT 1`, oneRecord[0]))
	}
	require.Equal(s.t, len(pools), s.count(`SELECT count(*) FROM used WHERE timeout = '40s'`))
	require.Equal(s.t, len(pools), s.count(`SELECT count(*) FROM used WHERE timeout = '30s'`))
}

func (s *shop) requireGuestTakesFewRoundTrips() {
	s.openHost(patientLease)
	s.requireRoundTrips(5, "BEGIN, the order, the lock, the row and COMMIT")

	s.exec(`CREATE TABLE other (key TEXT UNIQUE DEFERRABLE)`)
	want := int64(6)
	if s.count(`SHOW server_version_num`) < 130000 {
		want++
	}
	s.requireRoundTrips(want, "also the deferred constraints")
}

func (s *shop) requireRoundTrips(want int64, which string) {
	for _, w := range ways {
		var writes atomic.Int64
		counted := s.through(func(c net.Conn) net.Conn { return countingConn{c, &writes} })
		j := counted.open(w, journal.OneSender(), journal.Lease(time.Hour))
		least := int64(100) // a new connection also prepares the statements
		for range 10 {
			before := writes.Load()
			require.NoError(s.t, counted.order(j, w, "orders", "a", journal.NoWait()))
			least = min(least, writes.Load()-before)
		}
		require.Equal(s.t, want, least, "%s: %+v", which, w)
	}
}
