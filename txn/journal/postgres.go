package journal

import (
	"context"
	"database/sql"
	"errors"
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
	p := &postgres{}
	return sqlStore{db, p, p, "PostgresSchema", postgresMissing, postgresNow, postgresLast, postgresDraws}.database()
}

type postgres struct {
	idle    atomic.Int64 // the time.Duration that prepare was given
	strict  atomic.Bool  // the default level is above READ COMMITTED
	version atomic.Int64 // server_version_num

	earlyCheck earlyCheck
}

// limit is the time for the first attempt of a statement.
func (p *postgres) limit() time.Duration { return max(time.Duration(p.idle.Load()), time.Second) }

// readCommitted is true in a transaction whose statements see all that is committed.
const readCommitted = `current_setting('transaction_isolation') IN ('read committed', 'read uncommitted')`

func (p *postgres) prepare(ctx context.Context, db driver.Pool, idle time.Duration) error {
	p.idle.Store(int64(idle))
	var strict bool
	var version int64
	err := p.run(ctx, db, queryOf(scanInto(&strict, &version),
		`SELECT current_setting('default_transaction_isolation') IN ('repeatable read', 'serializable'),
		current_setting('server_version_num')::INT`))
	if err == nil {
		p.strict.Store(strict)
		p.version.Store(version)
	}
	return err
}

// run uses READ COMMITTED. At a higher level the journal's statements fail on each other, and make those of Do fail.
func (p *postgres) run(ctx context.Context, db driver.Pool, f statement) error {
	committed := func(ctx context.Context, tx driver.Tx) error {
		if err := p.relaxed(ctx, tx, f); err != nil {
			return err
		}
		return tx.Commit()
	}
	if p.strict.Load() {
		return p.transact(ctx, db, committed)
	}
	late, err := within(ctx, p.limit(), func(ctx context.Context) error { return f(ctx, db) })
	if !late {
		return err
	}
	return persist(ctx, db, p.limit(), committed)
}

func (p *postgres) try(ctx context.Context, db driver.Pool, f statement) error {
	return p.transact(ctx, db, func(ctx context.Context, tx driver.Tx) error { return p.relaxed(ctx, tx, f) })
}

// transact calls f in a transaction, and rolls back unless f has committed.
func (p *postgres) transact(ctx context.Context, db driver.Pool, f func(context.Context, driver.Tx) error) error {
	late, err := within(ctx, p.limit(), func(ctx context.Context) error {
		tx, err := db.Begin(ctx)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		return f(ctx, tx)
	})
	if !late {
		return err
	}
	return persist(ctx, db, p.limit(), f)
}

