package stream_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const hasGained = "an input has gained partitions"

// byLastByte is a partitioner that Run does not know.
var byLastByte = partition.Func(func(t *partition.Topic, key, _ []byte) int32 {
	return int32(key[len(key)-1]) % 10 * t.Partitions / 10
})

// sendBy writes a record as a producer does that knows of some partitions.
func (c *cluster) sendBy(place partition.Partitioner, partitions int, topic, key, value string, at time.Time) {
	r := keyed(topic, key, value)
	r.Timestamp = at
	c.submit(r.To(place.Partition(&partition.Topic{Partitions: int32(partitions)}, r.Key, nil)))
}

// sendRound writes a value for each of 100 keys.
func (c *cluster) sendRound(place partition.Partitioner, partitions int, topic, value string) {
	for i := range 100 {
		c.sendBy(place, partitions, topic, fmt.Sprint("k", i), value, time.Now())
	}
	time.Sleep(50 * ms)
}

// requireRows checks the last result of each key of sendRound.
func (c *cluster) requireRows(want string) {
	c.t.Helper()
	last, counts := map[string]string{}, map[string]int{}
	for _, r := range c.read("out") {
		last[string(r.Key)] = string(r.Value)
	}
	for _, value := range last {
		counts[value]++
	}
	require.Equal(c.t, map[string]int{want: 100}, counts)
}

func appendText(all, v string) string { return all + v }

// appender shows which records each key's state has got, and in which order.
func appender(repartition bool, opts ...stream.Option) *stream.App {
	return describe(func(in *stream.Stream[string, string]) {
		if repartition {
			in = in.Repartition("moved")
		}
		stream.Fold(in, "all", appendText).Changes().To("out")
	}, opts...)
}

// remindAfter sends the value of each record that is its key's last for a while, unless that is "paid".
func remindAfter(in *stream.Stream[string, string], d time.Duration) *stream.Stream[string, string] {
	return stream.Process(in, "unpaid", func(r text, s *stream.State[string], emit func(string)) error {
		if s.Woke {
			emit(s.Value)
		}
		if s.Woke || r.Value == "paid" {
			*s = stream.State[string]{}
		} else {
			s.Value, s.Wake = r.Value, r.Time.Add(d)
		}
		return nil
	})
}

var resultTopics = []string{"counts", "windows", "sessions", "timers", "joined"}

func eachKindOfState(opts ...stream.Option) *stream.App {
	app := stream.New("app", append(opts, stream.Grace(3*time.Second))...)
	in, w := texts(app, "in"), stream.Windows{Size: 2 * time.Second, Idle: time.Second}
	in.Count("counts").Changes().To("counts")
	stream.Window(in, "windows", w, appendText).To("windows")
	stream.Sessions(in, "sessions", w, appendText, appendText).To("sessions")
	remindAfter(in, 2*time.Second).To("timers")
	stream.Join(in, texts(app, "rows").Table("rows"), func(v string, row *string) (string, bool) {
		if row == nil {
			return v, true
		}
		return v + *row, true
	}).To("joined")
	return app
}

// resultsUnderTraffic writes records for 30 s, and calls event before each. That returns the partitions of the inputs.
func (c *cluster) resultsUnderTraffic(place partition.Partitioner, event func(step int) (in, rows int)) (all [][]string) {
	random, start := rand.New(rand.NewPCG(1, 2)), time.Now().Truncate(time.Minute).Add(2*time.Second)
	for step := range 600 {
		at := start.Add(time.Duration(step) * 50 * ms)
		time.Sleep(time.Until(at))
		in, rows := event(step)
		key, value := fmt.Sprint("k", random.IntN(40)), fmt.Sprint(step, " ")
		if step%4 == 0 {
			c.sendBy(place, rows, "rows", key, value, at)
		} else {
			c.sendBy(place, in, "in", key, value, at)
		}
	}
	time.Sleep(70 * time.Second) // the session of a killed process ends
	for _, topic := range resultTopics {
		all = append(all, c.lines(topic))
	}
	return all
}

