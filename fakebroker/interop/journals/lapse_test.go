//go:build unix

package journals

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// The transaction has the pool's only connection, so the journal cannot renew its lease.
func TestACommitAfterALapseOfTheLeaseMovesTheNumbers(t *testing.T) {
	const lease = 600 * time.Millisecond
	for last, d := range map[string]dialect{
		`SELECT n FROM ottla_journal_number`:          sqlite,
		`SELECT last_value FROM ottla_journal_number`: postgres,
	} {
		s := &shop{t: t, db: d.open(t)}
		s.db.SetMaxOpenConns(1)
		s.exec(d.schema)
		s.k, s.cl = startCluster(t, fakebroker.Topic("orders", 1))
		j, err := journal.Open(t.Context(), s.cl, d.with(s.db), "orders", journal.NumberFromClock(), journal.Lease(lease))
		require.NoError(t, err)

		tx, err := s.db.Begin()
		require.NoError(t, err)
		var before int64
		require.NoError(t, tx.QueryRow(last).Scan(&before))
		time.Sleep(lease)
		require.NoError(t, j.Commit(t.Context(), tx, oneRecord))
		require.NoError(t, j.Close())

		witnesses, err := admin.New(s.cl).ListGroupOffsets(t.Context(), "journal-orders-1")
		require.NoError(t, err)
		require.Len(t, witnesses, 1)
		require.Greater(t, witnesses[0].Offset-before, (lease / 2).Microseconds())
	}
}
