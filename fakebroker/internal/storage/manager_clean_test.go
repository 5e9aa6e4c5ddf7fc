package storage

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// fromT0 runs a test in virtual time that begins at t0.
func fromT0(t *testing.T, test func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(t0))
		test(t)
	})
}

// keepUp ticks a Manager as a broker does, for a while of virtual time.
func keepUp(m *Manager, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		m.Tick(time.Now())
		time.Sleep(max(time.Until(m.Deadline(0)), time.Millisecond))
	}
}

// rewrite appends n batches with the same three keys, in segments of a few.
func rewrite(tb testing.TB, l *Log, n int) {
	for i := range n {
		_, err := l.AppendAsLeader(produced{values: []string{"a", "b", fmt.Sprint(i)}, at: time.Now()}.bytes(), 0, FromClient, time.Now())
		require.NoError(tb, err)
	}
	l.SetHighWatermark(l.LogEndOffset())
}

func TestDirtyLogsAreCompactedByThemselves(t *testing.T) {
	fromT0(t, func(t *testing.T) {
		disk := vfs.NewMem()
		m := testManager(t, disk)
		cfg := compactConfig()
		cfg.SegmentBytes = 2000
		open := func(topic string) *Log {
			l, err := m.Create(TopicPartition{Topic: topic}, testUUID(9), cfg, time.Now())
			require.NoError(t, err)
			return l
		}
		busy, other := open("busy"), open("other")
		for _, l := range []*Log{busy, other} {
			appendOK(t, l, produced{values: []string{"", "", "", strings.Repeat("x", 1000)}}.bytes()) // the last key stays
			rewrite(t, l, 100)
		}
		keepUp(m, 10*time.Second)
		require.Greater(t, busy.Size(), int64(8000), "before log.cleaner.backoff.ms")
		keepUp(m, 21*time.Second)
		for _, l := range []*Log{busy, other} {
			require.Less(t, l.Size(), int64(3000))
		}
		text, err := vfs.ReadFile(disk, "data/"+checkpoint.CleanerFile)
		require.NoError(t, err)
		base := busy.Segments()[len(busy.Segments())-1]
		require.Equal(t, fmt.Sprintf("0\n2\nbusy 0 %d\nother 0 %d\n", base, base), string(text))

		rewrite(t, busy, 3) // less than half of it is new
		require.NoError(t, busy.Roll(time.Now()))
		before := busy.Size()
		keepUp(m, time.Minute)
		require.Equal(t, before, busy.Size())
		cfg.MaxCompactionLagMs = 90_000
		busy.SetConfig(cfg)
		keepUp(m, time.Minute)
		require.Less(t, busy.Size(), before)

		require.NoError(t, m.Close(-1, time.Now()))
		m = testManager(t, disk)
		l, _ := m.Log(busy.Partition())
		l.SetConfig(cfg)
		d, err := l.measureDirty(time.Now())
		require.NoError(t, err)
		require.Zero(t, d.dirty, "the checkpoint says what was compacted")
		require.NoError(t, m.Close(-1, time.Now()))
	})
}

// A throttled pass takes the time that its bytes cost, and stops at once when the broker does.
func TestCompactionIsThrottledAndStops(t *testing.T) {
	fromT0(t, func(t *testing.T) {
		c := DefaultCleanerConfig()
		c.MaxBytesPerSecond = 1000
		m := testManager(t, vfs.NewMem(), func(o *ManagerOptions) { o.Cleaner = func() CleanerConfig { return c } })
		l, err := m.Create(orders, testUUID(9), compactConfig(), time.Now())
		require.NoError(t, err)
		rewrite(t, l, 300)
		size := l.Size()
		require.NoError(t, l.Roll(time.Now()))
		keepUp(m, 16*time.Second)
		cost := time.Duration(2*size) * time.Millisecond // read twice
		keepUp(m, cost-2*time.Second)
		require.Equal(t, size, l.Size())
		keepUp(m, 4*time.Second)
		require.Less(t, l.Size(), size/10)

		rewrite(t, l, 300)
		require.NoError(t, l.Roll(time.Now()))
		keepUp(m, 20*time.Second)
		require.Greater(t, l.Size(), size)
		began := time.Now()
		require.NoError(t, m.Close(-1, began))
		require.LessOrEqual(t, time.Since(began), haltCheck)
	})
}

