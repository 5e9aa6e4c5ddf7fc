package pgxjournal

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// querier is the driver.Querier of a connection or a transaction.
type querier struct {
	of interface {
		Exec(ctx context.Context, statement string, args ...any) (pgconn.CommandTag, error)
		Query(ctx context.Context, query string, args ...any) (pgx.Rows, error)
	}
}

func (q querier) Exec(ctx context.Context, statement string, args ...any) (int64, error) {
	tag, err := q.of.Exec(ctx, statement, args...)
	return tag.RowsAffected(), err
}

func (q querier) Query(ctx context.Context, scan func(driver.Row) error, query string, args ...any) error {
	rows, err := q.of.Query(ctx, query, args...)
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

// transaction implements driver.Tx. Like a transaction of database/sql, it keeps the context of its call.
type transaction struct {
	querier
	ctx context.Context
	tx  pgx.Tx

	release func() // gives the connection back; may be called again
}

func newTransaction(ctx context.Context, tx pgx.Tx) transaction {
	return transaction{querier{tx}, ctx, tx, func() {}}
}

func (t transaction) Commit() error {
	if t.ctx.Err() != nil {
		_ = t.Rollback()
		return notSent{context.Cause(t.ctx)}
	}
	defer t.release()
	err := t.tx.Commit(t.ctx)
	if errors.Is(err, pgx.ErrTxClosed) {
		return notSent{err}
	}
	return err
}

// notSent is the sql.ErrTxDone of a commit, without that error's text: the program does not use database/sql.
type notSent struct{ cause error }

func (e notSent) Error() string   { return "no COMMIT was sent: " + e.cause.Error() }
func (e notSent) Unwrap() []error { return []error{sql.ErrTxDone, e.cause} }

// rollbackTimeout bounds the wait for a database that does not respond. pgx then closes the connection, which rolls
// back too.
const rollbackTimeout = time.Second

// Rollback works after the context has ended, so that the pool keeps the connection.
func (t transaction) Rollback() error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.ctx), rollbackTimeout)
	defer cancel()
	defer t.release()
	return t.tx.Rollback(ctx)
}
