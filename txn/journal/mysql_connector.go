package journal

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// MySQLConnector wraps the connector of github.com/go-sql-driver/mysql for [MySQL]. Give the pool to the journal, and to
// GORM, sqlx or ent too. Put other wrappers, such as otelsql, around the result.
//
//	connector, err := mysql.NewConnector(cfg)
//	db := sql.OpenDB(journal.MySQLConnector(connector))
//
// MySQL runs no trigger at COMMIT, so the connection numbers a transaction's records just before it commits. It also
// changes these things for the whole pool:
//
//   - After a deadlock, MySQL rolls back, and would commit each later statement on its own. Those statements and Commit
//     now fail, with an error that wraps the deadlock.
//   - Commit and Rollback give up a silent connection a second after the context of BeginTx has ended.
//   - A new connection gets 10 s for its handshake, unless its context has a deadline.
//   - A connection whose server has become read-only is closed after that error, so the pool follows a switchover.
//   - A transaction sets a savepoint before its first statement that might end it, such as CALL or DDL.
//   - The connection of sql.Conn.Raw has driver.ExecerContext, but not the deprecated driver.Execer.
func MySQLConnector(c driver.Connector) driver.Connector {
	if wrapped, ok := c.(*sealConnector); ok {
		return wrapped
	}
	return &sealConnector{c}
}

type sealConnector struct{ driver.Connector }

// maxConnect is the default of the server's connect_timeout. The driver's timeout covers only the dial. database/sql
// replaces connections in one goroutine, without a deadline, so one silent handshake would starve the pool for good.
const maxConnect = 10 * time.Second

func (c *sealConnector) Connect(ctx context.Context) (driver.Conn, error) {
	if c.Connector == nil {
		return nil, errors.New("journal: the connector of MySQLConnector is nil: pass the result of mysql.NewConnector")
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, maxConnect)
		defer cancel()
	}
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	full, err := narrow[mysqlConn](conn)
	if err != nil {
		return nil, err
	}
	return &sealConn{mysqlConn: full, connector: c, prepared: map[string]mysqlStmt{}}, nil
}

// narrow closes a part of another driver, whose methods the wrapper could not pass on.
func narrow[T any](part io.Closer) (T, error) {
	full, ok := part.(T)
	if !ok {
		return full, errors.Join(fmt.Errorf("journal: MySQLConnector cannot wrap a %T: give it the connector of go-sql-driver/mysql, "+
			"and put other wrappers around its result", part), part.Close())
	}
	return full, nil
}

// connCall is the argument of connCallStatement, by which the journal reaches the connection through any library. A
// sealConn runs it in place of the statement. Any other connection calls Value.
type connCall func(context.Context, *sealConn) error

const connCallStatement = `DO ? /* ottla_outbox */`

var errUnwrapped = errors.New("the pool's connections cannot number their transactions: " +
	"open it with sql.OpenDB(journal.MySQLConnector(connector))")

func (connCall) Value() (driver.Value, error) { return nil, errUnwrapped }

// These are the methods of go-sql-driver/mysql that database/sql uses.
type (
	mysqlConn interface {
		driver.Conn
		driver.ConnBeginTx
		driver.ConnPrepareContext
		driver.ExecerContext
		driver.QueryerContext
		driver.NamedValueChecker
		driver.Pinger
		driver.SessionResetter
		driver.Validator
	}
	mysqlStmt interface {
		driver.Stmt
		driver.StmtExecContext
		driver.StmtQueryContext
	}
	mysqlRows interface {
		driver.RowsNextResultSet
		driver.RowsColumnTypeScanType
		driver.RowsColumnTypeDatabaseTypeName
		driver.RowsColumnTypeNullable
		driver.RowsColumnTypePrecisionScale
	}
)

// sealConn shows the statements of a transaction to its sealTx. database/sql makes one call at a time to a connection,
// its statements and its rows.
type sealConn struct {
	mysqlConn
	connector *sealConnector
	tx        *sealTx              // nil outside a transaction
	prepared  map[string]mysqlStmt // by run: the inserts of a row and of a seal; they end with the connection
	server    string               // see mysqlServer; empty until it is needed
	isDemoted bool                 // its server has refused a write
}

// IsValid lets the pool drop a connection to a former primary, which may stay up for ever.
func (c *sealConn) IsValid() bool { return !c.isDemoted && c.mysqlConn.IsValid() }

// note takes the result of a statement of the program, and returns it.
func (c *sealConn) note(err error) error {
	c.isDemoted = c.isDemoted || isReadOnly(err)
	return c.tx.note(err)
}

func (c *sealConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	if _, err := c.mysqlConn.BeginTx(ctx, opts); err != nil { // the driver's Tx has no state, and takes no context
		return nil, err
	}
	c.tx = &sealTx{conn: c, ctx: ctx}
	return c.tx, nil
}

