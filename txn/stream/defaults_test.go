package stream_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// shortGrace is for tests that close their windows within seconds, and for those of clocks, whose errors the default
// would hide.
const shortGrace = 2 * time.Second

// countsBy writes the count of each window to "out", as text.
func countsBy(in textStream, w stream.Windows) {
	stream.MapValues(stream.Window(in, "w", w, one),
		func(_ string, w stream.Windowed[int]) (string, bool) { return fmt.Sprint(w.Value), true }).To("out")
}

// sumOf adds up the results of a key in "out".
func (c *cluster) sumOf(key string) (sum int) {
	for _, r := range c.read("out") {
		if n, _ := strconv.Atoi(string(r.Value)); string(r.Key) == key {
			sum += n
		}
	}
	return sum
}

func TestOneFastClockCostsNoOtherRecord(t *testing.T) {
	wiretest.LongTest(t)
	for name, test := range map[string]struct {
		before        int // punctual records
		restarts      bool
		repartitioned bool
		option        stream.Option
		want          int
	}{
		"among others":            {before: 10, want: 100},
		"as the first record":     {want: 100},
		"first after a restart":   {before: 10, restarts: true, want: 100},
		"behind a repartition":    {before: 10, repartitioned: true, want: 100},
		"unless MaxAhead lets it": {before: 10, option: stream.MaxAhead(time.Hour), want: 10},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				app := stream.New("app", test.option)
				in := texts(app, "in")
				if test.repartitioned {
					in = in.Repartition("again")
				}
				countsBy(in, stream.Windows{Size: 5 * time.Second, Grace: shortGrace, Idle: time.Second})
				p := c.run(app)
				for i := range 100 {
					if i == test.before && test.restarts {
						_ = p.stop()
						c.run(app)
					}
					if i == test.before {
						c.sendAt("in", "fast", "v", time.Now().Add(10*time.Minute))
						time.Sleep(5 * time.Second)
					}
					c.send("in", "punctual", "v")
					time.Sleep(time.Second)
				}
				time.Sleep(10 * time.Minute)
				require.Equal(t, test.want, c.sumOf("punctual"))
				require.Equal(t, 1, c.sumOf("fast"), "the record keeps its own window")
			})
		})
	}
}

func TestOneFastClockFiresNoTimerAndExpiresNoRow(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		in := texts(app, "in")
		remindAfter(in, 30*time.Minute).To("out")
		in.Count("counts").Expire(30 * time.Minute).Changes().To("rows")
		c.run(app)
		for i := range 20 {
			c.send("in", fmt.Sprint(i), "open")
		}
		c.sendAt("in", "fast", "paid", time.Now().Add(45*time.Minute))
		time.Sleep(time.Minute)
		require.Empty(t, c.read("out"))
		for _, r := range c.read("rows") {
			require.NotNil(t, r.Value)
		}
		require.Len(t, c.log.Lines("moves no windows or timers past the clock"), 1)
	})
}

func TestWindowsCloseIfTheApplicationsClockIsALittleBehind(t *testing.T) {
	wiretest.LongTest(t)
	for _, repartitioned := range []bool{false, true} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			in := texts(app, "in")
			if repartitioned {
				in = in.Repartition("again")
			}
			countsBy(in, stream.Windows{Size: time.Second, Grace: shortGrace})
			c.run(app)
			for range 300 {
				c.sendAt("in", "k", "v", time.Now().Add(time.Second))
				time.Sleep(100 * time.Millisecond)
			}
			require.GreaterOrEqual(t, c.sumOf("k"), 250, "all but the last five seconds")
			require.Empty(t, c.warnings())
		})
	}
}

func TestWindowsWaitForAProducerThatIsASecondBehind(t *testing.T) {
	for grace, want := range map[time.Duration]int{0: 1200, stream.NoGrace: 1080} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			countsBy(texts(app, "in"), stream.Windows{Size: 5 * time.Second, Grace: grace})
			c.run(app)
			for range 600 {
				c.sendAt("in", "k", "v", time.Now())
				c.sendAt("in", "k", "v", time.Now().Add(-time.Second))
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(time.Minute)
			c.send("in", "last", "v")
			time.Sleep(time.Second)
			require.Equal(t, want, c.sumOf("k"))
		})
	}
}

func TestTheDefaultGraceCoversTheNearestWindows(t *testing.T) {
	const s = time.Second
	text := func(w *stream.Stream[string, stream.Windowed[int]]) textStream {
		return stream.MapValues(w, func(string, stream.Windowed[int]) (string, bool) { return "v", true })
	}
	window := func(in textStream, name string, w stream.Windows) textStream {
		return text(stream.Window(in, name, w, one))
	}
	for name, test := range map[string]struct {
		before func(in textStream) textStream
		want   time.Duration
	}{
		"none": {func(in textStream) textStream { return in }, 15 * s},
		"one": {func(in textStream) textStream {
			return window(in, "a", stream.Windows{Size: 10 * s, Grace: 3 * s, Idle: 5 * s}).Repartition("again")
		}, 33 * s},
		"two in a row": {func(in textStream) textStream {
			return window(window(in, "a", stream.Windows{Size: 10 * s}), "b", stream.Windows{Size: 20 * s})
		}, 75 * s},
		"one that sends updates": {func(in textStream) textStream {
			return window(in, "a", stream.Windows{Size: 10 * s, Updates: true})
		}, 15 * s},
		"one that only fills a joined table": {func(in textStream) textStream {
			rows := window(in, "a", stream.Windows{Size: 10 * s}).Table("rows")
			return stream.Join(in, rows, func(v string, _ *string) (string, bool) { return v, true })
		}, 15 * s},
	} {
		t.Run(name, func(t *testing.T) {
			app := stream.New("app")
			stream.Window(test.before(texts(app, "in")), "last", stream.Windows{Size: s}, one).Repartition("results")
			plan, err := hooks.Of(app).Plan()
			require.NoError(t, err)
			last := plan.Inputs[len(plan.Inputs)-1].Writer.Parents[0]
			require.Equal(t, test.want.Milliseconds(), last.Window.Grace)
		})
	}
}

