//go:build unix

package journals

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	entdialect "entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"
	"github.com/XSAM/otelsql"
	"github.com/go-sql-driver/mysql"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// These tests are about the pools, libraries and settings that programs bring to MySQL.
func TestMySQLPools(t *testing.T) {
	needsMySQL(t)
	t.Parallel()
	inEach(t, mysqlKinds, map[string]func(*shop){
		"libraries":        (*shop).requireLibrariesAreJoined,
		"settings":         (*shop).requireSettingsShareAJournal,
		"unwrapped":        (*shop).requireUnsealedTransactionsAreRefused,
		"refused settings": (*shop).requireOpenRefusesSettings,
		"changed tables":   (*shop).requireOpenRefusesChangedTables,
		"missing rights":   (*shop).requireOpenNamesTheGrants,
		"tenants":          (*shop).requireUSEChangesNothing,
		"other pool":       (*shop).requireAnotherPoolNeedsTheName,
		"bytes":            (*shop).requireNamesCompareAsBytes,
		"replicas":         (*shop).requireAllReadsAreInTransactions,
		"round trips":      (*shop).requireOneMoreRoundTrip,
		"recipe":           (*shop).requireMySQLRecipeWorks,
	})
}

// plainConnector returns the driver's own for the shop's database.
func (s *shop) plainConnector() driver.Connector {
	connector, err := mysqlConnector(s.mysql.dsn(s.dsn), nil)
	require.NoError(s.t, err)
	return connector
}

func (s *shop) requireLibrariesAreJoined() {
	traced := *s
	traced.db = otelsql.OpenDB(journal.MySQLConnector(s.plainConnector()))
	defer traced.db.Close()
	ctx, soldOut := s.t.Context(), errors.New("sold out")
	for _, s := range []*shop{s, &traced} {
		j := s.open(way{})
		for _, prepare := range []bool{false, true} {
			orm, err := gormOnMySQL(s.db, prepare)
			require.NoError(s.t, err)
			s.exec(`DELETE FROM orders`)
			s.requireGORMNests(j, orm)
			require.NoError(s.t, orm.Transaction(func(tx *gorm.DB) error {
				rows, err := tx.Raw(twoRows).Rows()
				require.NoError(s.t, err)
				defer rows.Close()
				work{t: s.t, put: func(r ...producer.Record) error { return j.Add(ctx, tx.Statement.ConnPool, r...) }}.overRows("", rows)
				return nil
			}))
		}

		tx := sqlx.NewDb(s.db, "mysql").MustBegin()
		require.NoError(s.t, errors.Join(j.Add(ctx, tx, update("a", "sqlx")), tx.Commit()))
		begun, err := entsql.OpenDB(entdialect.MySQL, s.db).Tx(ctx)
		require.NoError(s.t, err)
		require.NoError(s.t, errors.Join(j.Add(ctx, begun.(*entsql.Tx), update("a", "ent")), begun.Commit()))
		require.Equal(s.t, soldOut, j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
			require.NoError(s.t, tx.Submit(update("a", "lost")))
			return soldOut
		}))
		require.NoError(s.t, j.Do(ctx, submit(update("a", "Do"))))
		require.NoError(s.t, j.Close())
	}
	s.requireOrders(strings.Repeat("1 2 x y 1 2 x y sqlx ent Do ", 2))
}

// Each setting gets a turn as the sender, and as the inbox.
func (s *shop) requireSettingsShareAJournal() {
	level := "transaction_isolation"
	settings := []string{"interpolateParams=true", "clientFoundRows=true", "multiStatements=false parseTime=true", "charset=latin1",
		"auto_increment_increment=7", "sql_mode='ANSI,NO_BACKSLASH_ESCAPES' interpolateParams=true", "sql_mode='' time_zone='-07:00'"}
	if s.mysql.isMariaDB() {
		level, settings = "tx_isolation", append(settings, "innodb_snapshot_isolation=ON")
	}
	settings = append(settings, level+"='SERIALIZABLE'", level+"='READ-COMMITTED'")
	s.orders(s.cutOff().open(way{}), 1)
	orders := 1
	for _, setting := range settings {
		pod := s.with(setting)
		j := pod.open(way{})
		var calls sync.WaitGroup
		for _, w := range ways[:3] {
			calls.Go(func() {
				for range 5 {
					assert.NoError(s.t, pod.order(j, w, "orders", "a"), "%+v %s", w, setting)
				}
			})
		}
		calls.Wait()
		orders += 15
		s.requireAccounts(orders)
		require.NoError(s.t, s.inboxOfMySQL(j, nil), setting)
		require.Equal(s.t, orders, s.count(`SELECT count(*) FROM invoices`), setting)

		require.NoError(s.t, pod.order(j, way{}, heldTopic, "b", journal.NoWait()))
		s.await(heldRows, 1)
		require.Contains(s.t, s.health(j).Held[0].Reason, `"refunds": UNKNOWN_TOPIC_OR_PARTITION`, setting)
		s.exec("DELETE FROM ottla_outbox; DELETE FROM accounts WHERE `key` = 'b'")
		require.NoError(s.t, j.Close())
	}
}

