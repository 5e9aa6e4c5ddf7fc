package storage

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// keyed fills a log with batches of ten records and a number of different keys.
func keyed(tb testing.TB, l *Log, records, keys, value int) {
	b := record.NewBuilder(nil)
	text := []byte(strings.Repeat("v", value))
	for i := 0; i < records; i += 10 {
		b.Reset(b.Release()[:0])
		for n := range 10 {
			b.Append(t0.UnixMilli(), fmt.Appendf(nil, "key number %d", (i+n)*7919%keys), text, nil)
		}
		_, err := l.AppendAsLeader(b.Seal(record.NoProducer()), 0, FromClient, t0)
		require.NoError(tb, err)
	}
	l.SetHighWatermark(l.LogEndOffset())
	require.NoError(tb, l.Roll(t0))
}

// What a pass takes is the map of keys and the buffers, whatever the size of the log.
func TestMemoryOfAPassIsBounded(t *testing.T) {
	disk := realDisk(t)
	cfg := compactConfig()
	cfg.SegmentBytes = 4 << 20
	l := openTest(t, disk, cfg)
	keyed(t, l, 60_000, 30_000, 200)
	require.Greater(t, l.Size(), int64(12<<20))
	c := DefaultCleanerConfig()
	c.DedupeBufferBytes, c.IOBufferBytes = 400_000, 200_000
	most, passes := uint64(0), 0
	for more := true; more; passes++ {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var err error
		more, err = l.clean(t.Context(), c, nil, t0)
		require.NoError(t, err)
		runtime.ReadMemStats(&after)
		most = max(most, after.TotalAlloc-before.TotalAlloc)
	}
	require.Greater(t, passes, 2)
	require.Less(t, most, uint64(2_000_000), "allocated by one pass")
	t.Logf("%d passes, each allocated %d bytes at most", passes, most)
}

func BenchmarkCompact(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		cfg := compactConfig()
		cfg.SegmentBytes = 16 << 20
		l := openTest(b, vfs.NewMem(), cfg)
		keyed(b, l, 500_000, 100_000, 100)
		b.SetBytes(l.Size())
		b.StartTimer()
		require.NoError(b, l.Compact(context.Background(), DefaultCleanerConfig(), t0))
	}
}
