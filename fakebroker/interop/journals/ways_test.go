//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

var oneRecord = []producer.Record{{Topic: "orders"}}

func (s *shop) requireBothOrNeither() {
	s.exec(`CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''blocked account''; END';
		CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON accounts INITIALLY DEFERRED
		FOR EACH ROW WHEN (NEW.key = 'blocked') EXECUTE FUNCTION refuse()`)
	for _, w := range ways {
		j := s.open(w)
		require.NoError(s.t, s.order(j, w, "orders", "a"))
		require.ErrorContains(s.t, s.order(j, w, "no topic", "a"), "is not a topic name")
		err := s.order(j, w, "orders", "blocked")
		require.ErrorContains(s.t, err, "blocked account")
		require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
		require.NoError(s.t, j.Close())
		require.ErrorIs(s.t, s.order(j, w, "orders", "a"), journal.ErrClosed)

		// If Close has interrupted a query, the pool drops that connection in the background.
		isIdle := func() bool { return s.db.Stats().InUse == 0 && s.pool.Stat().AcquiredConns() == 0 }
		require.Eventually(s.t, isIdle, 20*time.Second, 10*time.Millisecond, "transactions that are still open")
	}

	j := s.open(way{pgx: true})
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	require.PanicsWithValue(s.t, "oh", func() {
		_ = pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
			_, err := tx.Exec(ctx, nextVersion, "a")
			require.NoError(s.t, errors.Join(err, tx.Submit(oneRecord[0])))
			panic("oh")
		})
	})
	require.ErrorIs(s.t, pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
		_, _ = tx.Exec(ctx, `SELECT 1 / 0`)
		return nil
	}), pgx.ErrTxCommitRollback)
	err := pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
		defer cancel()
		_, err := tx.Exec(ctx, nextVersion, "a")
		return err
	})
	require.ErrorIs(s.t, err, context.Canceled)
	require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
	s.requireAccounts(len(ways))
}

func (s *shop) requireSavepointKeepsItsRecord() {
	require.NoError(s.t, s.open(way{}).Do(s.t.Context(), func(ctx context.Context, tx *journal.Tx) error {
		_, errBegin := tx.ExecContext(ctx, `SAVEPOINT s`)
		errSubmit := tx.Submit(oneRecord[0])
		_, errRollback := tx.ExecContext(ctx, `ROLLBACK TO s`)
		return errors.Join(errBegin, errSubmit, errRollback)
	}))
	s.read("orders", 1)
}

// repeatConflicts is what a program does above READ COMMITTED.
func repeatConflicts(call func() error) error {
	for {
		err := call()
		var coded interface{ SQLState() string }
		if !errors.As(err, &coded) || coded.SQLState() != "40001" {
			return err
		}
	}
}

func (s *shop) requireAllWaysShareAJournal() {
	var calls sync.WaitGroup
	settings := []string{"", "default_transaction_isolation=serializable",
		"default_query_exec_mode=exec", "default_query_exec_mode=simple_protocol"} // those two are for PgBouncer
	for _, setting := range settings {
		s := s.with(setting)
		for _, w := range ways {
			j := s.open(w)
			calls.Go(func() {
				for i := range 5 {
					order := func() error { return s.order(j, w, "orders", fmt.Sprint(i%3), journal.NoWait()) }
					assert.NoError(s.t, repeatConflicts(order), "%+v %s", w, setting)
				}
				_, err := j.Health(s.t.Context())
				assert.NoError(s.t, err)
			})
		}
	}
	calls.Wait()
	s.requireAccounts(5 * len(settings) * len(ways))
}

