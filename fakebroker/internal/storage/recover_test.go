package storage

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// validPrefix is what recovery is to find, said in the plainest way: take
// batches while they are whole, their checksums are right and their offsets rise.
func validPrefix(log []byte, base int64) (prefix []byte, next int64) {
	next = base
	at := 0
	for {
		batch, _, err := record.Next(log[at:])
		if err != nil || record.Validate(batch) != nil {
			return log[:at], next
		}
		h, err := record.ParseHeader(batch)
		if err != nil || h.BaseOffset < next || h.LastOffsetDelta < 0 || h.LastOffset()-base > 1<<31-1 {
			return log[:at], next
		}
		if h.Control() && h.HasProducer() && h.Count > 0 {
			if _, err := readMarker(batch); err != nil {
				return log[:at], next
			}
		}
		at += len(batch)
		next = h.NextOffset()
	}
}

// sampleLog writes a log of two segments with idempotent, transactional and
// compressed batches, and returns the files that a killed process leaves.
func sampleLog(tb testing.TB) map[string]string {
	fs := vfs.NewMem()
	cfg := sampleConfig()
	l := openTest(tb, fs, cfg)
	for i := range int32(3) {
		appendOK(tb, l, produced{values: []string{"first", strings.Repeat("x", 20)}, id: 1, seq: 2 * i, codec: 3}.bytes())
	}
	require.NoError(tb, l.Roll(t0))
	for i := range int32(3) {
		appendOK(tb, l, produced{values: []string{"second"}, id: 1, seq: 6 + i}.bytes())
		appendOK(tb, l, produced{values: []string{"txn"}, id: 2, seq: i, txn: true, at: t0.Add(time.Duration(i) * time.Second)}.bytes())
		_, err := l.AppendEndTxnMarker(EndTxnMarker{ProducerID: 1, Commit: i == 1}, 0, t0)
		require.NoError(tb, err)
	}
	return tree(tb, fs, "logs")
}

func sampleConfig() LogConfig {
	cfg := DefaultLogConfig()
	cfg.IndexIntervalBytes = 150
	return cfg
}

func plant(tb testing.TB, files map[string]string) *vfs.MemFS {
	fs := vfs.NewMem()
	require.NoError(tb, fs.MkdirAll("logs/orders-0"))
	for name, content := range files {
		require.NoError(tb, vfs.WriteFile(fs, name, []byte(content)))
	}
	return fs
}

// recoverAndCheck opens a damaged directory. It compares the log with validPrefix, and with the result of a second
// recovery.
func recoverAndCheck(tb testing.TB, files map[string]string, what string) {
	last := "logs/orders-0/" + offsetName(6) + logSuffix
	want, next := validPrefix([]byte(files[last]), 6)
	fs := plant(tb, files)
	l := openTest(tb, fs, sampleConfig())
	require.Equal(tb, next, l.LogEndOffset(), what)
	got, err := vfs.ReadFile(fs, last)
	require.NoError(tb, err)
	require.Equal(tb, string(want), string(got), what)
	checkDerived(tb, l, what)
	once := tree(tb, fs, "logs")
	producers := l.ActiveProducers()

	again := openTest(tb, fs, sampleConfig())
	require.Equal(tb, next, again.LogEndOffset(), what)
	require.Equal(tb, producers, again.ActiveProducers(), what)
	require.Equal(tb, once, tree(tb, fs, "logs"), what)
}

