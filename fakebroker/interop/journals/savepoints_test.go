//go:build unix

package journals

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

// work is an open transaction of any way. Its methods fail the test.
type work struct {
	t   *testing.T
	run func(statement string) error
	put func(records ...producer.Record) error
	std *journal.Tx   // of Do with database/sql
	own pgxjournal.Tx // of Do with pgx
}

func (w work) exec(statement string) { require.NoError(w.t, w.run(statement)) }

// submit adds a row for each value. All have one key.
func (w work) submit(values ...string) {
	for _, v := range values {
		require.NoError(w.t, w.put(update("a", v)))
	}
}

func update(key, value string) producer.Record {
	return producer.Record{Topic: "orders", Key: []byte(key), Value: []byte(value)}
}

// transact commits f with Add if the way has that, and otherwise with Do. It does not wait for Kafka.
func (s *shop) transact(j *journal.Journal, how way, f func(work)) error {
	ctx, w := s.t.Context(), work{t: s.t}
	withStd := func(tx *sql.Tx) {
		w.run = func(statement string) error { _, err := tx.ExecContext(ctx, statement); return err }
		f(w)
	}
	withPgx := func(tx pgx.Tx) {
		w.run = func(statement string) error { _, err := tx.Exec(ctx, statement); return err }
		f(w)
	}
	switch {
	case how.added && how.pgx:
		return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
			w.put = func(records ...producer.Record) error { return pgxjournal.Add(ctx, j, tx, records...) }
			withPgx(tx)
			return nil
		})
	case how.added:
		tx, err := s.db.Begin()
		require.NoError(s.t, err)
		defer tx.Rollback()
		w.put = func(records ...producer.Record) error { return j.Add(ctx, tx, records...) }
		withStd(tx)
		return tx.Commit()
	case how.pgx:
		return pgxjournal.Do(ctx, j, func(_ context.Context, tx pgxjournal.Tx) error {
			w.put, w.own = tx.Submit, tx
			withPgx(tx)
			return nil
		}, journal.NoWait())
	}
	return j.Do(ctx, func(_ context.Context, tx *journal.Tx) error {
		w.put, w.std = tx.Submit, tx
		withStd(tx.Tx) // as an ORM would, unseen by the journal
		return nil
	}, journal.NoWait())
}

// doAndAdd returns the two ways of the shop's pool in which a program submits in the middle of a transaction.
func (s *shop) doAndAdd() []way { return []way{s.way, {pgx: s.way.pgx, given: true, added: true}} }

// requireOrders requires the values of the topic orders, which are words and have one key.
func (s *shop) requireOrders(words string) {
	s.t.Helper()
	want := strings.Fields(words)
	require.Equal(s.t, want, valuesOf(s.read("orders", len(want))))
}

func TestSavepoints(t *testing.T) {
	t.Parallel()
	inEach(t, allKinds, map[string]func(*shop){
		"rollback":        (*shop).requireSavepointTakesItsRecordsBack,
		"all rolled back": (*shop).requireDoWaitsOnlyForWhatIsLeft,
		"open rows":       (*shop).requireSubmitSharesTheFateOfItsQuery,
	})
	inEach(t, postgresKinds, map[string]func(*shop){"failed statement": (*shop).requireSavepointTakesAFailureBack})
	inEach(t, append([]string{"sql", "sqlite"}, mysqlKinds...), map[string]func(*shop){"unseen rows": (*shop).requireSubmitAmongUnseenRowsIsSafe})
	inEach(t, []string{"pgx"}, map[string]func(*shop){"nested": (*shop).requireNestedTransactionsOfPgxWork})
}

func (s *shop) requireSavepointTakesItsRecordsBack() {
	j := s.open(s.way)
	for _, how := range s.doAndAdd() {
		require.NoError(s.t, s.transact(j, how, func(w work) {
			w.exec(`SAVEPOINT first`)
			w.submit("lost")
			w.exec(`ROLLBACK TO first`)
			w.submit("1")
			w.exec(`SAVEPOINT outer_one`)
			w.submit("lost")
			w.exec(`SAVEPOINT inner_one`)
			w.submit("lost")
			w.exec(`RELEASE SAVEPOINT inner_one`)
			w.exec(`ROLLBACK TO outer_one`)
			w.submit("2")
			w.exec(`RELEASE SAVEPOINT outer_one`)
			w.submit("3")
		}))
	}
	s.requireOrders("1 2 3 1 2 3")
}