func (c *sealConn) CheckNamedValue(v *driver.NamedValue) error {
	if _, ok := v.Value.(connCall); ok {
		return nil
	}
	return c.mysqlConn.CheckNamedValue(v)
}

func (c *sealConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	return c.exec(ctx, query, args, func() (result driver.Result, err error) {
		if query != MySQLSchema {
			return c.mysqlConn.ExecContext(ctx, query, args)
		}
		for statement := range strings.SplitSeq(strings.TrimSuffix(query, ";\n"), ";") {
			result, err = c.mysqlConn.ExecContext(ctx, statement, args)
			if err != nil {
				break
			}
		}
		return result, err
	})
}

func (c *sealConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	return c.query(ctx, query, func() (driver.Rows, error) { return c.mysqlConn.QueryContext(ctx, query, args) })
}

func (c *sealConn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	if query == connCallStatement { // the connection may be busy with the rows of a query
		return sealStmt{unprepared{}, c, query}, nil
	}
	stmt, err := c.prepare(ctx, query)
	if err != nil {
		return nil, c.note(err)
	}
	return sealStmt{stmt, c, query}, nil
}

func (c *sealConn) prepare(ctx context.Context, query string) (mysqlStmt, error) {
	stmt, err := c.mysqlConn.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	return narrow[mysqlStmt](stmt)
}

func (c *sealConn) exec(ctx context.Context, statement string, args []driver.NamedValue,
	run func() (driver.Result, error)) (driver.Result, error) {
	if len(args) == 1 {
		if call, ok := args[0].Value.(connCall); ok {
			return driver.RowsAffected(0), call(ctx, c)
		}
	}
	if err := c.tx.admit(ctx, statement); err != nil {
		return nil, err
	}
	result, err := run()
	return result, c.note(err)
}

func (c *sealConn) query(ctx context.Context, statement string, run func() (driver.Rows, error)) (driver.Rows, error) {
	if err := c.tx.admit(ctx, statement); err != nil {
		return nil, err
	}
	rows, err := run()
	if err != nil || c.tx == nil {
		return rows, c.note(err)
	}
	full, err := narrow[mysqlRows](rows)
	if err != nil {
		return nil, err
	}
	c.tx.openRows++
	return sealRows{full, c.tx}, nil
}

// run runs a statement of the journal. It keeps one that the driver wants prepared, which saves each order two round trips.
// With interpolateParams, as for a proxy that prepared statements hinder, the driver wants none.
func (c *sealConn) run(ctx context.Context, statement string, values ...driver.Value) (result driver.Result, err error) {
	defer func() { c.isDemoted = c.isDemoted || isReadOnly(err) }()
	args := make([]driver.NamedValue, len(values))
	for i, v := range values {
		args[i] = driver.NamedValue{Ordinal: i + 1, Value: v}
	}
	result, err = c.mysqlConn.ExecContext(ctx, statement, args)
	if err != driver.ErrSkip {
		return result, err
	}
	stmt := c.prepared[statement]
	if stmt == nil {
		stmt, err = c.prepare(ctx, statement)
		if err != nil {
			return nil, err
		}
		c.prepared[statement] = stmt
	}
	result, err = stmt.ExecContext(ctx, args)
	if err != nil { // the server may have lost the statement, or kept a part of its arguments
		delete(c.prepared, statement)
		_ = stmt.Close()
	}
	return result, err
}

// text runs a query of the journal that has one row, with one text.
func (c *sealConn) text(ctx context.Context, query string) (string, error) {
	rows, err := c.mysqlConn.QueryContext(ctx, query, nil)
	if err != nil {
		return "", err
	}
	row := make([]driver.Value, 1)
	err = rows.Next(row)
	text := fmt.Sprintf("%s", row[0]) // Close reuses its bytes
	return text, errors.Join(err, rows.Close())
}

type sealStmt struct {
	mysqlStmt
	conn *sealConn
	text string
}

func (s sealStmt) CheckNamedValue(v *driver.NamedValue) error { return s.conn.CheckNamedValue(v) }

func (s sealStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.conn.exec(ctx, s.text, args, func() (driver.Result, error) { return s.mysqlStmt.ExecContext(ctx, args) })
}

func (s sealStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.conn.query(ctx, s.text, func() (driver.Rows, error) { return s.mysqlStmt.QueryContext(ctx, args) })
}

// unprepared is connCallStatement, which never reaches the server.
type unprepared struct{ mysqlStmt }

func (unprepared) NumInput() int { return 1 }
func (unprepared) Close() error  { return nil }

// sealRows are rows in a transaction. A deadlock can come with any of them.
type sealRows struct {
	mysqlRows
	tx *sealTx
}

func (r sealRows) Next(dest []driver.Value) error { return r.tx.note(r.mysqlRows.Next(dest)) }
func (r sealRows) NextResultSet() error           { return r.tx.note(r.mysqlRows.NextResultSet()) }

func (r sealRows) Close() error {
	r.tx.openRows--
	return r.tx.note(r.mysqlRows.Close())
}
