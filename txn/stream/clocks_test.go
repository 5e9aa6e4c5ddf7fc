package stream_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// till is a shop whose orders are paid 0.3 to 1.5 s later, under another key.
type till struct {
	wholeSeconds bool
	ahead        time.Duration // the clock of a host that writes one other order each second
	slow         time.Duration // how much longer the producer of the orders takes
	noKeys       bool
	options      []stream.Option
}

// app keeps the last state of each order. A value is its id and its state, and for wholeSeconds its time.
func (s till) app() *stream.App {
	options := s.options
	if s.wholeSeconds {
		options = append(options, stream.EventTime(func(v string) time.Time {
			at, _ := time.Parse(time.RFC3339, strings.Fields(v)[2])
			return at
		}))
	}
	return describe(func(in *stream.Stream[string, string]) {
		stream.KeyBy(in, "id", func(v string) string { return strings.Fields(v)[0] }).
			Table("orders").Changes().To("out")
	}, options...)
}

// sell writes ten orders a second, and their payments. half is called in the middle.
func (s till) sell(c *cluster, orders int, half func()) {
	random := rand.New(rand.NewPCG(1, 62))
	write := func(after, delay, ahead time.Duration, id, state string) {
		var key any = fmt.Sprint(random.IntN(1000))
		if s.noKeys {
			key = nil
		}
		time.AfterFunc(after+delay, func() {
			at := time.Now().Add(ahead - delay)
			c.sendAt("in", key, id+" "+state+" "+at.Format(time.RFC3339), at)
		})
	}
	for i := range orders {
		if i == orders/2 {
			half()
		}
		write(0, s.slow, 0, fmt.Sprint(i), "open")
		write(time.Duration(300+random.IntN(1200))*ms, 0, 0, fmt.Sprint(i), "paid")
		if s.ahead != 0 && i%10 == 0 {
			write(0, 0, s.ahead, fmt.Sprint("other", i), "paid")
		}
		time.Sleep(100 * ms)
	}
	time.Sleep(2 * time.Second)
}

func (c *cluster) paidOrders() (paid int) {
	states := map[string]string{}
	for _, r := range c.read("out") {
		states[string(r.Key)] = strings.Fields(string(r.Value))[1]
	}
	for id, state := range states {
		if state == "paid" && !strings.HasPrefix(id, "other") {
			paid++
		}
	}
	return paid
}

func outOfOrder(app *stream.App) (sum int64) {
	for _, s := range app.Status() {
		sum += s.OutOfOrder
	}
	return sum
}

// An outbox has the id of the event as its key, and hosts with different clocks write to it.
func TestEventsOfOnePartitionKeepTheirOrderBehindKeyBy(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(till{}.app())
		for i := range 20 {
			c.sendAt("in", fmt.Sprint("a", i), fmt.Sprint(i, " open"), time.Now().Add(150*ms))
			time.Sleep(50 * ms)
			c.sendAt("in", fmt.Sprint("b", i), fmt.Sprint(i, " paid"), time.Now())
		}
		time.Sleep(10 * time.Second)
		require.Equal(t, 20, c.paidOrders())
	})
}