// No receipt names the rows that a savepoint has taken back. The first journal sends, and the second does not.
func (s *shop) requireDoWaitsOnlyForWhatIsLeft() {
	ctx, cancel := context.WithTimeout(s.t.Context(), 30*time.Second)
	defer cancel()
	for _, j := range []*journal.Journal{s.open(s.way), s.open(s.way)} {
		for _, kept := range [][]producer.Record{nil, {update("a", "kept")}} {
			var err error
			if s.way.pgx {
				err = pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
					nested, err := tx.Begin(ctx)
					return errors.Join(err, tx.Submit(update("a", "lost")), nested.Rollback(ctx), tx.Submit(kept...))
				})
			} else {
				err = j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
					run := func(statement string) error { _, err := tx.ExecContext(ctx, statement); return err }
					return errors.Join(run(`SAVEPOINT s`), tx.Submit(update("a", "lost")), run(`ROLLBACK TO s`), tx.Submit(kept...))
				})
			}
			require.NoError(s.t, err)
		}
	}
	s.requireOrders("kept kept")
}

func (s *shop) requireSavepointTakesAFailureBack() {
	j := s.open(s.way)
	for _, how := range s.doAndAdd() {
		fail := func(w work) {
			w.submit("1")
			w.exec(`SAVEPOINT s`)
			require.Error(s.t, w.run(`SELECT 1 / 0`))
			require.Error(s.t, w.put(update("a", "lost")))
		}
		require.Error(s.t, s.transact(j, how, fail))
		require.NoError(s.t, s.transact(j, how, func(w work) {
			fail(w)
			w.exec(`ROLLBACK TO s`)
			w.submit("2")
		}))
	}
	s.requireOrders("1 2 1 2")
}

const twoRows = `SELECT 'x' UNION ALL SELECT 'y'`

// loop submits the prefix and each value of twoRows, while their result is open.
type loop func(w work, prefix string)

func (w work) overRows(prefix string, rows interface {
	Next() bool
	Scan(...any) error
	Err() error
}) {
	for rows.Next() {
		var value string
		require.NoError(w.t, rows.Scan(&value))
		w.submit(prefix + value)
	}
	require.NoError(w.t, rows.Err())
}

func (s *shop) loops() []loop {
	ctx := s.t.Context()
	if !s.way.pgx {
		return []loop{func(w work, prefix string) {
			rows, err := w.std.QueryContext(ctx, twoRows)
			require.NoError(s.t, err)
			w.overRows(prefix, rows)
		}, func(w work, prefix string) { // ends early
			rows, err := w.std.Query(twoRows)
			require.NoError(s.t, err)
			defer rows.Close()
			require.True(s.t, rows.Next())
			w.submit(prefix+"x", prefix+"y")
		}}
	}
	query := func(w work, tx pgx.Tx, prefix string) {
		rows, err := tx.Query(ctx, twoRows)
		require.NoError(s.t, err)
		w.overRows(prefix, rows)
	}
	return []loop{
		func(w work, prefix string) { query(w, w.own, prefix) },
		func(w work, prefix string) {
			require.NoError(s.t, pgx.BeginFunc(ctx, w.own, func(nested pgx.Tx) error { query(w, nested, prefix); return nil }))
		},
		func(w work, prefix string) {
			var b pgx.Batch
			b.Queue(twoRows).Query(func(rows pgx.Rows) error { w.overRows(prefix, rows); return nil })
			b.Queue(`SELECT 1`)
			require.NoError(s.t, w.own.SendBatch(ctx, &b).Close())
		},
		func(w work, prefix string) {
			row := w.own.QueryRow(ctx, twoRows)
			w.submit(prefix+"x", prefix+"y")
			require.NoError(s.t, row.Scan(new(string)))
		},
		func(w work, prefix string) {
			_, err := w.own.CopyFrom(ctx, pgx.Identifier{"invoices"}, []string{"id"}, pgx.CopyFromSlice(2, func(i int) ([]any, error) {
				return []any{prefix + "xy"[i:i+1]}, w.put(update("a", prefix+"xy"[i:i+1]))
			}))
			require.NoError(s.t, err)
			w.exec(`DELETE FROM invoices`)
		},
	}
}

