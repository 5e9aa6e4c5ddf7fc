package machine

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// workModel drives a Work at random, beside a model that has only a key and a state for each record. A record is its own
// index in keys, and has one byte.
type workModel struct {
	*testing.T
	seed     uint64
	rnd      *rand.Rand
	w        *Work[int]
	keys     []byte // 0 stands for a record without a key
	started  []bool
	finished []bool
	from     int // the first record after the last Restart
	calls    []modelCall
	failed   []modelCall // they wait for a retry
	counts   map[string]int
}

// modelCall is a worker in the handler, with the records from item on.
type modelCall struct {
	item   int
	seq    uint64
	streak *Streak[int]
}

// modelSource has the records of one Add. It fails the test if it is used after it was borrowed.
type modelSource struct {
	m        *workModel
	first    int
	returned bool
}

func (s *modelSource) Fill(dst []int, from int) {
	s.m.check(!s.returned, "a borrowed source is kept")
	for i := range dst {
		dst[i] = s.first + from + i
	}
}

func (s *modelSource) Describe(i int) (key []byte, _ int, _ Position) {
	s.m.check(!s.returned, "a borrowed source is kept")
	if k := s.m.keys[s.first+i]; k != 0 {
		key = []byte{k}
	}
	return key, 1, Position{Offset: int64(s.first + i + 1)}
}

func (s *modelSource) Clone() Source[int] { return &modelSource{m: s.m, first: s.first} }

func newWorkModel(t *testing.T, seed uint64, order Order, counts map[string]int) *workModel {
	return &workModel{T: t, seed: seed, rnd: rand.New(rand.NewPCG(seed, 1)), w: NewWork[int](Position{}, order), counts: counts}
}

func (m *workModel) check(ok bool, what string) {
	if !ok {
		m.Helper()
		m.Fatalf("seed %d: %s", m.seed, what)
	}
}

// free reports whether record i may start, in one call with those records.
func (m *workModel) free(i int, with ...int) bool {
	for j := m.from; j < i; j++ {
		waits := m.w.order == Serial || (m.keys[j] == m.keys[i] && m.keys[i] != 0)
		if waits && !m.finished[j] && !slices.Contains(with, j) {
			return false
		}
	}
	return i >= m.from && !m.started[i]
}

func (m *workModel) start(i int, with ...int) {
	m.check(i < len(m.keys) && m.free(i, with...), "a record starts twice, out of its key's order, or after it was dropped")
	m.started[i] = true
}

func (m *workModel) add(h Handout) {
	source, n := &modelSource{m: m, first: len(m.keys)}, 1+m.rnd.IntN(1+m.rnd.IntN(30))
	for range n {
		m.keys = append(m.keys, byte(m.rnd.IntN(4+int(m.seed%40))))
		m.started, m.finished = append(m.started, false), append(m.finished, false)
	}
	run := NewRun(source, 0, n)
	run.Borrowed, run.At = true, time.Unix(1, 0)
	m.w.Add(run, h)
	source.returned = true
}

func (m *workModel) take() bool {
	ready, c := m.w.Ready(), modelCall{streak: m.w.Begin()}
	if c.streak != nil {
		c.item = *c.streak.Item()
		m.check(!m.w.InOrder || m.firstUnfinished() == c.item, "a streak passes an unfinished record")
	} else if job, ok := m.w.Take(); ok {
		c.item, c.seq = job.Item, job.Seq
	} else {
		m.check(!ready, "Ready, but there is nothing to take")
		return false
	}
	m.check(ready, "not Ready, but there was something to take")
	m.start(c.item)
	m.calls = append(m.calls, c)
	return true
}

