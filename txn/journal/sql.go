package journal

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// sqlStore implements store in SQL. Statements that differ between databases are in dialect.
type sqlStore struct {
	db driver.Pool
	dialect
	searches

	schema  string // the name of the constant that makes the tables
	missing string // a query that is true if the tables are missing
	now     string // an expression for the time in milliseconds since 1970
	last    string // an expression for the number that was drawn last, or less
	draws   string // a query that draws $1 numbers, and returns the last
}

func (s sqlStore) database() Database {
	_, std := s.db.(stdPool)
	return Database{names: s, store: backend{s, s, s}, dialect: s.dialect, pgx: !std}
}

// dialect is the SQL that differs between databases.
type dialect interface {
	// prepare checks the database's default isolation level, for run. The database may end a transaction of run that is
	// idle for that long.
	prepare(ctx context.Context, db driver.Pool, idle time.Duration) error
	// run executes one statement of the journal's own, so that it conflicts with no transaction of Do. It may
	// repeat a statement that had no response.
	run(ctx context.Context, db driver.Pool, f statement) error
	// try is run in a transaction that is rolled back.
	try(ctx context.Context, db driver.Pool, f statement) error
	// start begins a transaction of Do. ctx must end after it.
	start(ctx context.Context, db driver.Pool) (driver.Tx, error)
	// claim runs a statement that changes one member, and returns the next number if it has changed one.
	claim(ctx context.Context, db driver.Pool, statement string, args ...any) (top int64, ok bool, err error)
	insert(ctx context.Context, tx driver.Tx, e entry) (r row, ok bool, err error)
	raiseToClock(ctx context.Context, tx driver.Tx, idle time.Duration) error

	// These are raise, writers and lacksRight of the store.
	raiseNumber(ctx context.Context, db driver.Pool, known int64, toClock bool) (drawn, last int64, err error)
	openWriters(ctx context.Context, db driver.Pool) ([]string, error)
	missingGrant(ctx context.Context, db driver.Pool) (string, error)

	guests() offerDialect
}

// searches are the reads of ottla_journal whose plans need care.
type searches interface {
	// lowest and highest follow the FROM of a query for min(n) or max(n) of the rows that match.
	lowest(where string) string
	highest(where string) string
	// olderRows is the query of the store's older.
	olderRows() string
	// scan is run for a query that reads all rows.
	scan(ctx context.Context, db driver.Pool, f statement) error
}

type statement func(context.Context, driver.Querier) error

// queryOf is a query with at most one row, or one whose scan may see a row twice.
func queryOf(scan func(driver.Row) error, query string, args ...any) statement {
	return func(ctx context.Context, q driver.Querier) error { return q.Query(ctx, scan, query, args...) }
}

// exec runs a statement, and returns how many rows it has changed.
func (s sqlStore) exec(ctx context.Context, statement string, args ...any) (n int64, err error) {
	err = s.run(ctx, s.db, func(ctx context.Context, q driver.Querier) (err error) {
		n, err = q.Exec(ctx, statement, args...)
		return err
	})
	return n, err
}

// query runs a query, and calls scan for each row.
func (s sqlStore) query(ctx context.Context, scan func(driver.Row) error, query string, args ...any) error {
	return s.run(ctx, s.db, queryOf(scan, query, args...))
}

// collect is query for a scan that gathers rows. It calls reset before each attempt.
func (s sqlStore) collect(ctx context.Context, reset func(), scan func(driver.Row) error, query string, args ...any) error {
	return s.run(ctx, s.db, func(ctx context.Context, q driver.Querier) error {
		reset()
		return q.Query(ctx, scan, query, args...)
	})
}

// scanInto is the scan of a query with at most one row.
func scanInto(values ...any) func(driver.Row) error {
	return func(r driver.Row) error { return r.Scan(values...) }
}

// check prepares the dialect, and fails if the tables are missing.
func (s sqlStore) check(ctx context.Context, idle time.Duration) error {
	if err := s.prepare(ctx, s.db, idle); err != nil {
		return err
	}
	var gone bool
	if err := s.query(ctx, scanInto(&gone), s.missing); err != nil || !gone {
		return err
	}
	return fmt.Errorf("the database has no table ottla_journal; make the tables once, with db.Exec(journal.%s)", s.schema)
}

