//go:build explore

package crowd

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// database stands in for SQLite, which this module does not have. It knows the statements of one journal in one
// process. Like SQLite, it runs one transaction at a time.
type database struct {
	turn      chan struct{} // capacity 1: held during a transaction, or a statement outside of one
	committed tables
}

type tables struct {
	cluster, mark, holder string
	number                int64
	rows                  map[int64][]byte // of records, by number
	groups                map[string]string
	positions             map[string]int64
}

func newDatabase() *database {
	return &database{turn: make(chan struct{}, 1), committed: tables{
		rows: map[int64][]byte{}, groups: map[string]string{}, positions: map[string]int64{},
	}}
}

type row = []driver.Value

// execute runs a statement. The result of a change has an empty row for each row that it has changed.
func (t *tables) execute(statement string, args row) []row {
	is := func(prefix string) bool { return strings.HasPrefix(statement, prefix) }
	changed := []row{{}}
	switch {
	case is("SELECT count(*) < 2 FROM sqlite_master"), is("SELECT COALESCE(min(part), -1) >= 0"):
		return []row{{false}}
	case is("INSERT INTO ottla_journal_name "):
		t.cluster, t.mark = args[1].(string), args[2].(string)
		return changed
	case is("SELECT cluster, mark "):
		return []row{{t.cluster, t.mark}}

	case is("SELECT number, generation, holder"):
		if t.holder == "" {
			return nil
		}
		return []row{{int64(1), int64(1), t.holder, false, false}}
	case is("INSERT INTO ottla_journal_member "):
		t.holder = args[3].(string)
		return changed
	case is("UPDATE ottla_journal_member SET expires"):
		return changed
	case is("SELECT count(*) = 1 FROM ottla_journal_member"), is("SELECT count(*) > 0 FROM ottla_journal_member"):
		return []row{{true}}
	case is("SELECT number, (SELECT max(n) "), is("SELECT j.n, o.member"): // the rows of other processes
		return nil

	case is("SELECT COALESCE(max(("): // this database never goes back
		return []row{{t.number, t.number}}
	case is("UPDATE ottla_journal_number SET n = $1"):
		t.number = args[0].(int64)
		return changed
	case is("UPDATE ottla_journal_number "):
		t.number++
		return []row{{t.number}}
	case is("INSERT INTO ottla_journal (name, member, n, part, key, created, records)"):
		if args[3] == int64(1) {
			t.rows[args[2].(int64)] = slices.Clone(args[5].([]byte))
		}
		return changed
	case is("INSERT INTO ottla_journal (name, member, n, part, key, created)"): // only probes, and is rolled back
		if t.rows[args[2].(int64)] != nil {
			return nil
		}
		return changed
	case is("SELECT n, records "):
		return t.between(args[2].(int64), args[3].(int64), args[4].(int64))
	case is("SELECT COALESCE(min(n), 0) "):
		if len(t.rows) == 0 {
			return []row{{int64(0)}}
		}
		return []row{{slices.Min(slices.Collect(maps.Keys(t.rows)))}}
	case is("SELECT member, count(*), "):
		return []row{{int64(1), int64(len(t.rows)), int64(0)}}
	case is("DELETE FROM ottla_journal "):
		maps.DeleteFunc(t.rows, func(n int64, _ []byte) bool { return n <= args[2].(int64) })
		return changed

	case is("INSERT INTO ottla_journal_position ("):
		t.groups[args[1].(string)] = args[2].(string)
		return changed
	case is("SELECT incarnation "):
		return []row{{t.groups[args[1].(string)]}}
	case is("INSERT INTO ottla_journal_position AS p "):
		partition, next := fmt.Sprint(args[1:3]), args[4].(int64)
		if t.positions[partition] >= next {
			return nil
		}
		t.positions[partition] = next
		return changed
	case is("UPDATE ottla_journal_position SET next = $5"):
		partition, next, expected := fmt.Sprint(args[1:3]), args[4].(int64), args[5].(int64)
		if stored := t.positions[partition]; stored < expected || stored >= next {
			return nil
		}
		t.positions[partition] = next
		return changed
	case is("SELECT next FROM ottla_journal_position "):
		return []row{{t.positions[fmt.Sprint(args[1:3])]}}
	}
	panic("the crowd's database does not know this statement; add it: " + statement)
}

func (t *tables) between(after, upTo, limit int64) []row {
	var found []row
	for _, n := range slices.Sorted(maps.Keys(t.rows)) {
		if n > after && n <= upTo && int64(len(found)) < limit {
			found = append(found, row{n, t.rows[n]})
		}
	}
	return found
}

func (d *database) Connect(context.Context) (driver.Conn, error) { return &connection{db: d}, nil }
func (d *database) Driver() driver.Driver                        { return nil }

// A connection is also its own transaction, which works on a copy of the tables.
type connection struct {
	db   *database
	open *tables
}

func (c *connection) BeginTx(ctx context.Context, _ driver.TxOptions) (driver.Tx, error) {
	select {
	case c.db.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	copied := c.db.committed
	copied.rows = maps.Clone(copied.rows)
	copied.groups = maps.Clone(copied.groups)
	copied.positions = maps.Clone(copied.positions)
	c.open = &copied
	return c, nil
}

func (c *connection) Commit() error {
	c.db.committed = *c.open
	return c.Rollback()
}

func (c *connection) Rollback() error {
	c.open = nil
	<-c.db.turn
	return nil
}

func (c *connection) execute(ctx context.Context, statement string, named []driver.NamedValue) ([]row, error) {
	if c.open == nil {
		_, err := c.BeginTx(ctx, driver.TxOptions{})
		if err != nil {
			return nil, err
		}
		defer c.Commit()
	}
	var args row
	for _, arg := range named {
		args = append(args, arg.Value)
	}
	return c.open.execute(statement, args), nil
}

func (c *connection) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	rows, err := c.execute(ctx, query, args)
	return driver.RowsAffected(len(rows)), err
}

func (c *connection) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	rows, err := c.execute(ctx, query, args)
	return &result{rows}, err
}

func (c *connection) Prepare(string) (driver.Stmt, error) { return nil, errors.ErrUnsupported }
func (c *connection) Begin() (driver.Tx, error)           { return nil, errors.ErrUnsupported }
func (c *connection) Close() error                        { return nil }

type result struct{ rows []row }

func (r *result) Columns() []string {
	if len(r.rows) == 0 {
		return nil
	}
	return make([]string, len(r.rows[0]))
}

func (r *result) Next(into []driver.Value) error {
	if len(r.rows) == 0 {
		return io.EOF
	}
	copy(into, r.rows[0])
	r.rows = r.rows[1:]
	return nil
}

func (r *result) Close() error { return nil }
