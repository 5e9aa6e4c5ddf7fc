//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/assert"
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

	isSQLite bool         // it then has no pool of pgx
	mysql    *mysqlServer // nor has it with this; dsn is then the name of its database, and its settings
	way      way          // of inEach

	wrap func(net.Conn) net.Conn // the connections of the pools that connect makes pass through it; may be nil
}

const shopTables = `CREATE TABLE accounts (key TEXT PRIMARY KEY, version INT NOT NULL);
	CREATE TABLE orders (id TEXT PRIMARY KEY, item TEXT NOT NULL); CREATE TABLE invoices (id TEXT PRIMARY KEY);`

// The tests of this list need a whole PostgreSQL, and use it in turn.
func TestPostgres(t *testing.T) {
	t.Parallel()
	db := emptyServer(t)
	for name, test := range map[string]func(*shop){
		"both or neither":        (*shop).requireBothOrNeither,
		"one journal for all":    (*shop).requireAllWaysShareAJournal,
		"another database":       (*shop).requireAnotherDatabaseIsRefused,
		"wrong calls":            (*shop).requireWrongCallsAreExplained,
		"round trips":            (*shop).requireSameRoundTrips,
		"pipe of pgx":            (*shop).requirePgxPipeHandlesOnce,
		"cut off":                (*shop).requireCutOffProcessFailsNoCall,
		"inbox, lost connection": (*shop).requirePipeOutlivesItsConnection,
		"inbox goes back":        (*shop).requirePipeHandlesLostRecordsAgain,
		"inbox, next Pipe":       (*shop).requireTheNextPipeHandlesLostRecordsAgain,
		"inbox, deleted records": (*shop).requirePipeGoesOnIfLostRecordsAreDeleted,
		"ent":                    (*shop).requireEntWritesInTheTransaction,
		"recipes":                (*shop).requireRecipesWork,
		"PgBouncer":              func(s *shop) { s.requireWaysShareAJournal(db.pgBouncer(s.t)) },
		"missing rights":         (*shop).requireOpenNamesTheMissingRights,
		"deferred wait":          (*shop).requireOnlyTheWaitingOrderWaits,
		"deferred full pool":     (*shop).requireAWaitingOrderOutlastsItsLease,
		"deferred error":         (*shop).requireDeferredErrorsAreThoseOfCommit,
		"deferred trigger":       (*shop).requireDeferredTriggersRunInCommit,
		"vanished writer":        (*shop).requireVanishedWriterBlocksNoRecord,
		"crash in a commit":      (*shop).requireNoFateAfterACrash,
	} {
		t.Run(name, func(t *testing.T) { test(newShop(t, db)) })
	}
}

// newShop gives a test empty tables in the server, and a cluster.
func newShop(t *testing.T, db *server, opts ...fakebroker.Option) *shop {
	s := &shop{t: t}
	s.connect(db.dsn())
	s.exec(emptyTables)
	s.k, s.cl = startCluster(t, append(opts, fakebroker.Topic("orders", 3), fakebroker.Topic("invoices", 1))...)
	return s
}

// The kinds of a shop are PostgreSQL through database/sql, the same through pgx, SQLite, and each MySQL that is installed.
var (
	allKinds      = append([]string{"sql", "pgx", "sqlite"}, mysqlKinds...)
	formerKinds   = allKinds[:3] // those of v0.7.0
	postgresKinds = allKinds[:2]
)

// running bounds the tests of together, which mostly wait.
var running = make(chan struct{}, 6)

// together runs subtests side by side. With t.Parallel, only as many would wait as there are cores.
func together(t *testing.T, tests map[string]func(*testing.T)) {
	var all sync.WaitGroup
	for name, test := range tests {
		all.Go(func() {
			running <- struct{}{}
			defer func() { <-running }()
			t.Run(name, test)
		})
	}
	all.Wait()
}

// inEach runs each test in a shop of each kind.
func inEach(t *testing.T, kinds []string, tests map[string]func(*shop), opts ...fakebroker.Option) {
	all := map[string]func(*testing.T){}
	for name, test := range tests {
		for _, kind := range kinds {
			all[name+"/"+kind] = func(t *testing.T) { test(shopOf(t, kind, opts...)) }
		}
	}
	together(t, all)
}

