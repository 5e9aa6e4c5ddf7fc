package storage

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func FuzzOffsetIndex(f *testing.F) {
	f.Add(AppendOffsetIndex(nil, []OffsetEntry{{4, 100}, {9, 250}}), int64(300), int64(9))
	f.Add(make([]byte, 80), int64(300), int64(9))
	f.Add([]byte("short"), int64(300), int64(9))
	f.Fuzz(func(t *testing.T, b []byte, logSize, target int64) {
		entries, err := ParseOffsetIndex(b, logSize)
		if err != nil {
			require.ErrorIs(t, err, errCorruptIndex)
			return
		}
		written := AppendOffsetIndex(nil, entries)
		require.True(t, bytes.HasPrefix(b, written))
		require.Empty(t, bytes.Trim(b[len(written):], "\x00"))
		// A lookup is never above the true position: every entry with a larger
		// offset lies behind it.
		x := fileIndex(t, b, nil)
		e, err := x.floorOffset(target)
		require.NoError(t, err)
		pos := int64(e.Position)
		require.True(t, pos == 0 || pos < logSize)
		for _, e := range entries {
			if int64(e.RelativeOffset) > target {
				require.Greater(t, int64(e.Position), pos-1)
			}
		}
		e, err = x.floorPosition(target)
		require.NoError(t, err)
		require.LessOrEqual(t, int64(e.Position), max(target, 0))
	})
}

// fileIndex is an index that has these files, and nothing in memory.
func fileIndex(t *testing.T, offsets, times []byte) *segmentIndex {
	x := newSegmentIndex(place{fs: vfs.NewMem(), dir: "."})
	var err error
	require.NoError(t, vfs.WriteFile(x.in.fs, segmentFile(".", 0, indexSuffix), offsets))
	x.offsets, err = openColumn(&x.in, &offsetFormat)
	require.NoError(t, err)
	require.NoError(t, vfs.WriteFile(x.in.fs, segmentFile(".", 0, timeIndexSuffix), times))
	x.times, err = openColumn(&x.in, &timeFormat)
	require.NoError(t, err)
	return x
}

func FuzzTimeIndex(f *testing.F) {
	f.Add(AppendTimeIndex(nil, []TimeEntry{{1000, 4}, {2000, 9}}), int64(1500))
	f.Add(make([]byte, 120), int64(0))
	f.Fuzz(func(t *testing.T, b []byte, ts int64) {
		entries, err := ParseTimeIndex(b)
		if err != nil {
			require.ErrorIs(t, err, errCorruptIndex)
			return
		}
		written := AppendTimeIndex(nil, entries)
		require.True(t, bytes.HasPrefix(b, written))
		require.Empty(t, bytes.Trim(b[len(written):], "\x00"))
		at, _, err := fileIndex(t, nil, b).floorTimestamp(ts)
		require.NoError(t, err)
		for _, e := range entries {
			if e.Timestamp > ts {
				require.GreaterOrEqual(t, e.RelativeOffset, at.RelativeOffset)
			}
		}
	})
}

func FuzzTxnIndex(f *testing.F) {
	f.Add(AppendTxnIndex(nil, []TxnEntry{{1, 0, 5, 6}, {2, 3, 9, 10}}), int64(0), int64(4), int64(8))
	f.Fuzz(func(t *testing.T, b []byte, base, from, to int64) {
		entries, err := ParseTxnIndex(b, base)
		if err != nil {
			require.ErrorIs(t, err, errCorruptIndex)
			return
		}
		require.Equal(t, b, append([]byte{}, AppendTxnIndex(nil, entries)...))
		x := newSegmentIndex(place{})
		x.replaceTxns(entries)
		found, _, err := x.aborted(nil, from, to)
		require.NoError(t, err)
		require.LessOrEqual(t, len(found), len(entries))
	})
}

