package journal

import (
	"context"
	"hash/crc32"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// postgresOffers is the offerDialect of PostgreSQL. It keeps no state in a session, so it works through PgBouncer.
type postgresOffers struct{ p *postgres }

func (p *postgres) guests() offerDialect { return postgresOffers{p} }

// postgresServer differs for a replica, after a restart, and for a copy of the database within one server.
const postgresServer = `(SELECT (EXTRACT(EPOCH FROM pg_postmaster_start_time()) * 1000000)::BIGINT || ' ' || oid
	FROM pg_database WHERE datname = current_database())`

// postgresStamps also name the transaction that has written the row. A dump that is loaded into the same server keeps
// the text, but gives the row another xmin.
var postgresStamps = stamps{
	fresh: postgresServer + ` || ' ' || (txid_current() % 4294967296)`,
	kept:  postgresServer + ` || ' ' || p.xmin::TEXT`,
	durable: `set_config('synchronous_commit',
		COALESCE(NULLIF(current_setting('synchronous_commit'), 'off'), 'local'), true) <> 'off'`,
}

func (postgresOffers) stamps() stamps { return postgresStamps }

// distrust has nothing to do: the server's files cannot be replaced without a restart.
func (postgresOffers) distrust(context.Context, driver.Pool, string) error { return nil }

// A guest holds one of two advisory locks, in shared mode, from before it draws its number. The host takes them one
// after the other. While it waits for one, new guests take the other, so a suspended guest delays no commit.
const guestLocks = `'ottla_journal'::REGCLASS::INT`

func guestLocksOf(name string) (first, second int32) {
	first = int32(crc32.ChecksumIEEE([]byte(name)))
	return first, first ^ 1
}

// postgresEnter is a statement of its own, so that the insert reads the floor after the lock is taken. The timeout ends
// the transaction of a suspended guest. Above READ COMMITTED it reads no table, and returns only the member 0.
var postgresEnter = `
WITH entered AS (
	SELECT set_config('idle_in_transaction_session_timeout', $3::TEXT, true), CASE
		WHEN pg_try_advisory_xact_lock_shared(` + guestLocks + `, $4::INT) THEN true
		WHEN pg_try_advisory_xact_lock_shared(` + guestLocks + `, $5::INT) THEN true
		ELSE pg_advisory_xact_lock_shared(` + guestLocks + `, $4::INT) IS NOT NULL END)
` + postgresStamps.list(postgresNow, `0`) + `
	AND ` + readCommitted + ` AND (` + knewHolder + ` OR ` + knowsHolder + `) AND EXISTS (SELECT FROM entered)
UNION ALL
SELECT 0, 0, '', 0, false, false, 0 WHERE NOT ` + readCommitted + `
ORDER BY 1`

func (postgresOffers) enter(ctx context.Context, tx driver.Tx, name, holder string, idle time.Duration) (all []offer, err error) {
	first, second := guestLocksOf(name)
	err = tx.Query(ctx, scanOffers(name, &all), postgresEnter, name, holder, strconv.FormatInt(idle.Milliseconds(), 10), first, second)
	if err == nil && len(all) == 1 && all[0].number == 0 {
		return nil, errOldSnapshot
	}
	return all, err
}

func (o postgresOffers) awaitGuests(ctx context.Context, db driver.Pool, name string, report func(endedSession, error)) error {
	first, second := guestLocksOf(name)
	if err := o.awaitLock(ctx, db, first, report); err != nil {
		return err
	}
	return o.awaitLock(ctx, db, second, report)
}

// postgresGuestInsert is postgresInsert for a confirmed offer.
var postgresGuestInsert = `
WITH RECURSIVE me AS (
	SELECT ` + postgresDraw + `, GREATEST(p.next, ` + lastRow(new(postgres)) + `) AS floor
	FROM ottla_journal_member m, ottla_journal_position p
	WHERE m.name = $1::TEXT AND m.number = $2::INT AND m.generation = $3::BIGINT AND m.holder = $7::TEXT
	AND ` + postgresStamps.joins() + ` AND p.next > 0
	FOR KEY SHARE OF m),
` + postgresAddRow + `, me.floor, ` + postgresServer + `, txid_current(), ` + postgresNow + ` FROM me`

func (postgresOffers) insertAsGuest(ctx context.Context, tx driver.Tx, e entry) (r guestRow, ok bool, err error) {
	r.row, ok, err = insertWith(ctx, tx, postgresGuestInsert, e, &r.floor, &r.receipt.server, &r.receipt.id, &r.receipt.millis)
	return r, ok, err
}

// postgresFate asks only the server that ran the transaction, and only if that has not crashed since. After a crash it
// can give the same id to another transaction. A crash resets the statistics, but not the server's start time.
const postgresFate = `SELECT COALESCE(CASE
	WHEN ` + postgresServer + ` = $1::TEXT AND (SELECT EXTRACT(EPOCH FROM stats_reset) * 1000 FROM pg_stat_bgwriter) < $2::BIGINT
	THEN txid_status($3::BIGINT) END, '')`

func (o postgresOffers) fate(ctx context.Context, db driver.Pool, r receipt, _ error) (fate, error) {
	var status string
	err := o.p.run(ctx, db, queryOf(scanInto(&status), postgresFate, r.server, r.millis, r.id))
	return map[string]fate{"committed": fateCommitted, "aborted": fateRolledBack}[status], err
}