func (s *shop) requireUnsealedTransactionsAreRefused() {
	const remedy = "sql.OpenDB(journal.MySQLConnector(connector))"
	ctx, plain := s.t.Context(), sql.OpenDB(s.plainConnector())
	defer plain.Close()
	_, err := journal.Open(ctx, s.cl, journal.MySQL(plain), "orders")
	require.ErrorContains(s.t, err, remedy)

	j := s.open(way{})
	tx, err := plain.Begin()
	require.NoError(s.t, err)
	require.ErrorContains(s.t, j.Add(ctx, tx, oneRecord...), remedy)
	require.ErrorContains(s.t, j.Commit(ctx, tx, oneRecord), remedy)

	conn, err := s.db.Conn(ctx)
	require.NoError(s.t, err)
	defer conn.Close()
	for _, statement := range []string{`DO 1`, `BEGIN`, `COMMIT`} {
		_, err = conn.ExecContext(ctx, statement)
		require.NoError(s.t, err)
		require.ErrorContains(s.t, j.Add(ctx, conn, oneRecord...), "call BeginTx")
	}
	s.orders(j, 1)
	s.requireAccounts(1)
}

func (s *shop) openError() error {
	_, err := journal.Open(s.t.Context(), s.cl, journal.MySQL(s.db), "orders")
	require.Error(s.t, err)
	return err
}

func (s *shop) requireOpenRefusesSettings() {
	level := map[bool]string{false: "transaction_isolation", true: "tx_isolation"}[s.mysql.isMariaDB()]
	for setting, want := range map[string]string{
		"autocommit=0": "autocommit = OFF", "completion_type='CHAIN'": "completion_type = CHAIN",
		level + "='READ-UNCOMMITTED'": "isolation = READ-UNCOMMITTED", "binlog_format='STATEMENT'": "binlog_format = STATEMENT",
		"collation_connection='utf8_unicode_ci'": "character_set_connection = utf8", "charset=binary": "character_set_client = binary",
	} {
		pod := s.with(setting)
		require.ErrorContains(s.t, pod.openError(), want)
		require.NoError(s.t, pod.db.Close())
	}
	s.connect("")
	require.ErrorContains(s.t, s.openError(), "no default database")
}

func (s *shop) requireOpenRefusesChangedTables() {
	s.exec(`ALTER TABLE ottla_outbox_seal ENGINE = MyISAM`)
	_, advice, _ := strings.Cut(s.openError().Error(), "run: ")
	s.exec(advice)
	s.exec(`ALTER TABLE ottla_outbox RENAME INDEX by_unit TO idx_1`)
	require.ErrorContains(s.t, s.openError(), "by_unit")
	s.exec(`ALTER TABLE ottla_outbox COMMENT = 'ottla journal tables, version 2'`)
	require.ErrorContains(s.t, s.openError(), "have version 2, and this release knows version 1")
	s.exec(`DROP TABLE ottla_outbox`)
	require.ErrorContains(s.t, s.openError(), "run db.Exec(journal.MySQLSchema) once")

	s.with("multiStatements=false").exec(journal.MySQLSchema)
	s.exec(`ALTER TABLE ottla_outbox COMMENT = ''`)
	s.orders(s.open(way{}), 1)
	s.requireAccounts(1)
}

// The first process starts while Kafka is down, so a later one has to register the cluster.
func (s *shop) requireOpenNamesTheGrants() {
	s.exec(fmt.Sprintf(`CREATE USER %s@localhost; GRANT ALL ON accounts TO %[1]s@localhost; GRANT ALL ON invoices TO %[1]s@localhost`, s.dsn))
	app := s.with("user=" + s.dsn)
	_, grants, _ := strings.Cut(app.openError().Error(), "run: ")
	s.exec(grants)
	s.exec(fmt.Sprintf(`REVOKE DELETE ON ottla_outbox_seal FROM %s@localhost`, s.dsn))
	_, grants, _ = strings.Cut(app.openError().Error(), "run: ")
	require.Equal(s.t, 1, strings.Count(grants, "GRANT "), grants)
	s.exec(grants)

	app.orders(app.cutOff().open(way{}), 1)
	j := app.open(way{})
	for _, w := range ways[:3] {
		require.NoError(s.t, app.order(j, w, "orders", "a"))
	}
	s.requireAccounts(4)
	require.NoError(s.t, s.inboxOfMySQL(j, nil))
	require.Equal(s.t, 4, s.count(`SELECT count(*) FROM invoices`))
}

// A tool has run all migrations in the tenant's database. The pool's only connection stays there.
func (s *shop) requireUSEChangesNothing() {
	tenant := *s
	tenant.newMySQLDatabase(s.mysql)
	pod := s.withOneConnection()
	j := pod.open(way{})
	for _, how := range s.doAndAdd() {
		require.NoError(s.t, pod.transact(j, how, func(w work) {
			w.exec(`USE ` + tenant.dsn)
			w.submit("tenant")
		}))
	}
	s.requireOrders("tenant tenant")
	require.NoError(s.t, s.inboxOfMySQL(j, nil))
	require.Equal(s.t, 2, tenant.count(`SELECT count(*) FROM invoices`))
	require.Zero(s.t, tenant.count(`SELECT (SELECT count(*) FROM ottla_journal_position) + (SELECT count(*) FROM ottla_outbox_seal)`))
}

