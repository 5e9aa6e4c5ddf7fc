//go:build unix

package journals

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync/atomic"
)

// mortal is a pool of database/sql whose process dies at a step. A step is the moment before or after a statement.
type mortal struct {
	driver.Connector
	left atomic.Int64 // steps
}

var errDead = errors.New("the process is dead")

func (m *mortal) isDead() bool { return m.left.Load() < 0 }

func (m *mortal) around(f func() error) error {
	if m.left.Add(-1) < 0 {
		return errDead
	}
	err := f()
	if m.left.Add(-1) < 0 {
		return errDead
	}
	return err
}

// fullConn is what the drivers of PostgreSQL and SQLite have in common.
type fullConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ExecerContext
	driver.QueryerContext
}

func (m *mortal) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := m.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return mortalConn{conn.(fullConn), m}, nil
}

type mortalConn struct {
	fullConn
	m *mortal
}

func (c mortalConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Result, err error) {
	err = c.m.around(func() error { result, err = c.fullConn.ExecContext(ctx, query, args); return err })
	return result, err
}

func (c mortalConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (rows driver.Rows, err error) {
	err = c.m.around(func() error { rows, err = c.fullConn.QueryContext(ctx, query, args); return err })
	if err != nil && rows != nil {
		_ = rows.Close()
	}
	return rows, err
}

func (c mortalConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	tx, err := c.fullConn.BeginTx(ctx, opts)
	return mortalTx{tx, c.m}, err
}

type mortalTx struct {
	driver.Tx
	m *mortal
}

func (t mortalTx) Commit() error {
	end := t.Rollback // as the database does when the connection closes
	defer func() { _ = end() }()
	return t.m.around(func() error {
		end = func() error { return nil }
		return t.Tx.Commit()
	})
}

// opener is the connector of a registered driver.
type opener struct {
	of  driver.Driver
	dsn string
}

func (o opener) Connect(context.Context) (driver.Conn, error) { return o.of.Open(o.dsn) }
func (o opener) Driver() driver.Driver                        { return o.of }

// mortal returns another pool for the shop's database.
func (s *shop) mortal(steps int) (*mortal, *sql.DB) {
	m := &mortal{Connector: opener{s.db.Driver(), s.dsn}}
	if s.isSQLite {
		m.Connector = opener{s.db.Driver(), sqliteDSN(s.dsn)}
	}
	m.left.Store(int64(steps))
	db := sql.OpenDB(m)
	s.t.Cleanup(func() { db.Close() })
	return m, db
}
