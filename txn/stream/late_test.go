package stream_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// hosts write 40 numbers to "in", five each second, and the same to "rows". The second host has the odd ones of "in".
type hosts struct {
	keys int // with an even number, each host has its own
	slow time.Duration
}

// results runs an App beside the hosts, and returns its records, or with lastOnly the last of each key.
func (h hosts) results(t *testing.T, app *stream.App, lastOnly bool) (lines, warnings []string, counted int64) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(app)
		time.Sleep(10 * time.Second)
		for i := range 40 {
			at, key, number := time.Now(), fmt.Sprint(i%h.keys), fmt.Sprintf("%02d", i)
			c.sendAt("rows", key, number, at.Add(-ms))
			time.AfterFunc(time.Duration(i%2)*h.slow, func() { c.sendAt("in", key, number, at) })
			time.Sleep(200 * ms)
		}
		time.Sleep(25 * time.Second)

		for _, r := range c.read("out") {
			if lastOnly {
				lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, string(r.Key)+"=") })
			}
			lines = append(lines, string(r.Key)+"="+string(r.Value))
		}
		warnings = c.warnings()
		for _, s := range app.Status() {
			counted += s.Dropped + s.OutOfOrder
		}
	})
	slices.Sort(lines)
	return lines, warnings, counted
}

// lateCase is an application whose results the hosts spoil, unless it follows the advice of a warning.
type lateCase struct {
	name, advice string
	hosts
	lastOnly bool
	// build gets zero, or a duration if it is to follow the advice.
	build func(app *stream.App, more time.Duration)
	// options are those that follow the advice. Without them, it has a Grace, which does not help.
	options []stream.Option
}

func windowsWith(size, step, grace time.Duration) stream.Windows {
	return stream.Windows{Size: size, Step: step, Grace: cmp.Or(grace, stream.NoGrace), Idle: 10 * time.Second}
}

func sumOf(a, b int) int { return a + b }

func countInWindows(step time.Duration) func(*stream.App, time.Duration) {
	return func(app *stream.App, grace time.Duration) {
		stream.Window(textsOf(app, "in"), "w", windowsWith(4*time.Second, step, grace), one).To("out")
	}
}

func countInSliding(app *stream.App, grace time.Duration) {
	stream.Sliding(textsOf(app, "in"), "w", windowsWith(4*time.Second, 0, grace), one).To("out")
}

func countInSessions(app *stream.App, grace time.Duration) {
	stream.Sessions(textsOf(app, "in"), "w", windowsWith(1100*ms, 0, grace), one, sumOf).To("out")
}

func joinWithinASecond(app *stream.App, grace time.Duration) {
	stream.JoinWithin(textsOf(app, "in"), textsOf(app, "rows"), "w", windowsWith(550*ms, 0, grace),
		func(a, b *string) (string, bool) { return fmt.Sprint(a != nil, b != nil), true }).To("out")
}

// countUntilTimer counts the records of the first four seconds.
func countUntilTimer(app *stream.App, later time.Duration) {
	stream.Process(textsOf(app, "in"), "p", func(r text, s *stream.State[int], emit func(string)) error {
		end := r.Time.Truncate(10 * time.Second).Add(4 * time.Second)
		switch {
		case s.Woke:
			emit(fmt.Sprint(s.Value))
		case r.Time.Before(end):
			s.Value, s.Wake = s.Value+1, end.Add(later)
		}
		return nil
	}).To("out")
}

func lastOfAll(app *stream.App, byTime time.Duration) {
	all := stream.KeyBy(textsOf(app, "in").Filter(func(v string) bool { return v != "39" }), "all",
		func(string) string { return "all" })
	if byTime == 0 {
		all.Table("last").Changes().To("out")
		return
	}
	stream.Fold(all, "last", func(last, v string) string { return max(last, v) }).AnyOrder().Changes().To("out")
}

