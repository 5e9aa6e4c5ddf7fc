package ahead

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func unlimited(cores int) Limits {
	return Limits{Cores: cores, Bytes: math.MaxInt64, Free: math.MaxInt64}
}

// fill offers batches with that reservation while the window has room, from seq on. It returns how many.
func fill(w *window, l Limits, s *Source, seq, reserved int64) int64 {
	var list []Batch
	for room := w.room(l, s, 0); room.Wants() && !room.TooLarge(reserved) && room.Reserve(reserved); {
		list = append(list, Batch{Of: s, Seq: seq + int64(len(list)), Bytes: make([]byte, reserved/8), Reserved: reserved})
	}
	w.offer(list)
	return int64(len(list))
}

// succeed finishes a job whose batches have filled their reservations.
func succeed(w *window, j *job) {
	for i := range j.slots {
		j.slots[i].ok = true
	}
	w.finish(j)
}

func openAll(w *window) {
	for j := w.start(); j != nil; j = w.start() {
		succeed(w, j)
	}
}

func TestTheWindowGrowsWithTheCoresUpToItsLimit(t *testing.T) {
	for _, c := range []struct {
		cores            int
		reserved         int64
		batches, helpers int
	}{
		{1, 256 << 10, 0, 0},
		{2, 256 << 10, 8, 1},
		{2, 4 << 20, 4, 1},
		{16, 256 << 10, 64, 15},
		{16, 1 << 20, 32, 15},
		{16, 16 << 10, 1024, 15},
		{1024, 256 << 10, 128, 31},
		{1024, 8 << 20, 4, 4},
		{1024, 17 << 20, 0, 0},
	} {
		var w window
		require.EqualValues(t, c.batches, fill(&w, unlimited(c.cores), new(Source), 0, c.reserved), "%+v", c)
		require.Equal(t, c.helpers, w.hire(), "%+v", c)
		require.Zero(t, w.hire(), "%+v", c)
	}
}

func TestAFewSmallBatchesStartNoGoroutine(t *testing.T) {
	var w window
	s := new(Source)
	w.room(unlimited(16), s, 0)
	w.offer([]Batch{{Of: s, Seq: 1, Bytes: make([]byte, jobBytes-1), Reserved: 1 << 20}})
	require.Zero(t, w.hire())
	require.Equal(t, miss, w.take(s, 1, new(record.Iterator)))
	require.Zero(t, w.held())
}

func TestASlowReaderRefillsSeveralBatchesAtOnce(t *testing.T) {
	var w window
	s := new(Source)
	offered := fill(&w, unlimited(2), s, 0, 256<<10)
	openAll(&w)
	var refills []int64
	for seq := range int64(4) {
		require.Equal(t, hit, w.take(s, seq, new(record.Iterator)))
		refills = append(refills, fill(&w, unlimited(2), s, offered, 256<<10))
	}
	require.Equal(t, []int64{0, 0, 0, 4}, refills)
}

func TestAShortPauseLosesNothingAndALongOneFreesTheWindow(t *testing.T) {
	var w window
	paused := new(Source)
	fill(&w, unlimited(2), paused, 0, 256<<10)
	openAll(&w)
	length := w.held()

	w.room(unlimited(2), nil, staleAfter*length)
	require.Equal(t, hit, w.take(paused, 0, new(record.Iterator)))

	room := w.room(unlimited(2), nil, (staleAfter+1)*length)
	require.True(t, room.Wants())
	require.Zero(t, w.held())
	require.Equal(t, miss, w.take(paused, 1, new(record.Iterator)))
}

func TestADroppedJobHoldsItsMemoryUntilItEnds(t *testing.T) {
	var w window
	s := new(Source)
	fill(&w, unlimited(2), s, 0, 256<<10)
	j := w.start()
	require.Equal(t, pending, w.take(s, 0, new(record.Iterator)))

	w.drop(s)
	require.EqualValues(t, 256<<10, w.all.bytes)
	require.Nil(t, w.start())
	succeed(&w, j)
	require.Zero(t, w.held())
}

func TestAnExpansionRisesAtOnceAndFallsSlowly(t *testing.T) {
	var e Expansion
	require.False(t, e.Known())
	e.Note(1000, 3000)
	e.Note(1000, 10_000)
	e.Note(1000, 3000)
	require.Greater(t, limitOf(e.Reserve(1000)), 10_000)
	for range 100 {
		e.Note(1000, 3000)
	}
	require.InDelta(t, 5000, e.Reserve(1000), 100)
}

// Any order of events keeps the window within its limit, and ends with nothing held.
func TestRandomEventsKeepTheBooks(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, 50) {
		r := rand.New(rand.NewPCG(seed, 0))
		l := Limits{Cores: 2 + r.IntN(20), Bytes: 64 << 10 << r.IntN(7), Free: math.MaxInt64}
		var w window
		var busy []*job
		sources, offered, taken := []*Source{{}, {}, {}}, make([]int64, 3), make([]int64, 3)
		for range 500 {
			i := r.IntN(len(sources))
			switch r.IntN(8) {
			case 0:
				room := w.room(l, sources[i], r.Int64N(4*l.Bytes))
				var list []Batch
				b := Batch{Of: sources[i], Reserved: 4 << 10 << r.IntN(6), Reuse: r.IntN(2) == 0}
				b.Bytes = make([]byte, b.Reserved/4)
				for ; room.Wants() && r.IntN(20) > 0 && room.Reserve(b.Size()); offered[i]++ {
					b.Seq = offered[i]
					list = append(list, b)
				}
				w.offer(list)
			case 1, 2:
				if j := w.start(); j != nil {
					busy = append(busy, j)
				}
			case 3, 4:
				if len(busy) > 0 {
					at := r.IntN(len(busy))
					succeed(&w, busy[at])
					busy = slices.Delete(busy, at, at+1)
				}
			case 5, 6:
				taken[i] = min(taken[i]+r.Int64N(3), offered[i])
				if w.take(sources[i], taken[i], new(record.Iterator)) == hit {
					w.recycle(make([]byte, 0, 4<<10<<r.IntN(6)))
				}
			default:
				w.drop(sources[i])
			}
			require.LessOrEqual(t, w.held(), l.Bytes, "seed %d", seed)
			require.LessOrEqual(t, w.all.bytes, l.Bytes, "seed %d", seed)
			require.GreaterOrEqual(t, w.all.bytes, int64(0), "seed %d", seed)
		}

		for _, s := range sources {
			w.drop(s)
		}
		for _, j := range busy {
			succeed(&w, j)
		}
		w.spares.shrink(0)
		require.Zero(t, w.promised, "seed %d", seed)
		require.Zero(t, w.held(), "seed %d", seed)
		require.Equal(t, []int{0, 0, 0, 0, 0}, []int{w.all.batches, w.waitingJobs, w.waitingBytes, w.runningJobs, len(w.queue)}, "seed %d", seed)
	}
}

func TestSourcesThatTheReaderHasLeftDoNotStopTheNextOnes(t *testing.T) {
	var w window
	var offered []int64
	for range maxWindows + 1 {
		offered = append(offered, fill(&w, unlimited(2), new(Source), 0, 256<<10))
		openAll(&w)
	}
	require.Equal(t, []int64{8, 8, 8, 8, 0}, offered)
}

func TestLaterSourcesOnlyFillTheUsualLength(t *testing.T) {
	var w window
	fill(&w, unlimited(2), new(Source), 0, 256<<10)
	room := w.room(unlimited(2), nil, 0)
	require.True(t, room.Wants())
	room.ForLater()
	require.False(t, room.Wants())
}