func TestNoPaidOrderStaysUnpaid(t *testing.T) {
	wiretest.LongTest(t)
	orders := wiretest.Effort(t, 60, 400)
	lives := map[string]func(c *cluster, s till){
		"live": func(c *cluster, s till) {
			c.run(s.app())
			s.sell(c, orders, func() {})
		},
		"backlog": func(c *cluster, s till) {
			s.sell(c, orders, func() {})
			c.run(s.app())
		},
		"kill": func(c *cluster, s till) {
			p := c.run(s.app())
			s.sell(c, orders, func() {
				p.kill()
				c.run(s.app())
			})
			time.Sleep(45 * time.Second)
		},
	}
	tills := map[string]till{
		"exact times":       {},
		"whole seconds":     {wholeSeconds: true},
		"a host 2s ahead":   {ahead: 2 * time.Second},
		"a host 30s ahead":  {ahead: 30 * time.Second},
		"a slow producer":   {slow: time.Second, options: []stream.Option{stream.Grace(2 * time.Second)}},
		"slow, and no keys": {slow: time.Second, noKeys: true, options: []stream.Option{stream.Grace(2 * time.Second)}},
	}
	lifeNames := slices.Sorted(maps.Keys(lives))
	for i, name := range slices.Sorted(maps.Keys(tills)) {
		for _, lifeName := range wiretest.Effort(t, []string{lifeNames[i%len(lives)]}, lifeNames) {
			s, life := tills[name], lives[lifeName]
			t.Run(name+"/"+lifeName, func(t *testing.T) {
				inCluster(t, wiretest.Effort(t, 3, 6), func(t *testing.T, c *cluster) {
					life(c, s)
					time.Sleep(10 * time.Second)
					require.Equal(t, orders, c.paidOrders())
					require.Empty(t, c.log.Lines(tooLate))
				})
			})
		}
	}
}

// With ArrivalOrder a program writes what the first release does.
func TestTheBacklogOfAKilledProgramThatDoesNotSortIsSorted(t *testing.T) {
	inCluster(t, 6, func(t *testing.T, c *cluster) {
		old := c.run(till{options: []stream.Option{stream.ArrivalOrder()}}.app())
		till{}.sell(c, 60, func() {
			old.kill()
			c.run(till{}.app())
		})
		time.Sleep(time.Minute)
		require.Equal(t, 60, c.paidOrders())
	})
}

const tooLate = "too late for their turn"

func TestEachOrderThatASlowProducerSpoilsIsCounted(t *testing.T) {
	inCluster(t, 6, func(t *testing.T, c *cluster) {
		s := till{slow: time.Second}
		app := s.app()
		c.run(app)
		s.sell(c, 60, func() {})
		require.Less(t, c.paidOrders(), 50)
		require.EqualValues(t, 60-c.paidOrders(), outOfOrder(app))
		require.Len(t, c.log.Lines(tooLate), 1)
	})
}

// The orders come within Grace, but behind more payments than a commit can tell of, or than a queue can hold.
func TestRecordsBeyondTheLimitsOfSortingAreCountedWithTheirCause(t *testing.T) {
	wiretest.LongTest(t)
	for orders, padding := range map[int]string{4000: "", 300: strings.Repeat("x", 40_000)} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := till{options: []stream.Option{stream.Grace(time.Minute)}}.app()
			c.run(app)
			time.Sleep(5 * time.Second)
			start, late := time.Now(), orders/2
			for i := range orders + late {
				at := func(order int) time.Time { return start.Add(time.Duration(order) * 10 * ms) }
				if i%100 == 0 {
					time.Sleep(time.Until(at(i + 100)))
				}
				if i < orders {
					c.sendAt("in", fmt.Sprint("paid", i), fmt.Sprint(i, " paid ", padding), at(i).Add(ms))
				}
				if i >= late {
					c.sendAt("in", fmt.Sprint("open", i), fmt.Sprint(i-late, " open ", padding), at(i-late))
				}
			}
			time.Sleep(70 * time.Second)
			require.Less(t, c.paidOrders(), orders)
			require.EqualValues(t, orders-c.paidOrders(), outOfOrder(app))
			require.NotEmpty(t, c.log.Lines("than a task can sort"))
			require.Empty(t, c.log.Lines(tooLate))
		})
	}
}

// foldAfterEach has state behind each of some repartitions. It sends no result for a value that begins with "other".
func foldAfterEach(repartitions int, opts ...stream.Option) *stream.App {
	return describe(func(s *stream.Stream[string, string]) {
		for hop := range repartitions {
			name := fmt.Sprint(hop)
			s = stream.KeyBy(s, name, func(v string) string { return name + v })
			s = stream.Fold(s, name, func(_, v string) string { return v }).Changes()
		}
		s.Filter(func(v string) bool { return !strings.HasPrefix(v, "other") }).To("out")
	}, opts...)
}

