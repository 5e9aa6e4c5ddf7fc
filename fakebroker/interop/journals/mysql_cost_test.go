//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// costs is a server that syncs each commit, as it does by default.
type costs struct {
	b      *testing.B
	server *mysqlServer
	cl     *client.Client
	topic  string // also the journal's name
	orders atomic.Int64
}

// BenchmarkMySQL has its own sizes, so run it with -benchtime 1x. OTTLA_EFFORT=full takes nine rounds of 5 s, and a backlog of a
// million rows.
func BenchmarkMySQL(b *testing.B) {
	needsMySQL(b)
	for _, kind := range mysqlKinds {
		b.Run(kind, func(b *testing.B) {
			server := emptyMySQL(b, kind)
			server.exec(b, `SET GLOBAL sync_binlog = 1, GLOBAL innodb_flush_log_at_trx_commit = 1`)
			for name, measure := range map[string]func(*costs){
				"sql": func(c *costs) { c.compareRates(c.withSQL) }, "GORM": func(c *costs) { c.compareRates(c.withGORM) },
				"backlog": (*costs).compareInserts,
			} {
				b.Run(name, func(b *testing.B) {
					c := &costs{b: b, server: server}
					c.cl, _, c.topic = ownTopic(b)
					measure(c)
					b.ReportMetric(0, "ns/op")
				})
			}
		})
	}
}

const writers = 16

func (c *costs) newDatabase() (db *sql.DB, name string) {
	name = c.server.newDatabase(c.b)
	db = c.server.open(c.b, name, nil)
	db.SetMaxIdleConns(2 * writers)
	_, err := db.Exec(journal.MySQLSchema + `CREATE TABLE orders (id VARCHAR(20) PRIMARY KEY, item TEXT NOT NULL);
		CREATE TABLE plain_outbox (n BIGINT AUTO_INCREMENT PRIMARY KEY, topic TEXT, record_key BLOB, value BLOB)`)
	require.NoError(c.b, err)
	return db, name
}

func (c *costs) open(db *sql.DB) *journal.Journal {
	j, err := journal.Open(c.b.Context(), c.cl, journal.MySQL(db), c.topic)
	require.NoError(c.b, err)
	return j
}

type (
	adder func(context.Context, journal.Execer, ...producer.Record) error
	// library returns a call that commits one order.
	library func(*sql.DB, adder) func()
)

func (c *costs) next() (Order, producer.Record) {
	id := fmt.Sprintf("%012d", c.orders.Add(1))
	return Order{ID: id, Item: "book"}, producer.Record{Topic: c.topic, Key: []byte(id), Value: make([]byte, 100)}
}

// order returns the time from the start of add to the end of the commit.
func (c *costs) order(db *sql.DB, add adder) time.Duration {
	ctx := c.b.Context()
	tx, err := db.BeginTx(ctx, nil)
	if !assert.NoError(c.b, err) {
		return 0
	}
	o, r := c.next()
	_, err = tx.ExecContext(ctx, `INSERT INTO orders VALUES (?, ?)`, o.ID, o.Item)
	began := time.Now()
	assert.NoError(c.b, errors.Join(err, add(ctx, tx, r), tx.Commit()))
	return time.Since(began)
}

func (c *costs) withSQL(db *sql.DB, add adder) func() { return func() { c.order(db, add) } }

func (c *costs) withGORM(db *sql.DB, add adder) func() {
	orm, err := gormOnMySQL(db, false)
	require.NoError(c.b, err)
	return func() {
		o, r := c.next()
		assert.NoError(c.b, orm.WithContext(c.b.Context()).Transaction(func(tx *gorm.DB) error {
			return errors.Join(tx.Create(&o).Error, add(c.b.Context(), tx.Statement.ConnPool, r))
		}))
	}
}

// rate includes the time of finish.
func (c *costs) rate(order func(), finish func() error) float64 {
	began, first, round := time.Now(), c.orders.Load(), wiretest.Effort(c.b, time.Second, 5*time.Second)
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for time.Since(began) < round {
				order()
			}
		})
	}
	all.Wait()
	require.NoError(c.b, finish())
	return float64(c.orders.Load()-first) / time.Since(began).Seconds()
}