func joinVersions(app *stream.App, keep time.Duration) {
	rows := textsOf(app, "rows")
	if keep == 0 {
		stream.Join(textsOf(app, "in"), rows.Table("rows"), inner).To("out")
		return
	}
	stream.Join(textsOf(app, "in"), rows.Versioned("rows", keep), inner).To("out")
}

func lateCases() []lateCase {
	const slow, someWindows = 1500 * ms, "A longer Windows.Grace would keep those windows open"
	shared, own, grace := hosts{keys: 3, slow: slow}, hosts{keys: 2, slow: slow}, stream.Grace(2*time.Second)
	plain := []stream.Option{}
	return []lateCase{
		{"tumbling", "a longer Windows.Grace would keep them", shared, false, countInWindows(0), plain},
		{"hopping", someWindows, shared, false, countInWindows(time.Second), plain},
		{"sliding", someWindows, shared, false, countInSliding, plain},
		{"sessions", someWindows, hosts{keys: 5, slow: 1100 * ms}, false, countInSessions, plain},
		{"outer join", someWindows, hosts{keys: 5, slow: 900 * ms}, false, joinWithinASecond, plain},
		{"last value of own keys", "Raise stream.Grace", own, true,
			func(app *stream.App, _ time.Duration) { lastOfAll(app, 0) }, []stream.Option{grace}},
		{"last value without Grace", "Fold those by their times", hosts{keys: 1, slow: slow}, true, lastOfAll, plain},
		{"last value of a shared key", "Fold by the times", hosts{keys: 1, slow: slow}, true, lastOfAll, nil},
		{"timer of shared keys", "Set the timer later", shared, false, countUntilTimer, nil},
		{"timer of own keys", "has keys of its own", own, false,
			func(app *stream.App, _ time.Duration) { countUntilTimer(app, 0) }, []stream.Option{grace}},
		{"expiry", "make Expire longer", hosts{keys: 1, slow: slow}, true, func(app *stream.App, more time.Duration) {
			stream.Fold(textsOf(app, "in"), "n", one).Expire(300*ms + more).Changes().To("out")
		}, nil},
		{"join of shared keys", "Make the table Versioned", shared, false, joinVersions, nil},
		{"join of own keys", "has keys of its own", own, false,
			func(app *stream.App, _ time.Duration) { joinVersions(app, 0) }, []stream.Option{grace}},
		{"versions", "a longer duration of Versioned", shared, false,
			func(app *stream.App, more time.Duration) { joinVersions(app, 100*ms+more) }, plain},
	}
}

func TestTheAdviceOfEachWarningAboutLateRecordsHelps(t *testing.T) {
	wiretest.LongTest(t)
	oneOfEachWarning := []string{"tumbling", "sessions", "outer join", "last value of own keys",
		"last value of a shared key", "timer of shared keys", "join of shared keys"}
	for _, c := range lateCases() {
		if !wiretest.Effort(t, slices.Contains(oneOfEachWarning, c.name), true) {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			build := func(advised bool) *stream.App {
				var options []stream.Option
				var more time.Duration
				if advised {
					options, more = c.options, 2*time.Second
				}
				if c.options == nil {
					options = []stream.Option{stream.Grace(2 * time.Second)}
				}
				app := stream.New("app", options...)
				c.build(app, more)
				return app
			}
			want, warnings, _ := hosts{keys: c.keys}.results(t, build(false), c.lastOnly)
			require.NotEmpty(t, want)
			require.Empty(t, warnings, "with punctual records")

			got, warnings, counted := c.results(t, build(false), c.lastOnly)
			require.NotEqual(t, want, got)
			require.Positive(t, counted)
			require.Contains(t, strings.Join(warnings, "\n"), c.advice)

			got, _, counted = c.results(t, build(true), c.lastOnly)
			require.Equal(t, want, got)
			if c.name != "timer of shared keys" { // records still pass the later timer, but its function ignores them
				require.Zero(t, counted)
			}
		})
	}
}