func TestAHostWithAWrongClockDelaysTheOthersLittle(t *testing.T) {
	wiretest.LongTest(t)
	hosts := map[string]struct {
		repartitions      int
		off, every, grace time.Duration
		limit             time.Duration // of the median
	}{
		"2s ahead":          {3, 2 * time.Second, time.Second, 0, 2 * time.Second},
		"30s ahead":         {3, 30 * time.Second, time.Second, 0, 2 * time.Second},
		"1h behind":         {3, -time.Hour, 25 * ms, 0, 3 * time.Second},
		"behind with Grace": {1, -time.Hour, 100 * ms, 2 * time.Second, 5 * time.Second},
	}
	quick := []string{"30s ahead", "behind with Grace"}
	for _, name := range wiretest.Effort(t, quick, slices.Sorted(maps.Keys(hosts))) {
		s := hosts[name]
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				c.run(foldAfterEach(s.repartitions, stream.Grace(s.grace)))
				time.Sleep(5 * time.Second)
				var host sync.WaitGroup
				defer host.Wait()
				host.Go(func() {
					for i := range 15 * time.Second / s.every {
						other := fmt.Sprint("other", int(i))
						c.sendAt("in", other, other, time.Now().Add(s.off))
						time.Sleep(s.every)
					}
				})
				median := c.delaysOf(100)[50]
				t.Log("the median delay:", median)
				require.Less(t, median, s.limit)
			})
		})
	}
}

func TestTheDelayBehindRepartitions(t *testing.T) {
	wiretest.LongTest(t)
	for hops, limit := range map[int]time.Duration{1: 350 * ms, 3: 1200 * ms} {
		for _, workers := range wiretest.Effort(t, []int{1}, []int{1, 6}) {
			inCluster(t, wiretest.Effort(t, 3, 6), func(t *testing.T, c *cluster) {
				c.run(foldAfterEach(hops, stream.Workers(workers)))
				time.Sleep(20 * time.Second)

				count := wiretest.Effort(t, 100, 400/hops) // with six workers, the median of 100 varies by 25 ms
				delays := c.delaysOf(count)
				median := delays[count/2]
				t.Logf("%d repartitions, %d workers: median %s, longest %s", hops, workers, median, delays[count-1])
				require.LessOrEqual(t, median, limit)
				require.Empty(t, c.warnings())
			})
		}
	}
}

// delaysOf writes about ten records a second to "in", and returns how long each took to be committed in "out", sorted.
func (c *cluster) delaysOf(count int) (delays []time.Duration) {
	reader, err := consumer.New(c.cl, consumer.Topics("out"), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(c.t, err)
	defer reader.Close()

	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		time.Sleep(time.Second) // a partition that misses its consumer's first fetch waits for fetch.max.wait.ms
		random := rand.New(rand.NewPCG(1, 2))
		for n := range count {
			time.Sleep(time.Duration(random.IntN(200)) * ms)
			c.sendAt("in", fmt.Sprint(n), fmt.Sprint(n), time.Now())
		}
	})
	for r, err := range reader.Records(c.t.Context()) {
		require.NoError(c.t, err)
		if delays = append(delays, time.Since(r.Timestamp)); len(delays) == count {
			break
		}
	}
	slices.Sort(delays)
	return delays
}

func TestOnlyStateThatNeedsTheOrderWaits(t *testing.T) {
	inCluster(t, 6, func(t *testing.T, c *cluster) {
		c.run(describe(func(in *stream.Stream[string, string]) {
			stream.Fold(stream.KeyBy(in, "all", strings.ToLower), "sum", one).AnyOrder().Changes().To("out")
		}, stream.Grace(time.Minute)))
		require.Less(t, c.delaysOf(10)[9], 300*ms)
	})
}

func TestALongGraceIsNoWarning(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(foldAfterEach(2, stream.Grace(2*time.Minute)))
		c.send("in", "k", "v")
		time.Sleep(5 * time.Minute)
		require.Len(t, c.read("out"), 1)
		require.Empty(t, c.warnings())
	})
}

