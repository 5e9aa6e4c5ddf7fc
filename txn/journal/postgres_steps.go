package journal

import (
	"context"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// PostgreSQL compiles a statement at each execution if its estimated cost is above jit_above_cost, 100,000 by default.
// That takes up to seconds. The planner prices one step in an index as the index's pages divided by its live rows.
// After a backlog of a million rows has drained, that is 14,000 for a step that reads three pages, and vacuum never
// shrinks an index. So no statement may multiply that price: each search for one row goes through postgresStep.

// postgresStep is a table with the first row of ottla_journal in the order of an index.
//
// The planner believes that the series repeats each row a million times. So it charges only for the start of the scan,
// whatever the statistics say, and never prefers to read and sort the table. The limit ends the series at once.
func postgresStep(where, order string) string {
	return `(SELECT member, n, generate_series(1, 1000000) FROM ottla_journal WHERE ` + where + ` ORDER BY ` + order + ` LIMIT 1) step`
}

func (*postgres) lowest(where string) string  { return postgresStep(where, `n`) }
func (*postgres) highest(where string) string { return postgresStep(where, `n DESC`) }

// postgresOlder is sqliteOlder with an estimate that does not grow with the members. The array lists them once. The
// limit excludes none, but makes the planner expect one.
var postgresOlder = `
WITH others AS (SELECT ARRAY(
	SELECT m.number FROM ottla_journal_member m WHERE m.name = $1 AND m.number <> $2
	AND (SELECT n FROM ` + postgresStep(`name = $1 AND member = m.number`, `n`) + `) < $4) AS members)
SELECT j.n, o.member, max((SELECT n FROM ` + postgresStep(`key = j.key AND member = o.member AND n < j.n`, `n DESC`) + `))
FROM ottla_journal j, (SELECT unnest(members) AS member FROM others LIMIT (SELECT cardinality(members) FROM others)) o
WHERE (SELECT cardinality(members) FROM others) > 0
AND j.name = $1 AND j.member = $2 AND j.n > $3 AND j.n <= $4 AND j.key <> 0 GROUP BY j.n, o.member`

func (*postgres) olderRows() string { return postgresOlder }

// scan turns compilation off, because the cost of reading all rows has no bound.
func (p *postgres) scan(ctx context.Context, db driver.Pool, f statement) error {
	return p.try(ctx, db, func(ctx context.Context, q driver.Querier) error {
		if _, err := q.Exec(ctx, `SET LOCAL jit = off`); err != nil {
			return err
		}
		return f(ctx, q)
	})
}