func FuzzProducerSnapshot(f *testing.F) {
	f.Add(checkpoint.AppendProducerSnapshot(nil, []checkpoint.ProducerSnapshotEntry{
		{ProducerID: 7, ProducerEpoch: 1, LastSequence: 4, LastOffset: 9, OffsetDelta: 2, Timestamp: 1000,
			CoordinatorEpoch: 3, CurrentTxnFirstOffset: -1},
		{ProducerID: 8, LastSequence: -1, LastOffset: -1, Timestamp: 5, CoordinatorEpoch: 1, CurrentTxnFirstOffset: 2}}))
	f.Add(checkpoint.AppendProducerSnapshot(nil, nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := checkpoint.ParseProducerSnapshot(b)
		if err != nil {
			require.ErrorIs(t, err, checkpoint.ErrCorruptSnapshot)
			return
		}
		require.Equal(t, b, checkpoint.AppendProducerSnapshot(nil, entries))
		s := newProducerState(orders)
		s.restore(entries, 100, 0, 1<<62)
		s.snapshot()
		s.producers()
		s.firstUnstable()
	})
}

func FuzzEpochCheckpoint(f *testing.F) {
	f.Add([]byte("0\n2\n0 0\n3 57\n"))
	f.Add([]byte("0\n0\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := checkpoint.ParseEpochs(b)
		if err != nil {
			require.ErrorIs(t, err, checkpoint.ErrCorrupt)
			return
		}
		again, err := checkpoint.ParseEpochs(checkpoint.AppendEpochs(nil, entries))
		require.NoError(t, err)
		require.Equal(t, len(entries), len(again))
		c := checkpoint.EpochCache{Entries: entries}
		for _, e := range entries {
			require.Equal(t, e.Epoch, c.At(e.StartOffset))
		}
	})
}

func FuzzOffsetCheckpoint(f *testing.F) {
	f.Add([]byte("0\n2\norders 0 120\norders 1 98\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		offsets, err := checkpoint.ParseOffsets[TopicPartition](b)
		if err != nil {
			require.ErrorIs(t, err, checkpoint.ErrCorrupt)
			return
		}
		again, err := checkpoint.ParseOffsets[TopicPartition](checkpoint.AppendOffsets(nil, offsets))
		require.NoError(t, err)
		require.Equal(t, len(offsets), len(again))
	})
}

func FuzzPartitionMetadata(f *testing.F) {
	f.Add(checkpoint.AppendPartitionMetadata(nil, testUUID(7)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if id, err := checkpoint.ParsePartitionMetadata(b); err == nil {
			again, err := checkpoint.ParsePartitionMetadata(checkpoint.AppendPartitionMetadata(nil, id))
			require.NoError(t, err)
			require.Equal(t, id, again)
		}
	})
}

func FuzzMetaProperties(f *testing.F) {
	f.Add(checkpoint.AppendMetaProperties(nil, checkpoint.MetaProperties{NodeID: 3, ClusterID: "c", DirectoryID: testUUID(7)}, time.UnixMilli(0)))
	f.Add([]byte("version=0\nbroker.id=1\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := checkpoint.ParseMetaProperties(b)
		if err != nil {
			return
		}
		require.GreaterOrEqual(t, p.NodeID, int32(-1))
		checkpoint.ParseCleanShutdown(b)
	})
}

// Any bytes in the last segment and its indexes: what is recovered is the
// longest valid prefix, and doing it again changes nothing.
func FuzzLogRecovery(f *testing.F) {
	files := sampleLog(f)
	last := "logs/orders-0/" + offsetName(6)
	whole := []byte(files[last+logSuffix])
	f.Add(whole, []byte{}, []byte{}, []byte{})
	f.Add(whole[:len(whole)-7], make([]byte, 16), make([]byte, 24), []byte("x"))
	f.Add(append(bytes.Clone(whole), whole...), []byte{0, 0, 0, 1, 0, 0, 0, 9}, []byte{}, []byte{})
	f.Fuzz(func(t *testing.T, log, index, times, snapshot []byte) {
		planted := make(map[string]string)
		for name, content := range files {
			planted[name] = content
		}
		planted[last+logSuffix], planted[last+indexSuffix], planted[last+timeIndexSuffix] = string(log), string(index), string(times)
		planted[last+snapshotSuffix] = string(snapshot)
		want, next := validPrefix(log, 6)
		fs := plant(t, planted)
		l := openTest(t, fs, sampleConfig())
		require.Equal(t, next, l.LogEndOffset())
		require.Equal(t, int64(len(want)), l.active().size.Load())
		once := tree(t, fs, "logs")
		again := openTest(t, fs, sampleConfig())
		require.Equal(t, next, again.LogEndOffset())
		require.Equal(t, once, tree(t, fs, "logs"))
	})
}

