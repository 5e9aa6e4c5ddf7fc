//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// shop is a database with both kinds of pool, and a cluster.
type shop struct {
	t    *testing.T
	dsn  string
	db   *sql.DB
	pool *pgxpool.Pool
	k    *fakebroker.Cluster
	cl   *client.Client

	tracer pgx.QueryTracer         // of the pools that connect makes; may be nil
	wrap   func(net.Conn) net.Conn // their connections pass through it; may be nil
}

const shopTables = `CREATE TABLE accounts (key TEXT PRIMARY KEY, version INT NOT NULL);
	CREATE TABLE orders (id TEXT PRIMARY KEY, item TEXT NOT NULL); CREATE TABLE invoices (id TEXT PRIMARY KEY);`

// The tests of this list share a PostgreSQL, whose start costs more than most of them.
func TestPostgres(t *testing.T) {
	db := emptyServer(t)
	for name, test := range map[string]func(*shop){
		"both or neither":        (*shop).requireBothOrNeither,
		"one journal for all":    (*shop).requireAllWaysShareAJournal,
		"another database":       (*shop).requireAnotherDatabaseIsRefused,
		"lost lease":             (*shop).requireLostLeaseIsNotAnotherDatabase,
		"wrong calls":            (*shop).requireWrongCallsAreExplained,
		"round trips":            (*shop).requireSameRoundTrips,
		"pipe of pgx":            (*shop).requirePgxPipeHandlesOnce,
		"cut off":                (*shop).requireCutOffProcessFailsNoCall,
		"inbox, lost connection": (*shop).requirePipeOutlivesItsConnection,
		"inbox goes back":        (*shop).requirePipeHandlesLostRecordsAgain,
		"inbox, next Pipe":       (*shop).requireTheNextPipeHandlesLostRecordsAgain,
		"inbox, deleted records": (*shop).requirePipeGoesOnIfLostRecordsAreDeleted,
		"sequence goes back":     (*shop).requireSequenceCatchesUp,
		"sequence below a row":   (*shop).requireNumberBelowAnUnsentRowIsRefused,
		"savepoint":              (*shop).requireSavepointKeepsItsRecord,
		"ent":                    (*shop).requireEntWritesInTheTransaction,
		"recipes":                (*shop).requireRecipesWork,
		"backlog of own keys":    func(s *shop) { s.requireBacklogDrains(2, `i`) },
		"backlog of customers":   func(s *shop) { s.requireBacklogDrains(2, `abs(hashint4(i)) % 10000`) },
		"backlog of few keys":    func(s *shop) { s.requireBacklogDrains(2, `abs(hashint4(i)) % 100`) },
		"backlog of a hot key":   func(s *shop) { s.requireBacklogDrains(1, `i % 2 * i`) },
	} {
		t.Run(name, func(t *testing.T) { test(newShop(t, db, nil)) })
	}
}

// newShop gives a test empty tables in the server, and a cluster.
func newShop(t *testing.T, db *server, tracer pgx.QueryTracer, opts ...fakebroker.Option) *shop {
	s := &shop{t: t, tracer: tracer}
	s.connect(db.dsn())
	s.exec(emptyTables)
	s.k, s.cl = startCluster(t, append(opts, fakebroker.Topic("orders", 3), fakebroker.Topic("invoices", 1),
		fakebroker.Config("group.initial.rebalance.delay.ms", "0"))...)
	return s
}

const emptyTables = `DROP SCHEMA public CASCADE; CREATE SCHEMA public;` + journal.PostgresSchema + shopTables

func (s *shop) connect(dsn string) {
	cfg, err := pgxpool.ParseConfig(dsn)
	require.NoError(s.t, err)
	cfg.ConnConfig.Tracer = s.tracer
	if wrap := s.wrap; wrap != nil {
		cfg.ConnConfig.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return wrap(conn), err
		}
	}

	pool, err := pgxpool.NewWithConfig(s.t.Context(), cfg)
	require.NoError(s.t, err)
	s.t.Cleanup(pool.Close)
	db := stdlib.OpenDB(*cfg.ConnConfig)
	s.t.Cleanup(func() { db.Close() })
	s.dsn, s.pool, s.db = dsn, pool, db
}

// through returns the shop with pools whose connections pass through wrap.
func (s shop) through(wrap func(net.Conn) net.Conn) *shop {
	s.wrap = wrap
	s.connect(s.dsn)
	return &s
}

// logging returns the shop with a client that writes its warnings to log.
func (s shop) logging(log *wiretest.Log) *shop {
	cl, err := client.New(client.Cluster(s.k), client.Logger(log.Logger(slog.LevelWarn)))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = cl.Close() })
	s.cl = cl
	return &s
}

// with returns the shop with other pools. More settings replace those of the same name.
func (s shop) with(settings string) *shop {
	s.connect(s.dsn + " " + settings)
	return &s
}

