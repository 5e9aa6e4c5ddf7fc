package journal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// A deferred constraint can wait for a lock. In COMMIT, the host and all records would wait with it. So a guest runs
// those constraints before it enters. The call must succeed wherever it would if COMMIT ran them:
//
//   - statement_timeout does not apply to COMMIT, so it is off meanwhile.
//   - A deferred trigger may violate another deferred constraint for a moment, which only COMMIT allows. So the check
//     runs in a savepoint, and COMMIT repeats one that has failed.
//   - Waiting calls may fill the pool, so that the process loses its member. So the proof that this is the journal's
//     database comes before the wait.
//   - Above READ COMMITTED a call is no guest, and needs that member. It leaves the constraints to COMMIT.
//
// One difference remains: a deferred trigger that another one sets off runs after that statement, not after the other's end.
//
// The lock on the table blocks no other call. It lets guard find the transaction.
func deferredChecks(name, holder string, idle time.Duration) []string {
	knows := strings.NewReplacer("$1", literal(name), "$2", literal(holder)).Replace(knowsHolder)
	return []string{
		fmt.Sprintf(`SET LOCAL idle_in_transaction_session_timeout = %d`, idle.Milliseconds()),
		`LOCK ottla_journal IN ROW EXCLUSIVE MODE`,
		`SELECT set_config('ottla.holder', ` + literal(holder) + `, true) WHERE CASE WHEN ` + readCommitted + ` THEN ` + knows + ` END`,
		`SAVEPOINT ottla_deferred`,
		`SELECT set_config('ottla.statement_timeout', current_setting('statement_timeout'), true)`,
		`SET LOCAL statement_timeout = 0`,
		runDeferred,
		`SELECT set_config('statement_timeout', current_setting('ottla.statement_timeout'), true)`,
		`RELEASE ottla_deferred`,
	}
}

const runDeferred = `DO $$ BEGIN IF ` + readCommitted + ` THEN SET CONSTRAINTS ALL IMMEDIATE; END IF; END $$`

// knewHolder is knowsHolder at the time of deferredChecks.
const knewHolder = `current_setting('ottla.holder', true) = $2::TEXT`

// literal returns a text as SQL. A query with several statements can have no parameters.
func literal(text string) string {
	return fmt.Sprintf(`convert_from(decode('%x', 'hex'), 'UTF8')`, text)
}

// timeoutPerStatement is the first server_version_num whose statement_timeout starts again for each statement of a query.
const timeoutPerStatement = 130000

func (o postgresOffers) checkDeferred(ctx context.Context, tx driver.Tx, name, holder string, idle time.Duration) error {
	all := deferredChecks(name, holder, idle)
	queries := [][]string{all}
	if o.p.version.Load() < timeoutPerStatement {
		at := slices.Index(all, runDeferred)
		queries = [][]string{all[:at], all[at:]}
	}

	for _, statements := range queries {
		if _, err := tx.Exec(ctx, strings.Join(statements, "; ")); err != nil {
			return leaveToCommit(ctx, tx, err)
		}
	}
	return nil
}

// leaveToCommit undoes a check that has failed with cause. It returns cause if a second check would only wait again.
func leaveToCommit(ctx context.Context, tx driver.Tx, cause error) error {
	if isTimeout(cause) || isConflict(cause) {
		return cause
	}
	if _, err := tx.Exec(ctx, `ROLLBACK TO ottla_deferred; RELEASE ottla_deferred`); err != nil { // it failed before the savepoint
		return cause
	}
	return nil
}