func TestGrowthChangesNoResult(t *testing.T) {
	wiretest.LongTest(t)
	topics := slices.Concat(resultTopics, []string{"in", "rows"})
	var want [][]string
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, topics...)
		c.run(eachKindOfState())
		want = c.resultsUnderTraffic(partition.Default, func(int) (in, rows int) { return 3, 3 })
		for i, lines := range want {
			require.NotEmpty(t, lines)
			t.Log(resultTopics[i], len(lines))
		}
	})

	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 1, 30)) {
		synctest.Test(t, func(t *testing.T) {
			c, random := newCluster(t, 3, topics...), rand.New(rand.NewPCG(seed, 3))
			start := func() *process { return c.run(eachKindOfState(stream.AllowGrowth())) }
			processes := []*process{start(), start()}
			first, second := 100+random.IntN(100), 350+random.IntN(100)
			kills := []int{first + random.IntN(300), second + random.IntN(100)}
			place := []partition.Partitioner{partition.Default, partition.Librdkafka, partition.Sarama}[seed%3]
			in, former, rows := 3, 3, 3
			got := c.resultsUnderTraffic(place, func(step int) (int, int) {
				if step == first || step == second {
					former, in = in, 2*in
					c.grow("in", in)
				}
				if step == second && seed%2 == 0 {
					rows = 6
					c.grow("rows", rows)
				}
				if i := slices.Index(kills, step); i >= 0 {
					processes[i].kill()
					start()
				}
				if step%3 == 0 { // one producer has old metadata
					return former, rows
				}
				return in, rows
			})
			require.Equal(t, want, got, "seed %d", seed)
			require.NotEmpty(t, c.log.Lines("topic=in partitions=6 tasks=3"))
			require.NotEmpty(t, c.log.Lines("topic=in partitions=12 tasks=3"))
		})
	}
}

func TestTheErrorNamesAllowGrowthOnlyWhereItWorks(t *testing.T) {
	for name, tc := range map[string]struct {
		place  partition.Partitioner
		counts []int
		works  bool
	}{
		"Java":                    {partition.Default, []int{6}, true},
		"librdkafka":              {partition.Librdkafka, []int{6, 9}, true},
		"sarama":                  {partition.Sarama, []int{12}, true},
		"another count":           {partition.Default, []int{4}, false},
		"another count meanwhile": {partition.Default, []int{4, 6}, false},
		"another partitioner":     {byLastByte, []int{6}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				c.sendRound(tc.place, 3, "in", "a")
				c.runFor(appender(false), time.Second)
				c.sendRound(tc.place, 3, "in", "b")
				want := "ab"
				for _, count := range tc.counts {
					c.grow("in", count)
					c.sendRound(tc.place, count, "in", fmt.Sprint(count))
					want += fmt.Sprint(count)
				}

				err := c.run(appender(false)).failure(t)
				require.ErrorContains(t, err, "keys have moved away from their state")
				growing := appender(false, stream.AllowGrowth())
				if !tc.works {
					require.NotContains(t, err.Error(), "AllowGrowth")
					require.ErrorContains(t, c.run(growing).failure(t), "keys have moved away from their state")
					require.Len(t, c.read("app-all-changelog"), 100, "the state is whole")
					return
				}
				require.ErrorContains(t, err, "stream.AllowGrowth()")
				c.runFor(growing, 2*time.Second)
				c.requireRows(want)
				require.Len(t, c.warnings(), 1)
			})
		})
	}
}

func TestEachGrowthIsLoggedOnceAlsoWithoutRecords(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		for growths, count := range []int{3, 6, 12} {
			c.grow("in", count)
			for range 2 {
				c.runFor(appender(false, stream.AllowGrowth()), 2*time.Second)
				require.Len(t, c.log.Lines(hasGained), growths)
			}
		}

		// The topic was empty, so only now can Run see its partitioner.
		p := c.run(appender(false, stream.AllowGrowth()))
		time.Sleep(time.Second)
		c.sendRound(byLastByte, 12, "in", "a")
		require.ErrorContains(t, p.failure(t), "fit no partitioner")
	})
}

