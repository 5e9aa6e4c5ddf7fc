package order

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// logged is a record or a mark in a partition.
type logged struct {
	writer int32
	entry  Entry
	mark   *Mark
}

func record(writer int32, key uint64, time, entered int64) logged {
	return logged{writer: writer,
		entry: Entry{Place: Place{Time: time, Timestamp: entered}, Key: key, Size: 1, Entered: entered, Wait: 2,
			Floor: Never}}
}

func caughtUp(writer int32, at int64) logged {
	return logged{writer: writer, mark: &Mark{Time: -1, CaughtUp: at}}
}

// An upstream task has held a record back that is ahead, so it has entered before its predecessor. The oldest record
// lets it go first, but not that predecessor.
func TestARecordKeepsItsKeysOrderWhileAnOverdueOneGoes(t *testing.T) {
	r := newReader(t, 1, 100, record(0, 1, 10_100, 10_000), caughtUp(0, 10_030),
		record(0, 2, 5000, 10_035), record(0, 2, 10_021, 10_000))
	for r.read() {
		r.merge.survey(Never / 2)
	}
	for r.take() {
	}
	r.log = append(r.log, caughtUp(0, 20_000))
	for r.take() {
	}
	require.Less(t, slices.Index(r.taken, 2), slices.Index(r.taken, 3), r.taken)
}

// reader reads a log as a task does.
type reader struct {
	t               *testing.T
	log             []logged
	writers, budget int

	*Partition
	merge   Merge
	fetched int

	taken             []int64 // offsets
	takenAtCommit     int
	offset            int64
	metadata          string
	longest, mostHeld int
}

func newReader(t *testing.T, writers, budget int, log ...logged) *reader {
	r := &reader{t: t, log: log, writers: writers, budget: budget}
	r.crash()
	return r
}

// crash continues from the last commit.
func (r *reader) crash() {
	var ok bool
	r.Partition, ok = NewPartition(r.writers, r.budget, r.offset, r.metadata)
	require.True(r.t, ok)
	r.Position = r.offset
	r.merge = Merge{Partitions: []*Partition{r.Partition}}
	r.taken = r.taken[:r.takenAtCommit]
}

func (r *reader) commit() {
	r.offset = min(r.Position, r.Lowest())
	r.metadata, _ = r.Metadata(r.offset)
	r.Commit(r.offset)
	r.takenAtCommit = len(r.taken)
	r.longest = max(r.longest, len(r.metadata))
}

func (r *reader) abort() {
	r.taken = r.taken[:r.takenAtCommit]
	if !r.RollBack() {
		r.crash()
	}
}

func (r *reader) read() bool {
	if r.Position == int64(len(r.log)) {
		return false
	}
	switch next := r.log[r.Position]; {
	case next.mark != nil:
		r.AddMark(next.writer, r.Position, *next.mark)
	case r.Lacks(next.writer, r.Position):
		next.entry.Offset = r.Position
		next.entry.Record = r.Position
		r.Add(next.writer, &next.entry)
	}
	r.Position++
	r.fetched++
	r.mostHeld = max(r.mostHeld, r.bytes)
	return true
}

// take takes one record, and reports whether any may go.
func (r *reader) take() bool {
	for {
		for r.HasRoom() && r.read() {
		}
		if e, _ := r.merge.Next(Never / 2); e != nil {
			r.taken = append(r.taken, e.Offset)
			r.Take(e)
			return true
		}
		if to, ok := r.Move(r.Position + 10); ok {
			r.Position = to
		} else if !r.read() {
			return false
		}
	}
}

// after appends to the log, and returns the times of the records that then go.
func (r *reader) after(more ...logged) (times []int64) {
	r.log = append(r.log, more...)
	for r.take() {
		times = append(times, r.log[r.taken[len(r.taken)-1]].entry.Time)
	}
	return times
}

