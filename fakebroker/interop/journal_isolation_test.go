package interop

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// isolated is a database whose transactions have one isolation level, with a broker.
type isolated struct {
	db *sql.DB
	k  *fakebroker.Cluster
	// begin is the first statement of each transaction. It takes the snapshot.
	begin string
}

func TestJournalIsolationLevels(t *testing.T) {
	t.Parallel()
	dsn := startPostgres(t)
	owner := openDatabase(t, "pgx", dsn)
	for name, level := range map[string]struct{ byDefault, begin string }{
		"read committed":         {"read committed", `SELECT 1`},
		"repeatable read":        {"repeatable read", `SELECT 1`},
		"serializable":           {"serializable", `SELECT 1`},
		"serializable, by a SET": {"read committed", `SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT 1`},
	} {
		for scenario, test := range map[string]func(isolated, *testing.T){
			"order of a key":   isolated.requireOrderOfKey,
			"no conflicts":     isolated.requireNoConflicts,
			"certain rollback": isolated.requireCertainRollback,
			"pipe":             isolated.requirePipeRepeatsConflicts,
		} {
			t.Run(name+"/"+scenario, func(t *testing.T) {
				_, err := owner.Exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public;` + journal.PostgresSchema +
					`CREATE TABLE orders (id INT PRIMARY KEY);
					ALTER ROLE CURRENT_USER SET default_transaction_isolation = '` + level.byDefault + `'`)
				require.NoError(t, err)
				k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
				test(isolated{openDatabase(t, "pgx", dsn), k, level.begin}, t)
			})
		}
	}
}

func (d isolated) connect(t *testing.T) *client.Client {
	cl, err := client.New(client.Cluster(d.k))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	return cl
}

// open returns a journal with a client of its own, as in another process.
func (d isolated) open(t *testing.T) *journal.Journal {
	j, err := journal.Open(t.Context(), d.connect(t), journal.Postgres(d.db), "orders", journal.Lease(testTimeout))
	require.NoError(t, err)
	t.Cleanup(func() { j.Close() })
	return j
}

// The second transaction has its snapshot before the first commits, and the sender is slow.
func (d isolated) requireOrderOfKey(t *testing.T) {
	first, second := d.open(t), d.open(t)
	slow := d.k.Inject(fault.Produce().TransactionalID("journal-orders-sender").Delay(300 * time.Millisecond).Times(1))
	require.NoError(t, second.Do(t.Context(), func(ctx context.Context, tx *journal.Tx) error {
		if _, err := tx.ExecContext(ctx, d.begin); err != nil {
			return err
		}
		require.NoError(t, first.Do(ctx, insertOrder(1, "same"), journal.NoWait()))
		return insertOrder(2, "same")(ctx, tx)
	}))
	records, err := d.k.TopicRecords(t.Context(), "orders", 2)
	require.NoError(t, err)
	require.Equal(t, "1 2", fmt.Sprintf("%s %s", records[0].Value, records[1].Value))
	require.Equal(t, 1, slow.Hits())
}

// Calls that share no row and no key must not fail because of the journal's tables.
func (d isolated) requireNoConflicts(t *testing.T) {
	all := []*journal.Journal{d.open(t), d.open(t)}
	var calls sync.WaitGroup
	for caller := range 8 {
		calls.Go(func() {
			for id := 25 * caller; id < 25*(caller+1); id++ {
				if err := all[caller%2].Do(t.Context(), func(ctx context.Context, tx *journal.Tx) error {
					_, err := tx.ExecContext(ctx, d.begin)
					return errors.Join(err, insertOrder(id, fmt.Sprint(id))(ctx, tx))
				}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	calls.Wait()
	for _, j := range all {
		require.NoError(t, j.Close())
	}
	require.Equal(t, 200, count(t, d.db, `SELECT count(*) FROM orders`))
	require.Zero(t, count(t, d.db, `SELECT count(*) FROM ottla_outbox`))
}

// After a statement has failed, PostgreSQL answers COMMIT with ROLLBACK.
func (d isolated) requireCertainRollback(t *testing.T) {
	err := d.open(t).Do(t.Context(), func(ctx context.Context, tx *journal.Tx) error {
		_, _ = tx.ExecContext(ctx, `SELECT 1 / 0`)
		return nil
	})
	require.ErrorContains(t, err, "rollback")
	require.NotErrorIs(t, err, journal.ErrOutcomeUnknown)
}

// Another transaction changes the handler's row after its snapshot.
func (d isolated) requirePipeRepeatsConflicts(t *testing.T) {
	j := d.open(t)
	require.NoError(t, j.Do(t.Context(), insertOrder(1, "")))
	c, err := consumer.New(d.connect(t), consumer.Group("g"), consumer.Topics("orders"),
		consumer.From(consumer.Earliest), consumer.UntilEnd())
	require.NoError(t, err)
	defer c.Close()
	var calls atomic.Int32
	require.NoError(t, j.Pipe(t.Context(), c, func(ctx context.Context, tx *journal.Tx, _ consumer.Record) error {
		if calls.Add(1) == 1 {
			if _, err := d.db.ExecContext(ctx, `UPDATE orders SET id = id + 10`); err != nil {
				return err
			}
		}
		_, err := tx.ExecContext(ctx, `UPDATE orders SET id = id + 100`)
		return err
	}))
	require.Equal(t, 111, count(t, d.db, `SELECT id FROM orders`))
}
