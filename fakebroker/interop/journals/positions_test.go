//go:build unix

package journals

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
)

// Positions of version 1 name no group. The first group that reads the topic gets them, and no other.
func TestPositionsOfVersion1GoToOneGroup(t *testing.T) {
	for _, d := range []dialect{sqlite, postgres} {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			db, cl := d.load(t, filepath.Join(releasedDir, "d1e0cc0", d.name))
			j, err := journal.Open(ctx, cl, d.with(db), "shop")
			require.NoError(t, err)

			sendInput(t, cl, 0, "new")
			long := strings.Repeat("ü", 200) // does not fit the column topic
			require.Equal(t, []string{"new"}, pipeInput(ctx, t, cl, j, "billing"))
			for _, group := range []string{"shipping", long} {
				require.ElementsMatch(t, []string{"a", "b", "c", "d", "new"}, pipeInput(ctx, t, cl, j, group))
			}
			for _, group := range []string{long, "shipping", "billing"} {
				require.Empty(t, pipeInput(ctx, t, cl, j, group), "each group keeps its positions")
			}

			var next int
			require.NoError(t, db.QueryRowContext(ctx,
				`SELECT next FROM ottla_journal_position WHERE name = 'shop' AND topic = 'input' AND part = 0`).Scan(&next))
			require.Equal(t, 4, next, "a process of version 1 finds the position of the first group")
		})
	}
}

// The next baseline stores such a sample.
func TestSampleOfThePresentVersionOpens(t *testing.T) {
	t.Parallel()
	sample := filepath.Join(t.TempDir(), sqlite.name)
	sqlite.write(t, sample)
	sqlite.requireOpensWhole(t, sample)
}