// The copy has the same name, mark, member and generation, and its journal runs in the same process.
func (s *shop) requireAnotherDatabaseIsRefused() {
	s.exec(`CREATE DATABASE other`)
	s.t.Cleanup(func() { s.exec(`DROP DATABASE other WITH (FORCE)`) })
	other := s.with("dbname=other")
	other.exec(shopTables)
	j := s.open(way{})
	requireRefused := func() {
		for _, w := range []way{{given: true}, {given: true, pgx: true}} {
			require.ErrorContains(s.t, other.order(j, w, "orders", "a"), "belongs to another database")
			require.Zero(s.t, other.count(`SELECT count(*) FROM accounts`))
		}
	}
	requireRefused()

	other.exec(journal.PostgresSchema)
	requireRefused()

	var name string
	require.NoError(s.t, s.db.QueryRow(`SELECT format('%L, %L, %L', name, cluster, mark) FROM ottla_journal_name`).Scan(&name))
	other.exec(`INSERT INTO ottla_journal_name VALUES (` + name + `)`)
	other.cutOff().open(way{}, journal.ConnectInBackground())
	requireRefused()

	require.NoError(s.t, s.order(j, way{given: true, pgx: true}, "orders", "a"))
	require.Equal(s.t, 1, s.count(`SELECT sum(generation) FROM ottla_journal_member`), "the member is not given up")
	s.requireAccounts(1)
}

func TestSQLiteCommitsOnlyItsOwnTransactions(t *testing.T) {
	k, cl := startCluster(t, fakebroker.Topic("orders", 1))
	own, other := sqlite.open(t), sqlite.open(t)
	_, otherClient := startCluster(t)
	open := func(cl *client.Client, db *sql.DB) *journal.Journal {
		_, err := db.Exec(journal.SQLiteSchema)
		require.NoError(t, err)
		j, err := journal.Open(t.Context(), cl, journal.SQLite(db), "orders")
		require.NoError(t, err)
		return j
	}
	commit := func(j *journal.Journal, db *sql.DB) error {
		tx, err := db.Begin()
		require.NoError(t, err)
		return j.Commit(t.Context(), tx, oneRecord)
	}
	j := open(cl, own)
	require.ErrorContains(t, commit(j, other), "belongs to another database")
	require.NoError(t, open(otherClient, other).Close())
	require.ErrorContains(t, commit(j, other), "belongs to another database")
	require.NoError(t, commit(j, own))
	require.NoError(t, j.Close())
	_, err := k.TopicRecords(t.Context(), "orders", 1)
	require.NoError(t, err)
}

func (s *shop) requireLostLeaseIsNotAnotherDatabase() {
	for _, w := range ways {
		j := s.open(w, journal.Lease(time.Hour))
		s.exec(`UPDATE ottla_journal_member SET generation = generation + 1, holder = 'another' WHERE expires > 0`)
		require.ErrorIs(s.t, s.order(j, w, "orders", "a"), journal.ErrLeaseLost)
		require.NoError(s.t, s.order(j, way{pgx: w.pgx}, "orders", "a"), "Do waits for the new member")
		require.NoError(s.t, s.order(j, w, "orders", "a"))
		require.NoError(s.t, j.Close())
	}
	s.requireAccounts(2 * len(ways))
}

func (s *shop) requireWrongCallsAreExplained() {
	ctx := s.t.Context()
	std, native := s.open(way{}), s.open(way{pgx: true})
	require.ErrorContains(s.t, native.Do(ctx, nil), "call pgxjournal.Do")
	require.ErrorContains(s.t, native.Pipe(ctx, nil, nil), "call pgxjournal.Pipe")
	require.ErrorContains(s.t, pgxjournal.Do(ctx, std, nil), "call its method Do")
	require.ErrorContains(s.t, pgxjournal.Pipe(ctx, std, nil, nil), "call its method Pipe")
	require.ErrorContains(s.t, std.Commit(ctx, nil, nil), "is nil")
	require.ErrorContains(s.t, pgxjournal.Commit(ctx, std, nil, nil), "is nil")
	require.NoError(s.t, pgxjournal.Do(ctx, native, func(ctx context.Context, tx pgxjournal.Tx) error {
		require.ErrorContains(s.t, tx.Commit(ctx), "Do ends the transaction")
		require.ErrorContains(s.t, tx.Rollback(ctx), "Do ends the transaction")
		require.ErrorContains(s.t, pgxjournal.Commit(ctx, native, tx, oneRecord), "call its Submit")
		return nil
	}))

	outer, err := s.pool.Begin(ctx)
	require.NoError(s.t, err)
	nested, err := outer.Begin(ctx)
	require.NoError(s.t, err)
	require.ErrorContains(s.t, pgxjournal.Commit(ctx, native, struct{ pgx.Tx }{nested}, oneRecord), "is nested")
	require.NoError(s.t, pgxjournal.Commit(ctx, native, outer, nil))
	require.ErrorIs(s.t, pgxjournal.Commit(ctx, native, outer, oneRecord), pgx.ErrTxClosed)

	require.NoError(s.t, s.order(native, way{given: true}, "orders", "a"), "Commit takes both kinds with each journal")
	s.requireAccounts(1)
}

