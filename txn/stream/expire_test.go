package stream_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// timeline returns the results in a topic as "key=value@minutes".
func timeline[V any](x *streamtest.Test, topic string, since time.Time) (list []string) {
	for _, r := range streamtest.Read[string, V](x, topic) {
		value := fmt.Sprint(r.Value)
		if r.Null {
			value = "null"
		}
		list = append(list, fmt.Sprint(r.Key, "=", value, "@", r.Time.Sub(since).Minutes()))
	}
	return list
}

func onePartition(topics ...string) (opts []fakebroker.Option) {
	for _, topic := range topics {
		opts = append(opts, fakebroker.Topic(topic, 1))
	}
	return opts
}

// yesterday returns a time in the past, and a function that adds minutes to it.
func yesterday() (time.Time, func(int) time.Time) {
	begin := time.Now().Add(-24 * time.Hour)
	return begin, func(n int) time.Time { return begin.Add(time.Duration(n) * time.Minute) }
}

func TestExpiredRowsLeaveTheTablesThatFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		counts := stream.From[string, string](app, "in").Count("counts").Expire(10 * time.Minute)
		counts.Changes().To("counts")
		busy := stream.MapTable(counts, "busy", func(_ string, n int64) (int64, bool) { return n, n > 1 })
		busy.Changes().To("busy")
		add := func(sum, n int64) int64 { return sum + n }
		remove := func(sum, n int64) int64 { return sum - n }
		stream.Regroup(busy, "all", func(int64) string { return "all" }, add, remove).Changes().To("all")
		x := streamtest.Start(t, app, onePartition("in", "counts", "busy", "all")...)
		begin, minute := yesterday()
		x.SendAt(minute(0), "in", "a", "")
		x.SendAt(minute(1), "in", "b", "")
		x.SendAt(minute(9), "in", "a", "")
		x.Restart(app)
		x.SendAt(minute(19), "in", "a", "")
		require.Equal(t, []string{"a=1@0", "b=1@1", "a=2@9", "b=null@11", "a=null@19", "a=1@19"},
			timeline[int64](x, "counts", begin))
		require.Equal(t, []string{"a=2@9", "a=null@19"}, timeline[int64](x, "busy", begin))
		require.Equal(t, []string{"all=2@9", "all=0@19"}, timeline[int64](x, "all", begin))
	})
}

func TestARecordOutOfOrderDoesNotShortenTheLifeOfItsRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		stream.From[string, string](app, "in").Table("rows").Expire(10 * time.Minute).Changes().To("out")
		x := streamtest.Start(t, app, onePartition("in", "out")...)
		begin, minute := yesterday()
		x.SendAt(minute(20), "in", "a", "1")
		x.SendAt(minute(5), "in", "a", "2")
		x.Restart(app)
		x.SendAt(minute(29), "in", "b", "3")
		x.SendAt(minute(30), "in", "b", "4")
		require.Equal(t, []string{"a=1@20", "a=2@5", "b=3@29", "a=null@30", "b=4@30"},
			timeline[string](x, "out", begin))
	})
}

func TestJoinFindsNoExpiredRowInAQuietTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		rows := stream.From[string, string](app, "rows").Table("rows").Expire(10 * time.Minute)
		stream.Join(stream.From[string, string](app, "in"), rows, func(_ string, row *string) (string, bool) {
			return strconv.FormatBool(row != nil), true
		}).To("out")
		x := streamtest.Start(t, app, onePartition("in", "rows")...)
		begin, minute := yesterday()
		x.SendAt(minute(0), "rows", "k", "row")
		x.Send("rows", "other", nil) // a tombstone does not move the table's time
		streamtest.Read[string, string](x, "out")
		x.SendAt(minute(9), "in", "k", "")
		x.SendAt(minute(10), "in", "k", "")
		require.Equal(t, []string{"k=true@9", "k=false@10"}, timeline[string](x, "out", begin))
	})
}

func TestExpireMayComeAndGoBesideRowsOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &memoryDisk{}
		build := func(after time.Duration) *stream.App {
			app := stream.New("app", stream.OnDisk(disk))
			rows := stream.From[string, string](app, "in").Table("rows")
			rows.Changes().To("out")
			if after > 0 {
				rows.Expire(after)
			}
			return app
		}
		x := streamtest.Start(t, build(0), onePartition("in", "out")...)
		begin, minute := yesterday()
		x.SendAt(minute(0), "in", "a", "v")
		x.SendAt(minute(15), "in", "b", "v")
		x.Restart(build(10 * time.Minute))
		x.SendAt(minute(20), "in", "c", "v")
		x.Restart(build(0))
		x.SendAt(minute(30), "in", "b", "v")
		x.Restart(build(15 * time.Minute))
		x.SendAt(minute(40), "in", "d", "v")
		require.Equal(t, []string{"a=v@0", "b=v@15", "a=null@10", "c=v@20", "b=v@30", "c=null@35", "d=v@40"},
			timeline[string](x, "out", begin))
	})
}

