package journal

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"sync"
)

// PostgreSQL's connection runs no insert while the rows of a query are open. So a Submit among them postpones its row,
// which must still share the fate of that query if a savepoint is rolled back.
//
// With pgx, the row is inserted when the rows close, before any other statement. database/sql does not tell when that
// is, and statements on the embedded sql.Tx pass unseen. So QueryContext first writes a setting, which a rollback takes
// back. The row is inserted just before the commit, if its query's setting is still there.

// busy is the state of a transaction's connection.
type busy struct {
	mu sync.Mutex // the queries of an sql.Tx may come from several goroutines

	occupied int   // open results of pgx
	waiting  []row // for their end

	queries int      // of QueryContext, so far
	latest  *query   // nil if there was none
	withRow []*query // those that have postponed rows
}

// query is a call of QueryContext.
type query struct {
	setting, value string
	result         *sql.Rows
	rows           []row
}

// postpone keeps a row if the connection is busy.
func (b *busy) postpone(r row) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	q := b.latest
	switch {
	case b.occupied > 0:
		b.waiting = append(b.waiting, r)
	case q != nil && isOpen(q.result):
		if len(q.rows) == 0 {
			b.withRow = append(b.withRow, q)
		}
		q.rows = append(q.rows, r)
	default:
		return false
	}
	return true
}

func isOpen(rows *sql.Rows) bool {
	_, err := rows.Columns()
	return err == nil
}

// nextQuery reuses the setting of a query without rows, because a session keeps each name that it has seen.
func (b *busy) nextQuery() *query {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queries++
	return &query{setting: "ottla.query" + strconv.Itoa(len(b.withRow)), value: strconv.Itoa(b.queries)}
}

// Query is that of sql.Tx, with the effects of [Tx.QueryContext].
func (tx *Tx) Query(query string, args ...any) (*sql.Rows, error) {
	return tx.QueryContext(context.Background(), query, args...)
}

// QueryContext is that of sql.Tx, but you may call Submit while its rows are open. With PostgreSQL, that costs each query
// a round trip, which tx.Tx.QueryContext saves.
func (tx *Tx) QueryContext(ctx context.Context, query string, args ...any) (rows *sql.Rows, err error) {
	if !tx.j.dialect.occupies() {
		return tx.Tx.QueryContext(ctx, query, args...)
	}
	q := tx.busy.nextQuery()
	if _, err := tx.Tx.ExecContext(ctx, fmt.Sprintf(`SET LOCAL %s = '%s'`, q.setting, q.value)); err != nil {
		return nil, err
	}
	q.result, err = tx.Tx.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	tx.busy.mu.Lock()
	defer tx.busy.mu.Unlock()
	tx.busy.latest = q
	return q.result, nil
}

// insertPostponed runs before the commit, when no savepoint can be rolled back any more.
func (tx *Tx) insertPostponed() error {
	b := &tx.busy
	if len(b.waiting) > 0 {
		return fmt.Errorf("journal: the transaction cannot commit: close the rows or the batch that %d calls of Submit wait for", len(b.waiting))
	}
	if len(b.withRow) > 0 { // as a commit would
		if err := b.latest.result.Close(); err != nil {
			return err
		}
	}
	for _, q := range b.withRow {
		var value sql.NullString
		if err := tx.Tx.QueryRowContext(tx.life, `SELECT current_setting($1, true)`, q.setting).Scan(&value); err != nil {
			return err
		}
		if value.String != q.value {
			continue
		}
		if err := tx.insertAll(q.rows); err != nil {
			return err
		}
	}
	return nil
}

// insertAll joins rows that follow each other, so that a long loop needs few statements.
func (tx *Tx) insertAll(rows []row) error {
	const maxJoined = 1 << 20
	for len(rows) > 0 {
		r := rows[0]
		for rows = rows[1:]; len(rows) > 0 && len(r.records) < maxJoined; rows = rows[1:] {
			r.keys, r.records = append(r.keys, rows[0].keys...), append(r.records, rows[0].records[1:]...) // after the version
		}
		if err := tx.insert(r); err != nil {
			return err
		}
	}
	return nil
}

// occupy notes that a result of pgx has the connection. A failure of the postponed inserts has no caller, and is that
// of the transaction.
func (tx *Tx) occupy() (release func()) {
	b := &tx.busy
	b.mu.Lock()
	defer b.mu.Unlock()
	b.occupied++
	return sync.OnceFunc(func() {
		var rows []row
		b.mu.Lock()
		b.occupied--
		if b.occupied == 0 {
			rows, b.waiting = b.waiting, nil
		}
		b.mu.Unlock()
		if err := tx.insertAll(rows); err != nil && stateOf(err) != abortedState {
			tx.refused = cmp.Or(tx.refused, err)
		}
	})
}

// abortedState is the SQLSTATE after an earlier statement has failed, whose error the program has got.
const abortedState = "25P02"
