package storage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// settledLog is a cleanly closed log of several segments with transactions, committed and aborted, over their borders.
func settledLog(t *testing.T) (files map[string]string, cfg LogConfig) {
	fs := plant(t, nil)
	cfg = sampleConfig()
	cfg.SegmentBytes = 1500
	l := openTest(t, fs, cfg)
	rnd := rand.New(rand.NewPCG(3, 4))
	seq := map[int64]int32{}
	for i := range 90 {
		id := 1 + rnd.Int64N(3)
		at := t0.Add(time.Duration(i-rnd.IntN(5)) * time.Second)
		_, err := l.AppendAsLeader(produced{values: []string{fmt.Sprint(i), "x"}[:1+rnd.IntN(2)], id: id, seq: seq[id], txn: true, at: at}.bytes(), int32(i/25), FromClient, t0)
		require.NoError(t, err)
		seq[id] = l.knownSequence(id-1) + 1
		if rnd.IntN(3) == 0 {
			_, err = l.AppendEndTxnMarker(EndTxnMarker{ProducerID: id - 1, Commit: rnd.IntN(3) == 0}, int32(i/25), t0.Add(time.Duration(i)*time.Second+time.Millisecond))
			require.NoError(t, err)
		}
	}
	require.Greater(t, len(l.Segments()), 4)
	require.NoError(t, l.Close(t0))
	return tree(t, fs, "logs"), cfg
}

func (l *Log) knownSequence(id int64) int32 {
	for _, p := range l.ActiveProducers() {
		if p.ProducerID == id {
			return p.LastSequence
		}
	}
	return -1
}

// readResults returns the results of all kinds of reads of a log, as text.
func readResults(t *testing.T, l *Log, what string) string {
	l.SetHighWatermark(l.LogEndOffset())
	var all strings.Builder
	for from := range l.LogEndOffset() {
		for _, size := range []int{1, 400, 5000} {
			d, err := l.Read(from, size, BoundStable, true)
			require.NoError(t, err, what)
			d.Records.Release()
			fmt.Fprintln(&all, from, size, d.NextOffset, d.Records.Pos, d.Records.Len, d.Aborted)
		}
	}
	for i := range 100 {
		found, err := l.OffsetForTimestamp(t0.Add(time.Duration(i)*time.Second).UnixMilli(), BoundLogEnd)
		require.NoError(t, err, what)
		fmt.Fprintln(&all, i, found)
	}
	fmt.Fprintln(&all, l.Epochs(), l.ActiveProducers(), l.LogEndOffset())
	return all.String()
}

func sameLines(t *testing.T, want, have, what string) {
	if want == have {
		return
	}
	lines := strings.Split(have, "\n")
	for i, line := range strings.Split(want, "\n") {
		require.Equal(t, line, lines[i], what)
	}
}

// After a clean shutdown, startup reads no batches, but the index files are still verified on use. With any bit flipped
// or the end missing, reads return the same results. Two cases that Apache Kafka cannot detect either are left out: a
// changed last entry of a .timeindex, which selects the segment of a search, and a deleted .txnindex.
func TestDamagedFilesBesideTheLogAreNotBelieved(t *testing.T) {
	wiretest.LongTest(t)
	files, cfg := settledLog(t)
	want := readResults(t, openTest(t, plant(t, files), cfg, cleanly), "")
	rnd := rand.New(rand.NewPCG(5, 6))
	check := func(name, content, what string) {
		what = filepath.Base(name) + " " + what
		whole := files[name]
		defer func() { files[name] = whole }()
		files[name] = content
		fs := plant(t, files)
		l := openTest(t, fs, cfg, cleanly)
		sameLines(t, want, readResults(t, l, what), what)
		if rnd.IntN(10) > 0 {
			return
		}
		require.NoError(t, l.Close(t0), what)
		l = openTest(t, fs, cfg, cleanly)
		sameLines(t, want, readResults(t, l, what), what)
		for _, s := range l.segments {
			x, err := s.index()
			require.NoError(t, err)
			require.False(t, x.damaged.Load(), "%s was not mended", what)
		}
	}
	// Of 64 bytes, so many are damaged. OTTLA_EFFORT=64 damages each.
	oneIn := max(64/wiretest.Amount(t, wiretest.Effort(t, 1, 4)), 1)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		whole := files[name]
		if whole == "" {
			continue
		}
		switch filepath.Ext(name) {
		case indexSuffix, timeIndexSuffix, txnIndexSuffix, snapshotSuffix:
			for at := range len(whole) {
				if rnd.IntN(oneIn) > 0 {
					continue
				}
				if filepath.Ext(name) == timeIndexSuffix && at >= len(whole)-timeEntrySize {
					continue
				}
				b := []byte(whole)
				b[at] ^= 1 << rnd.IntN(8)
				check(name, string(b), fmt.Sprintf("with byte %d wrong", at))
			}
			check(name, whole[:len(whole)/2|1], "cut in half")
			check(name, strings.Repeat("\x00", len(whole)), "zeroed")
		case "", ".metadata":
			check(name, whole[:len(whole)-1], "cut off")
			check(name, "", "empty")
		}
	}
}

func TestCheckpointsThatTheLogContradictsAreNotBelieved(t *testing.T) {
	files, cfg := settledLog(t)
	open := func(start, recovery int64, clean bool) *Log {
		return openTest(t, plant(t, files), cfg, func(o *LogOptions) {
			o.LogStartOffset, o.RecoveryPoint, o.Clean = start, recovery, clean
		})
	}
	end := open(0, 0, true).LogEndOffset()
	require.Zero(t, open(1000+end, end, true).LogStartOffset(), "a wrong digit must not cost the log")
	require.Equal(t, 1000+end, open(1000+end, end, false).LogStartOffset(), "after a power cut the records may have gone")

	second := "logs/orders-0/" + offsetName(open(0, 0, true).Segments()[1]) + logSuffix
	damaged := []byte(files[second])
	damaged[len(damaged)-1] ^= 1
	files[second] = string(damaged)
	require.Less(t, open(0, end+1000, false).LogEndOffset(), end, "the log is scanned as if there were no recovery point")
}

func TestRebuiltIndexOfANewSegmentKeepsTheIndexInterval(t *testing.T) {
	fs := plant(t, nil)
	cfg := DefaultLogConfig()
	cfg.IndexIntervalBytes = 1
	l := openTest(t, fs, cfg)
	for range 10 {
		appendOK(t, l, batchOf("a"))
	}
	require.NoError(t, l.Flush(t0))
	name := l.active().file(indexSuffix)
	want, err := vfs.ReadFile(fs, name)
	require.NoError(t, err)
	require.Len(t, want, 9*offsetEntrySize)

	require.NoError(t, fs.Remove(name))
	readBatches(t, l, 5, 100, BoundLogEnd) // notices the loss
	require.NoError(t, l.repairIndexes())
	got, err := vfs.ReadFile(fs, name)
	require.NoError(t, err)
	require.Equal(t, want, got)
}
