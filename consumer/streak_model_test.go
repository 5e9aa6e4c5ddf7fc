package consumer_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// streakModel drives a streak.Work at random, beside a model that has only a key and a state for each record. A record
// is its own index in keys.
type streakModel struct {
	*testing.T
	seed     uint64
	rnd      *rand.Rand
	w        *streak.Work[int]
	keys     []byte
	started  []bool
	finished []bool
	from     int // the first record after the last Restart
	calls    []modelCall
	streaks  int
}

// modelCall is a worker in the handler.
type modelCall struct {
	item   int
	seq    uint64
	streak *streak.Streak[int]
}

func (m *streakModel) check(ok bool, what string) {
	if !ok {
		m.Helper()
		m.Fatalf("seed %d: %s", m.seed, what)
	}
}

// free reports whether record i may start.
func (m *streakModel) free(i int) bool {
	for j := m.from; j < i; j++ {
		if m.keys[j] == m.keys[i] && !m.finished[j] {
			return false
		}
	}
	return i >= m.from && !m.started[i]
}

func (m *streakModel) start(i int) {
	m.check(i < len(m.keys) && m.free(i), "a record starts twice, out of its key's order, or after it was dropped")
	m.started[i] = true
}

func (m *streakModel) add() {
	var items []int
	for range 1 + m.rnd.IntN(6) {
		items = append(items, len(m.keys))
		m.keys = append(m.keys, byte(m.rnd.IntN(6)))
		m.started, m.finished = append(m.started, false), append(m.finished, false)
	}
	m.w.Add(items, len(items), m.rnd.IntN(8) > 0)
}

func (m *streakModel) take() bool {
	ready, c := m.w.Ready(), modelCall{streak: m.w.Begin()}
	if c.streak != nil {
		c.item = *c.streak.Item()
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

// succeed lets a call return. A streak mostly goes on.
func (m *streakModel) succeed() {
	i := m.rnd.IntN(len(m.calls))
	c := &m.calls[i]
	m.finished[c.item] = true
	if c.streak != nil {
		m.check(*c.streak.Started() == c.item, "Started is not the worker's record")
		if m.rnd.IntN(10) > 0 && c.streak.Next() {
			c.item = *c.streak.Item()
			m.start(c.item)
			m.streaks++
			return
		}
		c.seq, _ = c.streak.End()
	}
	m.w.Finish(c.seq)
	m.calls = slices.Delete(m.calls, i, i+1)
}

// block lets time pass in which no call returns. Then every record must start that does not wait for its key.
func (m *streakModel) block() {
	for m.take() {
	}
	for i := 0; i < 2 && m.w.Exposed(); i++ {
		m.w.Check()
	}
	for m.take() {
	}
	for i := m.from; i < len(m.keys); i++ {
		m.check(!m.free(i), "a record waits for a call with another key")
	}
}

func (m *streakModel) compare() {
	done := m.from
	for done < len(m.keys) && m.finished[done] {
		done++
	}
	at := m.w.Frontier().Offset
	m.check(at == int64(done) || at == -1 && done == m.from, "the frontier is not at the first unfinished record")
	m.check(m.w.Len() == len(m.keys)-done, "Len does not count the records from the frontier on")
	m.check(m.w.Bytes() >= m.w.Len() && (m.w.Len() > 0 || m.w.Bytes() == 0), "Bytes does not fit Len")
}

func TestStreaksKeepTheOrderOfKeysAndTheFrontier(t *testing.T) {
	inStreaks := 0
	for seed := range uint64(300) {
		m := &streakModel{T: t, seed: seed, rnd: rand.New(rand.NewPCG(seed, 1))}
		m.w = streak.NewWork(machine.Position{}, machine.ByKey, &streak.Shared[int]{
			Describe: func(i *int) ([]byte, int, machine.Position) {
				return m.keys[*i : *i+1], 1, machine.Position{Offset: int64(*i + 1)}
			}})
		for range 300 {
			switch n := m.rnd.IntN(100); {
			case n < 10:
				m.add()
			case n < 40:
				m.take()
			case n < 93 && len(m.calls) > 0:
				m.succeed()
			case n == 93:
				m.w.Spread()
			case n == 94:
				m.w.Restart()
				m.from = len(m.keys)
			case n == 95:
				m.block()
			case n == 96:
				m.w.Check()
			case n == 97 && m.w.Len() > 0:
				m.w.Pass(machine.Position{Offset: 1 << 40})
			}
			m.compare()
		}
		m.w.Drain()
		for len(m.keys) > m.from && !m.started[len(m.keys)-1] {
			m.keys = m.keys[:len(m.keys)-1]
		}
		for m.take() || len(m.calls) > 0 {
			m.succeed()
			m.compare()
		}
		m.check(m.w.Len() == 0, "the drain does not end")
		inStreaks += m.streaks
	}
	require.Greater(t, inStreaks, 1000)
}

func TestPaceFollowsTheHandlers(t *testing.T) {
	var p streak.Pace
	note := func(times, calls int, each time.Duration, partitions int) {
		for range times {
			p.Note(calls, time.Duration(calls)*each, partitions)
		}
	}
	note(100, 1, 0, 1)
	require.False(t, p.Quick(), "a few quick calls prove nothing")
	note(1000, 1, 100*time.Nanosecond, 1)
	require.True(t, p.Quick())
	note(1000, 1000, 100*time.Nanosecond, 1)
	note(1, 1, time.Minute, 1)
	require.True(t, p.Quick(), "one slow call may be an accident")
	note(8, 1000, time.Microsecond, 1)
	require.True(t, p.Quick())
	note(4, 1, time.Minute, 1)
	require.False(t, p.Quick(), "a long quick past is forgotten")
	note(10_000, 1, 5*time.Microsecond, 1)
	require.False(t, p.Quick(), "workers can share one partition")
	note(10_000, 1, 5*time.Microsecond, 4)
	require.True(t, p.Quick(), "each worker has a partition of its own")
	note(10_000, 1, 20*time.Microsecond, 1000)
	require.False(t, p.Quick(), "the handler may be waiting")
}
