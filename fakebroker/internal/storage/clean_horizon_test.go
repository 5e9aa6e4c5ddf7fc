package storage

import (
	"context"
	"fmt"
	"math"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

func compactConfig() LogConfig {
	cfg := DefaultLogConfig()
	cfg.CleanupCompact, cfg.CleanupDelete = true, false
	cfg.DeleteRetentionMs = 1000
	return cfg
}

// compactAll compacts everything that the log has now.
func compactAll(tb testing.TB, l *Log, now time.Time) {
	tb.Helper()
	l.SetHighWatermark(l.LogEndOffset())
	require.NoError(tb, l.Roll(now))
	require.NoError(tb, l.Compact(context.Background(), DefaultCleanerConfig(), now))
}

// contents describes a log: one word for each batch, with the offsets of its records.
func contents(tb testing.TB, l *Log) []string {
	var all []string
	for b := readBatches(tb, l, l.LogStartOffset(), 1<<20, BoundLogEnd); len(b) > 0; {
		batch, rest, err := record.Next(b)
		require.NoError(tb, err)
		b = rest
		it, err := record.Open(batch, record.ReadOptions{})
		require.NoError(tb, err)
		h := it.Header()
		word := fmt.Sprintf("%d-%d", h.BaseOffset, h.LastOffset())
		if h.Control() {
			word += " marker"
		}
		for r := range it.All() {
			word += fmt.Sprintf(" %d", r.Offset)
		}
		if ms, ok := h.DeleteHorizon(); ok {
			word += fmt.Sprintf(" until %d", ms-t0.UnixMilli())
		}
		all = append(all, word)
	}
	return all
}

func tombstone(key string) []byte {
	b := record.NewBuilder(nil)
	b.Append(t0.UnixMilli(), []byte(key), nil, nil)
	return b.Seal(record.NoProducer())
}

// A reader that is slow has delete.retention.ms to see that a key was deleted, from the first compaction on.
func TestTombstoneStaysUntilItsHorizon(t *testing.T) {
	l := openTest(t, vfs.NewMem(), compactConfig())
	appendOK(t, l, batchOf("a", "b")) // k0, k1
	appendOK(t, l, tombstone("k0"))
	appendOK(t, l, batchOf("", "", "c"))
	for _, step := range []struct {
		after int64
		want  []string
	}{
		{100, []string{"3-5 3 4 5"}},
		{200, []string{"3-5 3 4 5"}},
	} {
		compactAll(t, l, t0.Add(time.Duration(step.after)*time.Millisecond))
		require.Equal(t, step.want, contents(t, l), "after %d ms", step.after)
	}
	appendOK(t, l, tombstone("k0"))
	for _, step := range []struct {
		after int64
		want  []string
	}{
		{5000, []string{"3-5 4 5", "6-6 6 until 6000"}},
		{5999, []string{"3-5 4 5", "6-6 6 until 6000"}},
		{6000, []string{"3-5 4 5", "6-6"}},
	} {
		compactAll(t, l, t0.Add(time.Duration(step.after)*time.Millisecond))
		require.Equal(t, step.want, contents(t, l), "after %d ms", step.after)
	}
	require.EqualValues(t, 7, l.LogEndOffset())
}

func TestTombstoneStaysWithTheLongestRetention(t *testing.T) {
	cfg := compactConfig()
	cfg.DeleteRetentionMs = math.MaxInt64
	l := openTest(t, vfs.NewMem(), cfg)
	appendOK(t, l, tombstone("k0"))
	for range 3 {
		compactAll(t, l, t0.Add(time.Hour))
		require.Equal(t, []string{fmt.Sprint("0-0 0 until ", math.MaxInt64-millis(t0))}, contents(t, l))
	}
}

// A marker goes after its data, in three passes: the data, the horizon, the marker.
func TestMarkerOutlivesItsTransaction(t *testing.T) {
	for _, commit := range []bool{true, false} {
		l := openTest(t, vfs.NewMem(), compactConfig())
		appendOK(t, l, produced{values: []string{"a"}, id: 1, txn: true}.bytes())
		_, err := l.AppendEndTxnMarker(EndTxnMarker{ProducerID: 0, ProducerEpoch: 1, Commit: commit, TransactionVersion: 2}, 0, t0)
		require.NoError(t, err)
		_, err = l.AppendEndTxnMarker(EndTxnMarker{ProducerID: 0, ProducerEpoch: 2, Commit: true}, 0, t0) // keeps the producer's epoch
		require.NoError(t, err)
		appendOK(t, l, batchOf("b")) // the same key
		for _, step := range []struct {
			after int64
			want  []string
		}{
			{0, []string{"1-1 marker 1", "2-2 marker 2 until 1000", "3-3 3"}},
			{500, []string{"1-1 marker 1 until 1500", "2-2 marker 2 until 1000", "3-3 3"}},
			{1500, []string{"2-2 marker", "3-3 3"}},
		} {
			compactAll(t, l, t0.Add(time.Duration(step.after)*time.Millisecond))
			require.Equal(t, step.want, contents(t, l), "commit %v, after %d ms", commit, step.after)
		}
	}
}

func TestLogWithoutCompactionIsNotCompacted(t *testing.T) {
	l := openTest(t, vfs.NewMem(), DefaultLogConfig())
	appendOK(t, l, produced{values: []string{"a", "b"}, noKey: true}.bytes())
	l.SetHighWatermark(2)
	require.NoError(t, l.Roll(t0))
	require.ErrorIs(t, l.Compact(context.Background(), DefaultCleanerConfig(), t0), errcode.PolicyViolation)
	require.Equal(t, []string{"0-1 0 1"}, contents(t, l))
}

// What is young, undecided or not replicated stays as it is.
func TestCompactionStopsWhereTheLogMayChange(t *testing.T) {
	for name, test := range map[string]struct {
		highWatermark, unstable, lag int64
		want                         []string
	}{
		"active segment":     {4, noOffset, 0, []string{"2-2 2", "3-3 3"}},
		"high watermark":     {2, noOffset, 0, []string{"1-1 1", "2-2 2", "3-3 3"}},
		"open transaction":   {4, 1, 0, []string{"0-0 0", "1-1 1", "2-2 2", "3-3 3"}},
		"min.compaction.lag": {4, noOffset, 1000, []string{"1-1 1", "2-2 2", "3-3 3"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := compactConfig()
			cfg.MinCompactionLagMs = test.lag
			l := openTest(t, vfs.NewMem(), cfg)
			for i := range 4 {
				appendOK(t, l, produced{values: []string{"same key"}, at: t0.Add(time.Duration(i) * time.Second)}.bytes())
				if i < 3 {
					require.NoError(t, l.Roll(t0))
				}
			}
			l.SetHighWatermark(test.highWatermark)
			l.firstUnstable = test.unstable
			require.NoError(t, l.Compact(context.Background(), DefaultCleanerConfig(), t0.Add(2500*time.Millisecond)))
			require.Equal(t, test.want, contents(t, l))
		})
	}
}

// Wherever the disk gets full, compaction stops and leaves no files, and the log stays usable.
func TestCompactionWithoutFreeSpaceTriesAgain(t *testing.T) {
	for free := 0; ; free++ {
		disk, left := vfs.NewMem(), 1<<30
		fs := vfs.NewFault(disk)
		fs.Set(func(op vfs.Op) error {
			switch {
			case op.Kind == vfs.OpRename && strings.HasSuffix(op.Name, swapSuffix): // removing the old segments has just freed space for a name
			case op.Kind == vfs.OpAppend, op.Kind == vfs.OpRename, op.Kind == vfs.OpOpen && op.Flag&vfs.Create != 0:
				if left--; left < 0 {
					return syscall.ENOSPC
				}
			}
			return nil
		})
		l := openTest(t, fs, compactConfig())
		appendOK(t, l, produced{values: []string{"a", "b"}, id: 1, txn: true}.bytes())
		_, err := l.AppendEndTxnMarker(EndTxnMarker{ProducerEpoch: 1, TransactionVersion: 2}, 0, t0)
		require.NoError(t, err)
		appendOK(t, l, batchOf("c", "d"))
		l.SetHighWatermark(l.LogEndOffset())
		require.NoError(t, l.Roll(t0))
		require.NoError(t, l.Flush(t0))
		left = free
		err = l.Compact(t.Context(), DefaultCleanerConfig(), t0)
		left = 1 << 30
		if err == nil {
			require.Greater(t, free, 5)
			return
		}
		require.True(t, vfs.IsFull(err), "%v", err)
		for name := range tree(t, disk, "logs") {
			require.NotContains(t, name, cleanedSuffix, "room %d", free)
			require.NotContains(t, name, swapSuffix, "room %d", free)
		}
		appendOK(t, l, batchOf("e"))
		require.NoError(t, l.Compact(t.Context(), DefaultCleanerConfig(), t0), "room %d", free)
		require.Equal(t, []string{"2-2 marker 2", "3-4 3 4", "5-5 5"}, contents(t, l))
	}
}

// The disk refuses a compacted segment its name when the files of the old ones are gone already. Until it has one, the old ones
// are read, from their open files; a process that is killed meanwhile finds the new one.
func TestCompactedSegmentWaitsForItsName(t *testing.T) {
	for refused := range 3 { // after so many of its files have their names
		for _, how := range []string{"compaction", "retention", "truncation", "close", "kill", "delete"} {
			t.Run(fmt.Sprint(refused, " ", how), func(t *testing.T) {
				disk, full, named := vfs.NewMem(), true, 0
				fs := vfs.NewFault(disk)
				fs.Set(func(op vfs.Op) error {
					if op.Kind == vfs.OpRename && strings.HasSuffix(op.Name, swapSuffix) {
						if named == refused && full {
							return syscall.ENOSPC
						}
						named++
					}
					return nil
				})
				l := openTest(t, fs, compactConfig())
				for range 3 {
					appendOK(t, l, batchOf("a", "b"))
					require.NoError(t, l.Roll(t0))
				}
				l.SetHighWatermark(l.LogEndOffset())
				all, compacted := []string{"0-1 0 1", "2-3 2 3", "4-5 4 5"}, []string{"4-5 4 5"}
				for range 2 {
					require.True(t, vfs.IsFull(l.Compact(t.Context(), DefaultCleanerConfig(), t0)))
					require.Equal(t, all, contents(t, l))
					appendOK(t, l, batchOf("c"))
					require.NoError(t, l.Flush(t0))
					all, compacted = append(all, fmt.Sprintf("%d-%[1]d %[1]d", l.LogEndOffset()-1)), append(compacted, fmt.Sprintf("%d-%[1]d %[1]d", l.LogEndOffset()-1))
				}
				switch how {
				case "compaction":
					full = false
					require.NoError(t, l.Compact(t.Context(), DefaultCleanerConfig(), t0))
				case "retention":
					_, err := l.DeleteOldSegments(t0)
					require.True(t, vfs.IsFull(err))
					full = false
					_, err = l.DeleteOldSegments(t0)
					require.NoError(t, err)
				case "truncation":
					require.True(t, vfs.IsFull(l.TruncateTo(7, t0)))
					full = false
					require.NoError(t, l.TruncateTo(7, t0))
					compacted = compacted[:2]
				case "close":
					require.True(t, vfs.IsFull(l.Close(t0)))
					full = false
					l = openTest(t, fs, compactConfig())
				case "kill":
					full = false
					l = openTest(t, fs, compactConfig())
				case "delete":
					path, err := l.retire(testUUID(9), deleteDirSuffix)
					require.NoError(t, err)
					require.Equal(t, path, l.Dir())
					return
				}
				require.Equal(t, compacted, contents(t, l))
				require.NoError(t, l.Close(t0))
				for name := range tree(t, disk, "logs") {
					require.NotContains(t, name, swapSuffix)
				}
				l = openTest(t, fs, compactConfig(), cleanly)
				require.Equal(t, compacted, contents(t, l))
			})
		}
	}
}

// Nothing may be left of a segment. It is as old as its records were, as in Apache Kafka, whose clients then find no offset for
// a time up to there.
func TestEmptySegmentIsAsOldAsItsRecordsWere(t *testing.T) {
	cfg := compactConfig()
	cfg.SegmentBytes, cfg.CleanupDelete, cfg.RetentionMs = 100, true, 10_000
	fs := vfs.NewMem()
	l := openTest(t, fs, cfg)
	for i := range 4 {
		appendOK(t, l, produced{values: []string{"same key"}, at: t0.Add(time.Duration(i) * time.Second)}.bytes())
	}
	compactAll(t, l, t0)
	for _, start := range []string{"compacted", "started again"} {
		require.Equal(t, []string{"3-3 3"}, contents(t, l), start)
		require.Equal(t, []int64{0, 1, 2, 3, 4}, l.Segments(), start)
		for after, want := range map[int64]int64{0: -1, 2000: -1, 2001: 3, 3000: 3} {
			found, err := l.OffsetForTimestamp(t0.UnixMilli()+after, BoundHighWatermark)
			require.NoError(t, err)
			require.Equal(t, want, found.Offset, "%s: %d ms after the first record", start, after)
		}
		require.NoError(t, l.Close(t0))
		l = openTest(t, fs, cfg, cleanly)
		l.SetHighWatermark(4)
	}
	n, err := l.DeleteOldSegments(t0.Add(12 * time.Second))
	require.NoError(t, err)
	require.Equal(t, 2, n)
	n, err = l.DeleteOldSegments(t0.Add(14 * time.Second))
	require.NoError(t, err)
	require.Equal(t, 2, n)
	require.EqualValues(t, 4, l.LogStartOffset())
}
