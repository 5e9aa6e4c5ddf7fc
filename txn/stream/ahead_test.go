package stream_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// withAnyTimestamp runs f with topics that take any timestamp, as before Kafka 4.0.
func withAnyTimestamp(t *testing.T, f func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		anyTime := fakebroker.Config("log.message.timestamp.after.max.ms", "9223372036854775807")
		f(t, newClusterWith(t, []fakebroker.Option{anyTime}, 1, "in", "rows", "out", "dead"))
	})
}

func TestABacklogThatIsAheadIsJoinedInOrder(t *testing.T) {
	for _, rowsAhead := range []time.Duration{0, 2 * time.Hour} {
		withAnyTimestamp(t, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			stream.Join(stream.From[string, string](app, "in"), stream.From[string, string](app, "rows").Table("rows"),
				func(v string, row *string) (string, bool) { return v, row != nil && *row == v }).To("out")
			for i := range 20 {
				key := "k" // each record must meet its own version of the row
				if rowsAhead == 0 {
					key = fmt.Sprint(i) // all rows come first
				}
				c.sendAt("rows", key, fmt.Sprint(i), time.Now().Add(rowsAhead))
				time.Sleep(time.Second)
				c.sendAt("in", key, fmt.Sprint(i), time.Now().Add(2*time.Hour))
				time.Sleep(time.Second)
			}
			c.runFor(app, 40*time.Second)
			require.Len(t, c.read("out"), 20)
			require.Empty(t, c.warnings())
		})
	}
}

func TestWindowsWaitForTheClockIfAllTimestampsAreAhead(t *testing.T) {
	for maxAhead, want := range map[time.Duration]int{0: 0, 3 * time.Hour: 19} {
		withAnyTimestamp(t, func(t *testing.T, c *cluster) {
			var option stream.Option
			if maxAhead > 0 {
				option = stream.MaxAhead(maxAhead)
			}
			app := stream.New("app", option)
			countsBy(texts(app, "in"), stream.Windows{Size: time.Second, Grace: stream.NoGrace})
			c.run(app)
			for range 20 {
				c.sendAt("in", "k", "v", time.Now().Add(2*time.Hour))
				time.Sleep(time.Second)
			}
			time.Sleep(time.Minute)
			require.Equal(t, want, c.sumOf("k"))
			require.Len(t, c.log.Lines("set MaxAhead"), 1)
		})
	}
}

// As with change data capture, whose records have the times of the database's commits.
func TestAFastClockCostsNoRecordOfAnInputThatLags(t *testing.T) {
	wiretest.LongTest(t)
	for name, test := range map[string]struct {
		every, fastEvery int // seconds
		option           stream.Option
	}{
		"one record":             {every: 1, fastEvery: 90},
		"beyond MaxAhead":        {every: 1, fastEvery: 90, option: stream.MaxAhead(time.Second)},
		"a host":                 {every: 1, fastEvery: 1},
		"a host and few records": {every: 20, fastEvery: 1},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				app := stream.New("app", test.option)
				countsBy(texts(app, "in"), stream.Windows{Size: 5 * time.Second, Grace: shortGrace})
				c.run(app)
				for i := range 100 {
					if i%test.every == 0 {
						c.sendAt("in", "lagging", "v", time.Now().Add(-time.Minute))
					}
					if i%test.fastEvery == 0 {
						c.sendAt("in", "fast", "v", time.Now().Add(10*time.Minute))
					}
					time.Sleep(time.Second)
				}
				c.sendAt("in", "last", "v", time.Now())
				time.Sleep(time.Second)
				require.Equal(t, 100/test.every, c.sumOf("lagging"))
			})
		})
	}
}

func TestAFastHostThatWritesFirstCostsNoOtherRecord(t *testing.T) {
	for _, repartitioned := range []bool{false, true} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			in := texts(app, "in")
			if repartitioned {
				in = in.Repartition("again")
			}
			countsBy(in, stream.Windows{Size: 5 * time.Second, Grace: shortGrace})
			c.run(app)
			for i := range 35 {
				c.sendAt("in", "fast", "v", time.Now().Add(10*time.Minute))
				if i >= 5 {
					c.sendAt("in", "punctual", "v", time.Now())
				}
				time.Sleep(time.Second)
			}
			time.Sleep(10 * time.Second)
			c.sendAt("in", "last", "v", time.Now())
			time.Sleep(5 * time.Second)
			require.Equal(t, 30, c.sumOf("punctual"))
		})
	}
}

func TestWindowsCloseIfAllClocksJumpAhead(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		countsBy(texts(app, "in"), stream.Windows{Size: time.Second, Grace: shortGrace})
		c.run(app)
		c.sendAt("in", "before", "v", time.Now())
		for range 60 {
			c.sendAt("in", "k", "v", time.Now().Add(20*time.Second))
			time.Sleep(time.Second)
		}
		require.Equal(t, 1, c.sumOf("before"))
		require.GreaterOrEqual(t, c.sumOf("k"), 35, "those whose time has come")
	})
}