func TestGraceKeepsWindowsOpenForASlowProducerThatSharesKeys(t *testing.T) {
	wiretest.LongTest(t)
	builds := map[string]func(*stream.App, time.Duration){
		"tumbling": countInWindows(0), "hopping": countInWindows(time.Second), "sliding": countInSliding,
		"sessions": countInSessions, "outer join": joinWithinASecond,
	}
	for name, build := range wiretest.QuickCases(t, builds, "hopping", "sliding", "sessions", "outer join") {
		t.Run(name, func(t *testing.T) {
			run := func(slow time.Duration) []string {
				app := stream.New("app", stream.Grace(2*time.Second))
				build(app, 0)
				lines, warnings, _ := hosts{keys: 5, slow: slow}.results(t, app, false)
				require.Empty(t, warnings)
				return lines
			}
			require.Equal(t, run(0), run(1500*ms))
		})
	}
}

// The later record of the key is processed and committed, while the earlier one still waits.
func TestAWindowStaysOpenForAWaitingRecordThroughARestart(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		build := func() *stream.App {
			return describe(func(in textStream) {
				stream.Window(in, "w", windowsWith(10*time.Second, 0, 0), one).To("out")
			}, stream.Grace(5*time.Second))
		}
		p := c.run(build())
		time.Sleep(9 * time.Second)
		early := time.Now()
		c.send("in", "k", "v")
		time.Sleep(1500 * ms)
		c.send("in", "k", "next window")
		time.Sleep(3 * time.Second)
		c.sendAt("in", "k", "slow", early)
		time.Sleep(3500 * ms)
		require.Len(t, c.read("app-w-changelog"), 2)
		_ = p.stop()

		c.run(build())
		time.Sleep(30 * time.Second)
		require.Contains(t, c.lines("out")[0], `"value":2`)
		require.Empty(t, c.warnings())
	})
}

func TestAWindowStaysOpenForARecordAfterOneFromAFastClock(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(describe(func(in textStream) {
			stream.Window(in, "w", windowsWith(100*ms, 0, 0), one).To("out")
		}, stream.Grace(500*ms), stream.DeadLetter("dead")))
		time.Sleep(5 * time.Second)
		c.sendAt("in", "0", "stray", time.Now().Add(30*time.Second))
		for i := range 80 {
			c.send("in", fmt.Sprint(i%2), "v")
			time.Sleep(100 * ms)
		}
		time.Sleep(time.Minute)
		require.Empty(t, c.read("dead"))
		require.Len(t, c.read("out"), 81)
	})
}

// A session of another key has closed, and a join has had no result for a record alone.
func TestARecordOutOfOrderThatMissesNothingIsNotCounted(t *testing.T) {
	app := stream.New("app")
	in, w := textsOf(app, "in"), windowsWith(3*time.Second, 0, 0)
	stream.Sessions(in, "sessions", w, one, sumOf).To("out")
	stream.JoinWithin(in, textsOf(app, "rows"), "join", w, func(a, b *string) (string, bool) {
		return "", a != nil && b != nil
	})
	lines, warnings, counted := hosts{keys: 40, slow: time.Second}.results(t, app, false)
	require.Len(t, lines, 40)
	require.Empty(t, warnings)
	require.Zero(t, counted)
}

func TestASlowProducerWithItsOwnTopicIsSortedBeyondTheLimitsOfOneQueue(t *testing.T) {
	for _, slowTopic := range []string{"in", "rows"} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app", stream.Grace(time.Minute))
			hooks.Of(app).Options.HeldBudget = 20_000
			both := textsOf(app, "in").Merge(textsOf(app, "rows"))
			stream.KeyBy(both, "id", func(v string) string { return strings.Fields(v)[0] }).Table("orders").Changes().To("out")
			start := time.Now()
			for _, state := range []string{"paid", "open"} {
				for i := range 200 {
					topic, at := "in", start.Add(time.Duration(i-200)*10*ms)
					if state == "open" {
						topic, at = slowTopic, at.Add(-ms)
					}
					c.sendAt(topic, fmt.Sprint(state, i), fmt.Sprint(i, " ", state), at)
				}
			}
			c.runFor(app, 3*time.Minute)

			if slowTopic == "in" {
				require.Less(t, c.paidOrders(), 200)
				require.NotEmpty(t, c.log.Lines("give slow ones a topic of their own"))
			} else {
				require.Equal(t, 200, c.paidOrders())
			}
		})
	}
}

