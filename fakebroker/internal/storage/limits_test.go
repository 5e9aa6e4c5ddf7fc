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
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Whichever call meets too many open files, the log dir goes on, and what was acknowledged stays.
func TestTooManyOpenFilesNeverFailALogDir(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 5, 20)) {
		synctest.Test(t, func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 3))
			fs := vfs.NewFault(vfs.NewMem())
			var said wiretest.Log
			var acked []string
			now := t0
			for range 3 {
				m := testManager(t, fs, func(o *ManagerOptions) {
					o.Logger = said.Logger(slog.LevelInfo)
					o.OnDirFailure = func(dir string, err error) { t.Errorf("seed %d: %s was given up: %v", seed, dir, err) }
				})
				l := create(t, m, "orders", 0)
				until := time.Now().Add(5 * time.Second)
				fs.Set(func(op vfs.Op) error {
					if op.Kind == vfs.OpOpen && time.Now().Before(until) {
						return syscall.EMFILE
					}
					return nil
				})
				require.EqualValues(t, len(acked), l.LogEndOffset(), "a log that is asleep waits for descriptors")
				fs.Set(func(op vfs.Op) error { // a file without a descriptor needs one for any call
					if op.Kind != vfs.OpRename && op.Kind != vfs.OpRemove && op.Kind != vfs.OpMkdir && rnd.IntN(12) == 0 {
						return syscall.EMFILE
					}
					return nil
				})
				for i := range 30 {
					v := fmt.Sprint(len(acked))
					if _, err := l.AppendAsLeader(batchOf(v), 0, FromClient, t0); err == nil {
						acked = append(acked, v)
					}
					now = now.Add(20 * time.Second)
					other := TopicPartition{"other", int32(i % 2)}
					_, _ = m.Create(other, testUUID(50), DefaultLogConfig(), t0)
					_, _ = l.Read(0, 1000, BoundLogEnd, true)
					_, _, _, _ = l.Roll(t0), l.Flush(t0), m.Delete(other, t0), m.SyncDeleted()
					m.Tick(now)
					require.NoError(t, l.usable(), "seed %d", seed)
				}
				_ = m.Close(1, now)
				fs.Set(nil)
			}
			l, _ := testManager(t, fs).Log(orders)
			require.Equal(t, acked, values(t, readBatches(t, l, 0, 1<<20, BoundLogEnd)), "seed %d", seed)
			require.Contains(t, said.String(), "ulimit -n")
		})
	}
}

func inMemory(t *testing.T, limit int64) (*Manager, *vfs.Quota) {
	fs, q := vfs.NewMem(), vfs.NewQuota(limit)
	fs.Charge(q)
	t.Cleanup(func() { fs.Charge(nil) })
	return testManager(t, fs), q
}

// fillUp appends until the log refuses, and returns why.
func fillUp(l *Log, origin Origin) error {
	for {
		info, err := l.AppendAsLeader(batchOf(strings.Repeat("x", 30_000)), 0, origin, t0)
		if err != nil {
			return err
		}
		l.SetHighWatermark(info.LastOffset + 1)
	}
}

func TestMemoryComesBack(t *testing.T) {
	const limit = 1 << 20
	for name, free := range map[string]func(*Manager, *Log){
		"by deletion": func(m *Manager, _ *Log) { require.NoError(t, m.Delete(orders, t0)) },
		"by DeleteRecords": func(m *Manager, l *Log) {
			must(l.DeleteRecordsTo(-1))
			m.Reclaim(t.Context(), vfs.Scarce, t0)
		},
	} {
		m, q := inMemory(t, limit)
		l := create(t, m, "orders", 0)
		require.True(t, vfs.IsMemoryFull(fillUp(l, FromClient)), name)
		require.InDelta(t, limit, q.Used(), 31_000, name)
		_, err := create(t, m, "offsets", 0).AppendAsLeader(batchOf(strings.Repeat("x", 40_000)), 0, FromCoordinator, t0)
		require.NoError(t, err, "%s: coordinators have a reserve", name)
		free(m, l)
		require.Less(t, q.Used(), int64(50_000), name)
	}
}

func TestRetentionFreesMemoryAsSoonAsItIsScarce(t *testing.T) {
	m, q := inMemory(t, 1<<20)
	l := create(t, m, "orders", 0)
	cfg := DefaultLogConfig()
	cfg.RetentionBytes = 200_000
	l.SetConfig(cfg)
	require.True(t, vfs.IsMemoryFull(fillUp(l, FromClient)))
	m.Reclaim(t.Context(), q.Pressure(), t0)
	require.InDelta(t, 240_000, q.Used(), 40_000)
}