func FuzzCleanShutdown(f *testing.F) {
	f.Add(checkpoint.AppendCleanShutdown(nil, 13))
	f.Add([]byte(`{"version":1,"brokerEpoch":13}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if epoch := checkpoint.ParseCleanShutdown(b); epoch != checkpoint.UnknownBrokerEpoch {
			require.Equal(t, epoch, checkpoint.ParseCleanShutdown(checkpoint.AppendCleanShutdown(nil, epoch)))
		}
	})
}

// A name that is taken for one of ours is the one under which the file is opened later.
func FuzzNames(f *testing.F) {
	f.Add(offsetName(42) + logSuffix)
	f.Add("+0000000000000000042.log")
	f.Add("orders-1")
	f.Add("orders-+1")
	f.Add(retiredDirName(orders, testUUID(1), deleteDirSuffix))
	f.Fuzz(func(t *testing.T, name string) {
		if offset, suffix, ok := parseFileName(name); ok {
			require.Equal(t, name, offsetName(offset)+suffix)
		}
		if p, ok := parseDirName(name); ok {
			require.Equal(t, name, p.String())
		}
	})
}

// Whatever files are left in a log's directory, the log opens or returns an error. No leftovers remain, and a second
// startup finds the same as the first. Each four bytes of files describe one file: its kind, state, offset and content.
func FuzzLeftovers(f *testing.F) {
	sample := sampleLog(f)
	dir := "logs/orders-0/"
	contents := []string{"", "x", strings.Repeat("\x00", 36), sample[dir+offsetName(0)+logSuffix], sample[dir+offsetName(6)+logSuffix]}
	states := []string{"", cleanedSuffix, swapSuffix, deletedSuffix}
	bases := []int64{0, 3, 6, 20}
	f.Add([]byte{0, 1, 0, 3, 1, 1, 0, 1}, false)
	f.Add([]byte{0, 2, 0, 3, 1, 2, 0, 0, 3, 1, 0, 2}, true)
	f.Add([]byte{3, 2, 1, 3}, false) // the index of a segment that is not there
	f.Fuzz(func(t *testing.T, files []byte, clean bool) {
		planted := make(map[string]string)
		for name, content := range sample {
			planted[name] = content
		}
		for ; len(files) >= 4; files = files[4:] {
			name := offsetName(bases[int(files[2])%len(bases)]) + segmentSuffixes[int(files[0])%len(segmentSuffixes)] + states[int(files[1])%len(states)]
			planted[dir+name] = contents[int(files[3])%len(contents)]
		}
		fs := plant(t, planted)
		opts := LogOptions{FS: fs, Dir: "logs/orders-0", Partition: orders, TopicID: testUUID(1), Config: sampleConfig(), Clean: clean}
		l, err := OpenLog(opts, t0)
		if err != nil {
			t.Log(err)
			return
		}
		end, producers := l.LogEndOffset(), l.ActiveProducers()
		once := fmt.Sprintf("%q", tree(t, fs, "logs"))
		for name := range tree(t, fs, "logs") {
			require.NotContains(t, states[1:], filepath.Ext(name), name)
		}
		opts.Clean = false
		l, err = OpenLog(opts, t0)
		require.NoError(t, err)
		if clean {
			return // the files were believed the first time
		}
		require.Equal(t, end, l.LogEndOffset())
		require.Equal(t, producers, l.ActiveProducers())
		if again := fmt.Sprintf("%q", tree(t, fs, "logs")); again != once {
			t.Fatalf("the second start left\n%s\nthe first one\n%s", again, once)
		}
	})
}