// totals counts the records of each key, and gives all those counts one key.
func totals(in textStream, first stream.Windows) *stream.Stream[string, stream.Windowed[int]] {
	return stream.KeyBy(stream.Window(in, "shops", first, one), "all", func(stream.Windowed[int]) string { return "all" })
}

func addCounts(sum int, w stream.Windowed[int]) int { return sum + w.Value }

// sell writes ten records a second. Partition 1 has none while quiet is true of the second.
func (c *cluster) sell(seconds int, quiet func(second int) bool) (records int) {
	for i := range 10 * seconds {
		if shop := i * i % 7; shop%2 == 0 || !quiet(i/10) {
			c.submit(producer.Record{Topic: "in", Key: []byte{'a' + byte(shop)}, Value: []byte("v")}.To(int32(shop % 2)))
			records++
		}
		time.Sleep(100 * ms)
	}
	time.Sleep(30 * time.Second)
	return records
}

func TestASecondWindowGetsTheGraceThatItNeeds(t *testing.T) {
	wiretest.LongTest(t)
	for _, grace := range []time.Duration{stream.NoGrace, 0, 6 * time.Second} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := describe(func(in textStream) {
				shops := totals(in, stream.Windows{Size: 2 * time.Second, Grace: 2 * time.Second, Idle: 2 * time.Second})
				second := stream.Windows{Size: 6 * time.Second, Grace: grace, Idle: time.Second}
				stream.MapValues(stream.Window(shops, "totals", second, addCounts),
					func(_ string, w stream.Windowed[int]) (string, bool) { return fmt.Sprint(w.Value), true }).To("out")
			})
			c.run(app)
			missing := c.sell(18, func(second int) bool { return second >= 6 })
			for _, r := range c.read("out") {
				n, err := strconv.Atoi(string(r.Value))
				require.NoError(t, err)
				missing -= n
			}

			if grace == stream.NoGrace {
				require.Positive(t, missing)
				require.Len(t, c.log.Lines("Set Windows.Grace of Window totals to 6s"), 1)
			} else {
				require.Zero(t, missing)
				require.Empty(t, c.warnings())
			}
		})
	}
}

func TestOnlyAGraceThatCannotBeEnoughIsAWarning(t *testing.T) {
	const s = time.Second
	type w = stream.Windows
	for _, c := range []struct {
		first, second stream.Windows
		want          string
	}{
		{w{Size: 10 * s}, w{Size: 30 * s}, ""},
		{w{Size: 10 * s, Grace: s, Idle: s}, w{Size: 10 * s, Idle: 2 * s}, ""},
		{w{Size: 10 * s, Step: 2 * s, Updates: true}, w{Size: 10 * s, Idle: s}, ""},
		{w{Size: 10 * s, Step: 2 * s}, w{Size: 10 * s, Grace: 8 * s}, ""},
		{w{Size: 10 * s, Step: 2 * s}, w{Size: 10 * s, Grace: 7 * s}, "to 10s"},
		{w{Size: 10 * s, Grace: s}, w{Size: 15 * s}, "to 11s"},
		{w{Size: 10 * s, Grace: 2 * s, Idle: 2 * s}, w{Size: 30 * s, Idle: 2 * s}, "to 14s"},
		{w{Size: 10 * s, Idle: 20 * s}, w{Size: 10 * s}, "to 30s"},
		{w{Size: 10 * s}, w{Size: 10 * s, Grace: time.Hour, Idle: s}, ""},
		{w{Size: 10 * s, Grace: 2 * s}, w{Size: 10 * s, Grace: s, Idle: 5 * s}, "to 12s"},
	} {
		warningsWith := func(grace time.Duration) []string {
			c.first.Grace, c.second.Grace = cmp.Or(c.first.Grace, stream.NoGrace), grace
			app := describe(func(in textStream) { stream.Window(totals(in, c.first), "totals", c.second, addCounts) })
			plan, err := hooks.Of(app).Plan()
			require.NoError(t, err)
			return plan.ShortGraces()
		}
		warnings := warningsWith(cmp.Or(c.second.Grace, stream.NoGrace))
		require.Len(t, warnings, min(len(c.want), 1), "%+v", c)
		require.Contains(t, fmt.Sprint(warnings), c.want)
		require.Empty(t, warningsWith(0), "the default is enough for %+v", c)
	}
}

