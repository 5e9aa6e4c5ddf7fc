package journal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// A deferred constraint can wait for a lock. In COMMIT, the host and all records would wait with it. So a guest runs
// those constraints before it enters. The call must succeed wherever it would if COMMIT ran them:
//
//   - statement_timeout does not apply to COMMIT, so it is off meanwhile.
//   - The check runs in a savepoint, and COMMIT repeats one that has failed. So the error is that of COMMIT.
//   - Waiting calls may fill the pool, so that the process loses its member. So the proof that this is the journal's
//     database comes before the wait.
//   - Above READ COMMITTED a call is no guest, and needs that member. It leaves the constraints to COMMIT.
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

// earlyCheck remembers whether deferredChecks suits the database.
type earlyCheck struct {
	mu     sync.Mutex
	suits  bool
	readAt time.Time
}

// postgresSuitsEarlyCheck is true if there are deferrable constraints, and none is a trigger of the application. SET
// CONSTRAINTS ALL would run such triggers too. They would hold their locks for three more round trips, and those that
// they set off would run in the middle of their work.
const postgresSuitsEarlyCheck = `SELECT COALESCE(bool_and(contype <> 't'), false) FROM pg_catalog.pg_constraint WHERE condeferrable`

// catalogAge is how soon a migration is noticed. The catalog has no index for that query, so not each call runs it.
const catalogAge = time.Second

func (c *earlyCheck) helps(ctx context.Context, tx driver.Tx) (bool, error) {
	now := time.Now()
	c.mu.Lock()
	suits, isFresh := c.suits, now.Sub(c.readAt) < catalogAge
	c.mu.Unlock()
	if isFresh {
		return suits, nil
	}

	if err := tx.Query(ctx, scanInto(&suits), postgresSuitsEarlyCheck); err != nil {
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.suits, c.readAt = suits, now
	return suits, nil
}

// timeoutPerStatement is the first server_version_num whose statement_timeout starts again for each statement of a query.
const timeoutPerStatement = 130000

func (o postgresOffers) checkDeferred(ctx context.Context, tx driver.Tx, name, holder string, idle time.Duration) error {
	if helps, err := o.p.earlyCheck.helps(ctx, tx); err != nil || !helps {
		return err
	}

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