func TestARowWhoseExpiryFailsStaysForAnotherPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app", stream.DeadLetter("dead"))
		begin, minute := yesterday()
		changes := stream.From[string, string](app, "in").Table("rows").Expire(10 * time.Minute).Changes()
		changes.To("out")
		stream.Map(changes, func(r textRecord, _ func(string)) error {
			if _, offset := r.Source(); offset < 0 && r.Time.Equal(minute(10)) {
				return consumer.Permanent(errors.New("bad"))
			}
			return nil
		})
		x := streamtest.Start(t, app, onePartition("in", "out")...)
		x.SendAt(minute(0), "in", "a", "1")
		x.SendAt(minute(12), "in", "b", "2")
		x.SendAt(minute(22), "in", "b", "3")
		require.Equal(t, []string{"a=1@0", "b=2@12", "a=null@22", "b=null@22", "b=3@22"},
			timeline[string](x, "out", begin))
		require.Equal(t, []string{"1"}, valuesOf[string](x, "dead"))
	})
}

func failures() (*stream.App, *stream.Table[string, int64]) {
	app := stream.New("app")
	return app, textsOf(app, "in").Count("failures").Expire(time.Minute)
}

// rowsLeft counts the rows of the keys of sendMany, on which Get and a view must agree.
func (c *cluster) rowsLeft(table *stream.Table[string, int64]) (rows int) {
	view, err := table.View(c.t.Context(), c.cl)
	require.NoError(c.t, err)
	defer view.Close()
	for i := range 20 {
		_, found, err := table.Get(c.t.Context(), fmt.Sprint("k", i))
		require.NoError(c.t, err)
		_, inView := view.Get(fmt.Sprint("k", i))
		require.Equal(c.t, found, inView)
		if found {
			rows++
		}
	}
	return rows
}

func TestRowsExpireWhileNoRecordComes(t *testing.T) {
	for name, age := range map[string]time.Duration{"live": 0, "an import": 24 * time.Hour, "a fast clock": -5 * time.Second} {
		for _, route := range []string{"direct", "repartitioned"} {
			t.Run(name+"/"+route, func(t *testing.T) {
				inCluster(t, 3, func(t *testing.T, c *cluster) {
					app := stream.New("app")
					in := textsOf(app, "in")
					if route == "repartitioned" {
						in = in.Repartition("again")
					}
					table := in.Count("failures").Expire(time.Minute)
					c.run(app)
					for i := range 20 {
						c.sendAt("in", fmt.Sprint("k", i), "v", time.Now().Add(-age))
					}
					time.Sleep(58 * time.Second)
					require.Equal(t, 20, c.rowsLeft(table))
					time.Sleep(10 * time.Second)
					require.Zero(t, c.rowsLeft(table))
				})
			})
		}
	}
}

func TestARestoreContinuesTheTimeOfAQuietTable(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.sendAt("in", "k0", "v", time.Now().Add(-24*time.Hour))
		app, table := failures()
		c.runFor(app, 30*time.Second)
		c.run(app)
		time.Sleep(25 * time.Second)
		require.Equal(t, 1, c.rowsLeft(table))
		time.Sleep(10 * time.Second)
		require.Zero(t, c.rowsLeft(table))
	})
}

// The import takes longer than Expire, and its times move more slowly than the clock.
func TestASlowImportKeepsItsRows(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, table := failures()
		c.run(app)
		begin, _ := yesterday()
		for i := range 5 {
			c.sendAt("in", fmt.Sprint("k", i), "v", begin.Add(time.Duration(i)*time.Second))
			time.Sleep(30 * time.Second)
		}
		require.Equal(t, 5, c.rowsLeft(table))
	})
}