func TestTheExampleOfThePackageComment(t *testing.T) {
	const a, b = 0, 1
	r := newReader(t, 2, 100)
	require.Empty(t, r.after(record(a, 1, 10, 10), record(b, 2, 11, 11), record(a, 3, 40, 12), record(a, 4, 12, 12),
		caughtUp(b, 14), record(b, 5, 13, 14)))
	require.EqualValues(t, 13, r.Awaited)
	require.Equal(t, []int64{10, 11}, r.after(caughtUp(a, 14)))
	require.Empty(t, r.after(caughtUp(b, 20)))
	require.Empty(t, r.after(record(a, 1, 9, 15)))
	require.Equal(t, []int64{9, 12, 13, 40}, r.after(caughtUp(a, 20)))
}

func TestOneKeyOfOneWriterKeepsItsOrder(t *testing.T) {
	r := newReader(t, 2, 100)
	require.Equal(t, []int64{5, 6, 20, 10, 15, 30}, r.after(record(0, 1, 20, 1), record(0, 1, 10, 1),
		record(0, 2, 5, 1), record(0, 1, 15, 1), record(1, 1, 30, 1), record(1, 2, 6, 1), caughtUp(0, 9), caughtUp(1, 9)))
}

func TestEqualTimesGoByTimestampAndThenByWriter(t *testing.T) {
	r := newReader(t, 2, 100)
	r.after(record(1, 1, 10, 2), record(0, 1, 10, 3), record(0, 2, 10, 2), caughtUp(0, 9), caughtUp(1, 9))
	require.Equal(t, []int64{2, 0, 1}, r.taken)
}

func TestAPromiseEndsTheWaitOfEarlierTimesOnly(t *testing.T) {
	r := newReader(t, 1, 100)
	require.Equal(t, []int64{9}, r.after(record(0, 1, 9, 1), record(0, 2, 10, 1), logged{mark: &Mark{Time: 10}}))
}

func TestSteadyEarlierRecordsHoldOneUpOnlyForAWhile(t *testing.T) {
	const time = 1_000_000
	for name, s := range map[string]struct{ first, step, wait int64 }{
		"old times":       {10_000, 1, 0},
		"falling times":   {10_000, -1, OverdueAfter},
		"a slow producer": {time - 500, 1, 500},
		"a stopped clock": {time - 500, 0, OverdueAfter},
	} {
		r := newReader(t, 1, 1_000_000, record(0, 0, time, 0))
		for now := int64(1); ; now += 100 {
			require.Less(t, now, s.wait+700, name) // the last two that go first have their own waits
			next := record(0, uint64(now), s.first+s.step*now, now)
			next.entry.Wait = 200
			if slices.Contains(r.after(next, caughtUp(0, now)), time) {
				require.GreaterOrEqual(t, now, s.wait, name)
				break
			}
		}
	}
}

// The other writer always has an old record that is not due.
func TestSteadyEarlierRecordsSlowNoWriterDown(t *testing.T) {
	const present, steady, held = 1_000_000, 0, 1
	for name, s := range map[string]struct {
		times  []int64 // of the records that the held writer has every 10 ms, all with one key
		budget int
	}{
		"old and new times in turns": {[]int64{present, 0, 0}, 1_000_000},
		"more than its queue holds":  {[]int64{present}, 40},
	} {
		r := newReader(t, 2, s.budget)
		var last int64 // of the times of the present that have gone
		for now := int64(10); now <= 10_000; now += 10 {
			var more []logged
			if now%100 == 0 {
				more = append(more, record(steady, uint64(now), now, now))
			}
			for _, time := range s.times {
				more = append(more, record(held, 0, time+now, now))
			}
			for i := range more {
				more[i].entry.Wait = 200
				more[i].entry.Size = 1 + 3*int(more[i].writer)
			}
			for _, time := range r.after(append(more, caughtUp(steady, now), caughtUp(held, now))...) {
				last = max(last, time-present)
			}
		}
		assert.Greater(t, last, int64(9000), name)
	}
}

func TestARecordThatIsAheadHurriesNoOtherPastAnEarlierOne(t *testing.T) {
	ahead := record(0, 0, 1_000_000, 0)
	ahead.entry.Lead = OverdueAfter
	const due = OverdueAfter + 3
	r := newReader(t, 1, 100, ahead)
	require.Empty(t, r.after(record(0, 1, due, due), caughtUp(0, due)))
	require.Empty(t, r.after(record(0, 2, due-1, due+1), caughtUp(0, due+3)))
	require.Equal(t, []int64{due - 1, due, 1_000_000}, r.after(caughtUp(0, due+4)))
}

