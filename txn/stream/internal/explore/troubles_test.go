//go:build explore

package explore

import (
	"cmp"
	"errors"
	"hash/crc32"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
)

// trouble is something odd about the inputs, or an event in the life of the application.
type trouble struct {
	name    string
	alone   bool                 // with another trouble, the plain loop could not say what is right
	fits    func(*scenario) bool // nil fits all
	prepare func(*scenario)      // before the first record is written
	before  func(*life)          // between the backlog and the start
	strike  func(*life)          // at some time while records are written
	after   func(*life)          // when all results are there
}

func crc(key []byte, among int32) int32 { return int32(crc32.ChecksumIEEE(key) % uint32(among)) }

var (
	partitioners = []string{"different partitioners"}
	stranded     = []string{"away from their state"}
)

const misplaced = "in the wrong partition"

// fewMisplaced accepts a warning in place of a refusal. With few keys, the fault can look like stray records.
func fewMisplaced(l *life) { l.excuses = []string{misplaced} }

// joinsT is for a table that meets the stream.
func joinsT(s *scenario) bool { return s.reads("t") && s.partitions > 1 }

var troubles = []trouble{
	{name: "tombstones", prepare: func(s *scenario) {
		for _, in := range s.inputs {
			in.null = s.IntN(8) == 0 && !in.dead && s.hooks[in.n] == nil
		}
	}},
	// These tombstones have the event's time as their timestamp, as the manual asks where an operator uses them.
	{name: "yesterday's events with tombstones", alone: true, prepare: func(s *scenario) {
		s.eventTime = true
		s.options = append(s.options, stream.EventTime(func(v value) time.Time { return time.UnixMilli(v.At) }))
		var list []*input
		for _, in := range s.inputs {
			in.time -= (24 * time.Hour).Milliseconds()
			in.at = s.begin.Add(-time.Second)
			list = append(list, in)
			if s.IntN(20) == 0 { // the row is deleted at once, so the delete has the same place among the times
				gone := *in
				gone.null = true
				list = append(list, &gone)
			}
		}
		s.inputs = list
	}},
	// Only in a backlog: a live run does not wait for the other partitions to reach those times.
	{name: "a partition that is ahead", alone: true, fits: func(s *scenario) bool { return s.partitions > 1 },
		prepare: func(s *scenario) {
			ahead := s.Int32N(s.partitions)
			for _, in := range s.inputs {
				in.at = s.begin.Add(-time.Second)
				in.time -= time.Hour.Milliseconds()
				if s.partitionOf(in, s.partitions) == ahead {
					in.time += (10 * time.Minute).Milliseconds()
				}
			}
			slices.SortStableFunc(s.inputs, func(a, b *input) int { return cmp.Compare(a.time, b.time) })
		}},
	{name: "records out of order", alone: true,
		fits: func(s *scenario) bool { return len(s.chain) == 1 && s.has("Versioned", "JoinForeign") },
		prepare: func(s *scenario) {
			for _, in := range s.inputs {
				if in.topic == "a" {
					in.time -= s.Int64N(3000)
				}
			}
		}},
	{name: "a fast clock", alone: true,
		fits: func(s *scenario) bool {
			return s.has("Window", "Sessions") &&
				!s.has("Count", "Fold", "Table", "Join", "Versioned", "MapTable", "Expire", "JoinExpiring")
		},
		prepare: func(s *scenario) {
			s.options = append(s.options, stream.MaxAhead(time.Second))
			in := s.pick("a")
			in.time += (50 * time.Minute).Milliseconds()
			in.ignored = true // its window is still open at the end
		}},
	{name: "keys of another spelling", alone: true, fits: joinsT, prepare: func(s *scenario) {
		s.spell["t"], s.refusals = `{"id": %d}`, partitioners
	}, after: fewMisplaced},
	{name: "another partitioner", alone: true, fits: joinsT, prepare: func(s *scenario) {
		s.place["t"], s.refusals = crc, partitioners
	}, after: fewMisplaced},
	{name: "a stray record", alone: true, fits: func(s *scenario) bool { return joinsT(s) && s.has("Join") },
		prepare: func(s *scenario) {
			in := s.pick("t")
			in.key, in.skip = 1000, 1
		},
		after: func(l *life) { l.restart() }},
	{name: "schema ids in headers", prepare: func(s *scenario) {
		decode := func(topic string, h consumer.Headers, data []byte) (value, error) {
			if h.Get("__value_schema_id") != nil && topic != "a" {
				return value{}, errors.New("the header names another schema")
			}
			return consumer.JSON[value](topic, h, data)
		}
		s.options = append(s.options, stream.Codec(producer.JSON[value], decode))
		for _, in := range s.inputs {
			if in.topic == "a" {
				in.headers = producer.Headers{{Key: "__value_schema_id", Value: []byte{1}}}
			}
		}
	}},
	{name: "a large record", prepare: func(s *scenario) {
		in := s.pick("a")
		in.pad, in.dead = strings.Repeat("x", 1100<<10), true
		in.key = 2000 // a later record of its key could replace the row before it is written
		s.version.rawTable = true
	}},
	{name: "a slow handler", prepare: func(s *scenario) {
		s.hooks[s.pick("a").n] = func() error {
			time.Sleep(12 * time.Second)
			return nil
		}
	}, alone: true, fits: func(s *scenario) bool { return len(s.chain) == 1 && s.has("Window", "Sessions", "Delay") }},
	{name: "bad records", prepare: func(s *scenario) {
		for range 3 {
			in := s.pick("a")
			in.dead = true
			s.hooks[in.n] = func() error { return consumer.Permanent(errors.New("bad")) }
		}
	}},
	{name: "a handler that unwinds", prepare: func(s *scenario) {
		s.refusals = append(s.refusals, "Goexit")
		s.once(s.pick("a"), runtime.Goexit) // as a panic does, which would end the test
	}, after: func(l *life) {
		l.restart()
		l.refusals = slices.DeleteFunc(l.refusals, func(text string) bool { return text == "Goexit" })
	}},
	{name: "an outage", strike: func(l *life) {
		l.stop()
		l.pass(millis(l.Int64N(20_000)))
		l.launch()
	}},
	{name: "an outage of an hour", alone: true, strike: func(l *life) {
		l.stop()
		l.pass(time.Hour)
		l.launch()
	}},
	{name: "little memory for sorting", fits: (*scenario).shuffled,
		prepare: func(s *scenario) { s.heldBudget = 1 + s.IntN(3000) }},
	{name: "a crash", strike: func(l *life) {
		l.kill()
		l.launch()
	}},
	{name: "a rolling upgrade", strike: func(l *life) {
		old := l.running
		l.running = nil
		l.launch()
		l.pass(8 * time.Second)
		for _, p := range old {
			p.stop()
		}
	}},
	{name: "standbys", prepare: func(s *scenario) { s.options = append(s.options, stream.Warm()) },
		strike: (*life).launch},
	{name: "several workers", prepare: func(s *scenario) { s.options = append(s.options, stream.Workers(3)) }},
	{name: "a start without brokers", strike: func(l *life) {
		l.stop()
		l.pass(live)
		away := l.cluster.Inject(fault.On(wire.KeyOffsetFetch, wire.KeyFindCoordinator).DropConnection())
		l.launch()
		time.Sleep(90 * time.Second)
		away.Remove()
	}},
	{name: "a rollback", alone: true,
		fits: func(s *scenario) bool { return s.has("Delay", "Window", "Sliding") && !s.shuffled() },
		strike: func(l *life) {
			// An input that the older version reads never reaches the last operator. So leave none unread, and write
			// none while the instances stop.
			l.idleUntilCaughtUp()
			l.postpone(time.Second)
			l.stop()
			l.version.withoutLast = true
			l.launch()
			l.idle(2 * time.Second)
			l.stop()
			l.version.withoutLast = false
			l.launch()
		}},
	{name: "a new Regroup", alone: true, fits: func(s *scenario) bool { return s.has("Regroup") },
		prepare: func(s *scenario) { s.version.withoutLast, s.refusals = true, []string{"already has rows"} },
		strike: func(l *life) {
			l.version.withoutLast = false
			l.restart()
		}},
	{name: "a longer Grace", alone: true,
		fits: func(s *scenario) bool { return len(s.chain) == 1 && s.has("Window", "Sessions", "Sliding") },
		after: func(l *life) {
			l.version.grace = time.Hour
			l.restart()
			late := *l.inputs[0]
			late.dead = true
			l.inputs = append(l.inputs, &late)
			l.pass(time.Hour + time.Minute)
		}},
	{name: "a replaced changelog", alone: true, fits: (*scenario).keyed, strike: func(l *life) {
		l.refusals = []string{"was deleted"}
		l.stop()
		l.replace("-changelog")
		l.launch()
	}},
	{name: "a replaced repartition topic", alone: true, fits: func(s *scenario) bool { return s.has("Repartition") },
		strike: func(l *life) {
			l.refusals = []string{"was deleted"}
			l.stop()
			l.replace("-repartition")
			l.launch()
		}},
	{name: "expired offsets", alone: true, strike: func(l *life) {
		l.stop()
		_, err := l.admin.DeleteGroupOffsets(l.t.Context(), "app", admin.TopicPartition{Topic: "a"})
		require.NoError(l.t, err)
		l.launch()
	}},
	{name: "an input that grows", alone: true,
		fits: func(s *scenario) bool { return len(s.chain) == 1 && s.has("Count", "Sessions") },
		prepare: func(s *scenario) {
			if s.IntN(2) == 0 {
				s.place["a"] = crc
			}
			s.refusals = stranded
		},
		strike: func(l *life) {
			l.idle(time.Second)
			l.stop()
			l.grow("a")
			l.version.repartition = true // as the error advises
			l.launch()
		}},
	{name: "another program of that name", alone: true, fits: func(s *scenario) bool { return s.partitions > 1 },
		prepare: func(s *scenario) { s.unchecked, s.warnings = true, []string{"another description"} },
		after: func(l *life) {
			twin := stream.New("app")
			stream.From[key, value](twin, "t").To("b")
			l.start(twin)
			l.pass(20 * time.Minute)
		}},
}

// replace deletes an internal topic and creates it again, as a tool for topics does.
func (l *life) replace(suffix string) {
	topics, err := l.admin.ListTopics(l.t.Context())
	require.NoError(l.t, err)
	topics = slices.DeleteFunc(topics, func(t admin.Topic) bool { return !strings.HasSuffix(t.Name, suffix) })
	name := topics[l.IntN(len(topics))].Name
	_, err = l.admin.DeleteTopics(l.t.Context(), name)
	require.NoError(l.t, err)
	spec := fakebroker.TopicSpec{Name: name, Partitions: int(l.partitions)}
	require.NoError(l.t, l.cluster.CreateTopic(l.t.Context(), spec))
}

func (l *life) grow(topic string) {
	l.partitions *= 2
	_, err := l.admin.EnsureTopics(l.t.Context(), []admin.NewTopic{{Name: topic, Partitions: int(l.partitions)}})
	require.NoError(l.t, err)
	l.client.RefreshMetadata()
	l.idle(time.Second)
}
