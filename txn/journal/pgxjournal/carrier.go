package pgxjournal

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// carrier implements Tx.
type carrier struct{ watched }

func carry(tx *journal.Tx) Tx { return carrier{watched{core.Begun(tx).(transaction).tx, tx}} }

func (c carrier) Submit(records ...producer.Record) error { return c.records.Submit(records...) }
func (c carrier) Commit(context.Context) error            { return c.records.Commit() }
func (c carrier) Rollback(context.Context) error          { return c.records.Rollback() }

// watched is the transaction of Do, or a nested one. It tells the journal while a result has the connection, so that
// Submit can wait for its end.
type watched struct {
	pgx.Tx
	records *journal.Tx
}

func (w watched) journalTx() *journal.Tx { return w.records }

func (w watched) Begin(ctx context.Context) (pgx.Tx, error) {
	nested, err := w.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return watched{nested, w.records}, nil
}

func (w watched) Query(ctx context.Context, query string, args ...any) (pgx.Rows, error) {
	rows, err := w.Tx.Query(ctx, query, args...)
	if err != nil {
		return rows, err
	}
	return watchedRows{rows, core.Occupy(w.records)}, nil
}

func (w watched) QueryRow(ctx context.Context, query string, args ...any) pgx.Row {
	return watchedRow{w.Tx.QueryRow(ctx, query, args...), core.Occupy(w.records)}
}

func (w watched) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	return watchedBatch{w.Tx.SendBatch(ctx, b), core.Occupy(w.records)}
}

func (w watched) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error) {
	defer core.Occupy(w.records)()
	return w.Tx.CopyFrom(ctx, table, columns, source)
}

type watchedRows struct {
	pgx.Rows
	release func()
}

func (r watchedRows) Next() bool {
	if r.Rows.Next() {
		return true
	}
	r.release()
	return false
}

// Scan and Values close the rows if they fail.
func (r watchedRows) Scan(values ...any) error {
	err := r.Rows.Scan(values...)
	r.releaseIfFailed()
	return err
}

func (r watchedRows) Values() ([]any, error) {
	defer r.releaseIfFailed()
	return r.Rows.Values()
}

func (r watchedRows) releaseIfFailed() {
	if r.Err() != nil {
		r.Close()
	}
}

func (r watchedRows) Close() {
	r.Rows.Close()
	r.release()
}

type watchedRow struct {
	pgx.Row
	release func()
}

func (r watchedRow) Scan(values ...any) error {
	defer r.release()
	return r.Row.Scan(values...)
}

type watchedBatch struct {
	pgx.BatchResults
	release func()
}

func (b watchedBatch) Close() error {
	defer b.release()
	return b.BatchResults.Close()
}
