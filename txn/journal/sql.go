package journal

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// sqlStore implements store with database/sql. Statements that differ between databases are in dialect.
type sqlStore struct {
	db *sql.DB
	dialect

	schema  string // the name of the constant that makes the tables
	missing string // a query that is true if the tables are missing
	now     string // an expression for the time in milliseconds since 1970
}

// dialect is the SQL that differs between databases.
type dialect interface {
	// prepare checks the database's default isolation level, for run. The database may end a transaction of run that is
	// idle for that long.
	prepare(ctx context.Context, db *sql.DB, idle time.Duration) error
	// run executes one statement of the journal's own, so that it conflicts with no transaction of Do.
	run(ctx context.Context, db *sql.DB, statement func(querier) error) error
	// claim runs a statement that changes one member, and returns the next number if it has changed one.
	claim(ctx context.Context, db *sql.DB, statement string, args ...any) (top int64, ok bool, err error)
	insert(ctx context.Context, tx *sql.Tx, m member, keys []int64, records []byte, idle time.Duration) (r row, ok bool, err error)
}

// querier is an *sql.DB or an *sql.Tx.
type querier interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// affected takes the results of ExecContext, and returns how many rows the statement has changed.
func affected(res sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return res.RowsAffected()
}

// exec runs a statement, and returns how many rows it has changed.
func (s sqlStore) exec(ctx context.Context, statement string, args ...any) (n int64, err error) {
	err = s.run(ctx, s.db, func(q querier) (err error) {
		n, err = affected(q.ExecContext(ctx, statement, args...))
		return err
	})
	return n, err
}

// query runs a query, and calls scan for each row.
func (s sqlStore) query(ctx context.Context, scan func(*sql.Rows) error, query string, args ...any) error {
	return s.run(ctx, s.db, func(q querier) error {
		rows, err := q.QueryContext(ctx, query, args...)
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
	})
}

// scanInto is the scan of a query with one row.
func scanInto(values ...any) func(*sql.Rows) error {
	return func(rows *sql.Rows) error { return rows.Scan(values...) }
}

func (s sqlStore) register(ctx context.Context, name, cluster, mark string, idle time.Duration) (ofCluster, ofMark string, err error) {
	if err = s.prepare(ctx, s.db, idle); err != nil {
		return "", "", err
	}
	var gone bool
	if err = s.query(ctx, scanInto(&gone), s.missing); err != nil {
		return "", "", err
	}
	if gone {
		return "", "", fmt.Errorf("the database has no table ottla_journal; make the tables once, with db.Exec(journal.%s)", s.schema)
	}
	_, err = s.exec(ctx, `INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`, name, cluster, mark)
	if err == nil {
		err = s.query(ctx, scanInto(&ofCluster, &ofMark), `SELECT cluster, mark FROM ottla_journal_name WHERE name = $1`, name)
	}
	return ofCluster, ofMark, err
}

func (s sqlStore) members(ctx context.Context, name string) (all []memberLease, err error) {
	err = s.query(ctx, func(rows *sql.Rows) error {
		o := memberLease{member: member{name: name}}
		err := rows.Scan(&o.number, &o.generation, &o.holder, &o.released, &o.expired)
		all = append(all, o)
		return err
	}, `SELECT number, generation, holder, expires = 0, expires < `+s.now+` FROM ottla_journal_member WHERE name = $1 ORDER BY number`, name)
	return all, err
}

func (s sqlStore) take(ctx context.Context, m member, holder string, lease time.Duration) (top int64, ok bool, err error) {
	until := fmt.Sprintf("%s + %d", s.now, lease.Milliseconds())
	if m.generation == 1 {
		return s.claim(ctx, s.db,
			`INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ($1, $2, $3, $4, `+until+`) ON CONFLICT DO NOTHING`,
			m.name, m.number, m.generation, holder)
	}
	return s.claim(ctx, s.db, `UPDATE ottla_journal_member SET generation = generation + 1, holder = $1, expires = `+until+
		` WHERE name = $2 AND number = $3 AND generation = $4`,
		holder, m.name, m.number, m.generation-1)
}

func (s sqlStore) renew(ctx context.Context, m member, lease time.Duration) (bool, error) {
	return s.expire(ctx, m, fmt.Sprintf("%s + %d", s.now, lease.Milliseconds()))
}