func (s sqlStore) register(ctx context.Context, name string, r registration, idle time.Duration) (registration, error) {
	if err := s.check(ctx, idle); err != nil {
		return registration{}, err
	}
	_, err := s.exec(ctx, `INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`,
		name, r.cluster, r.mark)
	if err != nil {
		return registration{}, err
	}
	return s.readName(ctx, name)
}

func (s sqlStore) registered(ctx context.Context, name string, idle time.Duration) (registration, error) {
	if err := s.check(ctx, idle); err != nil {
		return registration{}, err
	}
	return s.readName(ctx, name)
}

func (s sqlStore) readName(ctx context.Context, name string) (r registration, err error) {
	err = s.query(ctx, scanInto(&r.cluster, &r.mark), `SELECT cluster, mark FROM ottla_journal_name WHERE name = $1`, name)
	return r, err
}

func (s sqlStore) members(ctx context.Context, name string) (all []memberLease, err error) {
	err = s.collect(ctx, func() { all = nil }, func(rows driver.Row) error {
		o := memberLease{member: member{name: name}}
		err := rows.Scan(&o.number, &o.generation, &o.holder, &o.released, &o.expired)
		all = append(all, o)
		return err
	}, `SELECT number, generation, holder, expires = 0, expires < `+s.now+` FROM ottla_journal_member WHERE name = $1 ORDER BY number`, name)
	return all, err
}

func (s sqlStore) take(ctx context.Context, m member, lease time.Duration) (top int64, ok bool, err error) {
	until := fmt.Sprintf("%s + %d", s.now, lease.Milliseconds())
	if m.generation == 1 {
		return s.claim(ctx, s.db,
			`INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ($1, $2, $3, $4, `+until+`) ON CONFLICT DO NOTHING`,
			m.name, m.number, m.generation, m.holder)
	}
	return s.claim(ctx, s.db, `UPDATE ottla_journal_member SET generation = generation + 1, holder = $1, expires = `+until+
		` WHERE name = $2 AND number = $3 AND generation = $4`,
		m.holder, m.name, m.number, m.generation-1)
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
	n, err := s.exec(ctx, `UPDATE ottla_journal_member SET expires = `+at+` WHERE name = $1 AND number = $2 AND generation = $3 AND holder = $4`,
		m.name, m.number, m.generation, m.holder)
	return n == 1 && err == nil, err
}

func (s sqlStore) current(ctx context.Context, m member) (ok bool, err error) {
	err = s.query(ctx, scanInto(&ok),
		`SELECT count(*) = 1 FROM ottla_journal_member WHERE name = $1 AND number = $2 AND generation = $3 AND holder = $4`,
		m.name, m.number, m.generation, m.holder)
	return ok, err
}

// landed inserts the same row and rolls that back: an insert waits for an open transaction that has inserted the row before.
func (s sqlStore) landed(ctx context.Context, m member, n int64) (bool, error) {
	var inserted int64
	err := s.try(ctx, s.db, func(ctx context.Context, q driver.Querier) (err error) {
		inserted, err = q.Exec(ctx,
			`INSERT INTO ottla_journal (name, member, n, part, key, created) VALUES ($1, $2, $3, 1, 0, 0) ON CONFLICT DO NOTHING`,
			m.name, m.number, n)
		return err
	})
	return inserted == 0, err
}

func (s sqlStore) rows(ctx context.Context, m member, from, upTo int64, limit int) (all []row, err error) {
	size := 0
	err = s.collect(ctx, func() { all, size = nil, 0 }, func(rows driver.Row) error {
		if size >= maxBatch {
			return nil
		}
		r := row{olderUnknown: true}
		err := rows.Scan(&r.n, &r.records)
		size += len(r.records)
		all = append(all, r)
		return err
	}, `SELECT n, records FROM ottla_journal WHERE name = $1 AND member = $2 AND n > $3 AND n <= $4 AND part = 1 ORDER BY n LIMIT $5`,
		m.name, m.number, from, upTo, limit)
	return all, err
}