// relaxed runs f at READ COMMITTED. The timeout frees the locks of a process that is suspended before its commit.
func (p *postgres) relaxed(ctx context.Context, tx driver.Tx, f statement) error {
	relax := fmt.Sprintf(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL idle_in_transaction_session_timeout = %d`,
		time.Duration(p.idle.Load()).Milliseconds())
	if _, err := tx.Exec(ctx, relax); err != nil {
		return err
	}
	return f(ctx, tx)
}

// start leaves a silent connection for another one, unless the caller has a deadline of its own.
func (p *postgres) start(ctx context.Context, db driver.Pool) (driver.Tx, error) {
	if _, limited := ctx.Deadline(); limited {
		return db.Begin(ctx)
	}
	for limit := p.limit(); ; limit += p.limit() / 4 { // a busy pool may need longer
		if b := beginWithin(ctx, db, limit); !errors.Is(b.err, errSilent) {
			return b.Tx, b.err
		}
	}
}

// openWriters reads pg_locks, which shows the transactions of all roles.
func (p *postgres) openWriters(ctx context.Context, db driver.Pool) ([]string, error) {
	var ids string
	err := p.run(ctx, db, queryOf(scanInto(&ids), `SELECT COALESCE(string_agg(virtualtransaction, ' '), '') FROM pg_locks
		WHERE (mode <> 'AccessShareLock' OR NOT granted) AND relation IN (
			to_regclass('ottla_journal'), to_regclass('ottla_journal_member'), to_regclass('ottla_journal_position'))`))
	return strings.Fields(ids), err
}

func (p *postgres) missingGrant(ctx context.Context, db driver.Pool) (grant string, err error) {
	err = p.run(ctx, db, queryOf(scanInto(&grant),
		`SELECT '`+grantUpdate+` TO ' || quote_ident(current_user) WHERE NOT `+postgresMaySet))
	return grant, err
}

// postgresRaise must never lower the sequence, which setval could. The lock keeps another setval from coming between
// nextval and setval, and the margin leaves room for inserts that do.
const postgresRaise = `
SELECT n, CASE
	WHEN NOT ` + postgresMaySet + ` THEN n
	WHEN n <= $1::BIGINT THEN setval('ottla_journal_number', GREATEST(clock, $1::BIGINT + 100000))
	WHEN $2::BOOLEAN AND n < clock - 100000 THEN setval('ottla_journal_number', clock)
	ELSE n END
FROM (
	SELECT nextval('ottla_journal_number') AS n, ` + postgresNow + ` * 1000 AS clock
	FROM pg_advisory_xact_lock('pg_class'::REGCLASS::INT, 'ottla_journal_number'::REGCLASS::INT)) drawn`

func (p *postgres) raiseNumber(ctx context.Context, db driver.Pool, known int64, toClock bool) (drawn, last int64, err error) {
	err = p.run(ctx, db, queryOf(scanInto(&drawn, &last), postgresRaise, known, toClock))
	return drawn, last, err
}

// raiseToClock sets the timeout, because the transaction keeps the lock of postgresRaise.
func (*postgres) raiseToClock(ctx context.Context, tx driver.Tx, idle time.Duration) error {
	_, err := tx.Exec(ctx, `SELECT set_config('idle_in_transaction_session_timeout', $3::TEXT, true), * FROM (`+postgresRaise+`) raised`,
		int64(0), true, strconv.FormatInt(idle.Milliseconds(), 10))
	return err
}

const (
	postgresMissing = `SELECT to_regclass('ottla_journal_name') IS NULL OR to_regclass('ottla_journal') IS NULL`
	postgresNow     = `(EXTRACT(EPOCH FROM clock_timestamp()) * 1000)::BIGINT`
	postgresMaySet  = `has_sequence_privilege('ottla_journal_number', 'UPDATE')`
	postgresDraws   = `SELECT max(nextval('ottla_journal_number')) FROM generate_series(1, $1::BIGINT)`

	// postgresLast is last_value of the view pg_sequences. Reading the sequence itself would need SELECT.
	postgresLast = `COALESCE(CASE WHEN has_sequence_privilege('ottla_journal_number', 'SELECT, USAGE')
		THEN pg_sequence_last_value('ottla_journal_number') END, 0)`
)

// claim draws the number in the statement that changes the member. So both become durable together, and a crash cannot
// issue the number again.
func (p *postgres) claim(ctx context.Context, db driver.Pool, statement string, args ...any) (top int64, ok bool, err error) {
	err = p.run(ctx, db, func(ctx context.Context, q driver.Querier) error {
		top = 0 // an earlier attempt may have been rolled back
		return q.Query(ctx, scanInto(&top), statement+` RETURNING nextval('ottla_journal_number')`, args...)
	})
	return top, top != 0 && err == nil, err
}

// postgresInsert takes one round trip. The key share lock keeps the generation until the transaction ends. It lets the
// lease be renewed meanwhile, since only the generation is part of a unique index. The timeout ends the transaction of
// a process that is suspended before its commit, because others wait for its lock.
//
// newest steps through the index, from one member's newest row of a key to the next member's. So a long backlog of one
// key does not slow it down. It also finds rows above the new number, which show that the sequence has gone back. The
// sender's search cannot do that, because it comes after the commit.
//
// The subquery around $5 hides the number of keys from the planner. Otherwise it would plan each call again, which
// costs more than the call.
//
// Above READ COMMITTED it does not look for older rows, and returns NULL for them. The snapshot could miss some, and
// under SERIALIZABLE the read would conflict with the inserts of others.
var postgresInsert = `
WITH RECURSIVE me AS (
	SELECT ` + postgresDraw + `
	FROM ottla_journal_member WHERE name = $1::TEXT AND number = $2::INT AND generation = $3::BIGINT AND holder = $7::TEXT
	FOR KEY SHARE),
` + postgresAddRow + ` FROM me`

const postgresDraw = `nextval('ottla_journal_number') AS n, set_config('idle_in_transaction_session_timeout', $4::TEXT, true) AS idle`

// postgresAddRow inserts the row with the number of me, and begins the list of results.
var postgresAddRow = `keys AS (
	SELECT key::BIGINT AS key, part::INT AS part
	FROM unnest(string_to_array((SELECT $5::TEXT), ',')) WITH ORDINALITY AS k (key, part)),
added AS (
	INSERT INTO ottla_journal (name, member, n, part, key, created, records)
	SELECT $1::TEXT, $2::INT, me.n, keys.part, keys.key, ` + postgresNow + `, CASE keys.part WHEN 1 THEN $6::BYTEA END FROM me, keys),
newest AS (
	SELECT key, 2147483647 AS member, NULL::BIGINT AS n FROM keys WHERE key <> 0
	UNION ALL
	SELECT newest.key, step.member, step.n
	FROM newest, LATERAL ` + postgresStep(`key = newest.key AND member < newest.member`, `member DESC, n DESC`) + `),
older AS (
	SELECT member, max(n) AS n FROM newest WHERE n IS NOT NULL AND member <> $2::INT GROUP BY member)
SELECT me.n, CASE WHEN ` + readCommitted + ` THEN COALESCE((SELECT string_agg(member || ' ' || n, ' ') FROM older), '') END`

func (*postgres) insert(ctx context.Context, tx driver.Tx, e entry) (r row, ok bool, err error) {
	return insertWith(ctx, tx, postgresInsert, e)
}

// insertWith runs a statement with postgresAddRow, and scans its further results into more.
func insertWith(ctx context.Context, tx driver.Tx, statement string, e entry, more ...any) (r row, ok bool, err error) {
	texts := make([]string, len(e.keys))
	for i, k := range e.keys {
		texts[i] = strconv.FormatInt(k, 10)
	}
	var others sql.NullString
	err = tx.Query(ctx, scanInto(append([]any{&r.n, &others}, more...)...), statement, e.name, e.number, e.generation,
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