// A window sends its result long after that result's time, although all inputs are caught up.
func TestTheClockExpiresNoRowThatAWindowStillNeeds(t *testing.T) {
	count := func(n int64, _ string) int64 { return n + 1 }
	for _, route := range []string{"direct", "repartitioned"} {
		t.Run("a join/"+route, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				app := stream.New("app")
				rows := textsOf(app, "rows").Table("rows").Expire(3 * time.Minute)
				windows := stream.Window(textsOf(app, "in"), "w", stream.Windows{Size: 5 * time.Minute, Idle: time.Minute}, count)
				if route == "repartitioned" {
					windows = windows.Repartition("again")
				}
				joined := stream.Join(windows, rows, func(_ stream.Windowed[int64], row *string) (string, bool) { return "", row != nil })
				found := joined.Count("found")
				c.run(app)
				c.sendAt("rows", "k0", "row", time.Now())
				time.Sleep(20 * time.Second)
				c.sendAt("in", "k0", "v", time.Now())
				time.Sleep(8 * time.Minute)
				require.Equal(t, 1, c.rowsLeft(found))
			})
		})
	}

	t.Run("a join of tables", func(t *testing.T) {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			rows := textsOf(app, "rows").Table("rows").Expire(40 * time.Second)
			last := stream.Window(textsOf(app, "in"), "w", stream.Windows{Size: 30 * time.Second, Idle: 20 * time.Second}, count).Table("last")
			both := func(w *stream.Windowed[int64], row *string) (string, bool) { return "", w != nil && row != nil }
			found := stream.JoinTables(last, rows, "j", both).Changes().Count("found")
			c.run(app)
			c.sendAt("rows", "k0", "row", time.Now())
			c.sendAt("in", "k0", "v", time.Now())
			time.Sleep(150 * time.Second)
			require.Equal(t, 1, c.rowsLeft(found))
		})
	})

	t.Run("a total", func(t *testing.T) {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			total := stream.Window(textsOf(app, "in"), "w", stream.Windows{Size: time.Minute}, count).Count("total").Expire(10 * time.Minute)
			c.run(app)
			for range 5 {
				c.sendAt("in", "k0", "v", time.Now())
				time.Sleep(time.Minute)
			}
			time.Sleep(15 * time.Minute)
			c.sendAt("in", "other", "v", time.Now())
			time.Sleep(20 * time.Second)
			windows, _, err := total.Get(t.Context(), "k0")
			require.NoError(t, err)
			require.EqualValues(t, 5, windows)
		})
	})
}

// After a stop, the rows of both tables are due by the clock at once.
func TestTheClockExpiresNoRowThatAnotherExpiryStillNeeds(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		rows := textsOf(app, "rows").Table("rows").Expire(time.Minute)
		carts := textsOf(app, "in").Table("carts").Expire(30 * time.Second)
		abandoned := stream.Map(carts.Changes(), func(r stream.Record[string, string], emit func(string)) error {
			if r.Null {
				emit("abandoned")
			}
			return nil
		})
		found := stream.Join(abandoned, rows, inner).Count("found")
		c.sendAt("rows", "k0", "row", time.Now())
		c.sendAt("in", "k0", "cart", time.Now())
		c.runFor(app, 10*time.Second)
		time.Sleep(90 * time.Second)
		c.run(app)
		time.Sleep(20 * time.Second)
		require.Equal(t, 1, c.rowsLeft(found))
	})
}

func TestTheClockClosesNoWindowByAnExpiry(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		changes := stream.Map(textsOf(app, "in").Table("rows").Expire(time.Minute).Changes(),
			func(_ stream.Record[string, string], emit func(string)) error { emit("change"); return nil })
		windows := stream.Window(changes, "w", stream.Windows{Size: 5 * time.Second, Grace: time.Second},
			func(n int64, _ string) int64 { return n + 1 }).Count("windows")
		c.run(app)
		c.sendAt("in", "old", "v", time.Now())
		paused := time.Now().Add(40 * time.Second)
		time.Sleep(65 * time.Second)
		c.sendAt("in", "k0", "v", paused)
		c.sendAt("in", "end", "v", time.Now())
		time.Sleep(10 * time.Second)
		require.Equal(t, 1, c.rowsLeft(windows))
	})
}