func (s sqlStore) release(ctx context.Context, m member, unsent bool) error {
	at := "0"
	if unsent {
		at = "1" // long ago
	}
	_, err := s.expire(ctx, m, at)
	return err
}

func (s sqlStore) expire(ctx context.Context, m member, at string) (bool, error) {
	n, err := s.exec(ctx, `UPDATE ottla_journal_member SET expires = `+at+` WHERE name = $1 AND number = $2 AND generation = $3`,
		m.name, m.number, m.generation)
	return n == 1 && err == nil, err
}

func (s sqlStore) current(ctx context.Context, m member) (ok bool, err error) {
	err = s.query(ctx, scanInto(&ok),
		`SELECT count(*) = 1 FROM ottla_journal_member WHERE name = $1 AND number = $2 AND generation = $3`,
		m.name, m.number, m.generation)
	return ok, err
}

// landed inserts the same row and rolls that back: an insert waits for an open transaction that has inserted the row before.
func (s sqlStore) landed(ctx context.Context, m member, n int64) (bool, error) {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return false, err
	}
	defer tx.Rollback()
	inserted, err := affected(tx.ExecContext(ctx,
		`INSERT INTO ottla_journal (name, member, n, part, key, created) VALUES ($1, $2, $3, 1, 0, 0) ON CONFLICT DO NOTHING`,
		m.name, m.number, n))
	return inserted == 0, err
}

func (s sqlStore) rows(ctx context.Context, m member, from, upTo int64, limit int) (all []row, err error) {
	err = s.query(ctx, func(rows *sql.Rows) error {
		r := row{olderUnknown: true}
		err := rows.Scan(&r.n, &r.records)
		all = append(all, r)
		return err
	}, `SELECT n, records FROM ottla_journal WHERE name = $1 AND member = $2 AND n > $3 AND n <= $4 AND part = 1 ORDER BY n LIMIT $5`,
		m.name, m.number, from, upTo, limit)
	return all, err
}

func (s sqlStore) older(ctx context.Context, m member, from, upTo int64) (map[int64][]place, error) {
	all := map[int64][]place{}
	return all, s.query(ctx, func(rows *sql.Rows) error {
		var n int64
		var p place
		err := rows.Scan(&n, &p.member, &p.n)
		all[n] = append(all[n], p)
		return err
	}, `SELECT j.n, o.member, max(o.n) FROM ottla_journal j
		JOIN ottla_journal o ON o.key = j.key AND o.member <> j.member AND o.n < j.n
		WHERE j.name = $1 AND j.member = $2 AND j.n > $3 AND j.n <= $4 AND j.key <> 0 GROUP BY j.n, o.member`, m.name, m.number, from, upTo)
}

func (s sqlStore) first(ctx context.Context, name string, number int) (n int64, err error) {
	err = s.query(ctx, scanInto(&n), `SELECT COALESCE(min(n), 0) FROM ottla_journal WHERE name = $1 AND member = $2`, name, number)
	return n, err
}

func (s sqlStore) backlog(ctx context.Context, name string) (map[int]waitingRows, error) {
	all := map[int]waitingRows{}
	return all, s.query(ctx, func(found *sql.Rows) error {
		var number, rows int
		var millis int64
		err := found.Scan(&number, &rows, &millis)
		all[number] = waitingRows{rows, time.Duration(max(millis, 0)) * time.Millisecond}
		return err
	}, `SELECT member, count(*), `+s.now+` - min(created) FROM ottla_journal WHERE name = $1 AND part = 1 GROUP BY member`, name)
}

func (s sqlStore) clear(ctx context.Context, m member, upTo int64) error {
	_, err := s.exec(ctx, `DELETE FROM ottla_journal WHERE name = $1 AND member = $2 AND n <= $3`, m.name, m.number, upTo)
	return err
}

func (s sqlStore) begin(ctx context.Context) (transaction, error) {
	tx, err := s.db.BeginTx(ctx, nil)
	return sqlTransaction{tx, s.dialect}, err
}

type sqlTransaction struct {
	*sql.Tx
	dialect
}

func (t sqlTransaction) sqlTx() *sql.Tx { return t.Tx }

func (t sqlTransaction) insert(ctx context.Context, m member, keys []int64, records []byte, idle time.Duration) (r row, ok bool, err error) {
	return t.dialect.insert(ctx, t.Tx, m, keys, records, idle)
}