// countingConn counts writes. pgx makes one for each round trip.
type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// Without Kafka, and with a long lease, the journal runs no statement in the background.
func (s *shop) requireSameRoundTrips() {
	require.NoError(s.t, s.open(way{}).Close())
	var writes atomic.Int64
	config, err := pgxpool.ParseConfig(s.dsn)
	require.NoError(s.t, err)
	config.ConnConfig.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return countingConn{conn, &writes}, err
	}
	s = s.cutOff()
	s.db = stdlib.OpenDB(*config.ConnConfig)
	defer s.db.Close()
	s.pool, err = pgxpool.NewWithConfig(s.t.Context(), config)
	require.NoError(s.t, err)
	defer s.pool.Close()
	gone, cancel := context.WithCancel(s.t.Context())
	cancel()

	for _, w := range ways {
		j := s.open(w, journal.ConnectInBackground(), journal.Lease(time.Hour))
		least := int64(100) // a new connection also prepares the statements
		for range 10 {
			before := writes.Load()
			require.NoError(s.t, s.order(j, w, "orders", "a", journal.NoWait()))
			least = min(least, writes.Load()-before)
		}
		require.EqualValues(s.t, 4, least, "BEGIN, the order, the journal's row and COMMIT: %+v", w)
		require.ErrorIs(s.t, j.Shutdown(gone), journal.ErrPending)
	}
}

func (s *shop) requirePgxPipeHandlesOnce() {
	j := s.open(way{pgx: true})
	for range 5 {
		require.NoError(s.t, s.order(j, way{pgx: true}, "orders", "a"))
	}
	s.requireAccounts(5)
	for range 2 { // the second time the group begins again, and the database knows all records
		c := s.consumer()
		require.NoError(s.t, pgxjournal.Pipe(s.t.Context(), j, c, func(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
			_, err := tx.Exec(ctx, `INSERT INTO invoices (id) VALUES ($1)`, string(r.Value))
			return errors.Join(err, tx.Submit(r.Forward("invoices")))
		}))
		require.NoError(s.t, c.Close())
		_, err := admin.New(s.cl).DeleteGroups(s.t.Context(), "billing")
		require.NoError(s.t, err)
	}
	s.read("invoices", 5)
	require.Equal(s.t, 5, s.count(`SELECT count(*) FROM invoices`))
}

func (s *shop) consumer() *consumer.Consumer {
	c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.UntilEnd())
	require.NoError(s.t, err)
	return c
}

// The process changes its member while transactions with older snapshots are open.
func (s *shop) requireCutOffProcessFailsNoCall() {
	opts := []journal.Option{journal.ConnectInBackground(), journal.Lease(3 * time.Second)}
	good := s.open(way{}, opts...)
	away := s.with("default_transaction_isolation='repeatable read'").cutOff()
	alone := away.open(way{pgx: true}, opts...)

	var orders atomic.Int64
	var done atomic.Bool
	var calls sync.WaitGroup
	for _, w := range []way{{pgx: true}, {pgx: true, given: true}, {given: true}} {
		calls.Go(func() {
			for ; !done.Load(); time.Sleep(20 * time.Millisecond) {
				began := time.Now()
				err := repeatConflicts(func() error { return away.order(alone, w, "orders", fmt.Sprint(w), journal.NoWait()) })
				if errors.Is(err, journal.ErrLeaseLost) && time.Since(began) > 500*time.Millisecond { // the machine has paused
					continue
				}
				assert.NoError(s.t, err)
				orders.Add(1)
			}
		})
	}
	for range 2 { // each waits for a handover
		require.NoError(s.t, s.order(alone, way{given: true}, "orders", "shared", journal.NoWait()))
		require.NoError(s.t, s.order(good, way{}, "orders", "shared"))
	}
	done.Store(true)
	calls.Wait()
	s.requireAccounts(4 + int(orders.Load()))
}
