package storage

import (
	"fmt"
	"log/slog"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// stopped is a log dir with some partitions, after a clean stop.
func stopped(t *testing.T, partitions int32) *vfs.MemFS {
	fs := vfs.NewMem()
	m := testManager(t, fs)
	for p := range partitions {
		l := create(t, m, "orders", p)
		require.NoError(t, l.AssignEpochStart(0))
		for i := range 10 * p {
			appendOK(t, l, produced{values: []string{fmt.Sprint(i)}, id: 1, seq: i}.bytes())
			if i == 20 {
				require.NoError(t, l.Roll(t0))
			}
		}
		l.SetHighWatermark(math.MaxInt64)
	}
	require.NoError(t, m.Close(1, t0))
	return fs
}

func logOf(m *Manager, partition int32) *Log {
	l, _ := m.Log(TopicPartition{"orders", partition})
	return l
}

func TestALogIsOpenedWhenItIsUsed(t *testing.T) {
	counted := vfs.NewCount(stopped(t, 5))
	m := testManager(t, counted)
	for p := range int32(5) {
		l := create(t, m, "orders", p)
		require.NoError(t, l.AssignEpochStart(3))
		l.SetHighWatermark(math.MaxInt64)
	}
	m.Tick(t0.Add(time.Minute))
	require.Zero(t, counted.Count(vfs.OpOpen, logSuffix).Calls, "nobody needs a log")
	size := logOf(m, 3).Size()
	require.Zero(t, counted.Count(vfs.OpOpen, logSuffix).Calls, "the directory says how large it is")

	l := logOf(m, 3)
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			d, err := l.Read(29, 1000, BoundHighWatermark, true)
			if err != nil || d.NextOffset != 30 || d.HighWatermark != 30 {
				t.Errorf("%+v %v", d, err)
			}
		})
	}
	readers.Wait()
	require.Equal(t, 2, counted.Count(vfs.OpOpen, logSuffix).Calls, "two segments, once")
	require.Equal(t, size, l.Size())
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0, StartOffset: 0}, {Epoch: 3, StartOffset: 30}}, l.Epochs())
	require.True(t, appendOK(t, l, produced{values: []string{"29"}, id: 1, seq: 29}.bytes()).Duplicate, "producers are known")
	require.EqualValues(t, 30, appendOK(t, l, produced{values: []string{"30"}, id: 1, seq: 30}.bytes()).FirstOffset)
}

// A run that does not use a log leaves its files as they are, and the checkpoints say the same.
func TestALogThatIsNotUsedDoesNotChange(t *testing.T) {
	fs := stopped(t, 4)
	before := tree(t, fs, "data")
	m := testManager(t, fs)
	m.Tick(t0.Add(time.Hour))
	m.Settle(t0)
	require.NoError(t, m.Close(1, t0))
	require.Equal(t, before, tree(t, fs, "data"))

	m = testManager(t, fs)
	m.Checkpoint()
	m = testManager(t, fs.Clone()) // killed: this start recovers
	for p := range int32(4) {
		require.EqualValues(t, 10*p, logOf(m, p).HighWatermark())
	}
}

func TestRetentionWakesALogWhenItIsDue(t *testing.T) {
	fs := stopped(t, 5)
	m := testManager(t, fs)
	m.Tick(t0.Add(6 * 24 * time.Hour))
	for l := range m.Logs() {
		require.NotNil(t, l.unopened.Load())
	}
	m.Tick(t0.Add(8 * 24 * time.Hour))
	require.Equal(t, []int64{30}, logOf(m, 3).Segments())
	require.EqualValues(t, 30, logOf(m, 3).LogStartOffset())
	require.NotNil(t, logOf(m, 0).unopened.Load(), "an empty log has nothing to delete")
}

func TestCompactionWakesALogWithFinishedSegments(t *testing.T) {
	m := testManager(t, stopped(t, 5))
	cfg := DefaultLogConfig()
	cfg.CleanupCompact, cfg.CleanupDelete = true, false
	for l := range m.Logs() {
		l.SetConfig(cfg)
	}
	m.Tick(t0.Add(time.Minute))
	require.NotNil(t, logOf(m, 2).unopened.Load(), "one segment")
	require.Nil(t, logOf(m, 3).unopened.Load())
	require.NoError(t, m.Close(1, t0))
}

func TestALogThatCannotBeOpenedSaysSoWhereItIsUsed(t *testing.T) {
	for what, damage := range map[string]func(fs *vfs.FaultFS){
		"does not exist": func(fs *vfs.FaultFS) { require.NoError(t, fs.RemoveAll("data/orders-2")) },
		"broken": func(fs *vfs.FaultFS) {
			fs.Set(func(op vfs.Op) error {
				if strings.HasPrefix(op.Name, "data/orders-2") && op.Kind == vfs.OpOpen {
					return fmt.Errorf("the disk is broken")
				}
				return nil
			})
		},
	} {
		t.Run(what, func(t *testing.T) {
			var said wiretest.Log
			fs := vfs.NewFault(stopped(t, 4))
			m := testManager(t, fs, func(o *ManagerOptions) { o.Logger = said.Logger(slog.LevelInfo) })
			damage(fs)
			l := logOf(m, 2)
			for range 2 {
				_, err := l.Read(0, 100, BoundLogEnd, true)
				require.Equal(t, errcode.KafkaStorageError, CodeOf(err))
				require.ErrorContains(t, err, "the log of orders-2 in data/orders-2 cannot be opened")
				_, err = l.AppendAsLeader(batchOf("a"), 0, FromClient, t0)
				require.ErrorContains(t, err, what)
			}
			require.EqualValues(t, 20, l.LogEndOffset(), "what the checkpoint says")
			require.Equal(t, 1, strings.Count(said.String(), "the log cannot be opened"), said.String())
			_, err := logOf(m, 3).Read(0, 100, BoundLogEnd, true)
			require.Equal(t, what == "broken", err != nil, "a broken disk takes all its logs with it, a log that has gone no other")
			m.Tick(t0.Add(30 * 24 * time.Hour))
			_ = m.Close(1, t0)
		})
	}
}

func TestALogIsDeletedInItsSleep(t *testing.T) {
	fs := stopped(t, 3)
	counted := vfs.NewCount(fs)
	m := testManager(t, counted)
	l := logOf(m, 2)
	require.NoError(t, m.Delete(l.Partition(), t0))
	_, err := l.Read(0, 100, BoundLogEnd, true)
	require.Equal(t, errcode.UnknownTopicOrPartition, CodeOf(err))
	require.Zero(t, counted.Count(vfs.OpOpen, logSuffix).Calls)
	require.EqualValues(t, 0, create(t, m, "orders", 2).LogEndOffset())
	m.Tick(t0.Add(time.Hour))
	infos, err := fs.List("data")
	require.NoError(t, err)
	for _, info := range infos {
		require.NotContains(t, info.Name, deleteDirSuffix)
	}
}

// The directory of an older topic with the same name is detected when the log is first used.
func TestTheLogOfAnotherTopicIsSetAsideLate(t *testing.T) {
	fs := stopped(t, 3)
	require.NoError(t, vfs.WriteFile(fs, "data/orders-2/"+checkpoint.PartitionMetadataFile, checkpoint.AppendPartitionMetadata(nil, testUUID(99))))
	m := testManager(t, fs)
	require.Zero(t, logOf(m, 2).LogEndOffset())
	infos, err := fs.List("data")
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(infos), strayDirSuffix)
}
