package storage

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// threeDirs are log dirs d1, d2 and d3, each with partition 0, 1 or 2 of a topic.
func threeDirs(o *ManagerOptions) { o.Dirs = []string{"d1", "d2", "d3"} }

// broken makes calls about a log dir fail.
func broken(dir string, kinds ...vfs.OpKind) vfs.Fault {
	return func(op vfs.Op) error {
		if op.Name != dir && !strings.HasPrefix(op.Name, dir+"/") {
			return nil
		}
		for _, k := range kinds {
			if op.Kind == k {
				return syscall.EIO
			}
		}
		return nil
	}
}

func TestALogDirThatIsGoneIsNoticedWithoutAWrite(t *testing.T) {
	fs := vfs.NewMem()
	var failed []string
	m := testManager(t, fs, threeDirs, func(o *ManagerOptions) {
		o.OnDirFailure = func(dir string, _ error) { failed = append(failed, dir) }
	})
	m.Checkpoint()
	require.NoError(t, fs.Remove("d2/"+checkpoint.HighWatermarkFile))
	m.Tick(t0.Add(10 * time.Second))
	_, err := fs.Stat("d2/" + checkpoint.HighWatermarkFile)
	require.NoError(t, err, "written again")
	require.NoError(t, fs.Rename("d2", "elsewhere"))
	m.Tick(t0.Add(20 * time.Second))
	require.Equal(t, []string{"d2"}, failed)
}

func TestALogDirThatFailsTakesOnlyItsLogs(t *testing.T) {
	fs := vfs.NewFault(vfs.NewMem())
	var failed []string
	m := testManager(t, fs, threeDirs, func(o *ManagerOptions) {
		o.OnDirFailure = func(dir string, err error) { failed = append(failed, dir); require.ErrorIs(t, err, syscall.EIO) }
	})
	var logs []*Log
	for p := range int32(6) {
		logs = append(logs, create(t, m, "orders", p))
		appendOK(t, logs[p], batchOf("a"))
	}
	fs.Set(broken("d2", vfs.OpSync))
	for p, l := range logs {
		err := l.Flush(t0)
		_, appended := l.AppendAsLeader(batchOf("b"), 0, FromClient, t0)
		if p%3 == 1 {
			require.Equal(t, errcode.KafkaStorageError, CodeOf(err))
			require.Equal(t, errcode.KafkaStorageError, CodeOf(appended))
		} else {
			require.NoError(t, errors.Join(err, appended))
		}
	}
	require.Equal(t, []string{"d2"}, failed)
	m.Tick(t0.Add(time.Hour))
	dirs := m.Dirs()
	require.NoError(t, errors.Join(dirs[0].Err, dirs[2].Err))
	require.ErrorIs(t, dirs[1].Err, syscall.EIO)
	_, err := m.CreateIn(dirs[1].ID, TopicPartition{"new", 0}, testUUID(60), DefaultLogConfig(), t0)
	require.Equal(t, errcode.KafkaStorageError, CodeOf(err), "its place is there")
	for p := range int32(4) {
		require.NotEqual(t, "d2", create(t, m, "later", p).LogDir())
	}
	require.EqualError(t, m.Close(7, t0), "log dir d2 has failed: input/output error")

	fs.Set(nil)
	m = testManager(t, fs, threeDirs)
	require.EqualValues(t, -1, m.PreviousBrokerEpoch(), "not all has ended cleanly")
	for p := range int32(6) {
		l, ok := m.Log(TopicPartition{"orders", p})
		require.True(t, ok)
		require.EqualValues(t, 2-p%3%2, l.LogEndOffset())
	}
	require.NoError(t, m.Close(8, t0))
}

func TestABrokenLogDirDoesNotStopAStart(t *testing.T) {
	for name, fault := range map[string]vfs.Fault{
		"lock":   broken("d2", vfs.OpLock),
		"read":   broken("d2", vfs.OpOpen),
		"list":   broken("d2", vfs.OpList),
		"logs":   broken("d2/orders-1", vfs.OpOpen, vfs.OpRead),
		"remove": broken("d2", vfs.OpRemove),
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewFault(vfs.NewMem())
			m := testManager(t, fs, threeDirs)
			for p := range int32(3) {
				appendOK(t, create(t, m, "orders", p), batchOf("a"))
			}
			require.NoError(t, m.Close(7, t0))
			fs.Set(fault)
			m = testManager(t, fs, threeDirs)
			if name == "logs" { // which are opened when they are used
				require.NoError(t, m.Dirs()[1].Err)
				logOf(m, 1).LogEndOffset()
			}
			dirs := m.Dirs()
			require.ErrorIs(t, dirs[1].Err, syscall.EIO)
			require.NoError(t, errors.Join(dirs[0].Err, dirs[2].Err))
			for p := range int32(3) {
				l, ok := m.Log(TopicPartition{"orders", p})
				if ok {
					_, err := l.Read(0, 100, BoundLogEnd, true)
					require.Equal(t, p != 1, err == nil)
				}
				require.True(t, ok || p == 1)
			}
			require.ErrorContains(t, m.Close(8, t0), "log dir d2 has failed")

			_, err := NewManager(ManagerOptions{FS: fs, Dirs: []string{"d2", "d1"}, ClusterID: oracleCluster, NodeID: 1, NewUUID: func() wire.UUID { return testUUID(9) }}, t0)
			if name == "lock" || name == "read" {
				require.ErrorIs(t, err, syscall.EIO, "the metadata log is there")
			}
		})
	}
}