// joinOwnRow sends "row" for each record of "in" that finds the row with its own value.
func joinOwnRow(opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	stream.Join(textsOf(app, "in"), textsOf(app, "rows").Table("rows"), func(v string, row *string) (string, bool) {
		return "row", row != nil && *row == v
	}).To("out")
	return app
}

// Each row is made 5 ms before its record, but its producer takes 20 ms longer.
func TestJoinWaitsGraceForItsRowOrCountsTheMiss(t *testing.T) {
	for grace, missed := range map[time.Duration]int{0: 20, 100 * ms: 0} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := joinOwnRow(stream.Grace(grace))
			c.run(app)
			time.Sleep(time.Second) // a first fetch after the first row would find both in a backlog, and sort them
			for i := range 20 {
				time.Sleep(200 * ms)
				made := time.Now().Add(-5 * ms)
				c.send("in", fmt.Sprint(i), "v")
				time.Sleep(20 * ms)
				c.sendAt("rows", fmt.Sprint(i), "v", made)
			}
			c.requireJoined(20 - missed)
			require.EqualValues(t, missed, outOfOrder(app))
			require.Len(t, c.log.Lines(tooLate), min(missed, 1))
		})
	}
}

// One transaction of a database has made each record and its row. The row is sent a millisecond later.
func TestAJoinSeesTheRowOfItsOwnEventTime(t *testing.T) {
	for _, repartition := range []bool{false, true} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := stream.New("app", stream.EventTime(func(e dated) time.Time { return e.At }),
				stream.Grace(time.Second))
			in := stream.From[string, dated](app, "in")
			if repartition {
				in = in.Repartition("moved")
			}
			stream.Join(in, stream.From[string, dated](app, "rows").Table("rows"),
				func(v dated, row *dated) (string, bool) { return "row", row != nil && row.At.Equal(v.At) }).To("out")

			for i := range 20 {
				if i == 10 { // the first half is a backlog
					c.run(app)
				}
				made := dated{time.Now()}
				c.send("in", "k", made)
				time.Sleep(ms)
				c.send("rows", "k", made)
				time.Sleep(500 * ms)
			}
			c.requireJoined(20)
			require.Zero(t, outOfOrder(app))
		})
	}
}

func TestAJoinOfTopicsThatFillAfterTheStartCountsEachWrongResult(t *testing.T) {
	for _, topics := range [][]string{{"rows", "in"}, {"in", "rows"}} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := joinOwnRow()
			c.run(app)
			start := time.Now().Add(-time.Hour)
			for _, topic := range topics {
				time.Sleep(time.Second)
				for i := range 300 {
					at := start.Add(time.Duration(i) * time.Second)
					if topic == "in" {
						at = at.Add(ms)
					}
					c.sendAt(topic, fmt.Sprint(i%5), fmt.Sprint(i), at)
				}
			}
			time.Sleep(time.Second)
			require.Less(t, len(c.read("out")), 10)
			require.EqualValues(t, 300-len(c.read("out")), outOfOrder(app))
		})
	}
}

func TestAJoinWithThePastOfACompactedTopicIsCounted(t *testing.T) {
	for _, compacts := range []bool{false, true} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			_, err := admin.New(c.cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("rows"),
				Op: admin.SetConfig, Name: "cleanup.policy", Value: "compact"})
			require.NoError(t, err)
			for i := range 10 {
				c.send("rows", "k", fmt.Sprint(i))
				time.Sleep(time.Second)
				c.send("in", "k", fmt.Sprint(i))
				time.Sleep(time.Second)
			}
			if compacts {
				require.NoError(t, c.Compact(t.Context(), "rows"))
			}
			app := joinOwnRow()
			c.run(app)
			time.Sleep(time.Second)
			c.send("in", "k", "9") // it is live, and so not counted

			joined, counted := 11, 0
			if compacts {
				joined, counted = 2, 10
			}
			c.requireJoined(joined)
			require.EqualValues(t, counted, outOfOrder(app))
			require.Len(t, c.log.Lines("past of a compacted topic"), min(counted, 1))
		})
	}
}

