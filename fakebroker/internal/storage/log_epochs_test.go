package storage

import (
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// filedEpochs is what leader-epoch-checkpoint of a log says now: what a kill would leave.
func filedEpochs(t *testing.T, fs vfs.FS, l *Log) []checkpoint.EpochEntry {
	b, err := vfs.ReadFile(fs, l.Dir()+"/"+checkpoint.LeaderEpochFile)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil
	}
	require.NoError(t, err)
	entries, err := checkpoint.ParseEpochs(b)
	require.NoError(t, err)
	return entries
}

func TestLeaderEpochIsFiledBeforeItsFirstBatch(t *testing.T) {
	fs := vfs.NewMem()
	l := openTest(t, fs, DefaultLogConfig())
	appendAs := func(epoch int32) {
		t.Helper()
		_, err := l.AppendAsLeader(batchOf("a", "b"), epoch, FromClient, t0)
		require.NoError(t, err)
	}
	appendAs(0)
	require.Empty(t, filedEpochs(t, fs, l), "the first batch of a log says it as well")
	appendAs(2)
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0, StartOffset: 0}, {Epoch: 2, StartOffset: 2}}, filedEpochs(t, fs, l))
	require.NoError(t, l.AssignEpochStart(4))
	appendAs(4)
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0, StartOffset: 0}, {Epoch: 2, StartOffset: 2}, {Epoch: 4, StartOffset: 4}}, filedEpochs(t, fs, l))

	require.NoError(t, l.TruncateTo(2, t0))
	follower := batchOf("c")
	record.PatchBase(follower, 2, 1)
	_, err := l.AppendAsFollower(follower, t0)
	require.NoError(t, err)
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0, StartOffset: 0}, {Epoch: 1, StartOffset: 2}}, filedEpochs(t, fs, l), "nothing is left of what was cut off")
}

func TestFirstLeaderEpochIsFiledBeforeTheSecondSegment(t *testing.T) {
	fs := vfs.NewMem()
	l := openTest(t, fs, DefaultLogConfig())
	_, err := l.AppendAsLeader(batchOf("a"), 3, FromClient, t0)
	require.NoError(t, err)
	require.NoError(t, l.Roll(t0))
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 3, StartOffset: 0}}, filedEpochs(t, fs, l))
}

// If the disk is too full for a new epoch, its batch is rejected too, and the log has neither.
func TestLeaderEpochWithoutFreeSpace(t *testing.T) {
	faulty := vfs.NewFault(vfs.NewMem())
	l := openTest(t, faulty, DefaultLogConfig())
	fill(t, l, 3)
	end := l.LogEndOffset()
	faulty.Set(func(op vfs.Op) error {
		if op.Kind == vfs.OpAppend {
			return syscall.ENOSPC
		}
		return nil
	})
	_, err := l.AppendAsLeader(batchOf("a"), 7, FromClient, t0)
	require.True(t, vfs.IsFull(err), "%v", err)
	require.Equal(t, end, l.LogEndOffset())
	faulty.Set(nil)
	_, err = l.AppendAsLeader(batchOf("a"), 8, FromClient, t0)
	require.NoError(t, err)
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0, StartOffset: 0}, {Epoch: 8, StartOffset: end}}, l.Epochs())
	require.Equal(t, l.Epochs(), filedEpochs(t, faulty, l))
}