// checkDerived holds what is derived from the log (invariants P8, P9) against
// a plain pass over it.
func checkDerived(tb testing.TB, l *Log, what string) {
	plain := newProducerState(l.partition)
	var epochs checkpoint.EpochCache
	for i, s := range l.segments {
		x := newSegmentIndex(s.place)
		since := 0
		b := make([]byte, s.size.Load())
		_, err := s.log.file.ReadAt(b, 0)
		require.True(tb, len(b) == 0 || err == nil)
		for at := 0; at < len(b); {
			batch, _, err := record.Next(b[at:])
			require.NoError(tb, err)
			h, err := record.ParseHeader(batch)
			require.NoError(tb, err)
			x.addBatch(&h, int64(at), &since, l.Config().IndexIntervalBytes)
			if h.PartitionLeaderEpoch > epochs.Latest() { // a flipped bit there goes unnoticed
				epochs.Assign(h.PartitionLeaderEpoch, h.BaseOffset)
			}
			if h.Control() {
				m, err := readMarker(batch)
				require.NoError(tb, err)
				if done := plain.updateMarker(&h, m); done.aborted {
					x.addTxn(done.TxnEntry)
				}
			} else {
				plain.update(&h)
			}
			at += len(batch)
		}
		x.complete()
		offsets, times, txns := entries(tb, x)
		have, err := s.index()
		require.NoError(tb, err)
		haveOffsets, haveTimes, haveTxns := entries(tb, have)
		require.Equal(tb, fmt.Sprint(offsets, times, txns), fmt.Sprint(haveOffsets, haveTimes, haveTxns), "%s: segment %d", what, i)
	}
	require.Equal(tb, plain.producers(), l.ActiveProducers(), what)
	require.Equal(tb, fmt.Sprint(epochs.Entries), fmt.Sprint(l.Epochs()), what)
}

func TestLogCutAnywhereRecoversToTheLongestValidPrefix(t *testing.T) {
	files := sampleLog(t)
	last := "logs/orders-0/" + offsetName(6) + logSuffix
	whole := files[last]
	for n := range len(whole) + 1 {
		files[last] = whole[:n]
		recoverAndCheck(t, files, fmt.Sprintf("cut at %d of %d", n, len(whole)))
	}
}

func TestLogWithAFlippedBitRecoversToTheLongestValidPrefix(t *testing.T) {
	files := sampleLog(t)
	last := "logs/orders-0/" + offsetName(6) + logSuffix
	whole := files[last]
	rnd := rand.New(rand.NewPCG(1, 2))
	for n := range len(whole) {
		damaged := []byte(whole)
		damaged[n] ^= 1 << rnd.IntN(8)
		files[last] = string(damaged)
		recoverAndCheck(t, files, fmt.Sprintf("bit flipped in byte %d", n))
	}
}

func TestBadByteInAnEarlierSegmentDropsTheLaterOnes(t *testing.T) {
	files := sampleLog(t)
	first := "logs/orders-0/" + offsetName(0) + logSuffix
	damaged := []byte(files[first])
	damaged[len(damaged)-1] ^= 1
	files[first] = string(damaged)
	l := openTest(t, plant(t, files), sampleConfig())
	require.EqualValues(t, 4, l.LogEndOffset())
	require.Equal(t, []int64{0}, l.Segments())
	checkDerived(t, l, "")
}

func TestSegmentsBelowTheRecoveryPointAreNotScanned(t *testing.T) {
	files := sampleLog(t)
	first := "logs/orders-0/" + offsetName(0) + logSuffix
	damaged := []byte(files[first])
	damaged[len(damaged)-1] ^= 1
	files[first] = string(damaged)
	l := openTest(t, plant(t, files), sampleConfig(), func(o *LogOptions) { o.RecoveryPoint = 6 })
	require.EqualValues(t, 15, l.LogEndOffset())
}

func TestMissingOrDamagedIndexesAreRebuilt(t *testing.T) {
	fs := vfs.NewMem()
	l := openTest(t, fs, sampleConfig())
	fill(t, l, 40)
	require.NoError(t, l.Close(t0))
	files := tree(t, fs, "logs")
	index, times := "logs/orders-0/"+offsetName(0)+indexSuffix, "logs/orders-0/"+offsetName(0)+timeIndexSuffix
	want := files[index]
	require.Greater(t, len(want), 10*offsetEntrySize)
	for name, damage := range map[string]func(){
		"index missing":     func() { delete(files, index) },
		"time missing":      func() { delete(files, times) },
		"index odd":         func() { files[index] = want[:13] },
		"index zeroed":      func() { files[index] = strings.Repeat("\x00", len(want)) },
		"index backwards":   func() { files[index] = want[8:16] + want[:8] },
		"index of another":  func() { files[index] = want + "\x00\x00\xff\xff\x00\x7f\xff\xff" },
		"index points into": func() { files[index] = want[:7] + "\x01" + want[8:] },
		"empty":             func() { files[index], files[times] = "", "" },
	} {
		t.Run(name, func(t *testing.T) {
			files = tree(t, fs, "logs")
			damage()
			again := openTest(t, plant(t, files), sampleConfig(), cleanly)
			require.EqualValues(t, 120, again.LogEndOffset())
			if strings.HasSuffix(name, "missing") {
				x, err := again.active().index()
				require.NoError(t, err)
				offsets, _, _ := entries(t, x)
				require.Equal(t, want, string(AppendOffsetIndex(nil, offsets)), "as it was, with the topic's interval")
			}
			for from := range int64(120) {
				d, err := again.Read(from, 1, BoundLogEnd, true)
				require.NoError(t, err)
				b, err := d.Records.AppendTo(nil)
				require.NoError(t, err)
				h, err := record.ParseHeader(b)
				require.NoError(t, err)
				require.Equal(t, from/3*3, h.BaseOffset)
			}
		})
	}
}

