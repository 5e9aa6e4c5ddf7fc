package journal

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// postgresAwait replaces the role's lock_timeout, for this statement only.
const postgresAwait = `SELECT pg_advisory_xact_lock(` + guestLocks + `, $1::INT) FROM set_config('lock_timeout', $2::TEXT, true)`

// awaitLock waits for the guests that hold a lock, and ends the silent ones after each round. The first round lasts for
// the limit, whatever timeouts the role has. Later ones are longer: new guests take the lock between two rounds, so
// short ones could fail forever while commits are slow.
func (o postgresOffers) awaitLock(ctx context.Context, db driver.Pool, lock int32, report func(endedSession, error)) error {
	rounds := machine.Backoff{First: o.p.limit(), Most: max(o.p.limit(), time.Minute)}
	for round := 1; ; round++ {
		end := time.Now().Add(rounds.Exact(round))
		err := o.awaitLockUntil(ctx, db, lock, end)
		isOver := !time.Now().Before(end) && !errors.Is(err, errSilent)
		if err == nil || ctx.Err() != nil || !isOver {
			return err
		}
		if err := o.endSilent(ctx, db, lock, report); err != nil { // the guest may still finish by itself
			report(endedSession{}, err)
		}
	}
}

// awaitLockUntil repeats an attempt that the role's statement_timeout has ended.
func (o postgresOffers) awaitLockUntil(ctx context.Context, db driver.Pool, lock int32, end time.Time) error {
	for {
		err := o.p.run(ctx, db, func(ctx context.Context, q driver.Querier) error {
			left := max(time.Until(end).Milliseconds(), 0) + 1 // 0 would mean no limit
			_, err := q.Exec(ctx, postgresAwait, lock, strconv.FormatInt(left, 10))
			return err
		})
		if !isTimeout(err) || ctx.Err() != nil || !time.Now().Before(end) {
			return err
		}
	}
}

// postgresEndSilent ends the sessions that hold a guest's lock, and whose client has stopped in the middle of a
// statement. PostgreSQL counts those as active, so the timeout of postgresEnter spares them, and it ignores
// statement_timeout while it reads from a client. A role may end only the sessions of logins whose rights it has.
const postgresEndSilent = `
SELECT pg_terminate_backend(a.pid), a.pid, a.usename::TEXT, COALESCE(host(a.client_addr), 'local')
FROM pg_locks l JOIN pg_stat_activity a USING (pid)
WHERE l.locktype = 'advisory' AND l.mode = 'ShareLock' AND l.granted
AND l.classid = $3::INT::OID AND l.objid = $1::INT::OID AND l.objsubid = 2
AND a.datname = current_database() AND pg_has_role(a.usesysid, 'USAGE')
AND a.state = 'active' AND a.wait_event = 'ClientRead'
AND a.state_change < clock_timestamp() - $2::BIGINT * INTERVAL '1 millisecond'`

// endSilent tries the current role, and after SET ROLE also the login. Each of them may have rights that the other lacks.
func (o postgresOffers) endSilent(ctx context.Context, db driver.Pool, lock int32, report func(endedSession, error)) error {
	var table int32 // the login may have another search_path, or no right on the schema
	var hasSetRole bool
	err := o.p.run(ctx, db, queryOf(scanInto(&table, &hasSetRole), `SELECT `+guestLocks+`, current_user <> session_user`))
	if err != nil {
		return err
	}

	count := 0
	end := queryOf(func(r driver.Row) error {
		var signalled bool
		var s endedSession
		err := r.Scan(&signalled, &s.pid, &s.login, &s.client)
		if err == nil && signalled {
			count++
			report(s, nil)
		}
		return err
	}, postgresEndSilent, lock, o.p.limit().Milliseconds()/2, table)
	asRole := o.p.run(ctx, db, end)
	if !hasSetRole || count > 0 {
		return asRole
	}

	asLogin := o.p.try(ctx, db, func(ctx context.Context, q driver.Querier) error {
		if _, err := q.Exec(ctx, `SET LOCAL ROLE NONE`); err != nil {
			return err
		}
		return end(ctx, q)
	})
	if asLogin != nil {
		return fmt.Errorf("as the login: %w", asLogin)
	}
	return nil
}