func TestAWriterWhoseClockIsAheadKeepsItsTurn(t *testing.T) {
	const ahead, right = 0, 1
	r := newReader(t, 2, 100)
	require.Empty(t, r.after(caughtUp(ahead, 1010), caughtUp(right, 10)))
	require.Empty(t, r.after(record(ahead, 1, 11, 1011), record(right, 1, 12, 12), caughtUp(ahead, 1020),
		caughtUp(right, 20)))
	require.Equal(t, []int64{11, 12}, r.after(caughtUp(right, 1020)))
}

// The first text is as an earlier release writes it.
func TestTheFormatsOfTheMetadata(t *testing.T) {
	for text, want := range map[string][]ranges{"done=AAU": {{7}, {12}}, "done=AAUCAQIA": {{7, 8, 10}, {12}}} {
		p, ok := NewPartition(2, 100, 7, text)
		require.True(t, ok)
		require.Equal(t, want, []ranges{p.queues[0].processed, p.queues[1].processed})
		again, overtaken := p.Metadata(7)
		require.Equal(t, text, again)
		require.Equal(t, len(want[0]) > 1, overtaken)
	}
	for _, text := range []string{"done=AA", "done=?", "done=AAUBAQA", "done=AAUE"} {
		_, ok := NewPartition(2, 100, 7, text)
		require.False(t, ok, text)
	}
}

func FuzzMetadata(f *testing.F) {
	for _, text := range []string{"", "done=AAUC", "done=AAUCAgECAAA", "done=AAU", "done=", "done=!", "AgAAAYvP"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, ok := NewPartition(3, 100, 7, text)
		if !ok {
			return
		}
		first, _ := p.Metadata(7)
		p, ok = NewPartition(3, 100, 7, first)
		require.True(t, ok)
		again, _ := p.Metadata(7)
		require.Equal(t, first, again)
	})
}

// backlog has the records of some writers in long runs. wrong returns how far off the time of a record is.
func backlog(random *rand.Rand, writers, each int, wrong func() int64) (log []logged) {
	written := make([]int, writers)
	for slices.Min(written) < each {
		w := random.IntN(writers)
		for run := random.IntN(each); run >= 0 && written[w] < each; run-- {
			time := int64(written[w]*writers + w)
			next := record(int32(w), uint64(time), time+wrong(), 1)
			next.entry.Timestamp = time
			log = append(log, next)
			written[w]++
		}
	}
	for w := range writers {
		log = append(log, caughtUp(int32(w), 9))
	}
	return log
}

// takeAllWithFaults returns the entries in the order in which they were committed.
func (r *reader) takeAllWithFaults(random *rand.Rand) (all []Entry) {
	for r.take() {
		switch random.IntN(len(r.log) / 4) {
		case 0:
			r.crash()
		case 1:
			r.abort()
		}
		if random.IntN(50) == 0 {
			r.commit()
		}
	}
	for _, offset := range r.taken {
		all = append(all, r.log[offset].entry)
	}
	require.Len(r.t, all, len(r.log)-r.writers)
	require.Len(r.t, slices.Compact(slices.Sorted(slices.Values(r.taken))), len(all), "each goes once")
	require.LessOrEqual(r.t, r.longest, 4096)
	require.LessOrEqual(r.t, r.mostHeld, 2*r.budget+r.writers)
	return all
}

func TestABacklogIsTakenAsIfItWereSortedWhole(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 8, 300)) {
		random := rand.New(rand.NewPCG(seed, 1))
		writers := 1 + random.IntN(5)
		log := backlog(random, writers, 400, func() int64 { return random.Int64N(int64(10 * writers)) })
		all := newReader(t, writers, writers*(30+random.IntN(400)), log...).takeAllWithFaults(random)
		require.True(t, slices.IsSortedFunc(all, func(a, b Entry) int {
			return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Timestamp, b.Timestamp))
		}), "seed %d", seed)
	}
}

