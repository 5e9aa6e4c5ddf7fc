package storage

import (
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestPreallocatedFileIsTruncatedWhenItsSegmentIsFinishedOrClosed(t *testing.T) {
	fileSystems(t, func(t *testing.T, fs vfs.FS) {
		cfg := DefaultLogConfig()
		cfg.Preallocate = true
		var said wiretest.Log
		loud := func(o *LogOptions) { o.Logger = said.Logger(slog.LevelInfo) }
		length := func(base int64) int64 {
			info, err := fs.Stat(segmentFile("logs/orders-0", base, logSuffix))
			require.NoError(t, err)
			return info.Size
		}
		l := openTest(t, fs, cfg, loud)
		require.EqualValues(t, 1<<30, length(0))
		first := batchOf("a")
		appendOK(t, l, first)
		require.EqualValues(t, 1<<30, length(0))
		require.EqualValues(t, len(first), l.Size())
		require.NoError(t, l.Roll(t0))
		require.EqualValues(t, len(first), length(0))
		appendOK(t, l, batchOf("b"))
		require.EqualValues(t, 1<<30, length(1))

		for _, flushed := range []int64{0, 1, 2} { // the log is not closed, so it is reopened as after a crash
			l = openTest(t, fs, cfg, loud, func(o *LogOptions) { o.RecoveryPoint = flushed })
			require.Equal(t, []string{"a", "b"}, values(t, readBatches(t, l, 0, 1000, BoundLogEnd)))
			require.EqualValues(t, len(first), length(1))
			require.NoError(t, l.TruncateFullyAndStartAt(0, t0))
			require.EqualValues(t, 1<<30, length(0))
			appendOK(t, l, batchOf("a"))
			require.NoError(t, l.Roll(t0))
			appendOK(t, l, batchOf("b"))
			require.NoError(t, l.Flush(t0))
		}
		require.Empty(t, said.String(), "zeros behind the records are no damage")

		l = openTest(t, fs, cfg, loud, func(o *LogOptions) { o.RecoveryPoint = 2 })
		require.NoError(t, l.Roll(t0))
		require.NoError(t, l.Close(t0))
		for _, base := range []int64{0, 1} {
			require.EqualValues(t, len(first), length(base))
		}
		require.Zero(t, length(2))
		l = openTest(t, fs, cfg, loud, cleanly)
		require.EqualValues(t, 2, l.LogEndOffset())
		require.NoError(t, l.Close(t0))
	})
}

func TestEndOfAFinishedFileIsDurableAlthoughTheProcessWasKilledBefore(t *testing.T) {
	fs := vfs.NewCrash()
	cfg := DefaultLogConfig()
	cfg.Preallocate, cfg.SegmentBytes, cfg.IndexIntervalBytes = true, 5000, 0
	l := openTest(t, fs, cfg)
	require.NoError(t, fs.SyncDir("."))
	appendOK(t, l, batchOf("a"))
	appendOK(t, l, produced{values: []string{"b"}, at: t0.Add(time.Second)}.bytes()) // the index knows it at once
	require.NoError(t, l.Flush(t0))
	require.NoError(t, l.Roll(t0))
	l = openTest(t, fs, cfg, func(o *LogOptions) { o.RecoveryPoint = 2 })
	appendOK(t, l, batchOf("c"))
	require.NoError(t, l.Flush(t0))
	for seed := range uint64(10) {
		l := openTest(t, fs.Crash(rand.New(rand.NewPCG(seed, 1))), cfg, func(o *LogOptions) { o.RecoveryPoint = 3 })
		require.Equal(t, []string{"a", "b", "c"}, values(t, readBatches(t, l, 0, 1000, BoundLogEnd)))
	}
}

// A power cut can bring back the zeros behind a finished segment, also when all its batches were flushed before.
func TestZerosAfterAFinishedSegmentAreTruncatedAtTheStart(t *testing.T) {
	for _, flushed := range []int64{0, 1} {
		fs := vfs.NewMem()
		cfg := DefaultLogConfig()
		cfg.Preallocate = true
		l := openTest(t, fs, cfg)
		appendOK(t, l, batchOf("a"))
		require.NoError(t, l.Roll(t0))
		appendOK(t, l, batchOf("b"))
		f, err := fs.Open(segmentFile("logs/orders-0", 0, logSuffix), vfs.ReadWrite)
		require.NoError(t, err)
		require.NoError(t, f.Truncate(100_000))
		l = openTest(t, fs, cfg, func(o *LogOptions) { o.RecoveryPoint = flushed })
		require.Equal(t, []string{"a", "b"}, values(t, readBatches(t, l, 0, 1000, BoundLogEnd)))
		require.EqualValues(t, len(batchOf("a")), f.Size(), "flushed up to %d", flushed)
	}
}

func TestACopyHasWhatWasWrittenAtItsMomentOfAPreallocatedFile(t *testing.T) {
	disk := realDisk(t)
	cfg := DefaultLogConfig()
	cfg.Preallocate = true
	l := openTest(t, disk, cfg)
	for _, v := range []string{"a", "b"} {
		appendOK(t, l, batchOf(v))
	}
	require.NoError(t, CopyDir("logs", "copy", func(f func()) { f(); appendOK(t, l, batchOf("later")) }))
	info, err := vfs.OSFS{}.Stat(segmentFile("copy/orders-0", 0, logSuffix))
	require.NoError(t, err)
	require.EqualValues(t, 2*len(batchOf("a")), info.Size)
	require.NoError(t, l.Close(t0))
}
