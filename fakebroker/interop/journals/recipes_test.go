//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"math"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	entdialect "entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"
	"entgo.io/ent/dialect/sql/sqlgraph"
	"entgo.io/ent/schema/field"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/interop/journals/internal/shopdb"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestRecipesAreThoseOfTheManual(t *testing.T) {
	code := strings.Join(strings.Fields(readFile(t, "recipes_test.go")), " ")
	page := readFile(t, "../../../client/docs/outbox.md")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)
	require.NotEmpty(t, blocks)
	blocks = append(blocks, regexp.MustCompile("(?s)```go\n(.*?)```").FindStringSubmatch(readFile(t, "../../../client/docs/sinks.md")))
	for _, b := range blocks {
		withoutImports := regexp.MustCompile(`(?s)^import \(.*?\)`).ReplaceAllString(b[1], "")
		found := strings.Contains(code, strings.Join(strings.Fields(withoutImports), " "))
		require.True(t, found, "copy this block of the manual to recipes_test.go:\n%s", b[1])
	}
	require.Contains(t, page, rights)
	require.Contains(t, page, mysqlRights)
}

func (s *shop) requireRecipesWork() {
	ctx := s.t.Context()
	require.NoError(s.t, openRecipe(ctx, s.cutOff().cl, s.db, func(j *journal.Journal) error {
		require.NoError(s.t, doRecipe(ctx, j))
		s.exec(`UPDATE ottla_outbox SET created = created - 90000`)

		registry := prometheus.NewRegistry()
		prometheus.DefaultRegisterer = registry
		gaugeRecipe(j)
		metrics, err := registry.Gather()
		require.InDelta(s.t, 120, metrics[0].Metric[0].GetGauge().GetValue(), 30)
		return err
	}))

	j := s.open(way{}, journal.Lease(3*time.Second))
	require.NoError(s.t, sqlcRecipe(ctx, j, s.pool, shopdb.New(s.pool)))
	begun, err := entsql.OpenDB(entdialect.Postgres, s.db).Tx(ctx)
	require.NoError(s.t, err)
	require.NoError(s.t, entRecipe(ctx, j, begun.(*entsql.Tx))) // ent's generated Tx passes both calls on to that
	for _, prepare := range []bool{false, true} {
		s.exec(`DELETE FROM orders WHERE id = '44'`)
		require.NoError(s.t, gormRecipe(ctx, j, s.gorm(prepare)))
	}
	require.Equal(s.t, 3, s.count(`SELECT count(*) FROM orders`))
	s.read("orders", 5)

	s.exec(`ALTER TABLE invoices DROP CONSTRAINT invoices_pkey`) // order 44 came twice
	c := s.consumer()
	defer c.Close()
	require.NoError(s.t, inboxRecipe(ctx, j, c))
	require.Equal(s.t, 5, s.count(`SELECT count(*) FROM invoices`))
	s.read("invoices", 5)

	s.requireLoaderPassesABadRecord(c)
}

// The bad record gets its ten attempts, which take half a minute.
func (s *shop) requireLoaderPassesABadRecord(c *consumer.Consumer) {
	ctx, want := s.t.Context(), []string{"2", "3"}
	s.exec(`CREATE TABLE events (key bytea, value bytea CHECK (value <> 'bad'))`)
	p, err := producer.New(s.cl)
	require.NoError(s.t, err)
	defer p.Close()
	require.NoError(s.t, p.Warm(ctx, "orders-dead"))
	for _, value := range wiretest.Effort(s.t, want, []string{"2", "bad", "3"}) {
		_, err := p.Send(ctx, producer.Record{Topic: "orders", Key: []byte("45"), Value: []byte(value)})
		require.NoError(s.t, err)
	}

	require.NoError(s.t, loaderRecipe(ctx, s.cl, s.pool, c))
	require.Equal(s.t, len(want), s.count(`SELECT count(*) FROM events`))
	if wiretest.Effort(s.t, false, true) {
		require.Equal(s.t, []string{"bad"}, valuesOf(s.read("orders-dead", 1)))
	}
}

func TestTheManualsTestOfAnOutboxPassesTwice(t *testing.T) {
	t.Parallel()
	var dsn string
	openPool := func(t *testing.T) *sql.DB { return openDatabase(t, "pgx", dsn) }
	reset := func(t *testing.T) {
		dsn = newSchema(t)
		_, err := openPool(t).ExecContext(t.Context(), journal.PostgresSchema+shopTables)
		require.NoError(t, err)
	}
	for range 2 {
		testRecipe(t, reset, openPool, doRecipe)
	}
}

func testRecipe(t *testing.T, resetDatabase func(*testing.T), openPool func(*testing.T) *sql.DB,
	placeOrder func(context.Context, *journal.Journal) error,
) {
	resetDatabase(t) // creates an empty test database with the journal's tables
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		db := openPool(t)
		defer db.Close()
		j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders")
		require.NoError(t, err)
		defer j.Close()

		require.NoError(t, k.Stop(ctx, 1))
		require.NoError(t, placeOrder(ctx, j)) // it must use NoWait or Add, or it waits for the stopped broker
		time.Sleep(2 * time.Minute)
		require.NoError(t, k.Restart(ctx, 1))

		records, err := k.TopicRecords(ctx, "orders", 1) // waits for a committed record
		require.NoError(t, err)
		require.Len(t, records, 1)
		require.Equal(t, "42", string(records[0].Key))
	})
}