// end lets a call return. A streak mostly goes on after a success.
func (m *workModel) end(succeeds bool) {
	i := m.rnd.IntN(len(m.calls))
	c := m.calls[i]
	m.finished[c.item] = succeeds
	if c.streak != nil {
		m.check(c.streak.Offset() == int64(c.item), "Offset is not that of the worker's record")
		if succeeds && m.rnd.IntN(10) > 0 && c.streak.Next() {
			m.calls[i].item = *c.streak.Item()
			m.start(m.calls[i].item)
			m.counts["in streaks"]++
			if len(m.failed) > 0 {
				m.counts["in streaks beside a failed record"]++
			}
			return
		}
		_, c.seq = c.streak.End()
	}
	m.calls = slices.Delete(m.calls, i, i+1)
	m.settle(c, succeeds)
}

func (m *workModel) settle(c modelCall, succeeds bool) {
	if m.finished[c.item] = succeeds; succeeds {
		m.w.Finish(c.seq)
		return
	}
	m.w.Hold(c.seq)
	m.failed = append(m.failed, c)
}

// retry lets the oldest failed record succeed.
func (m *workModel) retry() {
	c := m.failed[0]
	m.failed = m.failed[1:]
	m.settle(c, true)
}

// block lets time pass in which no call returns. Then every record must start that does not wait for its key.
func (m *workModel) block() {
	for m.take() {
	}
	for i := 0; i < 2 && m.w.Exposed(); i++ {
		m.w.Check()
	}
	for m.take() {
	}
	m.checkNoneIsFree()
}

func (m *workModel) checkNoneIsFree() {
	for i := m.from; i < len(m.keys); i++ {
		m.check(!m.free(i), "a record waits for a call with another key")
	}
}

func (m *workModel) firstUnfinished() int {
	i := m.from
	for i < len(m.keys) && m.finished[i] {
		i++
	}
	return i
}

func (m *workModel) compare() {
	done, at := m.firstUnfinished(), m.w.Frontier().Offset
	m.check(at == int64(done) || at == -1 && done == m.from, "the frontier is not at the first unfinished record")
	first, some := m.w.First()
	m.check(some == (done < len(m.keys)) && (!some || first.Item == done), "First is not the first unfinished record")
	if m.w.Aside() == 0 && m.w.BufferStart().Offset == at {
		m.check(m.w.Len() == len(m.keys)-done, "Len does not count the records from the frontier on")
	}
	m.check(m.w.Bytes() >= m.w.Len() && (m.w.Len() > 0 || m.w.Bytes() == 0), "Bytes does not fit Len")
	m.check(m.w.Finished().Records <= m.w.Len(), "more records are finished than there are")
}

// disturb does what any driver may do at any moment.
func (m *workModel) disturb() {
	switch m.rnd.IntN(7) {
	case 0:
		m.w.Spread()
	case 1:
		m.w.Cut()
	case 2:
		m.w.Restart()
		m.from = len(m.keys)
	case 3:
		m.w.Check()
	case 4:
		if m.w.Len() > 0 {
			m.w.Pass(Position{Offset: 1 << 40})
		}
	case 5:
		m.w.SetAside(func(uint64, *int, bool) bool { return true })
	case 6:
		m.w.Shrink()
	}
}

// drain drops the records that a drain must drop, and lets step finish the others.
func (m *workModel) drain(step func() bool) {
	m.w.Drain()
	for len(m.keys) > m.from && !m.started[len(m.keys)-1] && int64(len(m.keys)) > m.w.BufferStart().Offset {
		m.keys = m.keys[:len(m.keys)-1]
	}
	for step() || len(m.failed) > 0 {
		if len(m.failed) > 0 {
			m.retry()
		}
		m.compare()
	}
	m.check(m.w.Len()+m.w.Aside() == 0, "the drain does not end")
}

