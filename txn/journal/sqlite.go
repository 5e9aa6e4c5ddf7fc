package journal

import (
	"context"
	"database/sql"
	"errors"
	"time"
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
	return Database{sqlStore{db, sqlite{}, "SQLiteSchema", sqliteMissing, sqliteNow}}
}

type sqlite struct{}

const (
	sqliteMissing = `SELECT count(*) < 2 FROM sqlite_master WHERE name IN ('ottla_journal', 'ottla_journal_number')`
	sqliteNow     = `CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)`
)

// prepare has nothing to do: SQLite has one isolation level, and one writer at a time.
func (sqlite) prepare(context.Context, *sql.DB, time.Duration) error { return nil }

func (sqlite) run(_ context.Context, db *sql.DB, statement func(querier) error) error {
	return statement(db)
}

const sqliteNumber = `UPDATE ottla_journal_number SET n = n + 1 RETURNING n`

func (sqlite) claim(ctx context.Context, db *sql.DB, statement string, args ...any) (top int64, ok bool, err error) {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return 0, false, err
	}
	defer tx.Rollback()
	if n, err := affected(tx.ExecContext(ctx, statement, args...)); err != nil || n == 0 {
		return 0, false, err
	}
	if err := tx.QueryRowContext(ctx, sqliteNumber).Scan(&top); err != nil {
		return 0, false, err
	}
	err = tx.Commit()
	return top, err == nil, err
}

// insert needs no locks of its own, because SQLite has one writer at a time.
func (sqlite) insert(ctx context.Context, tx *sql.Tx, m member, keys []int64, records []byte, _ time.Duration) (r row, ok bool, err error) {
	r.records = records
	err = tx.QueryRowContext(ctx, `UPDATE ottla_journal_number SET n = n + 1
		WHERE EXISTS (SELECT 1 FROM ottla_journal_member WHERE name = $1 AND number = $2 AND generation = $3) RETURNING n`,
		m.name, m.number, m.generation).Scan(&r.n)
	if errors.Is(err, sql.ErrNoRows) {
		return row{}, false, nil
	}
	if err != nil {
		return row{}, false, err
	}
	for i, key := range keys {
		if key != 0 {
			r.older, err = appendOlder(ctx, tx, m, key, r.older)
			if err != nil {
				return row{}, false, err
			}
		}
		if _, err = tx.ExecContext(ctx,
			`INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ($1, $2, $3, $4, $5, `+sqliteNow+`, $6)`,
			m.name, m.number, r.n, i+1, key, records); err != nil {
			return row{}, false, err
		}
		records = nil // the first part has all of them
	}
	return r, true, nil
}

func appendOlder(ctx context.Context, tx *sql.Tx, m member, key int64, older []place) ([]place, error) {
	rows, err := tx.QueryContext(ctx, `SELECT member, max(n) FROM ottla_journal WHERE key = $1 AND member <> $2 GROUP BY member`, key, m.number)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var p place
		if err := rows.Scan(&p.member, &p.n); err != nil {
			return nil, err
		}
		older = append(older, p)
	}
	return older, rows.Err()
}