func TestWindowsOfABacklogThatIsAheadCloseWhenTheirTimeHasCome(t *testing.T) {
	withAnyTimestamp(t, func(t *testing.T, c *cluster) {
		app := stream.New("app", stream.CommitEvery(5*time.Second))
		countsBy(texts(app, "in"), stream.Windows{Size: time.Second, Grace: stream.NoGrace})
		for range 20 {
			c.sendAt("in", "k", "v", time.Now().Add(61*time.Minute))
			time.Sleep(time.Second)
		}
		c.runFor(app, 20*time.Second)
		require.Zero(t, c.sumOf("k"))

		time.Sleep(62 * time.Minute)
		c.send("in", "later", "v")
		c.runFor(app, 20*time.Second)
		require.Equal(t, 20, c.sumOf("k"))
	})
}

func TestAnOldBacklogDelaysNoWindowsOfAProducerThatIsSlightlyAhead(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		countsBy(texts(app, "in"), stream.Windows{Size: 5 * time.Second, Grace: shortGrace})
		c.sendAt("in", "k", "v", time.Now().Add(-30*time.Minute))
		c.run(app)
		for range 20 {
			c.sendAt("in", "k", "v", time.Now().Add(3*time.Second))
			time.Sleep(10 * time.Second)
		}
		require.GreaterOrEqual(t, c.sumOf("k"), 19)
	})
}

func TestAFastHostThatWritesAloneForAWhileCostsNoOtherRecord(t *testing.T) {
	for _, life := range []string{"live", "backlog", "restart", "repartitioned"} {
		t.Run(life, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				app := describe(func(in textStream) {
					if life == "repartitioned" {
						in = in.Repartition("again")
					}
					countsBy(in, stream.Windows{Size: 5 * time.Second, Grace: shortGrace})
				})
				var p *process
				if life != "backlog" {
					p = c.run(app)
				}
				for i := range 70 {
					if i == 15 && life == "restart" {
						_ = p.stop()
					}
					c.sendAt("in", "fast", "v", time.Now().Add(10*time.Minute))
					if i%35 >= 20 { // the fast host is alone twice
						c.sendAt("in", "punctual", "v", time.Now())
					}
					time.Sleep(time.Second)
				}
				if life == "backlog" || life == "restart" {
					c.run(app)
				}
				time.Sleep(10 * time.Second)
				c.sendAt("in", "last", "v", time.Now())
				time.Sleep(5 * time.Second)
				require.Equal(t, 30, c.sumOf("punctual"))
			})
		})
	}
}

// The records were ahead when they came, and their times have passed when the task gets to them.
func TestAFastClockCostsNoRecordOfATaskThatIsHeldUp(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(describe(func(in textStream) {
			slowly := in.Filter(func(string) bool { time.Sleep(2 * time.Second); return true })
			countsBy(slowly, stream.Windows{Size: 5 * time.Second, Grace: shortGrace})
		}))
		time.Sleep(5 * time.Second)
		for range 10 {
			c.sendAt("in", "punctual", "v", time.Now())
			c.sendAt("in", "fast", "v", time.Now().Add(15*time.Second))
		}
		time.Sleep(time.Minute)
		c.sendAt("in", "last", "v", time.Now())
		time.Sleep(5 * time.Second)
		require.Equal(t, 10, c.sumOf("punctual"))
	})
}

func TestWindowsCloseAtTheirTimeIfAllClocksAreMinutesAhead(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(describe(func(in textStream) { countsBy(in, stream.Windows{Size: 5 * time.Second, Grace: shortGrace}) }))
		for range 30 {
			c.sendAt("in", "k", "v", time.Now().Add(10*time.Minute))
			time.Sleep(30 * time.Second)
		}
		require.GreaterOrEqual(t, c.sumOf("k"), 9, "those whose time has come")
		require.NotEmpty(t, c.log.Lines("set MaxAhead"))
	})
}

func TestAHostThatIsHoursAheadAndWritesFirstCostsNoOtherRecord(t *testing.T) {
	withAnyTimestamp(t, func(t *testing.T, c *cluster) {
		c.run(describe(func(in textStream) { countsBy(in, stream.Windows{Size: 5 * time.Second, Grace: shortGrace}) }))
		for i := range 60 {
			c.sendAt("in", "fast", "v", time.Now().Add(2*time.Hour))
			if i >= 30 {
				c.sendAt("in", "punctual", "v", time.Now())
			}
			time.Sleep(time.Second)
		}
		time.Sleep(10 * time.Second)
		c.sendAt("in", "last", "v", time.Now())
		time.Sleep(time.Second)
		require.Equal(t, 30, c.sumOf("punctual"))
	})
}