func TestTransactionMarkersInACompactedTopicAreNoMissingRows(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		_, err := admin.New(c.cl).AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("rows"),
			Op: admin.SetConfig, Name: "cleanup.policy", Value: "compact"})
		require.NoError(t, err)
		writer := stream.New("writer")
		textsOf(writer, "dead").To("rows")
		c.run(writer)
		for i := range 10 {
			c.send("dead", "k", fmt.Sprint(i))
			time.Sleep(10 * time.Second)
			c.send("in", "k", fmt.Sprint(i))
			time.Sleep(time.Second)
		}

		app := joinOwnRow()
		c.run(app)
		c.requireJoined(10)
		require.Zero(t, outOfOrder(app))
		require.Empty(t, c.warnings())
	})
}

func TestARecordAfterTheTimerOfItsKeyIsCounted(t *testing.T) {
	for grace, late := range map[time.Duration]int{0: 1, 20 * time.Second: 0} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app", stream.Grace(grace))
			unlessFollowed(stream.From[string, dated](app, "in")).To("out")
			c.run(app)
			c.send("in", "k", dated{})
			time.Sleep(65 * time.Second)
			c.sendAt("in", "k", dated{}, time.Now().Add(-10*time.Second))
			c.sendAt("in", "other", dated{}, time.Now().Add(-10*time.Second))
			time.Sleep(20 * time.Second)
			require.Len(t, c.read("out"), late)
			require.EqualValues(t, late, outOfOrder(app))
		})
	}
}

// Another key moves the time past a timer, before the record comes that would have ended it.
func TestGraceSortsASingleInputBeforeTimers(t *testing.T) {
	for _, ahead := range []time.Duration{0, 50 * time.Second} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app", stream.Grace(5*time.Second))
			unlessFollowed(stream.From[string, dated](app, "in")).To("out")
			c.run(app)
			c.send("in", "k", dated{})
			c.send("in", "third", dated{})
			time.Sleep(59 * time.Second)
			inTime := time.Now()
			time.Sleep(2 * time.Second)
			c.sendAt("in", "other", dated{}, time.Now().Add(ahead))
			time.Sleep(time.Second)
			c.sendAt("in", "k", dated{}, inTime)
			time.Sleep(20 * time.Second)

			out := c.read("out")
			require.Len(t, out, 1)
			require.Equal(t, "third", string(out[0].Key))
			require.Zero(t, outOfOrder(app))
		})
	}
}

func TestGraceSortsRecordsWithoutKeys(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(describe(func(in *stream.Stream[string, string]) {
			in.Delay("none", func(r text) time.Time { return r.Time }).To("out")
		}, stream.Grace(5*time.Second)))
		time.Sleep(5 * time.Second)
		for _, age := range []time.Duration{time.Second, 0, 2 * time.Second} {
			c.sendAt("in", nil, age.String(), time.Now().Add(-age))
		}
		time.Sleep(20 * time.Second)

		var ages []string
		for _, r := range c.read("out") {
			ages = append(ages, string(r.Value))
		}
		require.Equal(t, []string{"2s", "1s", "0s"}, ages)
	})
}

func TestIdleClosesNoWindowWithinGrace(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.run(describe(func(in *stream.Stream[string, string]) {
			stream.Window(in, "w", stream.Windows{Size: 5 * time.Second, Grace: shortGrace, Idle: time.Second}, one).To("out")
		}, stream.Grace(5*time.Second), stream.DeadLetter("dead")))
		time.Sleep(3 * time.Second)
		for range 3 {
			c.sendAt("in", "k", "v", time.Now().Add(-3*time.Second))
			time.Sleep(4 * time.Second)
		}
		time.Sleep(20 * time.Second)
		require.Empty(t, c.read("dead"))
		require.Len(t, c.read("out"), 2)
	})
}

