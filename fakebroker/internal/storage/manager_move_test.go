package storage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func twoDirs(o *ManagerOptions) { o.Dirs = []string{"d1", "d2"} }

// moved waits until no log is on its way.
func moved(m *Manager) { m.moves.Wait() }

// logDirs lists the directories of the logs in a log dir.
func logDirs(t *testing.T, fs vfs.FS, dir string) (names []string) {
	for _, info := range must(fs.List(dir)) {
		if info.Dir {
			names = append(names, info.Name)
		}
	}
	return names
}

func TestALogMovesWhileItIsWrittenAndRead(t *testing.T) {
	fileSystems(t, func(t *testing.T, fs vfs.FS) {
		var notified []TopicPartition
		m := testManager(t, fs, twoDirs, func(o *ManagerOptions) { o.OnMove = func(p TopicPartition) { notified = append(notified, p) } })
		cfg := DefaultLogConfig()
		cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.FileDeleteDelayMs = 2000, 100, 0
		l, err := m.Create(orders, testUUID(50), cfg, t0)
		require.NoError(t, err)
		n := 0
		write := func(count int) {
			for range count {
				appendOK(t, l, produced{values: []string{fmt.Sprint(n), "x"}, id: 7, seq: int32(2 * n)}.bytes())
				n++
			}
			l.SetHighWatermark(l.LogEndOffset())
		}
		write(100)
		held, err := l.Read(10, 500, BoundLogEnd, true)
		require.NoError(t, err)
		writing := make(chan bool)
		go func() { // ends after a hundred batches
			defer close(writing)
			write(100)
		}()
		require.NoError(t, m.Move(orders, "d2", t0))
		require.NoError(t, m.Move(orders, "d2", t0))
		<-writing
		moved(m)
		require.Equal(t, []TopicPartition{orders}, notified)
		require.Equal(t, "d2", l.LogDir())
		write(10)
		require.NoError(t, l.Flush(t0))
		check := func(l *Log) {
			got := values(t, readBatches(t, l, 0, 2*n, BoundStable))
			require.Len(t, got, 2*n)
			for i := range n {
				require.Equal(t, fmt.Sprint(i), got[2*i])
			}
		}
		check(l)
		b, err := held.Records.AppendTo(nil)
		require.NoError(t, err)
		require.NotEmpty(t, wholeBatches(b), "an answer that was being sent")
		held.Records.Release()
		again, err := l.AppendAsLeader(produced{values: []string{fmt.Sprint(n - 1), "x"}, id: 7, seq: int32(2*n - 2)}.bytes(), 0, FromClient, t0)
		require.NoError(t, err)
		require.True(t, again.Duplicate)
		at, err := l.OffsetForTimestamp(0, BoundLogEnd)
		require.NoError(t, err)
		require.Zero(t, at.Offset)
		m.Tick(t0.Add(time.Hour))
		require.Empty(t, logDirs(t, fs, "d1"))
		require.Equal(t, []string{"orders-0"}, logDirs(t, fs, "d2"))

		require.NoError(t, m.Close(7, t0))
		m = testManager(t, fs, twoDirs)
		l, _ = m.Log(orders)
		check(l)
		require.NoError(t, m.Close(7, t0))
	})
}