func (s *shop) requireSubmitSharesTheFateOfItsQuery() {
	j, want := s.open(s.way), ""
	for _, loop := range s.loops() {
		require.NoError(s.t, s.transact(j, s.way, func(w work) {
			w.submit("first")
			loop(w, "1")
			w.exec(`SAVEPOINT after_it`) // must not take the loop's rows
			w.submit("lost")
			w.exec(`ROLLBACK TO after_it`)

			w.exec(`SAVEPOINT before_it`)
			loop(w, "lost")
			w.exec(`ROLLBACK TO before_it`)
			w.submit("middle")
			loop(w, "2")
			w.exec(`RELEASE SAVEPOINT before_it`)

			w.exec(`SAVEPOINT last_one`)
			loop(w, "lost")
			loop(w, "lost")
			w.exec(`ROLLBACK TO last_one`)
		}))
		require.NoError(s.t, s.transact(j, s.way, func(w work) { loop(w, "3") }))
		want += "first 1x 1y middle 2x 2y 3x 3y "
	}
	s.requireOrders(want)
}

// The journal knows nothing of these rows. SQLite and MySQLConnector can insert among them, and PostgreSQL cannot.
func (s *shop) requireSubmitAmongUnseenRowsIsSafe() {
	j, ctx := s.open(s.way), s.t.Context()
	canInsert := s.isSQLite || s.mysql != nil
	queries := []func(*journal.Tx) (*sql.Rows, error){
		func(tx *journal.Tx) (*sql.Rows, error) { return tx.Tx.QueryContext(ctx, twoRows) },
		func(tx *journal.Tx) (*sql.Rows, error) {
			prepared, err := tx.PrepareContext(ctx, twoRows)
			require.NoError(s.t, err)
			return prepared.QueryContext(ctx)
		},
	}
	for _, query := range queries {
		err := s.transact(j, s.way, func(w work) {
			var version int
			require.NoError(s.t, s.nextVersion(ctx, w.std.Tx, "a").Scan(&version))
			rows, err := query(w.std)
			require.NoError(s.t, err)
			defer rows.Close()
			require.True(s.t, rows.Next())
			err = w.put(update("a", fmt.Sprint(version))) // and the program ignores that
			require.Equal(s.t, canInsert, err == nil, "%v", err)
		})
		if canInsert {
			require.NoError(s.t, err)
		} else {
			require.ErrorContains(s.t, err, "if the rows of a query are open, close them first")
		}
	}
	s.orders(j, 1)
	s.requireAccounts(map[bool]int{true: 1 + len(queries), false: 1}[canInsert])
}

func (s *shop) requireNestedTransactionsOfPgxWork() {
	j, ctx, soldOut := s.open(s.way), s.t.Context(), errors.New("sold out")
	nest := func(tx pgx.Tx, value string, result error) {
		require.Equal(s.t, result, pgx.BeginFunc(ctx, tx, func(nested pgx.Tx) error {
			rows, err := nested.Query(ctx, twoRows)
			require.NoError(s.t, err)
			defer rows.Close()
			require.NoError(s.t, pgxjournal.Add(ctx, j, nested, update("a", value)))
			return result
		}))
	}
	require.NoError(s.t, s.transact(j, s.way, func(w work) {
		nest(w.own, "1", nil)
		nest(w.own, "lost", soldOut)
		nest(w.own, "2", nil)
	}))
	require.ErrorContains(s.t, s.transact(j, s.way, func(w work) {
		_, err := w.own.Query(ctx, twoRows)
		require.NoError(s.t, err)
		w.submit("lost")
	}), "close the rows")
	s.requireOrders("1 2")
}
