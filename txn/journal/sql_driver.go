package journal

import (
	"context"
	"database/sql"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// stdQuerier is the driver.Querier of an *sql.DB or an *sql.Tx.
type stdQuerier struct {
	of interface {
		ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
		QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	}
}

func (q stdQuerier) Exec(ctx context.Context, statement string, args ...any) (int64, error) {
	return changed(q.of.ExecContext(ctx, statement, args...))
}

func changed(res sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return res.RowsAffected()
}

func (q stdQuerier) Query(ctx context.Context, scan func(driver.Row) error, query string, args ...any) error {
	rows, err := q.of.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := scan(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

// stdPool is the driver.Pool of database/sql.
type stdPool struct {
	stdQuerier
	db *sql.DB
}

func newStdPool(db *sql.DB) stdPool { return stdPool{stdQuerier{db}, db} }

func (p stdPool) Begin(ctx context.Context) (driver.Tx, error) {
	tx, err := p.db.BeginTx(ctx, nil)
	return newStdTx(tx), err
}

// stdTx is the driver.Tx of database/sql.
type stdTx struct {
	stdQuerier
	tx *sql.Tx
}

func newStdTx(tx *sql.Tx) stdTx { return stdTx{stdQuerier{tx}, tx} }

func (t stdTx) Commit() error   { return t.tx.Commit() }
func (t stdTx) Rollback() error { return t.tx.Rollback() }
