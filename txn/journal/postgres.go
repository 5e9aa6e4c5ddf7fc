package journal

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// PostgresSchema makes the tables in PostgreSQL, unless they are there. Run it once, with db.Exec or in a migration.
const PostgresSchema = `
CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name VARCHAR(200) PRIMARY KEY, cluster TEXT NOT NULL, mark TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_journal_member (
	name VARCHAR(200), number INT, generation BIGINT, holder TEXT NOT NULL, expires BIGINT NOT NULL,
	PRIMARY KEY (name, number), UNIQUE (name, number, generation));
CREATE TABLE IF NOT EXISTS ottla_journal (
	name VARCHAR(200), member INT, n BIGINT, part INT, key BIGINT NOT NULL, created BIGINT NOT NULL, records BYTEA,
	PRIMARY KEY (name, member, n, part));
CREATE INDEX IF NOT EXISTS ottla_journal_key ON ottla_journal (key, member, n);
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name VARCHAR(200), topic VARCHAR(249), part INT, incarnation TEXT NOT NULL, next BIGINT NOT NULL,
	PRIMARY KEY (name, topic, part));
CREATE SEQUENCE IF NOT EXISTS ottla_journal_number;
`

// Postgres is a PostgreSQL database, version 11 or newer, with any driver. It needs the tables of PostgresSchema.
//
// Your transactions keep their isolation level, whichever it is. Above READ COMMITTED, repeat a call of Do that fails
// with SQLSTATE 40001, as you would any transaction. The journal's own tables cause no such failure while the process
// has its lease.
//
// The module txn/journal/pgxjournal has the same for a pool of pgx.
func Postgres(db *sql.DB) Database { return postgresWith(newStdPool(db)) }

func postgresWith(db driver.Pool) Database {
	return sqlStore{db, &postgres{}, "PostgresSchema", postgresMissing, postgresNow}.database()
}

type postgres struct {
	// relax is the SQL that starts a READ COMMITTED transaction for run. It is nil if that is the default level.
	relax atomic.Pointer[string]
}

// readCommitted is true in a transaction whose statements see all that is committed.
const readCommitted = `current_setting('transaction_isolation') IN ('read committed', 'read uncommitted')`

func (p *postgres) prepare(ctx context.Context, db driver.Pool, idle time.Duration) error {
	var fine bool
	if err := db.Query(ctx, scanInto(&fine), `SELECT `+readCommitted); err != nil || fine {
		return err
	}
	// The timeout frees the locks of a process that is suspended before its commit.
	relax := fmt.Sprintf(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = %d`,
		idle.Milliseconds())
	p.relax.Store(&relax)
	return nil
}

// run uses READ COMMITTED. At a higher level the journal's statements fail on each other, and make those of Do fail.
func (p *postgres) run(ctx context.Context, db driver.Pool, statement func(driver.Querier) error) error {
	relax := p.relax.Load()
	if relax == nil {
		return statement(db)
	}
	tx, err := db.Begin(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.Exec(ctx, *relax); err != nil {
		return err
	}
	if err := statement(tx); err != nil {
		return err
	}
	return tx.Commit()
}

const (
	postgresMissing = `SELECT to_regclass('ottla_journal_name') IS NULL OR to_regclass('ottla_journal') IS NULL`
	postgresNow     = `(EXTRACT(EPOCH FROM clock_timestamp()) * 1000)::BIGINT`
)

// claim draws the number in the statement that changes the member. So both become durable together, and a crash cannot
// issue the number again.
func (p *postgres) claim(ctx context.Context, db driver.Pool, statement string, args ...any) (top int64, ok bool, err error) {
	err = p.run(ctx, db, func(q driver.Querier) error {
		return q.Query(ctx, scanInto(&top), statement+` RETURNING nextval('ottla_journal_number')`, args...)
	})
	return top, top != 0 && err == nil, err
}

// postgresInsert takes one round trip. The key share lock keeps the generation until the transaction ends. It lets the
// lease be renewed meanwhile, since only the generation is part of a unique index. The timeout ends the transaction of
// a process that is suspended before its commit, because others wait for its lock.
//
// newest steps through the index, from one member's newest row of a key to the next member's. So a long backlog of one
// key does not slow it down. The subquery around $5 hides the number of keys from the planner. Otherwise it would plan
// each call again, which costs more than the call.
//
// Above READ COMMITTED it does not look for older rows, and returns NULL for them. The snapshot could miss some, and
// under SERIALIZABLE the read would conflict with the inserts of others.
const postgresInsert = `
WITH RECURSIVE me AS (
	SELECT nextval('ottla_journal_number') AS n, set_config('idle_in_transaction_session_timeout', $4::TEXT, true) AS idle
	FROM ottla_journal_member WHERE name = $1::TEXT AND number = $2::INT AND generation = $3::BIGINT AND holder = $7::TEXT
	FOR KEY SHARE),
keys AS (
	SELECT key::BIGINT AS key, part::INT AS part
	FROM unnest(string_to_array((SELECT $5::TEXT), ',')) WITH ORDINALITY AS k (key, part)),
added AS (
	INSERT INTO ottla_journal (name, member, n, part, key, created, records)
	SELECT $1::TEXT, $2::INT, me.n, keys.part, keys.key, ` + postgresNow + `, CASE keys.part WHEN 1 THEN $6::BYTEA END FROM me, keys),
newest AS (
	SELECT key, 2147483647 AS member, NULL::BIGINT AS n FROM keys WHERE key <> 0
	UNION ALL
	SELECT newest.key, o.member, o.n FROM newest, LATERAL (
		SELECT j.member, j.n FROM ottla_journal j WHERE j.key = newest.key AND j.member < newest.member
		ORDER BY j.member DESC, j.n DESC LIMIT 1) o),
older AS (
	SELECT member, max(n) AS n FROM newest WHERE n IS NOT NULL AND member <> $2::INT GROUP BY member)
SELECT me.n, CASE WHEN ` + readCommitted + ` THEN COALESCE((SELECT string_agg(member || ' ' || n, ' ') FROM older), '') END FROM me`

func (*postgres) insert(ctx context.Context, tx driver.Tx, e entry) (r row, ok bool, err error) {
	texts := make([]string, len(e.keys))
	for i, k := range e.keys {
		texts[i] = strconv.FormatInt(k, 10)
	}
	var others sql.NullString
	err = tx.Query(ctx, scanInto(&r.n, &others), postgresInsert, e.name, e.number, e.generation,
		strconv.FormatInt(e.idle.Milliseconds(), 10), strings.Join(texts, ","), e.records, e.holder)
	if err != nil || r.n == 0 {
		return row{}, false, err
	}
	r.records, r.olderUnknown = e.records, !others.Valid
	for f := strings.Fields(others.String); len(f) >= 2 && err == nil; f = f[2:] {
		var p place
		_, err = fmt.Sscan(f[0]+" "+f[1], &p.member, &p.n)
		if err == nil {
			r.older = append(r.older, p)
		}
	}
	return r, err == nil, err
}