func TestWhatCannotBeMoved(t *testing.T) {
	fs := vfs.NewFault(vfs.NewMem())
	m := testManager(t, fs, threeDirs)
	l := create(t, m, "orders", 0)
	appendOK(t, l, batchOf("a"))
	require.ErrorIs(t, m.Move(orders, "d9", t0), errcode.LogDirNotFound)
	require.ErrorIs(t, m.Move(TopicPartition{"other", 0}, "d2", t0), errcode.ReplicaNotAvailable)
	require.ErrorIs(t, m.Move(TopicPartition{strings.Repeat("x", 220), 0}, "d2", t0), errcode.InvalidTopicException)
	require.NoError(t, m.Move(orders, "d1", t0), "it is there")

	fs.Set(func(op vfs.Op) error {
		if strings.HasPrefix(op.Name, "d2") && op.Kind == vfs.OpAppend {
			return syscall.ENOSPC
		}
		return nil
	})
	require.NoError(t, m.Move(orders, "d2", t0))
	moved(m)
	require.Equal(t, "d1", l.LogDir())
	require.Empty(t, logDirs(t, fs, "d2"))
	appendOK(t, l, batchOf("b"))
	fs.Set(nil)

	hold := make(chan bool)
	fs.Set(func(op vfs.Op) error {
		if strings.HasPrefix(op.Name, "d2/") && op.Kind == vfs.OpAppend {
			<-hold
		}
		return nil
	})
	require.NoError(t, m.Move(orders, "d2", t0))
	content := m.Describe()
	require.Equal(t, []LogInfo{{Partition: orders, Size: l.Size()}}, content[0].Logs)
	require.Equal(t, []LogInfo{{Partition: orders, OffsetLag: 2, Future: true}}, content[1].Logs)
	require.EqualValues(t, -1, content[1].Total)
	context.AfterFunc(m.movers[orders].ctx, func() { close(hold) }) // so that it cannot end before it is redirected
	require.NoError(t, m.Move(orders, "d3", t0), "another place")
	moved(m)
	require.Equal(t, "d3", l.LogDir())
	require.Empty(t, logDirs(t, fs, "d2"))

	fs.Set(broken("d2", vfs.OpMkdir))
	require.Equal(t, errcode.KafkaStorageError, CodeOf(m.Move(orders, "d2", t0)))
	require.Equal(t, errcode.KafkaStorageError, CodeOf(m.Move(orders, "d1", t0)), "a log dir has failed")
	require.Error(t, m.Close(7, t0))
}

// The power is cut, or the process is killed, before each call that the move makes. The next start has all records, once, and
// finishes the move.
func TestAMoveSurvivesACrashAtEachStep(t *testing.T) {
	for _, power := range []bool{false, true} {
		at := 0
		for whole := false; !whole; at++ {
			disk := vfs.NewCrash()
			p := vfs.NewProcess(disk)
			fs := vfs.NewFault(p)
			m := testManager(t, fs, twoDirs)
			source := m.Dirs()[0].ID
			l := create(t, m, "orders", 0)
			for i := range 5 {
				appendOK(t, l, batchOf(fmt.Sprint(i)))
			}
			require.NoError(t, l.Flush(t0))
			n := 0
			fs.Set(func(vfs.Op) error {
				if n++; n == at+1 {
					p.Kill(func() {})
				}
				return nil
			})
			_ = m.Move(orders, "d2", t0)
			moved(m)
			whole = n <= at // there was no such step
			fs.Set(nil)
			p.Kill(func() {})
			_ = m.Close(-1, t0)
			if power {
				disk = disk.Crash(rand.New(rand.NewPCG(1, uint64(at))))
			}

			m = testManager(t, disk, twoDirs, func(o *ManagerOptions) {
				o.AssignedDir = func(TopicPartition) wire.UUID { return source } // the controller does not know of the move yet
				next := o.NewUUID
				o.NewUUID = func() wire.UUID { id := next(); id[2] = 1; return id }
			})
			moved(m)
			l, ok := m.Log(orders)
			require.True(t, ok, "step %d", at)
			require.Equal(t, []string{"0", "1", "2", "3", "4"}, values(t, readBatches(t, l, 0, 5, BoundLogEnd)), "step %d", at)
			appendOK(t, l, batchOf("5"))
			require.NoError(t, m.Close(7, t0))
			for _, name := range append(logDirs(t, disk, "d1"), logDirs(t, disk, "d2")...) {
				require.False(t, strings.HasSuffix(name, futureDirSuffix), "step %d: %s", at, name)
			}
		}
		require.Greater(t, at, 30)
	}
}