// While the disk is slow for compaction, others read, append, delete and truncate.
func TestNobodyWaitsForCompaction(t *testing.T) {
	fromT0(t, func(t *testing.T) {
		disk := vfs.NewFault(vfs.NewMem())
		cfg := compactConfig()
		cfg.SegmentBytes, cfg.CleanupDelete = 1000, true
		l := openTest(t, disk, cfg)
		rewrite(t, l, 100)
		disk.Set(func(op vfs.Op) error {
			if strings.HasSuffix(op.Name, cleanedSuffix) && op.Kind != vfs.OpRemove {
				time.Sleep(time.Second)
			}
			return nil
		})
		done := make(chan error, 1)
		compact := func() { // ends with the pass
			go func() { done <- l.Compact(context.Background(), DefaultCleanerConfig(), time.Now()) }()
			time.Sleep(1500 * time.Millisecond)
		}
		compact()
		began := time.Now()
		before := readBatches(t, l, 0, 300, BoundStable)
		rewrite(t, l, 1)
		require.NoError(t, l.Flush(time.Now()))
		_, err := l.DeleteRecordsTo(50)
		require.NoError(t, err)
		n, err := l.DeleteOldSegments(time.Now())
		require.NoError(t, err)
		require.Positive(t, n, "the first segments went away below the pass")
		require.Zero(t, time.Since(began))
		require.NoError(t, <-done)
		after := values(t, readBatches(t, l, 50, 300, BoundStable))
		require.Equal(t, []string{"a", "b", "0"}, after[len(after)-3:])
		require.Less(t, len(after), 60)
		require.Len(t, values(t, before), 300)

		rewrite(t, l, 100)
		compact()
		end := l.LogEndOffset() - 6
		began = time.Now()
		require.NoError(t, l.TruncateTo(end, time.Now()))
		require.LessOrEqual(t, time.Since(began), time.Second, "the call of the disk that is under way")
		require.NoError(t, <-done)
		require.Equal(t, end, l.LogEndOffset())
		after = values(t, readBatches(t, l, 50, 300, BoundStable))
		require.Equal(t, []string{"a", "b", "97"}, after[len(after)-3:])
	})
}

// Readers, a writer and retention go on while segments are replaced below them; what they get is whole and rising.
func TestReadersSeeWholeBatchesDuringCompaction(t *testing.T) {
	wiretest.LongTest(t)
	fileSystems(t, func(t *testing.T, fs vfs.FS) {
		cfg := compactConfig()
		cfg.SegmentBytes, cfg.IndexIntervalBytes, cfg.FileDeleteDelayMs = 2000, 300, 0
		l := openTest(t, fs, cfg)
		rewrite(t, l, 100)
		stop := make(chan struct{})
		var others sync.WaitGroup
		for range 2 {
			others.Go(func() {
				for at := int64(0); ; {
					select {
					case <-stop:
						return
					default:
					}
					d, err := l.Read(at, 700, BoundStable, true)
					if !assert.NoError(t, err) {
						return
					}
					b, err := d.Records.AppendTo(nil)
					d.Records.Release()
					assert.NoError(t, err)
					for b = wholeBatches(b); len(b) > 0; {
						batch, rest, _ := record.Next(b)
						h, _ := record.ParseHeader(batch)
						assert.NoError(t, record.Validate(batch))
						assert.GreaterOrEqual(t, h.LastOffset(), at)
						at, b = h.NextOffset(), rest
					}
					if at = d.NextOffset; d.Records.Len == 0 {
						at = 0
					}
				}
			})
		}
		rounds := wiretest.Effort(t, 8, 30)
		if _, disk := fs.(vfs.OSFS); disk {
			rounds = 4 // each takes dozens of fsyncs
		}
		for range rounds {
			rewrite(t, l, 20)
			require.NoError(t, l.Compact(t.Context(), DefaultCleanerConfig(), time.Now()))
			require.NoError(t, l.tick(time.Now(), true, true, true))
		}
		close(stop)
		others.Wait()
		require.Less(t, l.Size(), int64(10_000))
	})
}

func TestCleanerResumesAfterTheLongestBackoff(t *testing.T) {
	fromT0(t, func(t *testing.T) {
		cleaner := DefaultCleanerConfig()
		cleaner.BackoffMs = math.MaxInt64
		m := testManager(t, vfs.NewMem(), func(o *ManagerOptions) { o.Cleaner = func() CleanerConfig { return cleaner } })
		cfg := compactConfig()
		cfg.SegmentBytes = 2000
		l, err := m.Create(TopicPartition{Topic: "prices"}, testUUID(9), cfg, time.Now())
		require.NoError(t, err)
		rewrite(t, l, 100)
		before := l.Size()

		keepUp(m, 2*time.Minute)
		require.Equal(t, before, l.Size())
		require.True(t, m.Deadline(0).After(time.Now().Add(-time.Second)), "the broker would spin")

		cleaner.BackoffMs = 1000
		keepUp(m, 2*time.Minute)
		require.Less(t, l.Size(), before)
		require.NoError(t, m.Close(-1, time.Now()))
	})
}
