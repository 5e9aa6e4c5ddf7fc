package record_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/record"
)

// iterated is what CheckRecords must find, from an Iterator. bad has the indexes of the records that fail c.
func iterated(batch []byte, c record.Checks) (f record.Found, bad []int32, err error) {
	it, _ := record.Open(batch, record.ReadOptions{SkipCRC: true})
	f.MaxTimestamp, f.MaxTimestampAt, f.LastOffset, f.Consecutive = record.NoTimestamp, -1, -1, true
	for r := range it.All() {
		f.Consecutive = f.Consecutive && r.Offset == int64(f.Count)
		if r.Timestamp > f.MaxTimestamp {
			f.MaxTimestamp, f.MaxTimestampAt = r.Timestamp, r.Offset
		}
		timed := c.MaxTimestamp != 0 && r.Timestamp != record.NoTimestamp
		if c.Keys && r.Key == nil || c.Consecutive && r.Offset != int64(f.Count) ||
			timed && (r.Timestamp < c.MinTimestamp || r.Timestamp > c.MaxTimestamp) {
			bad = append(bad, f.Count)
		}
		f.LastOffset, f.LastOffsetDelta = r.Offset, int32(r.Offset)
		f.Count++
	}
	return f, bad, it.Err()
}

func requireAsIterated(t *testing.T, batch []byte, c record.Checks) {
	want, wantBad, wantErr := iterated(batch, c)
	got, err := record.CheckRecords(batch, record.ReadOptions{SkipCRC: true}, c)
	var bad []int32
	for _, e := range got.Errors {
		bad = append(bad, e.Index)
	}
	if (err == nil) != (wantErr == nil) || err != nil && err.Error() != wantErr.Error() ||
		!slices.Equal(bad, wantBad[:min(len(wantBad), 100)]) ||
		got.Count != want.Count || got.Consecutive != want.Consecutive ||
		got.LastOffset != want.LastOffset || got.LastOffsetDelta != want.LastOffsetDelta ||
		got.MaxTimestamp != want.MaxTimestamp || got.MaxTimestampAt != want.MaxTimestampAt {
		t.Fatalf("%x with %+v:\n%+v %v %v, want\n%+v %v %v", batch, c, got, bad, err, want, wantBad, wantErr)
	}
}

// CheckRecords reads most records in a loop of its own.
func TestCheckRecordsAgreesWithTheIterator(t *testing.T) {
	const now = 1_700_000_000_000
	random := rand.New(rand.NewPCG(1, 2))
	field := func(sizes ...int) []byte {
		if n := sizes[random.IntN(len(sizes))]; n >= 0 {
			return make([]byte, n)
		}
		return nil
	}
	build := func(records int, sizes ...int) []byte {
		b := record.NewBuilder(nil)
		for range records {
			headers := []record.Header{{Key: "a", Value: field(-1, 2)}, {}}[:random.IntN(3)]
			ago := []int64{0, 1, -1, 100, -9000, 1 << 21}[random.IntN(6)]
			b.Append(now-ago, field(sizes...), field(sizes...), headers)
		}
		return b.Seal(record.NoProducer())
	}
	checks := []record.Checks{{}, {Keys: true, Consecutive: true}, {MinTimestamp: now - 100, MaxTimestamp: now + 1}}
	for _, c := range checks {
		requireAsIterated(t, build(9000, -1, 0, 3), c) // offset deltas of three bytes
		requireAsIterated(t, build(12, -1, 70, 9000, 1<<20), c)
		for range 8 {
			batch := build(8, -1, 0, 1, 3, 64)
			for i := record.HeaderSize; i < len(batch); i++ {
				was := batch[i]
				for _, batch[i] = range []byte{0, 1, 3, 0x80, 0xff, was + 1, was + 2, was - 2, was} {
					requireAsIterated(t, batch, c)
				}
			}
		}
	}
	batch := build(8, 3)
	record.PatchTimestamp(batch, true, now+5)
	requireAsIterated(t, batch, checks[2])
	batch = build(8, 3)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		_, _ = record.CheckRecords(batch, record.ReadOptions{}, checks[0])
	}))
}
