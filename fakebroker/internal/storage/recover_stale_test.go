package storage

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
)

// What a crash leaves behind may be about a log that has changed since. Each of these was found by a history first
// (history_test.go).

// The segments behind the new end go before the one that holds it is cut: otherwise a power cut leaves a hole in the log, with old
// records behind it.
func TestPowerCutWithinATruncationLeavesNoHole(t *testing.T) {
	for call := range 12 {
		disk := vfs.NewCrash()
		faults := vfs.NewFault(disk)
		m := crashManager(t, faults)
		cfg := sampleConfig()
		cfg.SegmentBytes = 300
		l, err := m.Create(orders, testUUID(1), cfg, t0)
		require.NoError(t, err)
		fill(t, l, 8)
		require.NoError(t, l.Flush(t0))
		m.Checkpoint()
		want := readBatches(t, l, 0, 1<<20, BoundLogEnd)
		faults.Set(func(op vfs.Op) error {
			if op.Kind == vfs.OpRead || op.Kind == vfs.OpList || op.Kind == vfs.OpOpen {
				return nil
			}
			if call--; call < 0 {
				return vfs.ErrClosed
			}
			return nil
		})
		_ = l.TruncateTo(3, t0)
		again, ok := crashManager(t, disk.Crash(rand.New(rand.NewPCG(uint64(call), 1)))).Log(orders)
		require.True(t, ok)
		got := readBatches(t, again, 0, 1<<20, BoundLogEnd)
		require.Equal(t, string(want[:len(got)]), string(got), "power cut at call %d", call)
	}
}

// After a truncation, a follower whose epoch 1 began at offset 2 must begin it at 1, even if it crashes before the file
// is updated. Otherwise a replica that requests the end of epoch 0 would keep a record that its leader does not have.
func TestLeaderEpochsOfTruncatedRecordsAreForgotten(t *testing.T) {
	fs := vfs.NewMem()
	l := openTest(t, fs, DefaultLogConfig())
	appendOK(t, l, batchOf("a"))
	appendOK(t, l, batchOf("b"))
	appendEpoch := func(epoch int32) {
		_, err := l.AppendAsLeader(batchOf("c"), epoch, FromClient, t0)
		require.NoError(t, err)
	}
	appendEpoch(1)
	require.NoError(t, l.Flush(t0))
	require.NoError(t, l.TruncateTo(1, t0))
	appendEpoch(1)
	appendEpoch(1)

	l = openTest(t, fs, DefaultLogConfig(), func(o *LogOptions) { o.RecoveryPoint = 1 })
	require.Equal(t, []checkpoint.EpochEntry{{Epoch: 0, StartOffset: 0}, {Epoch: 1, StartOffset: 1}}, l.Epochs())
	require.Equal(t, EpochEnd{Epoch: 0, EndOffset: 1}, l.EndOffsetForEpoch(0))
}

func TestCommittedRecordsStayVisibleAfterATruncation(t *testing.T) {
	l := openTest(t, vfs.NewMem(), DefaultLogConfig())
	appendOK(t, l, produced{values: []string{"a"}, id: 1, txn: true}.bytes())
	_, err := l.AppendEndTxnMarker(EndTxnMarker{Commit: true}, 0, t0)
	require.NoError(t, err)
	l.SetHighWatermark(2)
	appendOK(t, l, batchOf("b"))
	require.NoError(t, l.TruncateTo(2, t0))
	require.EqualValues(t, 2, l.LastStableOffset())
}

// A segment that was flushed before it was finished lacks the end of its time index. After a power cut its newest records were not
// found by time.
func TestRecordsAreFoundByTimeAfterAPowerCut(t *testing.T) {
	fs := vfs.NewMem()
	l := openTest(t, fs, DefaultLogConfig())
	appendOK(t, l, produced{values: []string{"old"}}.bytes())
	require.NoError(t, l.Settle(t0))
	appendOK(t, l, produced{values: []string{"new"}, at: t0.Add(time.Minute)}.bytes())
	require.NoError(t, l.Flush(t0))
	require.NoError(t, l.Roll(t0))
	appendOK(t, l, produced{values: []string{"newer"}, at: t0.Add(time.Hour)}.bytes())

	l = openTest(t, fs, DefaultLogConfig(), func(o *LogOptions) { o.RecoveryPoint = 2 })
	found, err := l.OffsetForTimestamp(t0.Add(time.Second).UnixMilli(), BoundLogEnd)
	require.NoError(t, err)
	require.EqualValues(t, 1, found.Offset)
}