func openRecipe(ctx context.Context, cl *client.Client, db *sql.DB, serve func(*journal.Journal) error) error {
	j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders") // one name for all pods
	if err != nil {
		return err
	}
	defer j.Close()
	return serve(j)
}

func mysqlRecipe(ctx context.Context, cl *client.Client, cfg *mysql.Config, serve func(*journal.Journal) error) error {
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return err
	}
	db := sql.OpenDB(journal.MySQLConnector(connector)) // give db to GORM, sqlx or ent too
	defer db.Close()
	j, err := journal.Open(ctx, cl, journal.MySQL(db), "orders")
	if err != nil {
		return err
	}
	defer j.Close()
	return serve(j)
}

func doRecipe(ctx context.Context, j *journal.Journal) (err error) {
	err = j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id, item) VALUES ($1, $2)`, "42", "book"); err != nil {
			return err
		}
		return tx.Submit(producer.Record{Topic: "orders", Key: []byte("42"), Value: []byte("book")})
	}, journal.NoWait())
	return err
}

type CreateOrderParams = shopdb.CreateOrderParams

func sqlcRecipe(ctx context.Context, j *journal.Journal, pool *pgxpool.Pool, queries *shopdb.Queries) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if err := queries.WithTx(tx).CreateOrder(ctx, CreateOrderParams{ID: "43", Item: "pen"}); err != nil {
			return err
		}
		return pgxjournal.Add(ctx, j, tx, producer.Record{Topic: "orders", Key: []byte("43"), Value: []byte("pen")})
	})
}

type Order struct{ ID, Item string }

func gormRecipe(ctx context.Context, j *journal.Journal, orm *gorm.DB) error {
	return orm.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
		if err := tx.Create(&Order{ID: "44", Item: "ink"}).Error; err != nil {
			return err
		}
		return j.Add(ctx, tx.Statement.ConnPool, producer.Record{Topic: "orders", Key: []byte("44"), Value: []byte("ink")})
	})
}

func entRecipe(ctx context.Context, j *journal.Journal, tx *entsql.Tx) error {
	if err := j.Add(ctx, tx, producer.Record{Topic: "orders", Key: []byte("45"), Value: []byte("cap")}); err != nil {
		return err
	}
	return tx.Commit()
}

type entDriver struct{ *entsql.Driver }

func (d entDriver) Tx(context.Context) (entdialect.Tx, error) { return entdialect.NopTx(d), nil }

func entIn(tx *journal.Tx) entDriver {
	return entDriver{entsql.NewDriver(entdialect.Postgres, entsql.Conn{ExecQuerier: tx.Tx})}
}

// ent's generated code calls UpdateNode for UpdateOne, which begins and commits a transaction of the driver.
func (s *shop) requireEntWritesInTheTransaction() {
	s.exec(`INSERT INTO orders VALUES ('46', 'book')`)
	j := s.open(way{})
	for item, result := range map[string]error{"pen": nil, "ink": errors.New("sold out")} {
		err := j.Do(s.t.Context(), func(ctx context.Context, tx *journal.Tx) error {
			update := sqlgraph.NewUpdateSpec("orders", nil, &sqlgraph.FieldSpec{Column: "id", Type: field.TypeString, Value: "46"})
			update.SetField("item", field.TypeString, item)
			require.NoError(s.t, sqlgraph.UpdateNode(ctx, entIn(tx), update))
			require.NoError(s.t, tx.Submit(producer.Record{Topic: "orders", Value: []byte(item)}))
			return result
		})
		require.Equal(s.t, result, err)
	}
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM orders WHERE item = 'pen'`))
	require.Equal(s.t, "pen", string(s.read("orders", 1)[0].Value))
}

func inboxRecipe(ctx context.Context, j *journal.Journal, c *consumer.Consumer) error {
	return j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO invoices (id) VALUES ($1)`, string(r.Key)); err != nil {
			return err
		}
		return tx.Submit(producer.Record{Topic: "invoices", Key: r.Key, Value: r.Value})
	}, consumer.DeadLetter("orders-dead"))
}

func loaderRecipe(ctx context.Context, cl *client.Client, pool *pgxpool.Pool, c *consumer.Consumer) error {
	j, err := journal.Open(ctx, cl, pgxjournal.Postgres(pool), "loader")
	if err != nil {
		return err
	}
	defer j.Close()
	return pgxjournal.PipeBatches(ctx, j, c, func(ctx context.Context, tx pgxjournal.Tx, batch []consumer.Record) error {
		rows := pgx.CopyFromSlice(len(batch), func(i int) ([]any, error) { return []any{batch[i].Key, batch[i].Value}, nil })
		_, err := tx.CopyFrom(ctx, pgx.Identifier{"events"}, []string{"key", "value"}, rows)
		return err
	}, consumer.BatchRecords(10_000), consumer.DeadLetter("orders-dead"))
}

func gaugeRecipe(j *journal.Journal) {
	oldest := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "outbox_oldest_seconds"}, func() float64 {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		h, err := j.Health(ctx) // counts all waiting rows, which can be too slow for a probe
		if err != nil {
			return math.Inf(1)
		}
		return h.Oldest.Seconds()
	})
	prometheus.MustRegister(oldest)
}
