package storage

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// withoutSyncAll is a disk that syncs only single files, as on macOS.
type withoutSyncAll struct{ vfs.FS }

// withBatches returns a Manager with logs that have a batch each.
func withBatches(t *testing.T, fs vfs.FS, logs int32) *Manager {
	m := testManager(t, fs)
	for i := range logs {
		appendOK(t, create(t, m, "orders", i), produced{values: []string{"a"}, id: 8}.bytes())
	}
	return m
}

func TestACleanStopSyncsLittleAndLosesNothing(t *testing.T) {
	const logs = 40
	for perLog, wrap := range map[int]func(vfs.FS) vfs.FS{
		1: func(fs vfs.FS) vfs.FS { return fs },
		7: func(fs vfs.FS) vfs.FS { return withoutSyncAll{fs} },
	} {
		disk := vfs.NewCrash()
		fs := vfs.NewFault(wrap(disk))
		m := withBatches(t, fs, logs)
		syncs, steps := 0, 0
		m.opts.OnClosing = func() { steps++ }
		fs.Set(func(op vfs.Op) error {
			if op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir {
				syncs++
			}
			return nil
		})
		require.NoError(t, m.Close(1, t0))
		require.LessOrEqual(t, syncs, perLog*logs+13, "13 are for the log dir")
		require.GreaterOrEqual(t, steps, logs)
		require.Equal(t, tree(t, disk, "data/orders-7"), tree(t, disk.Crash(nil), "data/orders-7"))
		require.Len(t, tree(t, disk, "data/orders-7"), 6)
		require.EqualValues(t, 1, testManager(t, disk.Crash(nil)).PreviousBrokerEpoch())
	}
}

// The power is cut at each sync and rename of a stop that closes logs together.
func TestAPowerCutDuringAStopKeepsWhatWasFlushed(t *testing.T) {
	disk := vfs.NewCrash()
	fs := vfs.NewFault(disk)
	m := withBatches(t, fs, syncAllFrom)
	for l := range m.Logs() {
		require.NoError(t, l.Flush(t0))
		require.NoError(t, l.AssignEpochStart(3))
	}
	m.Checkpoint()
	appendOK(t, create(t, m, "orders", 0), batchOf("b"))
	rnd := rand.New(rand.NewPCG(1, 2))
	fs.Set(func(op vfs.Op) error {
		if op.Kind != vfs.OpSync && op.Kind != vfs.OpSyncDir && op.Kind != vfs.OpRename {
			return nil
		}
		after := disk.Crash(rnd)
		for i := range syncAllFrom {
			epochs, err := checkpoint.ParseEpochs(must(vfs.ReadFile(after, fmt.Sprintf("data/orders-%d/%s", i, checkpoint.LeaderEpochFile))))
			require.NoError(t, err)
			require.NotEmpty(t, epochs)
		}
		for l := range testManager(t, after).Logs() {
			require.Equal(t, "a", values(t, readBatches(t, l, 0, 1000, BoundLogEnd))[0])
		}
		return nil
	})
	require.NoError(t, m.Close(1, t0))
}

func TestAFailedSyncOfAllFilesLeavesNoCleanShutdownFile(t *testing.T) {
	fs := vfs.NewFault(vfs.NewMem())
	m := withBatches(t, fs, syncAllFrom)
	broken := errors.New("broken")
	fs.Set(func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncDir {
			fs.Set(nil)
			return broken
		}
		return nil
	})
	require.ErrorIs(t, m.Close(1, t0), broken)
	require.EqualValues(t, -1, testManager(t, fs).PreviousBrokerEpoch())
}

func TestDeletingALogWritesNoCheckpoint(t *testing.T) {
	fs := vfs.NewCount(vfs.NewMem())
	m := withBatches(t, fs, 3)
	m.Settle(t0)
	fs.Reset()
	require.NoError(t, m.Delete(orders, t0))
	require.NoError(t, m.SyncDeleted())
	create(t, m, "other", 0)
	require.Zero(t, fs.Count(vfs.OpAppend, ".tmp").Calls)
	m.Tick(t0.Add(5 * time.Second))
	require.NotContains(t, string(must(vfs.ReadFile(fs, "data/"+checkpoint.RecoveryPointFile))), "orders 0")
}

// The broker is killed before the checkpoints forget a deleted log, and again after a new log has taken its name.
func TestCheckpointsOfADeletedLogDoNotOutlastARestart(t *testing.T) {
	fs := vfs.NewCrash()
	m := withBatches(t, fs, 1)
	l, _ := m.Log(orders)
	l.SetHighWatermark(1)
	must(l.DeleteRecordsTo(1))
	m.Settle(t0)
	require.NoError(t, errors.Join(m.Delete(orders, t0), m.SyncDeleted()))
	fs = fs.Crash(nil)
	l = create(t, testManager(t, fs), "orders", 0)
	fill(t, l, 2)
	require.NoError(t, l.Flush(t0))
	l, _ = testManager(t, fs.Crash(nil)).Log(orders)
	require.Zero(t, l.LogStartOffset())
}

func TestTicksLookOnlyAtLogsThatWereUsed(t *testing.T) {
	m := withBatches(t, vfs.NewMem(), 50)
	m.Tick(t0.Add(time.Second))
	l, _ := m.Log(orders)
	appendOK(t, l, batchOf("b"))
	require.Equal(t, []*Log{l}, m.takeTickQueue(m.dirs[0]))
}

func TestLogsStayInOrderWhileTheyComeAndGo(t *testing.T) {
	m, rnd := testManager(t, vfs.NewMem()), rand.New(rand.NewPCG(4, 4))
	for range 200 {
		p := TopicPartition{fmt.Sprint("t", rnd.IntN(3)), rnd.Int32N(4)}
		if m.Delete(p, t0) != nil || rnd.IntN(2) == 0 {
			create(t, m, p.Topic, p.Partition)
		}
		if rnd.IntN(4) == 0 {
			want := make(map[TopicPartition]int64)
			for p := range m.logs {
				want[p] = 0
			}
			require.Equal(t, string(checkpoint.AppendOffsets(nil, want)), string(m.checkpointed(m.dirs[0], (*Log).highWatermarkEntry)))
		}
	}
}

// What is left is the growth of the file and of its indexes, which is less than one allocation for each batch.
func TestAnAppendAllocatesNothingForItsBatch(t *testing.T) {
	if info, _ := debug.ReadBuildInfo(); slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("a build with the race detector allocates more; the plain run holds this limit")
	}
	const runs = 200
	var batches [][]byte
	for i := range int32(runs + 1) {
		batches = append(batches, produced{values: []string{"a", "b", "c"}, id: 8, seq: 3 * i}.bytes())
	}
	l := openTest(t, vfs.NewFault(vfs.NewMem()), DefaultLogConfig())
	require.Zero(t, testing.AllocsPerRun(runs, func() {
		info, _ := l.AppendAsLeader(batches[0], 0, FromClient, t0)
		l.SetHighWatermark(info.LastOffset + 1)
		batches = batches[1:]
	}))
	require.EqualValues(t, 3*(runs+1), l.HighWatermark())
}
