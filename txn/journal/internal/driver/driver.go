// Package driver is what the journal needs of a library for SQL. Package journal implements it with database/sql, and
// the module pgxjournal with pgx.
//
// A program may have a newer SDK than its pgxjournal. So treat this package as released: a change needs an upgrade
// step, and must stop the build of the older pgxjournal. That includes a new method of an interface.
package driver

import "context"

// Querier runs statements.
type Querier interface {
	// Exec returns how many rows the statement has changed.
	Exec(ctx context.Context, statement string, args ...any) (int64, error)
	// Query calls scan for each row.
	Query(ctx context.Context, scan func(Row) error, query string, args ...any) error
}

// Exec is the method of Querier.
type Exec func(ctx context.Context, statement string, args ...any) (int64, error)

// Row is the current row of a query.
type Row interface{ Scan(values ...any) error }

// Pool is a database. It is safe for concurrent use.
type Pool interface {
	Querier
	// Begin starts a transaction, whose Commit ends with ctx.
	Begin(ctx context.Context) (Tx, error)
}

// Tx is a transaction. Commit and Rollback are those of sql.Tx: the error is sql.ErrTxDone if no COMMIT was sent.
type Tx interface {
	Querier
	Commit() error
	Rollback() error
}

// Journal lets pgxjournal reach private code of package journal, which sets it when it is initialised. Its methods have
// types of that package, so pgxjournal declares their interface. Rename it when a method goes, or an older pgxjournal
// would build and then panic.
var Journal any
