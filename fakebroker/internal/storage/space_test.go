package storage

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// smallDisk is a disk that is full while full returns true: appends are torn, and no file can be created.
func smallDisk(under vfs.FS, full func() bool) *vfs.FaultFS {
	fs := vfs.NewFault(under)
	fs.Set(func(op vfs.Op) error {
		switch op.Kind {
		case vfs.OpAppend:
			if full() {
				return &vfs.Torn{Kept: op.Len / 2, Err: syscall.ENOSPC}
			}
		case vfs.OpOpen, vfs.OpMkdir:
			if _, err := under.Stat(op.Name); err != nil && (op.Kind == vfs.OpMkdir || op.Flag&vfs.Create != 0) && full() {
				return syscall.ENOSPC
			}
		case vfs.OpRename:
			if full() {
				return syscall.EDQUOT
			}
		}
		return nil
	})
	return fs
}

func TestFullDiskRefusesWritesAndSaysSoOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := false
		var said wiretest.Log
		m := testManager(t, smallDisk(vfs.NewMem(), func() bool { return full }), func(o *ManagerOptions) {
			o.Logger = said.Logger(slog.LevelInfo)
			o.OnDirFailure = func(dir string, err error) { t.Errorf("%s was given up: %v", dir, err) }
		})
		l, other := create(t, m, "orders", 0), create(t, m, "orders", 1)
		appendOK(t, l, batchOf("a"))
		full = true
		for i := range 300 {
			_, err := l.AppendAsLeader(batchOf("refused"), 0, FromClient, t0)
			require.ErrorIs(t, err, errcode.KafkaStorageError)
			require.True(t, vfs.IsFull(err))
			_, err = m.Create(TopicPartition{"new", 0}, testUUID(51), DefaultLogConfig(), t0)
			require.True(t, vfs.IsFull(err))
			require.NoError(t, l.Flush(t0), "the batch has its room")
			m.Tick(t0.Add(time.Duration(i) * time.Minute))
		}
		require.Equal(t, []string{"a"}, values(t, readBatches(t, l, 0, 1000, BoundLogEnd)))
		require.Equal(t, 1, strings.Count(said.String(), "\n"), said.String())
		require.Regexp(t, `level=ERROR msg="the disk is full: .* free some space or delete topics" dir=data write="append of orders-0" bytes=\d\d `, said.String())

		full = false
		require.EqualValues(t, 1, appendOK(t, l, batchOf("b")).FirstOffset)
		appendOK(t, other, batchOf("c"))
		create(t, m, "new", 0)
		require.Equal(t, 2, strings.Count(said.String(), "\n"), said.String())
		require.Contains(t, said.String(), `msg="the disk has room again, writes go on" dir=data`)
		require.NoError(t, m.Close(1, t0))
	})
}

// A disk that is full now and then, under everything that writes: what was acknowledged is there, in order, however the log
// is stopped in between, and no log is given up.
func TestNothingAcknowledgedIsLostOnADiskThatIsFullNowAndThen(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 10, 50)) {
		rnd := rand.New(rand.NewPCG(seed, 9))
		calm := false
		mem := vfs.NewMem()
		fs := smallDisk(mem, func() bool { return !calm && rnd.IntN(3) == 0 })
		cfg := DefaultLogConfig()
		cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.FileDeleteDelayMs = 600, 150, 0
		recovery := int64(0)
		open := func(clean bool) *Log {
			return openTest(t, fs, cfg, func(o *LogOptions) { o.Clean, o.RecoveryPoint = clean, recovery })
		}
		calm = true
		l := open(false)
		calm = false
		var acked []string
		refused := 0
		for i := range 80 {
			what := fmt.Sprintf("seed %d step %d", seed, i)
			switch n := rnd.IntN(20); {
			case n < 14:
				v := fmt.Sprint(i)
				p := produced{values: []string{v}, id: 8, seq: int32(len(acked))}
				info, err := l.AppendAsLeader(p.bytes(), 0, FromClient, t0)
				if err != nil {
					require.True(t, vfs.IsFull(err), "%s: %v", what, err)
					refused++
					continue
				}
				require.EqualValues(t, len(acked), info.FirstOffset, what)
				acked = append(acked, v)
			case n < 16:
				require.NoError(t, l.Flush(t0), what)
				recovery = l.RecoveryPoint()
			case n < 17:
				if err := l.Roll(t0); err != nil {
					require.True(t, vfs.IsFull(err), "%s: %v", what, err)
				}
			case n < 18:
				if err := l.tick(t0, true, true, true); err != nil {
					require.True(t, vfs.IsFull(err), "%s: %v", what, err)
				}
			default:
				clean := false
				if n == 19 {
					clean = l.Close(t0) == nil
				}
				l = open(clean)
			}
			require.NoError(t, l.usable(), what)
			require.Equal(t, acked, values(t, readBatches(t, l, 0, 1<<20, BoundLogEnd)), what)
			if len(acked) > 0 {
				require.EqualValues(t, len(acked)-1, l.ActiveProducers()[0].LastSequence, what)
			}
		}
		require.NotZero(t, refused)
		calm = true
		require.NoError(t, l.Close(t0))
		l = openTest(t, fs, cfg, cleanly)
		require.Equal(t, acked, values(t, readBatches(t, l, 0, 1<<20, BoundLogEnd)), "seed %d", seed)
	}
}

// After a failed fsync the data may be gone, even if the cause was a full disk.
func TestFsyncThatFailsForLackOfSpaceEndsTheLog(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpSync, vfs.OpSyncDir} {
		fs := vfs.NewFault(vfs.NewMem())
		l := openTest(t, fs, DefaultLogConfig())
		appendOK(t, l, batchOf("a"))
		fs.Set(func(op vfs.Op) error {
			if op.Kind == kind {
				return syscall.ENOSPC
			}
			return nil
		})
		require.ErrorIs(t, l.Flush(t0), syscall.ENOSPC)
		require.ErrorIs(t, l.usable(), errcode.KafkaStorageError)
	}
}