func TestCleanLogThatIsBrokenIsRecoveredAnyway(t *testing.T) {
	files := sampleLog(t)
	last := "logs/orders-0/" + offsetName(6) + logSuffix
	files[last] = files[last][:len(files[last])-5]
	fs := plant(t, files)
	l := openTest(t, fs, sampleConfig(), cleanly)
	require.EqualValues(t, 14, l.LogEndOffset())
}

func TestUnfinishedCompactionIsFinishedOrForgotten(t *testing.T) {
	files := sampleLog(t)
	dir := "logs/orders-0/"
	files[dir+offsetName(6)+".log.cleaned"] = "half"
	files[dir+offsetName(6)+".log.deleted"] = "gone"
	files[dir+offsetName(0)+txnIndexSuffix] = strings.Repeat("\x00", txnEntrySize) // of the old segment, the new one has none
	files[dir+offsetName(77)+indexSuffix] = "12345678"                             // without a log
	swapped := produced{values: []string{"kept"}}.bytes()
	record.PatchBase(swapped, 5, 0)
	files[dir+offsetName(0)+".log.swap"] = string(swapped)
	fs := plant(t, files)
	l := openTest(t, fs, sampleConfig())
	require.Equal(t, []int64{0, 6}, l.Segments())
	require.Equal(t, "kept", values(t, readBatches(t, l, 0, 1<<20, BoundLogEnd))[0])
	for name := range tree(t, fs, "logs") {
		require.NotContains(t, name, "cleaned")
		require.NotContains(t, name, "swap")
		require.NotContains(t, name, "deleted")
		require.NotContains(t, name, offsetName(77))
		require.NotContains(t, name, offsetName(0)+txnIndexSuffix)
	}
}

// The transaction index would be missing: the old segment stays.
func TestCompactionWhoseFilesWereHalfRenamedIsForgotten(t *testing.T) {
	files := sampleLog(t)
	dir := "logs/orders-0/"
	swapped := produced{values: []string{"new"}}.bytes()
	files[dir+offsetName(0)+".log.swap"] = string(swapped)
	files[dir+offsetName(0)+".txnindex.cleaned"] = strings.Repeat("\x00", txnEntrySize)
	fs := plant(t, files)
	l := openTest(t, fs, sampleConfig())
	require.Equal(t, "first", values(t, readBatches(t, l, 0, 1<<20, BoundLogEnd))[0])
	for name := range tree(t, fs, "logs") {
		require.NotContains(t, name, "swap")
	}
}

func TestLogStartBehindTheLogEndStartsOver(t *testing.T) {
	fs := plant(t, sampleLog(t))
	l := openTest(t, fs, sampleConfig(), func(o *LogOptions) { o.LogStartOffset = 100 })
	start, _, hw, end := l.Offsets()
	require.Equal(t, []int64{100, 100, 100}, []int64{start, hw, end})
	require.EqualValues(t, 100, appendOK(t, l, batchOf("a")).FirstOffset)
}

