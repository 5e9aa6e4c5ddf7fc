//go:build unix

package journals

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// fillJournal gives dead processes the rows 1 to n in turn. Each has one record, whose value has 100 digits of its
// number. The key is an expression of that number i. The key 0 has the hash of the rows that are there.
const fillJournal = `
INSERT INTO ottla_journal_member SELECT 'orders', 100 + m, 1, 'dead', 1 FROM generate_series(0, %[2]d - 1) m;
INSERT INTO ottla_journal (name, member, n, part, key, created, records)
SELECT 'orders', 100 + i %% %[2]d, (SELECT last_value FROM ottla_journal_number) + i, 1,
	(SELECT min(key) FROM ottla_journal) # k, 0,
	'\x0106'::BYTEA || 'orders'::BYTEA || '\x000009'::BYTEA || lpad(k::TEXT, 8, '0')::BYTEA ||
	'\x65'::BYTEA || lpad(i::TEXT, 100, '0')::BYTEA || '\x00'::BYTEA
FROM generate_series(1, %[1]d) i, LATERAL (SELECT %[3]s AS k) keys;
SELECT setval('ottla_journal_number', (SELECT max(n) FROM ottla_journal));
ANALYZE ottla_journal`

const (
	rowsScanned = `SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = 'ottla_journal'`
	largeTable  = 100_000 // PostgreSQL may rightly prefer to scan a smaller one
)

// requireBacklogDrains prepares the rows of an outage. OTTLA_EFFORT sets their number: an hour at 200 orders a second
// has 720000. With -v it prints the times.
func (s *shop) requireBacklogDrains(processes int, key string) {
	const calls = 50
	rows := wiretest.Amount(s.t, 3000)
	require.NoError(s.t, s.open(way{}).Close())
	j := s.cutOff().open(way{pgx: true}, journal.ConnectInBackground())
	empty, _ := s.timeCommits(j, calls, 0)
	s.exec(fmt.Sprintf(fillJournal, rows, processes, key))
	full, read := s.timeCommits(j, calls, rows+1)
	require.Less(s.t, read, 20, "rows and index entries that a commit reads")

	gone, cancel := context.WithCancel(s.t.Context())
	cancel()
	require.ErrorIs(s.t, j.Shutdown(gone), journal.ErrPending)
	began, scannedBefore := time.Now(), s.count(rowsScanned)
	s.open(way{pgx: true}, journal.Lease(3*time.Second))
	analyze := sync.OnceFunc(func() { s.exec(`ANALYZE ottla_journal`) }) // as autovacuum does at some time
	require.Eventually(s.t, func() bool {
		if s.count(`SELECT COALESCE(min(n), 0) FROM ottla_journal WHERE name = 'orders' AND member = 100`) > rows/4 {
			analyze()
		}
		return s.count(`SELECT count(*) FROM ottla_journal_member WHERE expires <> 0`) == 1 // the dead are released
	}, time.Minute+time.Duration(rows)*time.Millisecond, 50*time.Millisecond)
	s.t.Logf("a commit takes %s with no backlog, and %s with %d rows; they drain at %.0f records a second",
		empty, full, rows, float64(rows)/time.Since(began).Seconds())
	if rows >= largeTable {
		require.Less(s.t, s.count(rowsScanned)-scannedBefore, 10*rows, "rows that were read without an index")
	}

	last := map[string]string{}
	for _, r := range s.read("orders", rows+2*calls) {
		require.Less(s.t, last[string(r.Key)], string(r.Value))
		last[string(r.Key)] = string(r.Value)
	}
}

// timeCommits commits records with the key 0. It returns the median time, and the most that a commit has read.
func (s *shop) timeCommits(j *journal.Journal, calls, first int) (median time.Duration, read int) {
	ctx := s.t.Context()
	var times []time.Duration
	for i := range calls {
		r := producer.Record{Topic: "orders", Key: []byte("00000000"), Value: fmt.Appendf(nil, "%0100d-%03d", first, i)}
		began := time.Now()
		tx, err := s.pool.Begin(ctx)
		require.NoError(s.t, err)
		counted := &readCounter{Tx: tx}
		require.NoError(s.t, counted.add(ctx, -1))
		require.NoError(s.t, pgxjournal.Commit(ctx, j, counted, []producer.Record{r}, journal.NoWait()))
		times = append(times, time.Since(began))
		read = max(read, counted.n)
	}
	slices.Sort(times)
	return times[calls/2], read
}

// readCounter counts what a transaction reads of ottla_journal and its indexes.
type readCounter struct {
	pgx.Tx
	n int
}

func (c *readCounter) add(ctx context.Context, sign int) error {
	var n int
	err := c.QueryRow(ctx, `SELECT sum(pg_stat_get_xact_tuples_returned(r))::INT
		FROM unnest('{ottla_journal, ottla_journal_key, ottla_journal_pkey}'::REGCLASS[]) r`).Scan(&n)
	c.n += sign * n
	return err
}

func (c *readCounter) Commit(ctx context.Context) error {
	if err := c.add(ctx, 1); err != nil {
		return err
	}
	return c.Tx.Commit(ctx)
}