// cutOff returns the shop with a client that reaches no broker.
func (s shop) cutOff() *shop {
	cl, err := client.New(client.Cluster(s.k), client.Logger(nil), client.CloseTimeout(time.Second),
		client.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route") }))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = cl.Close() })
	s.cl = cl
	return &s
}

// way is a way to commit an order.
type way struct{ pgx, given bool }

var ways = []way{{false, false}, {false, true}, {true, false}, {true, true}}

// pools are the ways of Do.
var pools = map[string]way{"sql": {}, "pgx": {pgx: true}}

func (s *shop) open(w way, opts ...journal.Option) *journal.Journal {
	db := journal.Postgres(s.db)
	if w.pgx {
		db = pgxjournal.Postgres(s.pool)
	}
	j, err := journal.Open(s.t.Context(), s.cl, db, "orders", opts...)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = j.Close() })
	return j
}

const nextVersion = `INSERT INTO accounts (key, version) VALUES ($1, 1)
	ON CONFLICT (key) DO UPDATE SET version = accounts.version + 1 RETURNING version`

// order raises the version of an account, and sends it to a topic.
func (s *shop) order(j *journal.Journal, w way, topic, key string, opts ...journal.DoOption) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	r := producer.Record{Topic: topic, Key: []byte(key)}
	read := func(row interface{ Scan(...any) error }) error {
		var version int
		err := row.Scan(&version)
		r.Value = fmt.Append(nil, version)
		return err
	}

	switch w {
	case way{}:
		return j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
			if err := read(tx.QueryRowContext(ctx, nextVersion, key)); err != nil {
				return err
			}
			return tx.Submit(r)
		}, opts...)
	case way{pgx: true}:
		return pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
			if err := read(tx.QueryRow(ctx, nextVersion, key)); err != nil {
				return err
			}
			return tx.Submit(r)
		}, opts...)
	case way{given: true}:
		tx, err := s.db.BeginTx(context.Background(), nil) // so that only Commit can end it
		require.NoError(s.t, err)
		if err := read(tx.QueryRowContext(ctx, nextVersion, key)); err != nil {
			return errors.Join(err, tx.Rollback())
		}
		return j.Commit(ctx, tx, []producer.Record{r}, opts...)
	}
	tx, err := s.pool.Begin(ctx)
	require.NoError(s.t, err)
	if err := read(tx.QueryRow(ctx, nextVersion, key)); err != nil {
		return errors.Join(err, tx.Rollback(ctx))
	}
	return pgxjournal.Commit(ctx, j, tx, []producer.Record{r}, opts...)
}

// commit runs a statement, and sends a record, with the Do of one kind of pool.
func commit(ctx context.Context, j *journal.Journal, w way, statement string, r producer.Record, opts ...journal.DoOption) error {
	if w.pgx {
		return pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
			_, err := tx.Exec(ctx, statement)
			return errors.Join(err, tx.Submit(r))
		}, opts...)
	}
	return j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
		_, err := tx.ExecContext(ctx, statement)
		return errors.Join(err, tx.Submit(r))
	}, opts...)
}

func (s *shop) exec(statement string) {
	_, err := s.db.Exec(statement)
	require.NoError(s.t, err)
}

func (s *shop) count(query string) (n int) {
	require.NoError(s.t, s.db.QueryRow(query).Scan(&n))
	return n
}

// read waits until the journal is empty, and returns the committed records of a topic, which must be n.
func (s *shop) read(topic string, n int) (records []consumer.Record) {
	empty := func() bool { return s.count(`SELECT count(*) FROM ottla_journal`) == 0 }
	require.Eventually(s.t, empty, time.Minute, 10*time.Millisecond, "rows are left")
	// The broker writes the commit markers after it has acknowledged the commit.
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		c, err := consumer.New(s.cl, consumer.Topics(topic), consumer.From(consumer.Earliest), consumer.UntilEnd(),
			consumer.Isolation(consumer.ReadCommitted))
		require.NoError(s.t, err)
		records = nil
		for r, err := range c.Records(s.t.Context()) {
			require.NoError(s.t, err)
			records = append(records, r)
		}
		require.NoError(s.t, c.Close())
		if len(records) >= n || time.Since(began) > time.Minute {
			require.Equal(s.t, n, len(records))
			return records
		}
	}
}

// requireAccounts requires n changes, which the topic has once and in the order of each account.
func (s *shop) requireAccounts(n int) {
	require.Equal(s.t, n, s.count(`SELECT COALESCE(sum(version), 0) FROM accounts`))
	versions := map[string]int{}
	for _, r := range s.read("orders", n) {
		versions[string(r.Key)]++
		require.Equal(s.t, strconv.Itoa(versions[string(r.Key)]), string(r.Value), "account %s", r.Key)
	}
}