// The plain outbox has no relay and no wrapper. An order of the journal counts when Kafka has it.
func (c *costs) compareRates(with library) {
	db, name := c.newDatabase()
	connector, err := mysqlConnector(c.server.dsn(name), nil)
	require.NoError(c.b, err)
	unwrapped := sql.OpenDB(connector)
	defer unwrapped.Close()
	unwrapped.SetMaxIdleConns(writers)

	var plain, ours, ratios []float64
	for i := range wiretest.Effort(c.b, 5, 9) {
		plain = append(plain, c.rate(with(unwrapped, func(ctx context.Context, tx journal.Execer, r ...producer.Record) error {
			_, err := tx.ExecContext(ctx, `INSERT INTO plain_outbox (topic, record_key, value) VALUES (?, ?, ?)`, r[0].Topic, r[0].Key, r[0].Value)
			return err
		}), func() error { return nil }))
		j := c.open(db)
		ours = append(ours, c.rate(with(db, j.Add), j.Close))
		ratios = append(ratios, ours[i]/plain[i])
	}
	c.b.ReportMetric(median(plain), "plain/s")
	c.b.ReportMetric(median(ours), "journal/s")
	c.b.ReportMetric(median(ratios), "ratio")
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// fill copies a real row, with other ids.
func (c *costs) fill(db *sql.DB, rows int) {
	const part = 1000
	_, err := db.Exec(`CREATE TABLE model AS SELECT * FROM ottla_outbox LIMIT 1; CREATE TABLE numbers AS
		WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 1000) SELECT i FROM s`)
	require.NoError(c.b, err)
	for from := 0; from < rows; from += part {
		id := fmt.Sprintf(`UNHEX(CONCAT('80', LPAD(HEX(%d + i), 30, '0')))`, from)
		_, err := db.Exec(`INSERT INTO ottla_outbox SELECT ` + id + `, name, ` + id + `, NULL, created, key_hashes, records FROM model, numbers;
			INSERT INTO ottla_outbox_seal (unit, name, byte_total) SELECT ` + id + `, name, LENGTH(records) FROM model, numbers`)
		require.NoError(c.b, err)
	}
}

// The sender drains the backlog under an old snapshot, so InnoDB keeps all that it deletes.
func (c *costs) compareInserts() {
	b, rows := c.b, wiretest.Effort(c.b, 50_000, 1_000_000)
	fresh, _ := c.newDatabase()
	used, _ := c.newDatabase()
	run := func(db *sql.DB, statement string) {
		_, err := db.Exec(statement)
		require.NoError(b, err)
	}
	pause := fmt.Sprintf(`REPLACE INTO ottla_outbox_sender VALUES ('%s', 'idle', 1e14, false, '')`, c.topic)
	compare := func(unit string) {
		var journals []*journal.Journal
		for _, db := range []*sql.DB{fresh, used} {
			run(db, pause)
			journals = append(journals, c.open(db))
		}
		var ratios []float64
		for range 300 {
			ratios = append(ratios, float64(c.order(used, journals[1].Add))/float64(c.order(fresh, journals[0].Add)))
		}
		b.ReportMetric(median(ratios), unit)
		for _, j := range journals {
			_ = abandon(j)
		}
	}
	compare("empty/new")
	c.fill(used, rows)
	compare("full/new")

	report, err := used.Begin()
	require.NoError(b, err)
	defer report.Rollback()
	require.NoError(b, report.QueryRow(`SELECT count(*) FROM orders`).Scan(new(int)))
	run(used, `DELETE FROM ottla_outbox_sender`)
	j, began := c.open(used), time.Now()
	await := func(query string) {
		isTrue := func() (ok bool) { return used.QueryRow(query).Scan(&ok) == nil && ok }
		require.Eventually(b, isTrue, time.Hour, 250*time.Millisecond)
	}
	await(`SELECT state = 'sent' FROM ottla_outbox_seal WHERE state IN ('waiting', 'sent') ORDER BY n DESC LIMIT 1`)
	b.ReportMetric(float64(rows)/time.Since(began).Seconds(), "drained/s")

	await(fmt.Sprint(`SELECT max(n) > `, rows, ` FROM ottla_outbox_seal WHERE state = 'floor' AND name = '`, c.topic, `'`))
	var waits []float64
	for range 51 {
		began := time.Now()
		require.NoError(b, j.Do(b.Context(), submit(producer.Record{Topic: c.topic})))
		waits = append(waits, time.Since(began).Seconds()*1000)
	}
	b.ReportMetric(median(waits), "ms/Do")
	require.NoError(b, j.Close())
	compare("drained/new")
}