func TestWindowsThatCloseTogetherRaiseNoAlarm(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		app := describe(func(in textStream) {
			w := stream.Windows{Size: 2 * time.Second, Grace: stream.NoGrace}
			shops := totals(in, w)
			stream.Window(shops, "totals", w, addCounts).To("out")
			stream.Fold(shops, "sum", addCounts)
		})
		c.sell(6, func(int) bool { return false }) // a backlog
		c.run(app)
		c.sell(6, func(int) bool { return false })
		require.Len(t, c.read("out"), 4)
		require.Zero(t, outOfOrder(app))
		require.Empty(t, c.warnings())
	})
}

func TestIdleKeepsTheResultsOfAQuietPartitionInOrder(t *testing.T) {
	for _, idle := range []time.Duration{0, 2 * time.Second} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := describe(func(in textStream) {
				shops := totals(in, stream.Windows{Size: 2 * time.Second, Grace: shortGrace, Idle: idle})
				stream.Fold(shops, "last", func(_ string, w stream.Windowed[int]) string {
					return w.Start.Format(time.TimeOnly)
				}).Changes().To("out")
			})
			c.run(app)
			c.sell(14, func(second int) bool { return second >= 3 && second < 12 })

			var starts []string
			for _, r := range c.read("out") {
				starts = append(starts, string(r.Value))
			}
			require.Equal(t, idle > 0, slices.IsSorted(starts), "%v", starts)
			require.Equal(t, idle > 0, len(c.log.Lines("set Windows.Idle to at most their Size")) == 0)
		})
	}
}

func TestTheResultOfAQuietPartitionIsCountedUnlessItsOrderDoesNotMatter(t *testing.T) {
	for _, advised := range []bool{false, true} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := describe(func(in textStream) {
				w := stream.Windows{Size: 6 * time.Second, Grace: stream.NoGrace, Idle: 5 * time.Second}
				sum := stream.Fold(totals(in, w), "sum", addCounts)
				if advised {
					sum.AnyOrder()
				}
			})
			c.run(app)
			c.submit(keyed("in", "quiet", "v").To(1))
			for i := range 12 {
				time.Sleep(time.Second)
				c.submit(keyed("in", "busy", fmt.Sprint(i)).To(0))
			}
			require.Equal(t, advised, outOfOrder(app) == 0)
			require.Equal(t, advised, len(c.log.Lines("closes its windows at its own time")) == 0)
		})
	}
}

func TestAWindowOnAnotherBranchExcusesNoLateRecord(t *testing.T) {
	for name, meet := range map[string]func(in, counts textStream) textStream{
		"join": func(in, counts textStream) textStream {
			return stream.Join(in, counts.Table("counts"), func(v string, _ *string) (string, bool) { return v, true })
		},
		"merge": func(in, counts textStream) textStream { return in.Merge(counts) },
	} {
		app := stream.New("app")
		hourly := stream.Window(textsOf(app, "rows"), "hourly", stream.Windows{Size: time.Hour, Idle: time.Minute}, one)
		counts := stream.MapValues(hourly, func(string, stream.Windowed[int]) (string, bool) { return "n", true })
		met := meet(textsOf(app, "in"), counts)
		stream.KeyBy(met, "all", func(string) string { return "all" }).Table("last").Changes().To("out")
		stream.Window(met, "short", windowsWith(4*time.Second, 0, 2*time.Second), one)

		_, warnings, counted := hosts{keys: 2, slow: 1500 * ms}.results(t, app, true)
		require.Positive(t, counted, name)
		require.Equal(t, name == "merge", strings.Contains(strings.Join(warnings, "\n"), "Set Windows.Grace of Window short"), name)
	}
}