// After a power cut what was flushed is there, and what is there besides is a
// prefix of what was appended.
func TestPowerCutKeepsWhatWasFlushed(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 60, 300)) {
		rnd := rand.New(rand.NewPCG(seed, 1))
		fs := vfs.NewCrash()
		m := crashManager(t, fs)
		l, err := m.Create(orders, testUUID(1), sampleConfig(), t0)
		require.NoError(t, err)
		flushed := int64(0)
		var all []byte
		for i := range 20 {
			before := l.LogEndOffset()
			appendOK(t, l, produced{values: []string{fmt.Sprint(i), "x"}, id: 3, seq: int32(2 * i)}.bytes())
			all = append(all, readBatches(t, l, before, 1<<20, BoundLogEnd)...)
			switch rnd.IntN(12) {
			case 0:
				require.NoError(t, l.Flush(t0))
				flushed = l.LogEndOffset()
				m.Checkpoint()
			case 1:
				require.NoError(t, l.Roll(t0))
			}
		}
		after := fs.Crash(rnd)
		again, ok := crashManager(t, after).Log(orders)
		if !ok {
			require.Zero(t, flushed, "seed %d", seed)
			continue
		}
		require.GreaterOrEqual(t, again.LogEndOffset(), flushed, "seed %d", seed)
		require.True(t, strings.HasPrefix(string(all), string(readBatches(t, again, 0, 1<<20, BoundLogEnd))), "seed %d", seed)
		checkDerived(t, again, fmt.Sprintf("seed %d", seed))
	}
}

func crashManager(tb testing.TB, fs vfs.FS) *Manager {
	m, err := NewManager(ManagerOptions{FS: fs, Dirs: []string{"data"}, ClusterID: "c", NodeID: 1,
		NewUUID: func() wire.UUID { return testUUID(3) }}, t0)
	require.NoError(tb, err)
	require.NoError(tb, m.LoadLogs(func(string) LogConfig { return sampleConfig() }, t0))
	return m
}

// A follower flushes, truncates to agree with its leader, and writes other records at the same offsets. After a power cut its log
// has the beginning of the new records, never some of the old ones in between, nor what a torn write has left.
func TestPowerCutAfterATruncationLeavesNothingOld(t *testing.T) {
	for seed := range uint64(80) {
		rnd := rand.New(rand.NewPCG(seed, 7))
		fs := vfs.NewCrash()
		m := crashManager(t, fs)
		cfg := sampleConfig()
		cfg.SegmentBytes = 500
		l, err := m.Create(orders, testUUID(1), cfg, t0)
		require.NoError(t, err)
		write := func(n int, kind string) {
			for range n {
				appendOK(t, l, batchOf(kind+fmt.Sprint(l.LogEndOffset())))
			}
		}
		write(40, "old")
		require.NoError(t, l.Flush(t0))
		m.Checkpoint()
		kept := rnd.Int64N(40)
		require.NoError(t, l.TruncateTo(kept, t0))
		write(rnd.IntN(50), "new")
		if rnd.IntN(3) == 0 {
			m.Tick(t0.Add(time.Hour)) // finished segments are flushed
		}
		all := values(t, readBatches(t, l, 0, 1<<20, BoundLogEnd))

		again, ok := crashManager(t, fs.Crash(rnd)).Log(orders)
		require.True(t, ok, "seed %d", seed)
		got := values(t, readBatches(t, again, 0, 1<<20, BoundLogEnd))
		require.GreaterOrEqual(t, len(got), int(kept), "seed %d", seed)
		require.Equal(t, strings.Join(all[:min(len(got), len(all))], " "), strings.Join(got, " "), "seed %d", seed)
	}
}

// A power cut took the last batch of a segment, whole, and nothing of the next one. What comes after the hole goes, unless compaction
// may have made it.
func TestRecoveryEndsAtAHole(t *testing.T) {
	for _, test := range []struct {
		policy, before bool
		end            int64
	}{{false, false, 1}, {true, false, 3}, {false, true, 3}} {
		fs := vfs.NewMem()
		l := openTest(t, fs, DefaultLogConfig())
		appendOK(t, l, batchOf("a"))
		size := l.active().size.Load()
		appendOK(t, l, batchOf("b"))
		require.NoError(t, l.Roll(t0))
		appendOK(t, l, batchOf("c"))
		f, err := fs.Open("logs/orders-0/00000000000000000000.log", vfs.ReadWrite)
		require.NoError(t, err)
		require.NoError(t, f.Truncate(size))
		cfg := DefaultLogConfig()
		cfg.CleanupCompact = test.policy
		again := openTest(t, fs, cfg, func(o *LogOptions) { o.Compacted = test.before })
		require.Equal(t, test.end, again.LogEndOffset(), "%+v", test)
	}
}