func TestGraceLetsAFoldWaitForNewPartitions(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.run(appender(false, stream.AllowGrowth(), stream.Grace(6*time.Second)))
		time.Sleep(time.Second)
		c.grow("in", 6)
		c.sendRound(partition.Default, 6, "in", "a")
		c.sendRound(partition.Default, 3, "in", "b") // from a producer with old metadata
		time.Sleep(20 * time.Second)
		c.requireRows("ab")
	})
}

func TestTheRowInTheAddedPartitionWinsATie(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.grow("rows", 6)
		at := time.Now()
		for i := range 100 {
			c.sendBy(partition.Default, 3, "rows", fmt.Sprint("k", i), "old", at)
			c.sendBy(partition.Default, 6, "rows", fmt.Sprint("k", i), "row", at)
		}
		c.sendMany(100)
		c.run(lookUp(nil, stream.AllowGrowth(), stream.Tasks(3)))
		c.requireJoined(100)
	})
}

// The record in the new partition comes later, with an earlier time. A copy of the table must end as the table does.
func TestChangesFromTwoPartitionsPassARepartitionInOrder(t *testing.T) {
	inCluster(t, 6, func(t *testing.T, c *cluster) {
		c.run(describe(func(in *stream.Stream[string, string]) {
			in.Table("rows").Changes().Repartition("r").Table("copy").Changes().To("out")
		}, stream.AllowGrowth(), stream.Tasks(3)))
		time.Sleep(2 * time.Second)
		c.sendRound(partition.Default, 3, "in", "a")
		for i := range 100 {
			c.sendBy(partition.Default, 6, "in", fmt.Sprint("k", i), "b", time.Now().Add(-100*ms))
		}
		time.Sleep(5 * time.Second)
		c.requireRows("b")
	})
}

func TestGetFindsRowsAfterGrowth(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		app, counts := counter(stream.AllowGrowth(), stream.Warm(), stream.OnDisk(&memoryDisk{}))
		c.run(app)
		for _, count := range []int{3, 6} {
			c.grow("in", count)
			c.sendRound(partition.Sarama, count, "in", "v")
			time.Sleep(8 * time.Second)
		}
		for i := range 100 {
			n, _, err := counts.Get(t.Context(), fmt.Sprint("k", i))
			require.NoError(t, err)
			require.EqualValues(t, 2, n)
		}
	})
}

// The old partitions have more records than a task can hold, and the first of the new ones are fetched long before their turn.
func TestABacklogKeepsTheOrderOfKeysThatHaveMoved(t *testing.T) {
	wiretest.LongTest(t)
	rounds := wiretest.Effort(t, 400, 2000)
	for _, option := range []stream.Option{nil, stream.Grace(time.Second), stream.ArrivalOrder()} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			start := time.Now().Add(-time.Hour)
			for round := range rounds + 10 {
				for i := range 100 {
					c.sendBy(partition.Default, 1+round/rounds, "in", fmt.Sprint("k", i), fmt.Sprint(round), start.Add(time.Duration(round)*ms))
				}
			}
			app := describe(func(in *stream.Stream[string, string]) {
				inOrder := stream.Fold(in, "n", func(n int, round string) int {
					if round != fmt.Sprint(n) {
						return -1
					}
					return n + 1
				})
				stream.MapValues(inOrder.Changes(), func(_ string, n int) (string, bool) { return "all", n == rounds+10 }).To("out")
			}, stream.AllowGrowth(), stream.Tasks(1), option)
			c.launchAs(&process{bytesPerSecond: 300_000}, app.Run)
			time.Sleep(time.Minute)
			c.requireRows("all")
		})
	}
}
