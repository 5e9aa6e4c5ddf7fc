package stream_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The records of these tests have times at multiples of 100 ms. Each kind of timer has another remainder.

func delayed(s ids, name string, by time.Duration) ids {
	return s.Delay(name, func(r stream.Record[int64, int64]) time.Time { return r.Time.Add(by) })
}

// lastBeforeSilence sends the last value of a key that has had no record for a while.
func lastBeforeSilence(s ids, name string, silence time.Duration) ids {
	return stream.Process(s, name, func(r stream.Record[int64, int64], s *stream.State[int64], emit func(int64)) error {
		if s.Woke {
			emit(s.Value)
		} else {
			s.Value, s.Wake = r.Value, r.Time.Add(silence)
		}
		return nil
	})
}

func mixInto(sum, v int64) int64 { return (sum*31 + v + 1) % 1_000_003 }

// mixed has results that depend on the order of all records of a key.
func mixed(s ids) ids { return stream.Fold(s, "mixed", mixInto).Changes() }

func mixedInWindows(s ids, name string, idle time.Duration) ids {
	windows := stream.Window(s, name, stream.Windows{Size: time.Second, Grace: 20 * ms, Idle: idle}, mixInto)
	return stream.Map(windows, func(r stream.Record[int64, stream.Windowed[int64]], emit func(int64)) error {
		emit(r.Value.Value)
		return nil
	})
}

func expiring(s ids) *stream.Table[int64, int64] {
	return stream.Fold(s, "expiring", mixInto).Expire(1230 * ms)
}

func expiries(s ids) ids {
	return stream.Map(expiring(s).Changes(), func(r stream.Record[int64, int64], emit func(int64)) error {
		emit(r.Value)
		return nil
	})
}

func lookedUp(s, rows ids) ids { return lookedUpIn(s, rows.Table("rows")) }

func lookedUpIn(s ids, rows *stream.Table[int64, int64]) ids {
	return stream.Join(s, rows, func(v int64, row *int64) (int64, bool) {
		if row != nil {
			v = mixInto(v, *row)
		}
		return v, true
	})
}

func inOneGroup(s ids) ids { return stream.KeyBy(s, "group", func(int64) int64 { return 0 }) }

// Where the results of timers meet other records or timers, they pass a repartition first, as the manual advises. A join
// looks up the table with Expire itself.
var graphsWithTimers = map[string]func(a, b ids) ids{
	"Delay before a join":  func(a, b ids) ids { return lookedUp(delayed(a, "d", 1510*ms).Repartition("r"), b) },
	"Delay before a table": func(a, b ids) ids { return lookedUp(a, delayed(b, "d", 1510*ms).Repartition("r")) },
	"Delay before KeyBy":   func(a, _ ids) ids { return mixed(inOneGroup(delayed(a, "d", 1510*ms))) },
	"Process before a join": func(a, b ids) ids {
		return lookedUp(lastBeforeSilence(a, "p", 1510*ms).Repartition("r"), b)
	},
	"Delay beside its input": func(a, _ ids) ids {
		return mixed(delayed(a, "d", 1510*ms).Repartition("r").Merge(a.Repartition("s")))
	},
	"timers side by side": func(a, b ids) ids {
		return mixed(delayed(a, "d", 4510*ms).Repartition("r").Merge(lastBeforeSilence(b, "p", 1530*ms).Repartition("s")))
	},
	"timers in a row": func(a, _ ids) ids {
		return lastBeforeSilence(delayed(a, "d", 7510*ms).Repartition("r"), "p", 1530*ms)
	},
	"timers between repartitions": func(a, b ids) ids {
		late := delayed(a.Repartition("a"), "d", 1510*ms).Repartition("r")
		return mixed(inOneGroup(lookedUp(late, b.Repartition("b"))))
	},
	"timers before a join and a table": func(a, b ids) ids {
		late := delayed(a.Repartition("a"), "d", 2510*ms).Repartition("r")
		return lookedUp(late, delayed(b, "e", 1430*ms).Repartition("s"))
	},
	"windows before a table":   func(a, b ids) ids { return lookedUp(a, mixedInWindows(b, "w", 0)) },
	"idle windows after Delay": func(a, _ ids) ids { return mixedInWindows(delayed(a, "d", 7510*ms), "w", 730*ms) },
	"Expire":                   func(a, _ ids) ids { return expiries(a) },
	"Expire before a join":     func(a, b ids) ids { return lookedUpIn(a, expiring(b)) },
}

// resultsOfTimers writes half a minute of records, and returns the results. No task runs before the time start.
func resultsOfTimers(t *testing.T, graph func(a, b ids) ids, seed uint64, start int64, f faults) (list []string) {
	const length, keys = 30_000, 6
	app := stream.New("app")
	graph(stream.From[int64, int64](app, "a"), stream.From[int64, int64](app, "b")).To("out")
	r := newRig(t, app, map[string]int32{"a": 2, "b": 2}, f, seed)
	random := rand.New(rand.NewPCG(seed, 3))
	for at := int64(0); at < max(start, length)+40_000; at += tick {
		r.now = trialStart + at
		topic := []string{"a", "b"}[random.IntN(2)]
		quiet := topic == "a" && (at/5000+int64(seed))%3 == 0
		if at < length && at%100 == 0 && !quiet && random.IntN(2) == 0 {
			r.send(topic, int64Bytes(random.Int64N(keys)), int64Bytes(at), r.now)
		}
		for _, k := range r.tasks {
			if at >= start && k.hasWorkBy(r.now) {
				k.iterate()
			}
		}
	}
	require.Zero(t, r.late, "records were late")
	for _, out := range r.read("out", 0) {
		list = append(list, fmt.Sprint(out.Timestamp.UnixMilli()-trialStart, ": ", number(out.Key), "=", number(out.Value)))
	}
	slices.Sort(list)
	return list
}

func TestTimersTakeTheSameTurnsLiveAndInABacklog(t *testing.T) {
	for name, graph := range graphsWithTimers {
		t.Run(name, func(t *testing.T) {
			for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 1, 20)) {
				live := resultsOfTimers(t, graph, seed, 0, faults{})
				require.NotEmpty(t, live)
				for _, start := range wiretest.Effort(t, []int64{15_000}, []int64{0, 15_000, 60_000}) {
					for _, f := range []faults{{}, {abort: 30, restore: 150, yield: 20, longTransaction: 3, fetch: 4}} {
						got := resultsOfTimers(t, graph, seed, start, f)
						require.Equal(t, live, got, "seed %d, start after %d ms, %+v", seed, start, f)
					}
				}
			}
		})
	}
}