// The table's input is caught up long before the stream's backlog is fetched.
func TestTheClockExpiresNoRowThatABacklogOfAJoinNeeds(t *testing.T) {
	copied := func(rows textTable) textTable { return rows.Changes().Repartition("again").Table("copy") }
	for name, joined := range map[string]func(textTable) textTable{
		"the table": func(rows textTable) textTable { return rows },
		"a derived table": func(rows textTable) textTable {
			return stream.MapTable(rows, "copy", func(_, v string) (string, bool) { return v, true })
		},
		"after a repartition": copied,
		"ArrivalOrder":        copied,
	} {
		t.Run(name, func(t *testing.T) {
			app, changes := stream.New("app"), 2 // the row expires after the backlog
			if name == "ArrivalOrder" {
				app, changes = stream.New("app", stream.ArrivalOrder()), 1
			}
			rows := textsOf(app, "rows").Table("rows").Expire(time.Minute)
			rows.Changes().To("changes")
			stream.Join(textsOf(app, "in"), joined(rows), inner).To("out")
			r := newRig(t, app, nil, faults{}, 0)
			work := func() {
				for range 200 {
					r.now += 100
					r.tasks[0].iterate()
				}
			}
			begin := r.now
			r.send("rows", []byte("k"), []byte("row"), begin)
			work()
			for i := range int64(1000) {
				r.send("in", []byte("k"), []byte("v"), begin+30_000+i)
			}

			r.now += 2 * time.Hour.Milliseconds()
			r.tasks[0].takeOver()
			r.fetch = 4
			work()
			require.Equal(t, 1000, len(r.read("out", 0)))
			require.Len(t, r.read("changes", 0), changes)
		})
	}
}

// The table has one row, with the time 5000. The first step is at 1,001,000, and a watermark takes one more step.
func TestTheCommitOfATableSaysWhenItsRowsExpire(t *testing.T) {
	for commit, due := range map[string]int64{
		"1 failures=table,5000,5000,950000": 1_016_000,
		"1 failures=table,5000,5000":        1_062_000, // of v0.9.0
		"1 failures=table":                  1_062_000, // before Expire was added
	} {
		app, table := failures()
		table.Changes().To("out")
		r := newRig(t, app, nil, faults{}, 0)
		r.append(consumer.Record{Topic: "app-failures-changelog", Key: []byte("k"), Value: appendNumbers(nil, 1),
			Timestamp: time.UnixMilli(5000)})
		r.tasks[0].committed[client.TopicPartition{Topic: "app-tasks"}] = groupmember.Offset{Metadata: commit}
		for len(r.read("out", 0)) == 0 && r.now < 2_000_000 {
			r.now += 1000
			r.tasks[0].iterate()
		}
		require.Equal(t, due, r.now, commit)
	}
}

func TestAnExpiryThatFailsAfterALongStopHasOneDeadLetter(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := describe(func(in textStream) {
			stream.Map(in.Table("rows").Expire(time.Minute).Changes(), func(r text, _ func(string)) error {
				if r.Null {
					return consumer.Permanent(errors.New("bad"))
				}
				return nil
			})
		}, stream.DeadLetter("dead"))
		c.send("in", "k", "v")
		c.runFor(app, time.Second)
		time.Sleep(5 * time.Minute)
		c.runFor(app, 30*time.Second)
		require.Equal(t, []string{"k=v"}, c.lines("dead"))
	})
}

func TestANewMapTableBelowRowsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in")
		c.send("in", "k", "v")
		app := stream.New("app")
		rows := stream.From[string, string](app, "in").Table("rows")
		first := c.run(app)
		time.Sleep(5 * time.Second)
		_ = first.stop()
		stream.MapTable(rows, "copy", func(_, v string) (string, bool) { return v, true })
		require.ErrorContains(t, c.run(app).failure(t), "already has rows")
	})
}

func TestMistakesWithTablesWindowsAndStartsAreReportedAtOnce(t *testing.T) {
	app := stream.New("app", stream.StartAt(consumer.Latest), stream.StartAt(consumer.Fail, "in"),
		stream.StartAt(consumer.AtOffset(3), "typo"))
	in := stream.From[string, string](app, "in")
	rows := in.Table("rows").Expire(time.Hour).Expire(60)
	stream.MapTable[string, string, string](rows, "copy", nil).Expire(time.Hour)
	stream.Sliding(in, "recent", stream.Windows{Size: time.Hour, Step: time.Minute}, concat)
	in.Versioned("prices", time.Hour).Expire(time.Hour)
	in.ToEach(nil)
	err := app.Run(t.Context(), nil)
	for _, text := range []string{
		"StartAt: name the inputs", "StartAt: none is a reset policy", "the place is offset 3",
		`StartAt names the topic "typo"`, "Expire of Table rows: the time is 60ns",
		"Expire of Table rows was called twice", "MapTable copy: the function is nil", "Expire of MapTable copy: only",
		"Sliding recent: Step", "ToEach: the function is nil", "ToEach: name the topics",
		"Expire of Versioned prices: only",
	} {
		require.ErrorContains(t, err, text)
	}
}
