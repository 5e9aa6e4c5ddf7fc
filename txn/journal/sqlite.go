package journal

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// SQLiteSchema makes the tables in SQLite, unless they are there. Run it once, with db.Exec or in a migration.
const SQLiteSchema = `
CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name TEXT PRIMARY KEY, cluster TEXT NOT NULL, mark TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_journal_member (
	name TEXT, number INTEGER, generation INTEGER, holder TEXT NOT NULL, expires INTEGER NOT NULL,
	PRIMARY KEY (name, number));
CREATE TABLE IF NOT EXISTS ottla_journal (
	name TEXT, member INTEGER, n INTEGER, part INTEGER, key INTEGER NOT NULL, created INTEGER NOT NULL, records BLOB,
	PRIMARY KEY (name, member, n, part));
CREATE INDEX IF NOT EXISTS ottla_journal_key ON ottla_journal (key, member, n);
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name TEXT, topic TEXT, part INTEGER, incarnation TEXT NOT NULL, next INTEGER NOT NULL,
	PRIMARY KEY (name, topic, part));
CREATE TABLE IF NOT EXISTS ottla_journal_number (id INTEGER PRIMARY KEY CHECK (id = 1), n INTEGER NOT NULL);
INSERT INTO ottla_journal_number (id, n) VALUES (1, 0) ON CONFLICT DO NOTHING;
`

// SQLite is an SQLite database, version 3.35 or newer, with any driver. It needs the tables of SQLiteSchema.
//
// SQLite lets one transaction write at a time. Open the database so that the others wait, instead of failing: with modernc.org/sqlite
// that is "file:orders.db?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(wal)".
func SQLite(db *sql.DB) Database {
	return sqlStore{newStdPool(db), sqlite{}, sqlite{}, "SQLiteSchema", sqliteMissing, sqliteNow, sqliteLast, sqliteDraws}.database()
}

type sqlite struct{}

const (
	sqliteMissing = `SELECT count(*) < 2 FROM sqlite_master WHERE name IN ('ottla_journal', 'ottla_journal_number')`
	sqliteNow     = `CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)`
	sqliteLast    = `(SELECT n FROM ottla_journal_number)`
	sqliteDraws   = `UPDATE ottla_journal_number SET n = n + $1 RETURNING n`
)

// prepare has nothing to do: SQLite has one isolation level, and one writer at a time.
func (sqlite) prepare(context.Context, driver.Pool, time.Duration) error { return nil }

// run sets no deadline: SQLite has no connection that could go silent.
func (sqlite) run(ctx context.Context, db driver.Pool, f statement) error { return f(ctx, db) }

func (sqlite) try(ctx context.Context, db driver.Pool, f statement) error {
	tx, err := db.Begin(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	return f(ctx, tx)
}

func (sqlite) scan(ctx context.Context, db driver.Pool, f statement) error { return f(ctx, db) }

func (sqlite) lowest(where string) string  { return `ottla_journal WHERE ` + where }
func (sqlite) highest(where string) string { return `ottla_journal WHERE ` + where }

// sqliteOlder finds each older row with one step in the index, however many rows have its key. It skips the members that
// have no rows before the last one of the range.
const sqliteOlder = `SELECT j.n, o.member, max((
		SELECT k.n FROM ottla_journal k WHERE k.key = j.key AND k.member = o.member AND k.n < j.n ORDER BY k.n DESC LIMIT 1))
	FROM ottla_journal j, (
		SELECT m.number AS member FROM ottla_journal_member m WHERE m.name = $1 AND m.number <> $2
		AND (SELECT min(f.n) FROM ottla_journal f WHERE f.name = $1 AND f.member = m.number) < $4) o
	WHERE j.name = $1 AND j.member = $2 AND j.n > $3 AND j.n <= $4 AND j.key <> 0 GROUP BY j.n, o.member`

func (sqlite) olderRows() string { return sqliteOlder }

func (sqlite) start(ctx context.Context, db driver.Pool) (driver.Tx, error) { return db.Begin(ctx) }

func (sqlite) openWriters(context.Context, driver.Pool) ([]string, error) {
	return nil, errors.ErrUnsupported
}

func (sqlite) missingGrant(context.Context, driver.Pool) (string, error) { return "", nil }

func (sqlite) raiseNumber(ctx context.Context, db driver.Pool, known int64, toClock bool) (drawn, last int64, err error) {
	err = db.Query(ctx, scanInto(&drawn), sqliteNumber)
	if err != nil || (drawn > known && !toClock) {
		return drawn, drawn, err
	}
	err = db.Query(ctx, scanInto(&last), sqliteRaise, known)
	return drawn, last, err
}

func (sqlite) raiseToClock(ctx context.Context, tx driver.Tx, _ time.Duration) error {
	return tx.Query(ctx, scanInto(new(int64)), sqliteRaise, int64(0))
}

const (
	sqliteNumber = `UPDATE ottla_journal_number SET n = n + 1 RETURNING n`
	sqliteRaise  = `UPDATE ottla_journal_number SET n = max(n, $1, ` + sqliteNow + ` * 1000) RETURNING n`
)

func (sqlite) claim(ctx context.Context, db driver.Pool, statement string, args ...any) (top int64, ok bool, err error) {
	tx, err := db.Begin(ctx)
	if err != nil {
		return 0, false, err
	}
	defer tx.Rollback()
	if n, err := tx.Exec(ctx, statement, args...); err != nil || n == 0 {
		return 0, false, err
	}
	if err := tx.Query(ctx, scanInto(&top), sqliteNumber); err != nil {
		return 0, false, err
	}
	err = tx.Commit()
	return top, err == nil, err
}

// insert needs no locks of its own, because SQLite has one writer at a time.
func (sqlite) insert(ctx context.Context, tx driver.Tx, e entry) (r row, ok bool, err error) {
	err = tx.Query(ctx, scanInto(&r.n), `UPDATE ottla_journal_number SET n = n + 1 WHERE EXISTS (
		SELECT 1 FROM ottla_journal_member WHERE name = $1 AND number = $2 AND generation = $3 AND holder = $4) RETURNING n`,
		e.name, e.number, e.generation, e.holder)
	if err != nil || r.n == 0 {
		return row{}, false, err
	}
	if n := e.unused(r.n); n != r.n { // the call that had this number may still look for its row
		r.n = n
		if _, err := tx.Exec(ctx, `UPDATE ottla_journal_number SET n = $1`, n); err != nil {
			return row{}, false, err
		}
	}

	r.records = e.records
	records := e.records
	for i, key := range e.keys {
		if key != 0 {
			r.older, err = appendOlder(ctx, tx, e.member, key, r.older)
			if err != nil {
				return row{}, false, err
			}
		}
		if _, err = tx.Exec(ctx,
			`INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ($1, $2, $3, $4, $5, `+sqliteNow+`, $6)`,
			e.name, e.number, r.n, i+1, key, records); err != nil {
			return row{}, false, err
		}
		records = nil // the first part has all of them
	}
	return r, true, nil
}

// appendOlder takes one step in the index for each other member, however many rows have the key.
func appendOlder(ctx context.Context, tx driver.Tx, m member, key int64, older []place) ([]place, error) {
	err := tx.Query(ctx, func(found driver.Row) error {
		var other int
		var last sql.NullInt64
		err := found.Scan(&other, &last)
		if last.Valid {
			older = append(older, place{other, last.Int64})
		}
		return err
	}, `SELECT number, (SELECT max(n) FROM ottla_journal WHERE key = $1 AND member = number)
		FROM ottla_journal_member WHERE name = $2 AND number <> $3`, key, m.name, m.number)
	return older, err
}