func (s sqlStore) older(ctx context.Context, m member, from, upTo int64) (map[int64][]place, error) {
	all := map[int64][]place{}
	return all, s.collect(ctx, func() { clear(all) }, func(rows driver.Row) error {
		var n int64
		var other int
		var last sql.NullInt64
		err := rows.Scan(&n, &other, &last)
		if last.Valid {
			all[n] = append(all[n], place{other, last.Int64})
		}
		return err
	}, s.olderRows(), m.name, m.number, from, upTo)
}

// ofMember selects the rows of the member $2.
const ofMember = `name = $1 AND member = $2`

func (s sqlStore) first(ctx context.Context, name string, number int) (n int64, err error) {
	err = s.query(ctx, scanInto(&n), `SELECT COALESCE(min(n), 0) FROM `+s.lowest(ofMember), name, number)
	return n, err
}

func (s sqlStore) backlog(ctx context.Context, name string) (map[int]waitingRows, error) {
	all := map[int]waitingRows{}
	add := func(found driver.Row) error {
		var number, rows int
		var millis int64
		err := found.Scan(&number, &rows, &millis)
		all[number] = waitingRows{rows, time.Duration(max(millis, 0)) * time.Millisecond}
		return err
	}
	return all, s.scan(ctx, s.db, func(ctx context.Context, q driver.Querier) error {
		clear(all)
		return q.Query(ctx, add,
			`SELECT member, count(*), `+s.now+` - min(created) FROM ottla_journal WHERE name = $1 AND part = 1 GROUP BY member`, name)
	})
}

// clear has a lower bound that excludes no row, for the sake of PostgreSQL's planner. While a backlog drains, the
// statistics still count the deleted rows below upTo. Without the bound, each call would then read the whole table.
func (s sqlStore) clear(ctx context.Context, m member, upTo int64) error {
	_, err := s.exec(ctx, `DELETE FROM ottla_journal WHERE name = $1 AND member = $2 AND n <= $3
		AND n >= (SELECT min(n) FROM `+s.lowest(ofMember)+`) AND EXISTS (
		SELECT 1 FROM ottla_journal_member WHERE name = $1 AND number = $2 AND generation = $4 AND holder = $5)`,
		m.name, m.number, upTo, m.generation, m.holder)
	return err
}

func (s sqlStore) lastNumbers(ctx context.Context, name string) (last, stored int64, err error) {
	err = s.query(ctx, scanInto(&stored, &last), `SELECT COALESCE(max((
		SELECT max(n) FROM `+s.highest(`name = $1 AND member = m.number`)+`)), 0), `+s.last+`
		FROM ottla_journal_member m WHERE name = $1`, name)
	return last, stored, err
}

func (s sqlStore) raise(ctx context.Context, known int64, toClock bool) (drawn, last int64, err error) {
	return s.raiseNumber(ctx, s.db, known, toClock)
}

func (s sqlStore) draw(ctx context.Context, count int64) (last int64, err error) {
	err = s.query(ctx, scanInto(&last), s.draws, count)
	return last, err
}

func (s sqlStore) writers(ctx context.Context) ([]string, error) { return s.openWriters(ctx, s.db) }

func (s sqlStore) lacksRight(ctx context.Context) (string, error) { return s.missingGrant(ctx, s.db) }

func (s sqlStore) begin(ctx context.Context) (transaction, error) {
	tx, err := s.start(ctx, s.db)
	return sqlTransaction{tx, s.dialect}, err
}

type sqlTransaction struct {
	driver.Tx
	dialect
}

func (t sqlTransaction) sqlTx() *sql.Tx {
	std, _ := t.Tx.(stdTx)
	return std.tx
}

func (t sqlTransaction) insert(ctx context.Context, e entry) (r row, ok bool, err error) {
	return t.dialect.insert(ctx, t.Tx, e)
}

func (t sqlTransaction) raiseToClock(ctx context.Context, idle time.Duration) error {
	return t.dialect.raiseToClock(ctx, t.Tx, idle)
}

func (t sqlTransaction) holds(ctx context.Context, name, holder string) (ok bool, err error) {
	err = t.Query(ctx, scanInto(&ok),
		`SELECT count(*) > 0 FROM ottla_journal_member WHERE name = $1 AND holder = $2`, name, holder)
	return ok, err
}