func TestTombstonesAmongYesterdaysEventsFireNoTimer(t *testing.T) {
	for _, repartition := range []bool{false, true} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app, in := datedInput(repartition)
			unlessFollowed(stream.Map(in, func(r stream.Record[string, dated], emit func(dated)) error {
				emit(r.Value)
				return nil
			})).To("out")
			yesterday := time.Now().Add(-24 * time.Hour)
			c.sendToKeys("in", 10, yesterday)
			c.send("in", "gone", nil)
			c.send("in", "gone too", nil)
			c.sendToKeys("in", 10, yesterday.Add(time.Second))
			c.runFor(app, 10*time.Second)
			require.Empty(t, c.read("out"))
		})
	}
}

func TestATimestampOfNextYearReleasesNoDelayedRecord(t *testing.T) {
	for _, repartition := range []bool{false, true} {
		withAnyTimestamp(t, func(t *testing.T, c *cluster) {
			app := describe(func(in *stream.Stream[string, string]) {
				if repartition {
					in = in.Repartition("moved")
				}
				in.Delay("hour", func(r text) time.Time { return r.Time.Add(time.Hour) }).To("out")
			})
			c.send("in", "k", "v")
			for range 2 { // the second run has only such records
				c.sendAt("in", "k", "stray", time.Now().AddDate(1, 0, 0))
				c.sendAt("in", "k", "stray", time.Now().AddDate(1, 0, 0))
				c.runFor(app, 10*time.Second)
			}
			require.Empty(t, c.read("out"))
			require.NotEmpty(t, c.log.Lines("ahead of the clock"))
		})
	}
}

func TestAHostThatIsAheadClosesNoWindowOfTheOthers(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.run(sumByValue(stream.Windows{Size: time.Second, Grace: shortGrace}, stream.DeadLetter("dead")))
		for i := range 100 {
			if i%10 == 5 {
				c.sendAt("in", "k", fmt.Sprint("other", i), time.Now().Add(30*time.Second))
			}
			c.sendAt("in", fmt.Sprint(i), fmt.Sprint(i%7), time.Now())
			time.Sleep(100 * ms)
		}
		require.Empty(t, c.read("dead"))
		require.Greater(t, len(c.read("out")), 30)
	})
}

func TestAnotherPartitionerIsNoticedWithinAMinuteOfItsFirstRows(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		rekeyed := stream.KeyBy(textsOf(app, "in"), "k", strings.ToLower)
		stream.Join(rekeyed, textsOf(app, "rows").Table("rows"), inner).To("out")
		p := c.run(app)
		time.Sleep(130 * time.Second)
		for i := range 50 {
			c.submit(keyed("rows", fmt.Sprint(i), "row").To(int32(i % 4)))
		}
		began := time.Now()
		require.ErrorContains(t, p.failure(t), "different partitioners")
		require.Less(t, time.Since(began), time.Minute)
	})
}

func TestRunWarnsOfAGraphThatNoOrderHolds(t *testing.T) {
	type texts = *stream.Stream[string, string]
	delay := func(in texts) texts { return in.Delay("d", func(r text) time.Time { return r.Time }) }
	for want, build := range map[string]func(in, rows texts){
		"timers of Delay d": func(in, rows texts) { stream.Join(delay(in), rows.Table("t"), inner) },
		"reads what it has": func(in, _ texts) { stream.Join(in, in.Repartition("r").Table("t"), inner) },
		"":                  func(in, rows texts) { stream.Join(delay(in).Repartition("r"), rows.Table("t"), inner) },
	} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			build(textsOf(app, "in"), textsOf(app, "rows"))
			c.runFor(app, time.Second)
			require.Len(t, c.warnings(), min(len(want), 1))
			require.Contains(t, fmt.Sprint(c.warnings()), want)
		})
	}
}

func TestALogThatWasReplacedIsReadFromItsStart(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		_, err := admin.New(c.cl).AlterGroupOffsets(t.Context(), "app",
			map[admin.TopicPartition]admin.NewOffset{{Topic: "in"}: {Offset: 5000}})
		require.NoError(t, err)
		c.send("rows", "k", "v")
		c.send("in", "k", "v")
		c.run(joinOwnRow())
		c.requireJoined(1)
	})
}