// Records were deleted, not the producer that wrote them: it goes on after a crash as if nothing had happened.
func TestProducerGoesOnAfterItsRecordsWereDeleted(t *testing.T) {
	fs := vfs.NewMem()
	l := openTest(t, fs, DefaultLogConfig())
	appendOK(t, l, produced{values: []string{"a"}, id: 1}.bytes())
	require.NoError(t, l.Close(t0))
	l = openTest(t, fs, DefaultLogConfig(), cleanly)
	appendOK(t, l, produced{values: []string{"b"}, id: 1, seq: 1}.bytes())
	l.SetHighWatermark(2)
	_, err := l.DeleteRecordsTo(2)
	require.NoError(t, err)

	l = openTest(t, fs, DefaultLogConfig(), func(o *LogOptions) { o.RecoveryPoint, o.LogStartOffset = 1, 2 })
	appendOK(t, l, produced{values: []string{"c"}, id: 1, seq: 2}.bytes())
}

// An index has no checksum. One that leads too far must not lead a reader of committed records behind the last stable offset, nor
// end the log when it is truncated.
func TestDamagedOffsetIndexShowsNothingUncommitted(t *testing.T) {
	fs := vfs.NewMem()
	cfg := DefaultLogConfig()
	cfg.IndexIntervalBytes = 1
	l := openTest(t, fs, cfg)
	for range 3 {
		appendOK(t, l, batchOf("plain"))
	}
	for i := range int32(3) {
		appendOK(t, l, produced{values: []string{"open"}, id: 1, seq: i, txn: true}.bytes())
	}
	require.NoError(t, l.Close(t0))
	name := segmentFile("logs/orders-0", 0, indexSuffix)
	index, err := vfs.ReadFile(fs, name)
	require.NoError(t, err)
	for at := range index {
		damaged := bytes.Clone(index)
		damaged[at] ^= 1
		require.NoError(t, vfs.WriteFile(fs, name, damaged))
		l := openTest(t, fs, cfg, cleanly)
		l.SetHighWatermark(6)
		for maxBytes := 1; maxBytes < 1000; maxBytes += 50 {
			d, err := l.Read(0, maxBytes, BoundStable, true)
			require.NoError(t, err)
			b, err := d.AppendBatches(nil)
			require.NoError(t, err)
			for len(b) > 0 {
				batch, rest, err := record.Next(b)
				require.NoError(t, err)
				h, err := record.ParseHeader(batch)
				require.NoError(t, err)
				require.False(t, h.Transactional(), "byte %d of the index is another, %d bytes were asked for", at, maxBytes)
				b = rest
			}
		}
		end := l.LogEndOffset()
		require.NoError(t, l.TruncateTo(end, t0))
	}
}

// A topic was deleted and made again. What the checkpoints say of the old one is not about the new one, also when the broker is
// killed before they are written again.
func TestNewTopicDoesNotInheritTheLogStartOffset(t *testing.T) {
	fs := vfs.NewCrash()
	m := crashManager(t, fs)
	l, err := m.Create(orders, testUUID(1), DefaultLogConfig(), t0)
	require.NoError(t, err)
	fill(t, l, 10)
	_, err = l.DeleteRecordsTo(20)
	require.NoError(t, err)
	m.Checkpoint()
	require.NoError(t, m.Delete(orders, t0))
	require.NoError(t, m.SyncDeleted())
	l, err = m.Create(orders, testUUID(2), DefaultLogConfig(), t0)
	require.NoError(t, err)
	fill(t, l, 2)
	require.NoError(t, l.Flush(t0))

	l, ok := crashManager(t, fs.Crash(rand.New(rand.NewPCG(1, 1)))).Log(orders)
	require.True(t, ok)
	require.Equal(t, []int64{0, 6}, []int64{l.LogStartOffset(), l.LogEndOffset()})
}

// While a broker is without power, the others delete a topic and make it again. Its records never pass for those of the new topic.
func TestRecordsThatOutlastAPowerCutKeepTheirTopicID(t *testing.T) {
	open := func(fs vfs.FS, id wire.UUID) *Manager {
		m, err := NewManager(ManagerOptions{FS: fs, Dirs: []string{"data"}, ClusterID: "c", NodeID: 1, MultiBroker: true,
			NewUUID: func() wire.UUID { return testUUID(3) }, TopicID: func(TopicPartition) (wire.UUID, bool) { return id, true }}, t0)
		require.NoError(t, err)
		require.NoError(t, m.LoadLogs(func(string) LogConfig { return DefaultLogConfig() }, t0))
		return m
	}
	for seed := range uint64(100) {
		fs := vfs.NewCrash()
		l, err := open(fs, testUUID(1)).Create(orders, testUUID(1), DefaultLogConfig(), t0)
		require.NoError(t, err)
		fill(t, l, 3)
		if l, ok := open(fs.Crash(rand.New(rand.NewPCG(seed, 1))), testUUID(2)).Log(orders); ok {
			require.Zero(t, l.LogEndOffset(), "seed %d", seed)
		}
	}
}