func (s *shop) requireAnotherPoolNeedsTheName() {
	s.pause()
	j, other := s.open(way{}), s.with("")
	require.NoError(s.t, other.order(j, ways[2], "orders", "a"))
	require.Equal(s.t, 1, s.count(allRows))
	for _, change := range []string{`DELETE FROM ottla_journal_name`, `DROP TABLE ottla_outbox`} { // as in another server
		s.exec(change)
		for _, w := range ways[1:3] {
			require.ErrorContains(s.t, other.order(j, w, "orders", "a"), "belongs to another database")
		}
	}
	require.Equal(s.t, 1, s.count(`SELECT version FROM accounts`))
}

// The database's collation ignores case, accents and trailing spaces.
func (s *shop) requireNamesCompareAsBytes() {
	names := []string{"läden", "Läden", "laden", "laden "}
	s.createTopic("input", nil)
	s.createTopic("INPUT", nil)
	sendInput(s.t, s.cl, 0, "lower")
	for _, name := range names {
		j := s.openAs(name, way{})
		require.NoError(s.t, j.Do(s.t.Context(), submit(producer.Record{Topic: "INPUT", Value: []byte("upper")})))
		require.EqualValues(s.t, 1, s.health(j).Sent)
		for _, group := range []string{"billing", "Billing", "BILLING"} {
			require.Equal(s.t, []string{"lower"}, pipeInput(s.t.Context(), s.t, s.cl, j, group), "%q %q", name, group)
		}
		c, err := consumer.New(s.cl, consumer.Group("to "+name), consumer.Assign("INPUT", 0), consumer.From(consumer.Earliest), consumer.UntilEnd())
		require.NoError(s.t, err)
		require.NoError(s.t, errors.Join(j.Pipe(s.t.Context(), c, func(context.Context, *journal.Tx, consumer.Record) error { return nil }), c.Close()))
	}
	require.Equal(s.t, len(names), s.count(`SELECT count(*) FROM ottla_journal_name`))
	require.Equal(s.t, 2*len(names), s.count(`SELECT count(*) FROM ottla_journal_position WHERE part = -1`), "each topic has its own owner")
}

// splitter counts the queries that a proxy would send to a replica.
type splitter struct {
	net.Conn
	inTx            bool
	inside, outside *atomic.Int64
}

func (c *splitter) Write(b []byte) (int, error) {
	const header = 5 // of a packet with a statement
	switch statement := string(b[min(header, len(b)):]); {
	case statement == "START TRANSACTION":
		c.inTx = true
	case statement == "COMMIT", statement == "ROLLBACK":
		c.inTx = false
	case !strings.HasPrefix(statement, "SELECT") && !strings.HasPrefix(statement, "SHOW"):
	case c.inTx:
		c.inside.Add(1)
	default:
		c.outside.Add(1)
	}
	return c.Conn.Write(b)
}

func (s *shop) requireAllReadsAreInTransactions() {
	var inside, outside atomic.Int64
	pod := s.through(func(c net.Conn) net.Conn { return &splitter{Conn: c, inside: &inside, outside: &outside} })
	sender, other := pod.open(way{}), pod.open(way{})
	require.NoError(s.t, pod.order(other, way{}, "orders", "a"))
	s.requireAccounts(1)
	require.NoError(s.t, s.inboxOfMySQL(other, nil))
	s.health(other)
	require.NoError(s.t, errors.Join(other.Close(), sender.Close()))
	require.NotZero(s.t, inside.Load())
	require.Zero(s.t, outside.Load())
}

// A process that does not send runs at most one transaction a second in the background.
func (s *shop) requireOneMoreRoundTrip() {
	s.pause()
	for _, setting := range []string{"", "interpolateParams=true"} {
		var writes atomic.Int64
		pod := s.through(func(c net.Conn) net.Conn { return countingConn{c, &writes} }).with(setting)
		j := pod.open(way{}, patientLease)
		for _, how := range s.doAndAdd() {
			least := int64(100) // a new connection also prepares the statements
			for range 10 {
				before := writes.Load()
				require.NoError(s.t, pod.transact(j, how, func(w work) { w.submit("1") }))
				least = min(least, writes.Load()-before)
			}
			require.EqualValues(s.t, 4, least, "BEGIN, the row, the seal and COMMIT: %+v %s", how, setting)
		}
	}
}

func (s *shop) requireMySQLRecipeWorks() {
	cfg, err := mysql.ParseDSN(s.mysql.dsn(s.dsn))
	require.NoError(s.t, err)
	require.NoError(s.t, mysqlRecipe(s.t.Context(), s.cl, cfg, func(j *journal.Journal) error {
		s.orders(j, 1)
		return nil
	}))
	s.requireAccounts(1)
}
