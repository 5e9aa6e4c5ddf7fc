package storage

import (
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// What a log on a disk needs in memory is the same whether it holds a little or 2 GB (OTTLA_EFFORT=2000): its
// indexes are looked up in their files.
func TestMemoryDoesNotGrowWithTheLog(t *testing.T) {
	disk := realDisk(t)
	cfg := DefaultLogConfig()
	cfg.IndexIntervalBytes = 500 // one entry for each batch
	cfg.SegmentBytes = 512 << 20
	l := openTest(t, disk, cfg)
	batch := produced{values: []string{strings.Repeat("x", 600)}}.bytes()
	rnd := rand.New(rand.NewPCG(1, 2))
	used := func(mb int) int64 {
		for i := 0; l.Size() < int64(mb)<<20; i++ {
			_, err := l.AppendAsLeader(append([]byte(nil), batch...), 0, FromClient, t0)
			require.NoError(t, err)
			if i%1000 == 0 {
				require.NoError(t, l.tick(t0, false, false, true)) // as a Manager does, every second
			}
		}
		l.SetHighWatermark(l.LogEndOffset())
		for range 1000 {
			from := rnd.Int64N(l.LogEndOffset())
			d, err := l.Read(from, 10_000, BoundStable, true)
			require.NoError(t, err)
			require.Greater(t, d.NextOffset, from)
			d.Records.Release()
		}
		runtime.GC()
		runtime.GC()
		var s runtime.MemStats
		runtime.ReadMemStats(&s)
		return int64(s.HeapAlloc)
	}
	storedMB := wiretest.Amount(t, 40)
	little := used(storedMB / 20)
	much := used(storedMB)
	t.Logf("heap with %d MB stored: %d kB, with %d MB: %d kB", storedMB/20, little/1000, storedMB, much/1000)
	require.Less(t, much, little+500_000, "the indexes alone have more than a MB")
	runtime.KeepAlive(l)
}
