//go:build explore

// Package journaldb stands in for SQLite, for which this module has no driver. It knows only the statements of one
// journal, so it tests the journal's use of Kafka and not its SQL.
package journaldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
)

// Database runs one transaction at a time, as SQLite does.
type Database struct {
	DB      *sql.DB
	lock    chan struct{}
	tables  tables
	waiting atomic.Int64 // committed rows
}

// New returns an empty database. The caller closes its DB.
func New() *Database {
	d := &Database{lock: make(chan struct{}, 1), tables: tables{positions: map[string]position{}}}
	d.DB = sql.OpenDB(connector{d})
	return d
}

// Waiting returns how many committed rows the outbox has.
func (d *Database) Waiting() int64 { return d.waiting.Load() }

type connector struct{ d *Database }

func (connector) Driver() driver.Driver                          { return nil }
func (c connector) Connect(context.Context) (driver.Conn, error) { return &connection{d: c.d}, nil }

// connection is also its own transaction, which works on a copy of the tables.
type connection struct {
	d      *Database
	tables *tables // nil outside a transaction
}

func (c *connection) Prepare(string) (driver.Stmt, error) { return nil, errors.ErrUnsupported }
func (c *connection) Begin() (driver.Tx, error)           { return nil, errors.ErrUnsupported }
func (c *connection) Close() error                        { return nil }

func (c *connection) BeginTx(ctx context.Context, _ driver.TxOptions) (driver.Tx, error) {
	select {
	case c.d.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	c.tables = c.d.tables.clone()
	return c, nil
}

func (c *connection) Commit() error {
	c.d.tables = *c.tables
	c.d.waiting.Store(int64(len(c.tables.rows)))
	return c.Rollback()
}

func (c *connection) Rollback() error {
	c.tables = nil
	<-c.d.lock
	return nil
}

func (c *connection) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	found, err := c.execute(ctx, query, args)
	return driver.RowsAffected(len(found)), err
}

func (c *connection) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	found, err := c.execute(ctx, query, args)
	return &cursor{found}, err
}

func (c *connection) execute(ctx context.Context, query string, named []driver.NamedValue) ([]row, error) {
	if c.tables == nil {
		if _, err := c.BeginTx(ctx, driver.TxOptions{}); err != nil {
			return nil, err
		}
		defer c.Commit()
	}
	var args row
	for _, a := range named {
		args = append(args, a.Value)
	}
	i := slices.IndexFunc(statements, func(s statement) bool { return strings.HasPrefix(query, s.prefix) })
	if i < 0 {
		panic("journaldb: add this statement of the journal to statements: " + query)
	}
	return statements[i].run(c.tables, query, args), nil
}

type row = []driver.Value

type cursor struct{ rest []row }

func (c *cursor) Close() error { return nil }

func (c *cursor) Columns() []string {
	if len(c.rest) == 0 {
		return nil
	}
	return make([]string, len(c.rest[0]))
}

func (c *cursor) Next(to []driver.Value) error {
	if len(c.rest) == 0 {
		return io.EOF
	}
	copy(to, c.rest[0])
	c.rest = c.rest[1:]
	return nil
}