func TestStreaksKeepTheOrderOfKeysAndTheFrontier(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(600) {
		m := newWorkModel(t, seed, ByKey, counts)
		m.w.InOrder = seed%4 == 0
		for range 300 {
			switch n := m.rnd.IntN(100); {
			case n < 7:
				m.add([]Handout{Singly, InStreaks, InStreaks, InStreaks, InStreaks}[m.rnd.IntN(5)])
			case n < 30:
				m.take()
			case n < 92 && len(m.calls) > 0:
				m.end(n > 33)
			case n >= 92 && n < 95 && len(m.failed) > 0:
				m.retry()
			case n == 95:
				m.block()
			case n > 95:
				m.disturb()
			}
			m.compare()
		}
		m.drain(func() bool {
			some := m.take() || len(m.calls) > 0
			if some {
				m.end(true)
			}
			return some
		})
	}
	require.Greater(t, counts["in streaks"], 5000)
	require.Greater(t, counts["in streaks beside a failed record"], 1000)
}

// takeBatch returns the calls of one batch with up to so many records, as a free worker takes it.
func (m *workModel) takeBatch(most int) (batch []modelCall) {
	if m.w.Unsorted() {
		m.w.Sort()
		m.counts["sorted"]++
	}
	backlog := m.w.Backlog()
	var items []int
	if s, _ := m.w.BeginBatch(Amount{most, 1 + m.rnd.IntN(2*most)}, true); s != nil {
		items, batch = s.AppendTo(nil), []modelCall{{streak: s}}
		m.check(len(items) == s.Records && s.Records <= most, "the streak has the wrong length")
	}
	m.w.TakeBatch(time.Unix(1, 0), func(j Job[*int], _ int) bool {
		fits := len(items) < most
		if fits {
			items, batch = append(items, *j.Item), append(batch, modelCall{item: *j.Item, seq: j.Seq})
		}
		return fits
	})

	m.check(slices.IsSorted(items), "a batch is not in the order of the log")
	m.check(len(items) <= backlog.Free && (backlog.Free == 0) == backlog.At.IsZero(), "Backlog does not fit the batch")
	for i, item := range items {
		m.start(item, items[:i]...)
	}
	if len(items) == 0 {
		m.checkNoneIsFree()
	}
	return batch
}

// endBatch lets a batch succeed or fail as a whole.
func (m *workModel) endBatch(batch []modelCall, succeeds bool) {
	if s := batch[0].streak; s != nil {
		if succeeds {
			s.FinishAllButLast()
		}
		finished, seq := s.End()
		m.counts["in streaks"] += finished
		for _, item := range s.AppendTo(nil)[:finished] {
			m.check(succeeds, "a failed batch has finished a record")
			m.finished[item] = true
		}
		batch = nil
		s.Each(finished, func(item *int) {
			batch = append(batch, modelCall{item: *item, seq: seq + uint64(len(batch))})
		})
	}
	for _, c := range batch {
		m.settle(c, succeeds)
	}
}

func TestBatchesKeepTheOrderOfKeysAndTheFrontier(t *testing.T) {
	counts := map[string]int{}
	for seed := range uint64(600) {
		m := newWorkModel(t, seed, []Order{ByKey, ByKey, Serial}[seed%3], counts)
		var running [][]modelCall
		step := func(takes, succeeds bool) bool {
			if takes {
				if batch := m.takeBatch(1 + m.rnd.IntN(20)); batch != nil {
					running = append(running, batch)
					return true
				}
			}
			if len(running) == 0 {
				return false
			}
			i := m.rnd.IntN(len(running))
			m.endBatch(running[i], succeeds)
			running = slices.Delete(running, i, i+1)
			return true
		}

		for range 200 {
			switch n := m.rnd.IntN(100); {
			case n < 20:
				m.add(InBatches)
			case n < 85:
				step(len(running) <= int(seed%4), n > 22)
			case n < 95:
				for len(m.failed) > 0 {
					m.retry()
				}
			default:
				m.disturb()
			}
			m.compare()
		}
		m.drain(func() bool { return step(true, true) })
	}
	require.Greater(t, counts["in streaks"], 5000)
	require.Greater(t, counts["sorted"], 1000)
}
