//go:build unix

package journals

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// statements collects what the journal sends to PostgreSQL, without the statements of the test.
type statements struct {
	mu       sync.Mutex
	args     map[string][][]any // of the first executions
	mayJIT   map[string]bool    // it has run without jit = off
	previous map[*pgx.Conn]string
}

var (
	hasPlan     = regexp.MustCompile(`^\s*(SELECT|WITH|INSERT|UPDATE|DELETE)\b`)
	fromJournal = regexp.MustCompile(`journal\.(stdQuerier|querier)\.`)
	leaseMillis = regexp.MustCompile(`BIGINT \+ \d+`)
)

func (s *statements) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	ours := hasPlan.MatchString(q.SQL) && fromJournal.Match(debug.Stack())
	text := leaseMillis.ReplaceAllString(q.SQL, "BIGINT + 5000")
	args := slices.DeleteFunc(slices.Clone(q.Args), func(arg any) bool {
		_, isOption := arg.(pgx.QueryResultFormatsByOID)
		return isOption
	})

	s.mu.Lock()
	defer s.mu.Unlock()
	if ours && s.previous[conn] != `SET LOCAL jit = off` {
		s.mayJIT[text] = true
	}
	if ours && len(s.args[text]) < 4 {
		s.args[text] = append(s.args[text], args)
	}
	s.previous[conn] = q.SQL
	return ctx
}

func (*statements) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// collectStatements runs the outbox and the inbox through their rare paths too.
func collectStatements(t *testing.T, db *server) *statements {
	all := &statements{args: map[string][][]any{}, mayJIT: map[string]bool{}, previous: map[*pgx.Conn]string{}}
	db.exec(podRoles)
	for i, test := range []func(*shop){
		func(s *shop) { s.drain(s.fill(5000, 2, `i % 1000`), way{}) }, // first, so that the ranges are whole pages
		(*shop).requireAnotherDatabaseIsRefused,
		(*shop).requireSequenceCatchesUp,
		(*shop).requirePipeHandlesLostRecordsAgain,
		func(s *shop) {
			s.exec(noteMembers)
			s.requireGuestFindsItsCommit()
		},
		func(s *shop) {
			s.exec(slowFunction + slowCommits)
			j := s.open(way{}, journal.Lease(time.Second), journal.NumberFromClock())
			_ = s.order(j, way{}, "orders", "a") // it is slow enough for the journal to look for its transaction
			_, err := j.Health(s.t.Context())
			require.NoError(s.t, err)
		},
		func(s *shop) { s.requireRescue(way{}, "user=pod", 2*time.Second) },
	} {
		t.Run(fmt.Sprint("collect ", i), func(t *testing.T) { test(newShop(t, db, all)) })
	}

	texts := strings.Join(slices.Collect(maps.Keys(all.args)), "\n")
	for _, part := range []string{"newest", "AS floor", "GROUP BY j.n", "DELETE", "count(*), ", "pg_terminate_backend", "txid_status",
		"virtualtransaction", "setval", "max(nextval", "SET next = $5", "SELECT next", "SELECT n, records"} {
		require.Contains(t, texts, part, "a statement was not collected")
	}
	return all
}

// fillTables has $1 rows of two among 100 members. The other tables have a dead row for each tenth, as after updates
// under an old snapshot.
const fillTables = `
INSERT INTO ottla_journal SELECT 'orders', 100 + i % 2, i, 1, hashint8(i % 10000), 0, repeat('x', 120)::BYTEA FROM generate_series(1, $1) i;
INSERT INTO ottla_journal_member SELECT 'orders', i, 1, 'pod', 1 FROM generate_series(1, 102 + $1 / 10) i;
INSERT INTO ottla_journal_position SELECT 'orders', '/sender', i, 'pod', 1 FROM generate_series(1, 102 + $1 / 10) i;
DELETE FROM ottla_journal_member WHERE number > 102; DELETE FROM ottla_journal_position WHERE part > 3`

// PostgreSQL compiles a statement whose estimated cost is above jit_above_cost. OTTLA_EFFORT sets the rows of the backlog.
func TestNoStatementIsCompiled(t *testing.T) {
	db := emptyServer(t)
	all := collectStatements(t, db)
	rows := wiretest.Amount(t, 30_000)
	s := newShop(t, db, nil)
	limit := float64(s.count(`SHOW jit_above_cost`)) / 4
	for _, table := range []string{"ottla_journal", "ottla_journal_member", "ottla_journal_position"} {
		s.exec(`ALTER TABLE ` + table + ` SET (autovacuum_enabled = off)`)
	}

	for _, state := range []struct{ name, change string }{
		{"empty", `SELECT 1`},
		{"empty, analyzed", `ANALYZE`},
		{"full", strings.ReplaceAll(fillTables, "$1", fmt.Sprint(rows))},
		{"full, analyzed", `ANALYZE`},
		{"bloated", fmt.Sprint(`DELETE FROM ottla_journal WHERE n <= `, rows-4)},
		{"bloated, analyzed", `ANALYZE`},
		{"bloated, vacuumed", `VACUUM ANALYZE`},
		{"bloated, two rows", fmt.Sprintf(`DELETE FROM ottla_journal WHERE n <= %d; ANALYZE`, rows-2)}, // the worst case
	} {
		s.exec(state.change)
		var insert, most, withoutJIT float64
		for text, executions := range all.args {
			cost := s.highestCost(text, executions)
			if !all.mayJIT[text] {
				withoutJIT = max(withoutJIT, cost)
				continue
			}
			assert.Less(t, cost, limit, "%s: %s", state.name, text)
			most = max(most, cost)
			if strings.Contains(text, "newest") {
				insert = max(insert, cost)
			}
		}
		t.Logf("%s: the insert costs %.0f, and each of %d statements at most %.0f; with jit = off, %.0f",
			state.name, insert, len(all.mayJIT), most, withoutJIT)
	}
}

// highestCost explains a statement with its generic plan, and with a custom plan for each execution.
func (s *shop) highestCost(text string, executions [][]any) (highest float64) {
	ctx := s.t.Context()
	conn, err := s.pool.Acquire(ctx)
	require.NoError(s.t, err)
	defer conn.Release()
	prepared, err := conn.Conn().Prepare(ctx, "explained", text)
	require.NoError(s.t, err, text)
	defer conn.Conn().Deallocate(ctx, "explained")

	explain := `EXPLAIN (FORMAT JSON) EXECUTE explained`
	if n := len(prepared.ParamOIDs); n > 0 {
		explain += `(` + strings.Join([]string{"$1", "$2", "$3", "$4", "$5", "$6", "$7"}[:n], ", ") + `)`
	}
	for _, mode := range []string{"force_generic_plan", "force_custom_plan"} {
		_, err := conn.Exec(ctx, `SET plan_cache_mode = `+mode)
		require.NoError(s.t, err)
		for _, args := range executions {
			var plans []struct {
				Plan struct {
					Cost float64 `json:"Total Cost"`
				}
			}
			simple := append([]any{pgx.QueryExecModeSimpleProtocol}, args...)
			require.NoError(s.t, conn.QueryRow(ctx, explain, simple...).Scan(&plans), text)
			highest = max(highest, plans[0].Plan.Cost)
		}
	}
	return highest
}