// shopOf returns a shop whose cluster creates no topic by itself.
func shopOf(t *testing.T, kind string, opts ...fakebroker.Option) *shop {
	s := &shop{t: t, isSQLite: kind == "sqlite", way: way{pgx: kind == "pgx"}}
	if slices.Contains(mysqlKinds, kind) {
		s.newMySQLDatabase(sharedMySQL(t, kind))
	} else {
		s.newDatabase()
		s.exec(dialectOf(kind).schema + shopTables)
	}
	s.k, s.cl = startCluster(t, append(slices.Clip(opts), fakebroker.Topic("orders", 3), fakebroker.Topic("invoices", 1), noNewTopics)...)
	return s
}

func (s *shop) newDatabase() {
	if s.isSQLite {
		s.dsn = filepath.Join(s.t.TempDir(), "shop.db")
		s.db = openSQLite(s.t, s.dsn)
		return
	}
	s.connect(newSchema(s.t))
}

func openSQLite(t *testing.T, file string) *sql.DB { return openDatabase(t, "sqlite", sqliteDSN(file)) }

func sqliteDSN(file string) string {
	return "file:" + file + "?_txlock=immediate" +
		"&_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)&_pragma=foreign_keys(1)&_pragma=synchronous(off)"
}

const emptyTables = `DROP SCHEMA public CASCADE; CREATE SCHEMA public;` + journal.PostgresSchema + shopTables

func (s *shop) connect(dsn string) {
	if s.mysql != nil {
		s.dsn, s.db = dsn, s.mysql.open(s.t, dsn, s.wrap)
		return
	}
	cfg, err := pgxpool.ParseConfig(dsn)
	require.NoError(s.t, err)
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
type way struct {
	pgx   bool
	given bool // the program begins the transaction
	added bool // it also commits it, and so does not wait for Kafka
}

var ways = []way{{}, {given: true}, {given: true, added: true},
	{pgx: true}, {pgx: true, given: true}, {pgx: true, given: true, added: true}}

// pools are the ways of Do.
var pools = map[string]way{"sql": {}, "pgx": {pgx: true}}

func (s *shop) tables(w way) journal.Database {
	switch {
	case s.isSQLite:
		return journal.SQLite(s.db)
	case s.mysql != nil:
		return journal.MySQL(s.db)
	case w.pgx:
		return pgxjournal.Postgres(s.pool)
	}
	return journal.Postgres(s.db)
}

func (s *shop) open(w way, opts ...journal.Option) *journal.Journal {
	return s.openAs("orders", w, opts...)
}

func (s *shop) openAs(name string, w way, opts ...journal.Option) *journal.Journal {
	j, err := journal.Open(s.t.Context(), s.cl, s.tables(w), name, opts...)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = abandon(j) })
	return j
}

var (
	shortLease   = journal.Lease(2 * time.Second)
	patientLease = journal.Lease(time.Minute) // so that a busy machine does not change the sender
)

// pause gives the lease to a process that sends nothing. Call it while no journal is open.
func (s *shop) pause() (resume func()) {
	s.exec(`DELETE FROM ottla_outbox_sender; INSERT INTO ottla_outbox_sender VALUES ('orders', 'idle', 1e14, false, '')`)
	return func() { s.exec(`DELETE FROM ottla_outbox_sender WHERE holder = 'idle'`) }
}

// backUp copies the rows of tables. restore puts them back in one transaction, which no process notices.
func (s *shop) backUp(tables ...string) (restore func()) {
	if s.mysql != nil {
		return s.backUpMySQL(tables)
	}
	var back string
	for _, table := range tables {
		s.exec(fmt.Sprintf(`CREATE TABLE old_%s AS SELECT * FROM %[1]s`, table))
		back += fmt.Sprintf(`DELETE FROM %s; INSERT INTO %[1]s SELECT * FROM old_%[1]s;`, table)
	}
	return func() {
		if s.isSQLite {
			s.exec(`BEGIN IMMEDIATE;` + back + `COMMIT`)
		} else {
			s.exec(`LOCK ` + strings.Join(tables, ", ") + ` IN EXCLUSIVE MODE;` + back)
		}
	}
}

