//go:build unix

package journals

import (
	"context"
	"fmt"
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
	hold := wiretest.Effort(s.t, 2500*time.Millisecond, 20*time.Second)
	lease := journal.Lease(wiretest.Effort(s.t, 2*time.Second, 10*time.Second))
	s.exec(deferredKeys + `INSERT INTO products SELECT i::TEXT FROM generate_series(0, 99) i`)
	s.open(way{}, patientLease)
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
			j, key := s.open(w, lease), fmt.Sprint(len(others))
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

// The waiting order has the only connection of its pod, which therefore cannot renew the lease.
func (s *shop) requireAWaitingOrderOutlastsItsLease() {
	s.exec(deferredKeys + `INSERT INTO products SELECT i::TEXT FROM generate_series(0, 9) i`)
	lease := journal.Lease(time.Second)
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
		j := pod.open(way{}, lease)
		calls.Go(func() { assert.NoError(s.t, pod.order(j, way{}, "orders", fmt.Sprint(i), journal.NoWait()), level) })
	}
	s.await(`SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'transactionid' AND query NOT LIKE '%UPDATE ottla%'`, len(levels))
	time.Sleep(2 * time.Second)
	require.NoError(s.t, job.Rollback())
	calls.Wait()
	s.requireAccounts(len(levels))
}

func (s *shop) requireDeferredErrorsAreThoseOfCommit() {
	s.exec(deferredKeys + `INSERT INTO products VALUES ('blocked'), ('locked');
		ALTER TABLE accounts ADD EXCLUDE ((1) WITH =) WHERE (key IN ('blocked', 'taken')) DEFERRABLE INITIALLY DEFERRED`)
	s.exec(`INSERT INTO products VALUES ('taken'); INSERT INTO accounts (key, version) VALUES ('taken', 0)`)
	s.open(way{}, patientLease)
	job, err := s.db.Begin()
	require.NoError(s.t, err)
	defer job.Rollback()
	_, err = job.Exec(`SELECT FROM products WHERE key = 'locked' FOR UPDATE`)
	require.NoError(s.t, err)

	impatient := s.with("lock_timeout=200ms")
	for _, w := range ways {
		j := impatient.open(w, patientLease)
		for key, state := range map[string]string{"missing": "23503", "blocked": "23P01", "locked": "55P03"} {
			s.requireState(impatient.order(j, w, "orders", key), state)
		}
		require.NoError(s.t, impatient.order(j, w, "orders", "free"))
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
// would run the second between the two inserts.
func (s *shop) requireDeferredTriggersRunInCommit() {
	s.exec(`CREATE TABLE bills (key TEXT, lines INT); CREATE TABLE lines (key TEXT);
		CREATE FUNCTION book() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO bills VALUES (NEW.key); INSERT INTO lines VALUES (NEW.key); RETURN NULL; END';
		CREATE FUNCTION total() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN UPDATE bills SET lines = (SELECT count(*) FROM lines WHERE key = NEW.key) WHERE key = NEW.key; RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER book AFTER INSERT ON accounts INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION book();
		CREATE CONSTRAINT TRIGGER total AFTER INSERT ON bills INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION total()`)
	for _, w := range ways {
		require.NoError(s.t, s.order(s.open(w), w, "orders", fmt.Sprint(w)))
	}
	s.requireAccounts(len(ways))
	require.Equal(s.t, len(ways), s.count(`SELECT count(*) FROM bills WHERE lines = 1`))
}
