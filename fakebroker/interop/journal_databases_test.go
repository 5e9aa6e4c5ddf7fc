package interop

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// dialects are the databases that a journal can use: how to open an empty one, and what makes the tables.
var dialects = map[string]struct {
	open   func(t *testing.T) *sql.DB
	with   func(*sql.DB) journal.Database
	schema string
}{
	"PostgreSQL": {func(t *testing.T) *sql.DB { return openDatabase(t, "pgx", startPostgres(t)) }, journal.Postgres, journal.PostgresSchema},
	"SQLite": {func(t *testing.T) *sql.DB {
		return openDatabase(t, "sqlite", sqliteDSN(filepath.Join(t.TempDir(), "orders.db")))
	}, journal.SQLite, journal.SQLiteSchema},
}

func sqliteDSN(file string) string {
	return "file:" + file + "?_txlock=immediate&_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)"
}

func openDatabase(t *testing.T, driver, dsn string) *sql.DB {
	db, err := sql.Open(driver, dsn)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	return db
}

func TestJournalDatabases(t *testing.T) {
	for name, d := range dialects {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := d.open(t)
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("copies", 1))
			cl, err := client.New(client.Cluster(k))
			require.NoError(t, err)
			defer cl.Close()

			_, err = journal.Open(t.Context(), cl, d.with(db), "orders")
			require.ErrorContains(t, err, "db.Exec(journal."+map[string]string{"PostgreSQL": "PostgresSchema", "SQLite": "SQLiteSchema"}[name]+")")
			for range 2 { // the second time nothing happens
				_, err = db.Exec(d.schema)
				require.NoError(t, err)
			}
			_, err = db.Exec(`CREATE TABLE orders (id INT PRIMARY KEY); CREATE TABLE copies (id INT PRIMARY KEY)`)
			require.NoError(t, err)

			var all []*journal.Journal // as if they were in several processes
			for range 3 {
				j, err := journal.Open(t.Context(), cl, d.with(db), "orders")
				require.NoError(t, err)
				all = append(all, j)
			}
			requireBothOrNeither(t, all[0], db)
			var handlers sync.WaitGroup
			for i := range 60 { // three journals in turns, one key: the order is that of the calls
				opts := []journal.DoOption{journal.NoWait()}
				require.NoError(t, all[i%3].Do(t.Context(), insertOrder(100+i, "same"), opts...))
				handlers.Go(func() {
					if err := all[i%3].Do(t.Context(), insertOrder(200+i, fmt.Sprint(i))); err != nil {
						t.Error(err)
					}
				})
			}
			handlers.Wait()
			h, err := all[1].Health(t.Context())
			require.NoError(t, err)
			require.NotEmpty(t, h.Sender, "%s", h)
			for i := range 2 { // the second time the group begins again, and the database knows all records
				c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd())
				require.NoError(t, err)
				require.NoError(t, all[i].Pipe(t.Context(), c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
					_, err := tx.ExecContext(ctx, `INSERT INTO copies (id) VALUES ($1)`, r.Offset)
					return errors.Join(err, tx.Submit(r.Forward("copies")))
				}))
				require.NoError(t, c.Close())
				_, err = admin.New(cl).DeleteGroups(t.Context(), "g")
				require.NoError(t, err)
			}
			copies, err := k.TopicRecords(t.Context(), "copies", 121)
			require.NoError(t, err)
			require.Len(t, copies, 121)
			require.Equal(t, 121, count(t, db, `SELECT count(*) FROM copies`))
			for _, j := range all {
				require.NoError(t, j.Close())
				require.ErrorIs(t, j.Do(t.Context(), insertOrder(1, "")), journal.ErrClosed)
			}
			require.Zero(t, count(t, db, `SELECT count(*) FROM ottla_outbox`))
			require.Equal(t, 121, count(t, db, `SELECT count(*) FROM orders`))
			records, err := k.TopicRecords(t.Context(), "orders", 121)
			require.NoError(t, err)
			require.Len(t, records, 121)
			next := 100
			for _, r := range records {
				if string(r.Key) == "same" {
					require.Equal(t, fmt.Sprint(next), string(r.Value))
					next++
				}
			}

			other, err := client.New(client.Cluster(fakebroker.Start(t)))
			require.NoError(t, err)
			defer other.Close()
			_, err = journal.Open(t.Context(), other, d.with(db), "orders")
			require.ErrorContains(t, err, cl.Health(t.Context()).ClusterID)
			require.ErrorContains(t, err, other.Health(t.Context()).ClusterID)
		})
	}
}

func insertOrder(id int, key string) func(context.Context, *journal.Tx) error {
	return func(ctx context.Context, tx *journal.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id) VALUES ($1)`, id); err != nil {
			return err
		}
		return tx.Submit(producer.Record{Topic: "orders", Key: []byte(key), Value: fmt.Append(nil, id)})
	}
}

// requireBothOrNeither makes order 1, and fails to make others.
func requireBothOrNeither(t *testing.T, j *journal.Journal, db *sql.DB) {
	sold := errors.New("sold out")
	require.NoError(t, j.Do(t.Context(), insertOrder(1, "one")))
	require.Error(t, j.Do(t.Context(), insertOrder(1, "one")), "the id is taken")
	require.ErrorIs(t, j.Do(t.Context(), func(ctx context.Context, tx *journal.Tx) error {
		return errors.Join(insertOrder(2, "two")(ctx, tx), sold)
	}), sold)
	require.PanicsWithValue(t, "oh", func() {
		_ = j.Do(t.Context(), func(ctx context.Context, tx *journal.Tx) error {
			require.NoError(t, insertOrder(3, "three")(ctx, tx))
			panic("oh")
		})
	})
	require.Error(t, j.Do(t.Context(), func(_ context.Context, tx *journal.Tx) error { return tx.Commit() }))
	require.Eventually(t, func() bool { return count(t, db, `SELECT count(*) FROM orders`) == 1 }, testTimeout, time.Millisecond)
}

func buildOrders(t *testing.T) (bin string) {
	bin = filepath.Join(t.TempDir(), "orders")
	cmd := exec.Command("go", "build", "-o", bin, ".")
	cmd.Dir = root + "/examples/orders"
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return bin
}

// examples/orders is a module of its own, so its test is here.
func TestOrdersExample(t *testing.T) {
	long(t)
	t.Parallel()
	r := run(t, exec.Command(buildOrders(t), "-n", "500", "-kill", "2s"), "")
	require.Zero(t, r.code, "%s", r.stderr)
	require.Contains(t, r.stdout, "database 500 · topic 500 · differences 0\n")
}
