//go:build unix

package journals

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/journal"
)

const noteSample = "inbox-note"

// The group's offsets say that a, b, c and d are done. The database has gone back, and knows only of a.
func TestWriteReleasedInboxNotes(t *testing.T) {
	to := os.Getenv("OTTLA_WRITE_RELEASED")
	if to == "" {
		t.Skip("'.ci/compat baseline' runs it")
	}
	sample := filepath.Join(to, "samples", noteSample)
	require.NoError(t, os.MkdirAll(filepath.Dir(sample), 0o755))
	ctx, db := t.Context(), sqlite.open(t)
	_, err := db.ExecContext(ctx, sqlite.schema)
	require.NoError(t, err)
	k, cl := startCluster(t, fakebroker.Topic("input", 2))
	j, err := journal.Open(ctx, cl, sqlite.with(db), "shop")
	require.NoError(t, err)
	sendInput(t, cl, 0, "a", "b", "c")
	sendInput(t, cl, 1, "d")
	c, err := consumer.New(cl, consumer.Group(sampleGroup), consumer.Topics("input"), consumer.UntilEnd())
	require.NoError(t, err)
	require.NoError(t, j.Pipe(ctx, c, func(context.Context, *journal.Tx, consumer.Record) error { return nil }))
	require.NoError(t, c.Close())
	require.NoError(t, j.Close())

	_, err = db.ExecContext(ctx, `UPDATE ottla_journal_position SET next = 1 WHERE topic = 'input' AND part = 0;
		DELETE FROM ottla_journal_position WHERE topic = 'input' AND part = 1`)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(sample+".sql", []byte(sqlite.dump(t, db)), 0o644))
	snapshot, err := k.Snapshot(ctx)
	require.NoError(t, err)
	require.NoError(t, snapshot.Save(sample+".snapshot.tar.gz"))
}

func TestReleasedInboxNotesContinue(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(releasedDir, "*", noteSample+".sql"))
	require.NoError(t, err)
	for _, file := range append(files, filepath.Join("testdata", noteSample+".sql")) { // that is the first one
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			db := sqlite.open(t)
			_, err := db.ExecContext(ctx, readFile(t, file)+sqlite.schema)
			require.NoError(t, err)
			snapshot, err := fakebroker.LoadSnapshot(filepath.Join(filepath.Dir(file), noteSample+".snapshot.tar.gz"))
			require.NoError(t, err)
			_, cl := startCluster(t, fakebroker.From(snapshot), fakebroker.Config("group.initial.rebalance.delay.ms", "0"))
			j, err := journal.Open(ctx, cl, sqlite.with(db), "shop")
			require.NoError(t, err, restoreIt)
			require.ElementsMatch(t, []string{"b", "c", "d"}, pipeInput(ctx, t, cl, j, sampleGroup), restoreIt)
			require.NoError(t, j.Close())
		})
	}
}
