//go:build explore

package explore

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// strayKey is the key of the records from a wrong clock, also after KeyBy. Its results are not compared.
const strayKey = -1

// The warnings that stand for results outside of the promise of order.
const tooLate, compacted, dropped = "too late for their turn", "past of a compacted topic", "dropped late records"

// realInputs make the inputs as they are in production. Each comes alone, so it brings a crash or an outage itself.
var realInputs = []trouble{
	{name: "times in whole seconds", strike: disturb, prepare: func(s *scenario) {
		s.eventTime = true
		s.options = append(s.options, stream.EventTime(func(v value) time.Time { return time.UnixMilli(v.At) }))
		// A time is up to a second before its record. Timers and lookups must wait for that.
		if s.has("Process", "Join", "Versioned", "JoinExpiring") {
			s.options = append(s.options, stream.Grace(time.Second))
		}
		for _, in := range s.inputs {
			in.stamp = in.time
			in.time -= in.time % 1000
		}
	}},
	{name: "a host with a wrong clock", fits: keepsStraysApart, strike: disturb, prepare: addStrays},
	{name: "slow producers", fits: followsTimes, strike: disturb, prepare: func(s *scenario) {
		s.options = append(s.options, stream.Grace(time.Second))
		s.delayPartitions()
	}},
	{name: "slow producers without Grace", fits: followsTimes, prepare: func(s *scenario) {
		s.excuses = []string{tooLate, missedWindows}
		s.delayPartitions()
	}},
	{name: "topics that fill after the start",
		fits: func(s *scenario) bool { return followsTimes(s) && s.has("Join") },
		prepare: func(s *scenario) {
			s.excuses = []string{tooLate, missedWindows, dropped}
			s.byTime = true
			first := []string{"a", "t"}[s.IntN(2)]
			for _, in := range s.inputs {
				in.time -= time.Hour.Milliseconds()
				in.at = s.begin.Add(10 * time.Second)
				if in.topic == first {
					in.at = s.begin.Add(5 * time.Second)
				}
			}
			s.sortWrites()
		}},
	{name: "a compacted table",
		fits:    func(s *scenario) bool { return s.has("Join", "Versioned", "JoinExpiring") },
		prepare: func(s *scenario) { s.excuses = []string{compacted} },
		before: func(l *life) {
			_, err := l.admin.AlterConfigs(l.t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("t"),
				Op: admin.SetConfig, Name: "cleanup.policy", Value: "compact"})
			require.NoError(l.t, err)
			l.pass(live)
			require.NoError(l.t, l.cluster.Compact(l.t.Context(), "t"))
		}},
	{name: "another partitioner after a quiet start",
		fits: func(s *scenario) bool { return joinsT(s) && followsTimes(s) && !s.has("Delay") },
		prepare: func(s *scenario) {
			const quiet = 9 * time.Minute
			s.place["t"], s.refusals = crc, partitioners
			for _, in := range s.inputs {
				in.at = in.at.Add(quiet)
				in.time += quiet.Milliseconds()
			}
		},
		after: fewMisplaced},
	{name: "an application that feeds it",
		fits: func(s *scenario) bool { return followsTimes(s) && !s.has("Sessions", "JoinExpiring") },
		prepare: func(s *scenario) {
			s.excuses = []string{tooLate, missedWindows, dropped}
			s.place["a"] = crc // a key keeps its order, but a partition has the records of several tasks
			for _, in := range s.inputs {
				if in.topic == "a" {
					in.via = "source"
				}
			}
		},
		before: func(l *life) {
			first := stream.New("first")
			stream.From[key, value](first, "source").Repartition("moved").To("a")
			l.start(first)
		}},
}

func disturb(l *life) {
	switch l.IntN(3) {
	case 0:
		l.kill()
		l.launch()
	case 1:
		l.stop()
		l.pass(millis(l.Int64N(20_000)))
		l.launch()
	}
}

// followsTimes is false for lookups that find the rows of the moment.
func followsTimes(s *scenario) bool { return !s.has("Global", "LoadFirst") }

// keepsStraysApart reports whether strayKey meets no other key.
func keepsStraysApart(s *scenario) bool {
	for i, op := range s.chain {
		keepsKeys := slices.Contains([]string{"Filter", "Merge", "Repartition", "Count", "Fold", "Table", "Join",
			"JoinTables", "MapTable"}, op.name)
		if !keepsKeys && (op.name != "KeyBy" || i > 0) {
			return false
		}
	}
	return true
}

// addStrays adds a record from a wrong clock after every third one.
func addStrays(s *scenario) {
	off := []int64{2000, 30_000, -30_000}[s.IntN(3)]
	var list []*input
	for i, in := range s.inputs {
		list = append(list, in)
		if i%3 == 0 {
			stray := fact{topic: in.topic, key: strayKey, n: strayKey, time: in.time + off}
			list = append(list, &input{fact: stray, at: in.at, ignored: true})
		}
	}
	s.inputs = list
}

// delayPartitions gives each partition a producer with a delay of its own.
func (s *scenario) delayPartitions() {
	s.byTime = true
	delays := map[string][]int{"a": s.Perm(4), "b": s.Perm(4), "t": s.Perm(4)}
	for _, in := range s.inputs {
		delay := delays[in.topic][hash.Partition(s.keyOf(in), s.partitions)]
		in.at = in.at.Add(time.Duration(delay) * 300 * time.Millisecond)
	}
	s.sortWrites()
}

func (s *scenario) sortWrites() {
	slices.SortStableFunc(s.inputs, func(a, b *input) int { return a.at.Compare(b.at) })
}