// There are more wrong records than a commit can tell of.
func TestWrongClocksMoveNoOtherRecord(t *testing.T) {
	for _, off := range wiretest.Effort(t, []int64{-1_000_000, 3000}, []int64{-1_000_000, -3000, 3000, 1_000_000}) {
		t.Run(fmt.Sprint(off), func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			log := backlog(random, 6, 3000, func() int64 { return off * int64(random.IntN(10)/9) })
			all := newReader(t, 6, 24_000, log...).takeAllWithFaults(random)
			right := slices.DeleteFunc(all, func(e Entry) bool { return e.Time != e.Timestamp })
			require.True(t, slices.IsSortedFunc(right, func(a, b Entry) int { return cmp.Compare(a.Time, b.Time) }))
		})
	}
}

// The keys of a host may all go from one task to one partition. There its records are the majority, and pass for right.
func TestABusyHostWithAWrongClockMovesNoOtherRecord(t *testing.T) {
	const writers = 6
	for _, off := range []int64{-2000 * writers, 2000 * writers} {
		random := rand.New(rand.NewPCG(1, 2))
		log := backlog(random, writers, 4000, func() int64 { return 0 })
		for i := range log {
			if log[i].writer == 0 && random.IntN(10) < 6 {
				log[i].entry.Time += off
			}
		}
		all := newReader(t, writers, 100_000, log...).takeAllWithFaults(random)
		right := slices.DeleteFunc(all, func(e Entry) bool { return e.Time != e.Timestamp })
		require.True(t, slices.IsSortedFunc(right, func(a, b Entry) int { return cmp.Compare(a.Time, b.Time) }), off)
	}
}

func TestTheMetadataIsWithinItsBound(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 4))
	for range 200 {
		p, _ := NewPartition(1, 100, 0, "")
		r, longest := &p.queues[0].processed, int64(1)<<random.IntN(30)
		for range random.IntN(200) {
			offset := (*r)[len(*r)-1] + 1 + random.Int64N(longest)
			bound := r.sizeWith(offset)
			r.add(offset-random.Int64N(longest), offset)
			text, _ := p.Metadata(0)
			require.LessOrEqual(t, int64(len(text)-len(metadataPrefix))*3/4, bound)
		}
	}
}

func TestAnyTimesInAnyMemoryGoOnceAndInTheOrderOfTheirKeys(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 8, 300)) {
		random := rand.New(rand.NewPCG(seed, 3))
		writers := 1 + random.IntN(60)
		log := backlog(random, writers, 1+1000/writers, func() int64 { return random.Int64N(5000) })
		for i := range log {
			log[i].entry.Key %= 50
		}
		r := newReader(t, writers, 1+random.IntN(2000), log...)
		r.takeAllWithFaults(random)

		last := map[[2]uint64]int64{}
		for _, offset := range r.taken {
			key := [2]uint64{uint64(log[offset].writer), log[offset].entry.Key}
			require.GreaterOrEqual(t, offset, last[key], "seed %d", seed)
			last[key] = offset
		}
	}
}

// Each writer has written all its records before the next one began.
func TestTheWorstSkewNeedsOnePassForEachWriter(t *testing.T) {
	const writers, each = 4, 5000
	var log []logged
	for w := range int32(writers) {
		for n := range int64(each) {
			log = append(log, record(w, 0, n*writers+int64(w), 1))
		}
		log = append(log, caughtUp(w, 9))
	}
	r := newReader(t, writers, 400, log...)
	times := r.after()
	require.Len(t, times, writers*each)
	require.True(t, slices.IsSorted(times))
	require.Less(t, r.fetched, writers*len(log))
}

func TestLatestKnowsTheKeysThatALateRecordConcerns(t *testing.T) {
	var l Latest
	const a, b = 1, 2
	require.Zero(t, l.Compare(1, Place{Time: 10}, a, true))
	require.Zero(t, l.Compare(2, Place{Time: 5}, b, true), "another key")
	require.Equal(t, Lateness{Late: true, By: 5, SameLog: true}, l.Compare(1, Place{Time: 5}, a, true))
	require.Equal(t, Lateness{Late: true, By: 3}, l.Compare(1, Place{Time: 7}, b, true))

	for key := range uint64(3 * latestKeys) {
		require.False(t, l.IsLate(100+key, Place{Time: 100 + int64(key)}, true))
	}
	require.True(t, l.IsLate(1, Place{Time: 7}, true), "it is forgotten, and so may be late")
}