func TestAMissingDiskIsNotTakenForANewOne(t *testing.T) {
	fs := vfs.NewMem()
	m := testManager(t, fs, threeDirs)
	for p := range int32(3) {
		create(t, m, "orders", p)
	}
	used := m.Dirs()
	require.NoError(t, m.Close(7, t0))
	inUse := func(o *ManagerOptions) {
		threeDirs(o)
		next := o.NewUUID
		o.NewUUID = func() wire.UUID { id := next(); id[1] = 7; return id }
		o.DirsInUse = func() []wire.UUID { return []wire.UUID{used[0].ID, used[1].ID, used[2].ID} }
	}
	require.NoError(t, fs.Rename("d2", "elsewhere"))
	m = testManager(t, fs, inUse)
	require.ErrorContains(t, m.Dirs()[1].Err, "mount its disk and start again")
	require.NotEqual(t, "d2", create(t, m, "more", 0).LogDir())
	require.Error(t, m.Close(7, t0))
	_, err := fs.Stat("d2/" + checkpoint.MetaPropertiesFile)
	require.ErrorIs(t, err, vfs.ErrNotExist)

	require.NoError(t, fs.RemoveAll("d2"))
	require.NoError(t, fs.Rename("elsewhere", "d2"))
	m = testManager(t, fs, inUse, func(o *ManagerOptions) { o.Dirs = append(o.Dirs, "d4") })
	dirs := m.Dirs()
	require.Equal(t, used, dirs[:3])
	require.NoError(t, dirs[3].Err, "one that was added")
	require.False(t, dirs[3].ID.IsZero())
	require.NoError(t, m.Close(7, t0))
}

func TestACopyOfALogDirIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	m := testManager(t, fs, threeDirs)
	require.NoError(t, m.Close(7, t0))
	require.NoError(t, vfs.CopyTree(fs, "copy", fs, "d2"))
	_, err := NewManager(ManagerOptions{FS: fs, Dirs: []string{"d1", "d2", "copy"}, ClusterID: oracleCluster, NodeID: 1}, t0)
	require.ErrorContains(t, err, "copy: meta.properties has the same directory.id as that of d2")
}

// While each call to one disk takes an hour, the others are flushed, cleaned and checkpointed.
func TestASlowLogDirHoldsUpNoOther(t *testing.T) {
	fromT0(t, func(t *testing.T) {
		fs := vfs.NewFault(vfs.NewMem())
		m := testManager(t, fs, threeDirs)
		var logs []*Log
		cfg := compactConfig()
		cfg.SegmentBytes, cfg.FlushMs, cfg.FileDeleteDelayMs = 1000, 1, 0
		for p := range int32(3) {
			l, err := m.Create(TopicPartition{"orders", p}, testUUID(50), cfg, time.Now())
			require.NoError(t, err)
			rewrite(t, l, 100)
			logs = append(logs, l)
		}
		fs.Set(func(op vfs.Op) error {
			if strings.HasPrefix(op.Name, "d2") {
				time.Sleep(time.Hour)
			}
			return nil
		})
		for i := range m.dirs {
			go func() { // ends when the disk is quick again
				for range 60 {
					m.TickDir(i, time.Now())
					time.Sleep(time.Until(m.Deadline(i)))
				}
			}()
		}
		time.Sleep(30 * time.Minute)
		for p, l := range logs {
			require.Equal(t, p != 1, l.RecoveryPoint() == l.LogEndOffset())
			require.Equal(t, p != 1, l.Size() < 50_000 && l.view().cleaned > 0, "partition %d has %d bytes", p, l.Size())
		}
		fs.Set(nil)
		synctest.Wait()
		time.Sleep(2 * time.Hour)
		require.NoError(t, m.Close(7, time.Now()))
	})
}
