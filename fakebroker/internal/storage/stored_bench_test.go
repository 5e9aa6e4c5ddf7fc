//go:build unix

package storage

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// reportCPU reports what each run of a benchmark works from now on: other load on the machine does not count.
func reportCPU(b *testing.B) (done func()) {
	began := cpuTime()
	return func() { b.ReportMetric(float64((cpuTime()-began).Nanoseconds())/float64(b.N)/1000, "cpu-µs/op") }
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkCreateThousandLogs counts only the CPU time of the creation, not that of removing the directories.
func BenchmarkCreateThousandLogs(b *testing.B) {
	for _, disk := range []bool{false, true} {
		b.Run(fmt.Sprintf("disk=%v", disk), func(b *testing.B) {
			fs := benchFS(b, disk)
			b.ReportAllocs()
			i, worked := 0, time.Duration(0)
			for b.Loop() {
				i++
				began := cpuTime()
				m, err := NewManager(ManagerOptions{FS: fs, Dirs: []string{fmt.Sprint("data", i)}, ClusterID: "c", NodeID: 1,
					NewUUID: func() wire.UUID { return testUUID(3) }}, t0)
				require.NoError(b, err)
				for p := range int32(1000) {
					l, err := m.Create(TopicPartition{"orders", p}, testUUID(1), DefaultLogConfig(), t0)
					require.NoError(b, err)
					require.NoError(b, l.AssignEpochStart(0))
				}
				worked += cpuTime() - began
				b.StopTimer()
				for l := range m.Logs() {
					l.releaseFiles()
				}
				b.StartTimer()
			}
			b.ReportMetric(worked.Seconds()*1000/float64(b.N), "cpu-ms/op")
		})
	}
}

// long is when the records of storedLog begin.
var long = t0.Add(-1000 * time.Hour)

// storedLog is a log of so many bytes on the disk, in batches of 16 KiB, a second apart.
func storedLog(tb testing.TB, size int64) *Log {
	tb.Chdir(tb.TempDir())
	cfg := DefaultLogConfig()
	cfg.SegmentBytes = 512 << 20
	l := openTest(tb, vfs.OSFS{}, cfg)
	for i := 0; l.Size() < size; i++ {
		_, err := l.AppendAsLeader(produced{values: []string{strings.Repeat("x", 16<<10)}, at: long.Add(time.Duration(i) * time.Second)}.bytes(), 0, FromCoordinator, t0)
		require.NoError(tb, err)
		if i%1000 == 0 {
			require.NoError(tb, l.tick(t0, false, false, true)) // as a Manager does, every second
		}
	}
	l.SetHighWatermark(l.LogEndOffset())
	return l
}

// BenchmarkLookup finds records anywhere in a log that is on a disk.
func BenchmarkLookup(b *testing.B) {
	l := storedLog(b, 600<<20)
	rnd := rand.New(rand.NewPCG(1, 2))
	b.Run("offset", func(b *testing.B) {
		b.ReportAllocs()
		defer reportCPU(b)()
		for b.Loop() {
			d, err := l.Read(rnd.Int64N(l.LogEndOffset()), 1<<20, BoundHighWatermark, true)
			if err != nil || d.Records.Len == 0 {
				b.Fatal(err)
			}
			d.Records.Release()
		}
	})
	b.Run("time", func(b *testing.B) {
		b.ReportAllocs()
		defer reportCPU(b)()
		for b.Loop() {
			i := rnd.Int64N(l.LogEndOffset())
			found, err := l.OffsetForTimestamp(long.UnixMilli()+1000*i, BoundHighWatermark)
			if err != nil || found.Offset != i {
				b.Fatal(found, err)
			}
		}
	})
}

// BenchmarkStartWithManyPartitions counts the CPU time of a start after a clean stop, up to where the broker leads everything.
func BenchmarkStartWithManyPartitions(b *testing.B) {
	const partitions = 10_000
	b.Chdir(b.TempDir())
	memory := vfs.NewMem()
	m := testManager(b, memory)
	for p := range int32(partitions) {
		l := create(b, m, "orders", p)
		appendOK(b, l, batchOf("a"))
		l.SetHighWatermark(math.MaxInt64)
	}
	require.NoError(b, m.Close(1, t0))
	require.NoError(b, vfs.CopyTree(vfs.OSFS{}, "data", memory, "data"))
	var worked time.Duration
	b.ReportAllocs()
	for b.Loop() {
		began := cpuTime()
		m := testManager(b, vfs.OSFS{})
		for p := range int32(partitions) {
			l := create(b, m, "orders", p)
			if err := l.AssignEpochStart(1); err != nil {
				b.Fatal(err)
			}
			l.SetHighWatermark(math.MaxInt64)
		}
		worked += cpuTime() - began
		require.NoError(b, m.Close(1, t0))
	}
	b.ReportMetric(worked.Seconds()*1000/float64(b.N), "cpu-ms/start")
}

// BenchmarkRestart opens a log that is on a disk (OTTLA_EFFORT=2000, in MB), after a clean stop and after none,
// with 16 MB behind the recovery point.
func BenchmarkRestart(b *testing.B) {
	size := int64(max(wiretest.Amount(b, 0), 600)) << 20
	l := storedLog(b, size)
	require.NoError(b, l.Settle(t0))
	point, end := l.RecoveryPoint(), l.LogEndOffset()+1000
	for l.LogEndOffset() < end {
		appendOK(b, l, batchOf(strings.Repeat("x", 16<<10)))
	}
	open := func(b *testing.B, how func(*LogOptions)) {
		defer reportCPU(b)()
		fs := vfs.NewCount(vfs.OSFS{})
		for b.Loop() {
			again := openTest(b, fs, l.Config(), how)
			require.Equal(b, end, again.LogEndOffset())
			again.releaseFiles()
		}
		b.ReportMetric(float64(fs.Count(vfs.OpRead, logSuffix).Bytes)/float64(b.N)/1e6, "MB-read/op")
	}
	b.Run("killed", func(b *testing.B) { open(b, func(o *LogOptions) { o.RecoveryPoint = point }) })
	require.NoError(b, l.Close(t0))
	b.Run("clean", func(b *testing.B) { open(b, cleanly) })
}
