//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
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
	s.requireWaysShareAJournal("", "default_transaction_isolation=serializable",
		"default_query_exec_mode=exec", "default_query_exec_mode=simple_protocol") // those two are for PgBouncer
}

func (s *shop) requireWaysShareAJournal(settings ...string) {
	var calls sync.WaitGroup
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

func (s *shop) requireAnotherDatabaseIsRefused() {
	s.exec(`CREATE DATABASE other`)
	s.t.Cleanup(func() { s.exec(`DROP DATABASE other WITH (FORCE)`) })
	other := s.with("dbname=other")
	other.exec(shopTables)
	j := s.open(way{})
	requireRefused := func() {
		for _, w := range slices.DeleteFunc(slices.Clone(ways), func(w way) bool { return !w.given }) {
			require.ErrorContains(s.t, other.order(j, w, "orders", "a"), "belongs to another database")
			require.Zero(s.t, other.count(`SELECT count(*) FROM accounts`))
		}
	}
	requireRefused()

	other.exec(journal.PostgresSchema)
	requireRefused()

	other.exec(`INSERT INTO ottla_journal_name VALUES ('payments', '', 'mark')`)
	requireRefused()

	s.exec(`CREATE SCHEMA twin`)
	s.t.Cleanup(func() { s.exec(`DROP SCHEMA twin CASCADE`) })
	other = s.with("search_path=twin")
	other.exec(journal.PostgresSchema + shopTables)
	requireRefused()

	require.NoError(s.t, s.order(j, way{given: true, pgx: true}, "orders", "a"))
	s.requireAccounts(1)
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
	require.ErrorContains(s.t, std.Add(ctx, nil, oneRecord...), "is nil")
	require.ErrorContains(s.t, std.Add(ctx, (*sql.Tx)(nil), oneRecord...), "is nil")
	require.ErrorContains(s.t, pgxjournal.Add(ctx, std, nil, oneRecord...), "is nil")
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

// A process that does not send runs at most one statement a second in the background.
func (s *shop) requireSameRoundTrips() {
	s.pause()
	for _, w := range ways {
		var writes atomic.Int64
		s := s.through(func(c net.Conn) net.Conn { return countingConn{c, &writes} })
		j := s.open(w, patientLease)
		least := int64(100) // a new connection also prepares the statements
		for range 10 {
			before := writes.Load()
			require.NoError(s.t, s.order(j, w, "orders", "a", journal.NoWait()))
			least = min(least, writes.Load()-before)
		}
		require.EqualValues(s.t, 4, least, "BEGIN, the order, the journal's row and COMMIT: %+v", w)
		require.ErrorIs(s.t, abandon(j), journal.ErrPending)
	}
}

// rights are those of the manual.
const rights = `
GRANT SELECT, INSERT, UPDATE ON ottla_journal_name, ottla_journal_position TO shop;
GRANT SELECT, INSERT, UPDATE ON ottla_outbox_sender, ottla_outbox_position TO shop;
GRANT SELECT, INSERT, UPDATE, DELETE ON ottla_outbox TO shop;
GRANT USAGE ON SEQUENCE ottla_journal_number TO shop;
`

// The first process starts while Kafka is down, so a later one has to register the cluster.
func (s *shop) requireOpenNamesTheMissingRights() {
	s.exec(`CREATE ROLE shop LOGIN; GRANT USAGE ON SCHEMA public TO shop; GRANT ALL ON accounts TO shop`)
	app := s.with("user=shop")
	_, err := journal.Open(s.t.Context(), s.cl, app.tables(way{}), "orders")
	require.ErrorContains(s.t, err, "run: GRANT ")
	_, grants, _ := strings.Cut(err.Error(), "run: ")
	s.exec(grants)
	app.orders(app.cutOff().open(way{}), 1)
	for _, w := range ways {
		require.NoError(s.t, app.order(app.open(w), w, "orders", "a"))
	}
	s.requireAccounts(1 + len(ways))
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

// Another process sends the rows of one that reaches no broker, and its calls learn of that.
func (s *shop) requireCutOffProcessFailsNoCall() {
	away := s.with("default_transaction_isolation='repeatable read'").cutOff()
	alone := away.open(way{pgx: true})
	require.NoError(s.t, away.order(alone, way{pgx: true}, "orders", "shared", journal.NoWait()))
	good := s.open(way{})
	for _, w := range ways[1:] {
		require.NoError(s.t, away.order(alone, w, "orders", "shared"))
		require.NoError(s.t, s.order(good, way{}, "orders", "shared"))
	}
	s.requireAccounts(1 + 2*len(ways[1:]))
}