// stateful has each kind of operator that needs a key.
var stateful = map[string]func(textStream){
	"Count":     func(in textStream) { in.Count("s") },
	"Table":     func(in textStream) { in.Table("s") },
	"Versioned": func(in textStream) { in.Versioned("s", time.Hour) },
	"Window":    func(in textStream) { stream.Window(in, "s", stream.Windows{Size: time.Hour}, one) },
	"Sliding":   func(in textStream) { stream.Sliding(in, "s", stream.Windows{Size: time.Hour}, one) },
	"Sessions": func(in textStream) {
		stream.Sessions(in, "s", stream.Windows{Size: time.Hour}, one, func(a, b int) int { return a + b })
	},
	"Process": func(in textStream) {
		stream.Process(in, "s", func(textRecord, *stream.State[int], func(string)) error { return nil })
	},
}

func TestARecordWithoutAKeyGetsOneDeadLetterAndReachesOtherBranches(t *testing.T) {
	for name, state := range stateful {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				app := stream.New("app", stream.DeadLetter("dead"))
				in := texts(app, "in")
				state(in)
				in.Count("second")
				in.To("out")
				c.send("in", nil, "stray")
				c.send("in", "k", "v")
				c.run(app)
				time.Sleep(5 * time.Second)
				require.Equal(t, []string{"=stray", "k=v"}, c.lines("out"))
				require.Equal(t, []string{"=stray"}, c.lines("dead"))
				require.Len(t, c.log.Lines("wrote dead letters", `the store \"s\" needs one`), 1)
				require.EqualValues(t, 1, app.Status()[0].Dropped)
			})
		})
	}
}

func TestARecordWithoutAKeyEndsRunAndStaysForTheNextVersion(t *testing.T) {
	for name, state := range stateful {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				for range 100 {
					c.sendAt("in", nil, "k", time.Now())
				}
				err := c.run(describe(func(in textStream) { in.To("rows"); state(in) })).failure(t)
				require.ErrorContains(t, err, `the record at offset 0 of in-0: it has no key, and the store "s" needs one`)
				require.ErrorContains(t, err, "set DeadLetter")
				require.Empty(t, c.read("rows"))

				c.runFor(describe(func(in textStream) {
					keyed := stream.KeyBy(in, "value", func(v string) string { return v })
					state(keyed)
					keyed.Count("n").Changes().To("out")
				}), 5*time.Second)
				counts := c.read("out")
				require.Len(t, counts, 100)
				require.EqualValues(t, 100, number(counts[99].Value))
			})
		})
	}
}

func TestRecordsWithoutAKeyPassJoinsAndCanBeDropped(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		in, rows := texts(app, "in"), texts(app, "rows")
		stream.Join(in, rows.Table("rows"), func(v string, _ *string) (string, bool) { return v, true }).To("out")
		stream.JoinWithin(in, rows, "pairs", stream.Windows{Size: time.Second},
			func(a, _ *string) (string, bool) { return "alone", a != nil }).To("out")
		stream.MapValues(in, func(key, v string) (string, bool) { return v, key != "" }).Table("keyed")
		c.send("in", nil, "v")
		c.send("in", nil, nil)
		p := c.run(app)
		time.Sleep(5 * time.Second)
		require.True(t, p.isRunning())
		require.Equal(t, []string{"=alone", "=v"}, c.lines("out"))
	})
}

func TestATaskGivesUpTenRecordsAMinuteAfterRetryAfter(t *testing.T) {
	for name, test := range map[string]struct {
		mark        func(error) error
		least, most int // dead letters after two minutes
	}{
		"RetryAfter": {func(err error) error { return consumer.RetryAfter(err, 10*time.Millisecond) }, 10, 30},
		"Permanent":  {consumer.Permanent, 100, 100},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				repaired := time.Now().Add(2 * time.Minute)
				app := stream.New("app", stream.DeadLetter("dead"))
				stream.Map(texts(app, "in"), func(r textRecord, emit func(string)) error {
					if time.Now().Before(repaired) {
						return test.mark(errors.New("the database is down"))
					}
					emit(r.Value)
					return nil
				}).To("out")
				for i := range 100 {
					c.sendAt("in", "k", fmt.Sprint(i), time.Now())
				}
				c.run(app)
				time.Sleep(4 * time.Minute)
				dead := len(c.read("dead"))
				t.Log(dead, " dead letters")
				require.GreaterOrEqual(t, dead, test.least)
				require.LessOrEqual(t, dead, test.most)
				require.Len(t, c.read("out"), 100-dead, "the others have waited for the repair")
			})
		})
	}
}
