package stream_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// treadmill drives one task without a broker, with a record for each millisecond. It only counts what the task writes.
type treadmill struct {
	task    *machine.Task
	state   *machine.State
	random  *rand.Rand
	keys    int
	names   []byte // 8 for each key
	value   []byte
	records [][]consumer.Record // by input
	next    int64
	results int
}

func (m *treadmill) Write(producer.Record) error { m.results++; return nil }
func (m *treadmill) Yield() bool                 { return false }
func (m *treadmill) Decide(*machine.Failure)     {}
func (m *treadmill) Overdue() bool               { return false }
func (m *treadmill) Succeeded()                  {}

// treadmillCommit is how many records a transaction has.
const treadmillCommit = 5000

func newTreadmill(t testing.TB, keys int, describe func(*stream.App)) *treadmill {
	app := stream.New("app")
	describe(app)
	plan, err := hooks.Of(app).Plan()
	require.NoError(t, err)
	layout, err := machine.NewLayout(plan, map[string]machine.Topic{"a": {Partitions: 1}, "b": {Partitions: 1}})
	require.NoError(t, err)
	m := &treadmill{state: machine.NewState(layout, 0, nil, 0), random: rand.New(rand.NewPCG(1, 2)), keys: keys,
		value: []byte(strings.Repeat("v", 100))}
	m.task, err = machine.NewTask(layout, 0, m.state, nil, machine.Poison{}, m)
	require.NoError(t, err)
	for range m.task.Inputs {
		m.records = append(m.records, make([]consumer.Record, treadmillCommit/len(m.task.Inputs)))
	}
	for key := range keys {
		m.names = strconv.AppendInt(m.names, int64(10_000_000+key), 10)
	}
	for m.next < 2*int64(keys) {
		m.transaction(t)
	}
	return m
}

// transaction gives all inputs the same keys: first each key once, then keys at random.
func (m *treadmill) transaction(t testing.TB) {
	for i := range m.records[0] {
		key := int(m.next)
		if key >= m.keys {
			key = m.random.IntN(m.keys)
		}
		for input, records := range m.records {
			records[i] = consumer.Record{Topic: m.task.Inputs[input].Topic, Offset: m.next,
				Timestamp: time.UnixMilli(m.next), Key: m.names[8*key:][:8], Value: m.value}
		}
		m.next++
	}
	for i, in := range m.task.Inputs {
		in.Add(m.records[i], 0)
		in.Confirm(m.next, 1) // so that no input waits for another one, and the clock fires no timer
	}
	if _, failure := m.task.StageTasks[0].Step(0); failure != nil {
		t.Fatal(failure)
	}
	for _, table := range m.state.Tables {
		table.Changes(func(_, _ []byte, _ int64, _ bool) {})
	}
	if err := m.task.Committed(0); err != nil {
		t.Fatal(err)
	}
}

func countBytes(app *stream.App) {
	stream.From[string, []byte](app, "a").Count("counts").Changes().To("out")
}

func TestCountAllocatesOnlyTheKey(t *testing.T) {
	m := newTreadmill(t, 1000, countBytes)
	before := m.results
	allocations := testing.AllocsPerRun(3, func() { m.transaction(t) })
	require.Equal(t, 4*treadmillCommit, m.results-before)
	require.Less(t, allocations/treadmillCommit, 1.01, "allocations for each record")
}

// BenchmarkOperators leaves out the consumer and the producer. BenchmarkStreams in fakebroker/interop has them.
func BenchmarkOperators(b *testing.B) {
	run := func(name string, keys int, describe func(*stream.App)) {
		b.Run(fmt.Sprint(name, "/keys=", keys), func(b *testing.B) {
			m := newTreadmill(b, keys, describe)
			for b.Loop() {
				m.transaction(b)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/treadmillCommit, "ns/record")
		})
	}
	for _, keys := range []int{100_000, 1_000_000} {
		run("Count", keys, countBytes)
		run("Process", keys, func(app *stream.App) {
			silence := func(r stream.Record[string, []byte], s *stream.State[int64], emit func(int64)) error {
				if s.Woke {
					emit(s.Value)
					s.Value = 0
				} else {
					s.Value, s.Wake = s.Value+1, r.Time.Add(time.Duration(keys)*time.Millisecond)
				}
				return nil
			}
			stream.Process(stream.From[string, []byte](app, "a"), "silence", silence).To("out")
		})
	}
	run("Window", 100_000, func(app *stream.App) {
		add := func(n int64, _ []byte) int64 { return n + 1 }
		stream.Window(stream.From[string, []byte](app, "a"), "counts", stream.Windows{Size: time.Minute}, add).To("out")
	})
	run("JoinWithin", 100_000, func(app *stream.App) {
		within := stream.Windows{Size: 10 * time.Second, Grace: 10 * time.Second}
		both := func(a, b *[]byte) (int64, bool) { return 1, a != nil && b != nil }
		left := stream.From[string, []byte](app, "a")
		right := stream.From[string, []byte](app, "b")
		stream.JoinWithin(left, right, "pairs", within, both).To("out")
	})
}