func TestALatePairIsCountedBeforeAWindow(t *testing.T) {
	wiretest.LongTest(t)
	results := func(h hosts, options ...stream.Option) ([]string, int64) {
		app := stream.New("app", options...)
		pairs := stream.JoinWithin(textsOf(app, "in"), textsOf(app, "rows"), "pairs", windowsWith(100*ms, 0, 3*time.Second),
			func(a, b *string) (string, bool) { return *cmp.Or(a, b), a != nil && b != nil })
		all := stream.KeyBy(pairs, "all", func(string) string { return "all" })
		stream.Window(all, "list", windowsWith(4*time.Second, 0, 20*time.Second), func(list, v string) string { return list + v }).To("out")
		lines, _, counted := h.results(t, app, false)
		return lines, counted
	}
	want, counted := results(hosts{keys: 40})
	require.Zero(t, counted)

	slow := hosts{keys: 40, slow: 1500 * ms}
	got, counted := results(slow)
	require.NotEqual(t, want, got)
	require.Positive(t, counted)

	got, counted = results(slow, stream.Grace(2*time.Second))
	require.Equal(t, want, got)
	require.Zero(t, counted)
}

func TestARowThatKeepsGrowingIsOneWarning(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.run(describe(func(in textStream) {
			grow := func(all, v string) string { return all + v }
			stream.Fold(in, "list", grow)
			stream.Window(in, "collected", stream.Windows{Size: time.Hour}, grow)
			stream.Fold(in, "large", func(_, v string) string { return strings.Repeat(v, 100) })
			stream.Fold(in, "small", func(all, _ string) string { return all + "." })
		}))
		for i := range 400 {
			c.submit(keyed("in", fmt.Sprint(i%2), strings.Repeat("v", 100)).To(int32(i % 2)))
			time.Sleep(5 * ms)
		}
		time.Sleep(time.Second)

		require.Len(t, c.warnings(), 2)
		for _, store := range []string{"list", "collected"} {
			require.Regexp(t, "a row keeps growing.* store="+store+` bytes=\d{5} `, strings.Join(c.warnings(), "\n"))
		}
	})
}

func TestARedriveSendsOnlyFailedRecordsBack(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		build := func(bad string) *stream.App {
			return describe(func(in textStream) {
				good := stream.Map(in, func(r text, emit func(string)) error {
					if r.Value == bad {
						return consumer.Permanent(errors.New("a bug"))
					}
					emit(r.Value)
					return nil
				})
				good.To("out")
				stream.Window(good, "recent", stream.Windows{Size: time.Minute}, one)
			}, stream.DeadLetter("dead"))
		}
		c.send("in", "k", "good")
		c.send("in", "k", "fails")
		c.send("in", nil, "keyless")
		c.sendAt("in", "k", "late", time.Now().Add(-time.Hour))
		c.runFor(build("fails"), 2*time.Second)

		result, err := consumer.Redrive(t.Context(), c.cl, "dead")
		require.NoError(t, err)
		c.runFor(build(""), 2*time.Second)
		require.Equal(t, []string{"=keyless", "k=fails", "k=good", "k=late"}, c.lines("out"))
		require.Equal(t, 2, result.Skipped)
		for _, r := range c.read("dead")[1:] {
			require.Contains(t, string(r.Headers.Get(consumer.HeaderDeadMessage)), `it is from the topic "in"`)
		}
	})
}