// outboxTables are in the order in which the journal locks them.
var outboxTables = []string{"ottla_journal_name", "ottla_outbox_position", "ottla_outbox"}

const nextVersion = `INSERT INTO accounts (key, version) VALUES ($1, 1)
	ON CONFLICT (key) DO UPDATE SET version = accounts.version + 1 RETURNING version`

// raise is the statement nextVersion for any database, with a key of letters and digits.
func (s *shop) raise(key string) string {
	if s.mysql != nil {
		return fmt.Sprintf(mysqlRaise, key)
	}
	return strings.ReplaceAll(nextVersion, "$1", "'"+key+"'")
}

// nextVersion runs that statement with database/sql.
func (s *shop) nextVersion(ctx context.Context, tx *sql.Tx, key string) scanner {
	if s.mysql == nil {
		return tx.QueryRowContext(ctx, nextVersion, key)
	}
	if _, err := tx.ExecContext(ctx, s.raise(key)); err != nil {
		return failedRow{err}
	}
	return tx.QueryRowContext(ctx, mysqlVersion, key)
}

type (
	scanner   interface{ Scan(...any) error }
	failedRow struct{ err error }
)

func (r failedRow) Scan(...any) error { return r.err }

// order raises the version of an account, and sends it to a topic.
func (s *shop) order(j *journal.Journal, w way, topic, key string, opts ...journal.DoOption) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	r := producer.Record{Topic: topic, Key: []byte(key)}
	read := func(row scanner) error {
		var version int
		err := row.Scan(&version)
		r.Value = fmt.Append(nil, version)
		return err
	}

	switch w {
	case way{}:
		return j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
			if err := read(s.nextVersion(ctx, tx.Tx, key)); err != nil {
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
	case way{given: true}, way{given: true, added: true}:
		tx, err := s.db.BeginTx(context.Background(), nil) // so that only Commit can end it
		require.NoError(s.t, err)
		if err := read(s.nextVersion(ctx, tx, key)); err != nil {
			return errors.Join(err, tx.Rollback())
		}
		if w.added {
			defer tx.Rollback()
			if err := j.Add(ctx, tx, r); err != nil {
				return err
			}
			return tx.Commit()
		}
		return j.Commit(ctx, tx, []producer.Record{r}, opts...)
	}
	tx, err := s.pool.Begin(ctx)
	require.NoError(s.t, err)
	if err := read(tx.QueryRow(ctx, nextVersion, key)); err != nil {
		return errors.Join(err, tx.Rollback(ctx))
	}
	if w.added {
		defer tx.Rollback(ctx)
		if err := pgxjournal.Add(ctx, j, tx, r); err != nil {
			return err
		}
		return tx.Commit(ctx)
	}
	return pgxjournal.Commit(ctx, j, tx, []producer.Record{r}, opts...)
}

// orders commits n changes of the account a, and does not wait for Kafka.
func (s *shop) orders(j *journal.Journal, n int) {
	for range n {
		require.NoError(s.t, s.order(j, s.way, "orders", "a", journal.NoWait()))
	}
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

func (s *shop) await(query string, want int) {
	s.t.Helper()
	require.EventuallyWithT(s.t, func(c *assert.CollectT) {
		var got int
		require.NoError(c, s.db.QueryRow(query).Scan(&got))
		require.Equal(c, want, got)
	}, time.Minute, 10*time.Millisecond, query)
}

const (
	allRows  = `SELECT count(*) FROM ottla_outbox`
	heldRows = allRows + ` WHERE held IS NOT NULL`
)

// read waits until the journal is empty, and returns the committed records of a topic, which must be n.
func (s *shop) read(topic string, n int) (records []consumer.Record) {
	s.t.Helper()
	s.await(allRows, 0)
	return s.committed(topic, n)
}

// committed is read while rows are left.
func (s *shop) committed(topic string, n int) (records []consumer.Record) {
	s.t.Helper()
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

func valuesOf(records []consumer.Record) (values []string) {
	for _, r := range records {
		values = append(values, string(r.Value))
	}
	return values
}
