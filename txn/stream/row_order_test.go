package stream_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type textStream = *stream.Stream[string, string]

// finalRows returns the last value of each key in a topic.
func (c *cluster) finalRows(topic string) map[string]string {
	rows := map[string]string{}
	for _, r := range c.read(topic) {
		rows[string(r.Key)] = string(r.Value)
	}
	return rows
}

func firstWord(v string) string { return strings.Fields(v)[0] }

// An address is made 2 ms before its order, and its producer takes 10 ms longer. So the row changes twice, and the second
// change has the earlier cause.
func TestTheChangesOfARowWithTwoInputsKeepTheirOrder(t *testing.T) {
	parents := map[string]func(orders, addresses textStream) textTable{
		"JoinTables": func(orders, addresses textStream) textTable {
			return stream.JoinTables(orders.Table("orders"), addresses.Table("addresses"), "both",
				func(order, address *string) (string, bool) { return *order + *orEmpty(address), true })
		},
		"Merge and Fold": func(orders, addresses textStream) textTable {
			return stream.Fold(orders.Merge(addresses), "both", func(both, v string) string { return both + v })
		},
	}
	children := map[string]func(textTable) textStream{
		"KeyBy": func(both textTable) textStream {
			return stream.KeyBy(both.Changes(), "id", firstWord).Table("copy").Changes()
		},
		"JoinForeign": func(both textTable) textStream {
			other := both.Changes().Filter(func(string) bool { return false }).Repartition("none").Table("none")
			return stream.JoinForeign(both, other, "copy", func(v string) (string, bool) { return firstWord(v), true },
				func(v string, _ *string) (string, bool) { return v, true }).Changes()
		},
		"Regroup": func(both textTable) textStream {
			add := func(list, v string) string { return list + v }
			remove := func(list, v string) string { return strings.TrimSuffix(list, v) }
			return stream.Regroup(both, "copy", firstWord, add, remove).Changes()
		},
	}
	quickChildren := map[string][]string{"JoinTables": {"KeyBy", "Regroup"}, "Merge and Fold": {"JoinForeign"}}
	for parentName, parent := range parents {
		for childName, child := range wiretest.QuickCases(t, children, quickChildren[parentName]...) {
			t.Run(parentName+"/"+childName, func(t *testing.T) {
				inCluster(t, 2, func(t *testing.T, c *cluster) {
					app := stream.New("app")
					child(parent(textsOf(app, "in"), textsOf(app, "rows"))).To("out")
					c.run(app)
					time.Sleep(2 * time.Second)

					want := map[string]string{}
					for i := range 10 {
						id, made := fmt.Sprint(i), time.Now().Add(-2*ms)
						c.send("in", id, id+" order")
						time.Sleep(10 * ms)
						c.sendAt("rows", id, " with address", made)
						want[id] = id + " order with address"
						time.Sleep(100 * ms)
					}
					time.Sleep(2 * time.Second)
					require.Equal(t, want, c.finalRows("out"))
				})
			})
		}
	}
}

func orEmpty(s *string) *string {
	if s == nil {
		return new("")
	}
	return s
}

// sendOutbox writes 20 orders, with a key for each event. "Paid" comes 30 ms after "open", and its timestamp is 20 ms
// earlier. So its host has a slow clock, or else its producer is slow.
func (c *cluster) sendOutbox() {
	for i := range 20 {
		c.sendAt("in", fmt.Sprint("a", i), fmt.Sprint(i, " open"), time.Now())
		time.Sleep(30 * ms)
		c.sendAt("in", fmt.Sprint("b", i), fmt.Sprint(i, " paid"), time.Now().Add(-50*ms))
		c.send("rows", "k", "other open")
	}
}

// outbox keeps the last event of each order, behind some operators.
func outbox(before func(in, rows textStream) textStream, opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	stream.KeyBy(before(textsOf(app, "in"), textsOf(app, "rows")), "id", firstWord).Table("orders").Changes().To("out")
	return app
}

func withState(s textStream) textStream {
	return stream.Process(s, "seen", func(r text, s *stream.State[bool], emit func(string)) error {
		s.Value = true
		emit(r.Value)
		return nil
	})
}

func withRows(in, rows textStream) textStream {
	return stream.Join(in, rows.Table("rows"), func(v string, _ *string) (string, bool) { return v, true })
}

const swapped = "has swapped two records"

func TestABacklogKeepsTheOrderOfAPartitionThatMeetsAnother(t *testing.T) {
	for name, before := range map[string]func(in, rows textStream) textStream{
		"Merge": func(in, rows textStream) textStream { return in.Merge(rows) },
		"Merge, beside a window": func(in, rows textStream) textStream {
			stream.Window(in, "w", stream.Windows{Size: time.Minute, Grace: time.Minute}, one)
			return in.Merge(rows)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				c.sendOutbox()
				c.runFor(outbox(before), 2*time.Second)
				require.Equal(t, 20, c.paidOrders())
				require.Empty(t, c.log.Lines(swapped))
			})
		})
	}
}

// The producer of each second order is 150 ms slower, and the price changes just after each order.
func TestAKeyByInAnotherBranchLeavesAJoinSorted(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		start := time.Now().Add(-time.Minute)
		at := func(i int) time.Time { return start.Add(time.Duration(i) * 100 * ms) }
		for i := range 20 {
			c.sendAt("rows", fmt.Sprint(i), "old", start.Add(-time.Second))
		}
		for i := range 20 {
			c.sendAt("rows", fmt.Sprint(i), "new", at(i).Add(10*ms))
			c.sendAt("in", fmt.Sprint(i^1), "order", at(i^1))
		}

		app := stream.New("app")
		in := textsOf(app, "in")
		stream.Join(in, textsOf(app, "rows").Table("rows"), func(_ string, price *string) (string, bool) {
			return *price, true
		}).To("out")
		stream.KeyBy(in, "id", firstWord).Table("orders")
		c.runFor(app, 3*time.Second)
		prices := c.finalRows("out")
		require.Len(t, prices, 20)
		for key, price := range prices {
			require.Equal(t, "old", price, key)
		}
	})
}

// The log cannot show whether a clock or a producer is slow. State with two inputs needs the times, so they decide.
func TestABacklogThatIsSortedBeforeKeyByWarnsOfASwap(t *testing.T) {
	for name, before := range map[string]func(in, rows textStream) textStream{
		"Join":            withRows,
		"Merge and state": func(in, rows textStream) textStream { return withState(in.Merge(rows)) },
		"beside a Join": func(in, rows textStream) textStream {
			withRows(in, rows)
			return in
		},
		"state, beside a Join": func(in, rows textStream) textStream {
			withRows(in, rows)
			return withState(in)
		},
	} {
		for way, test := range map[string]struct {
			options        []stream.Option
			paid, warnings int
		}{
			"by default":   {warnings: 1},
			"ArrivalOrder": {options: []stream.Option{stream.ArrivalOrder()}, paid: 20},
			"Grace":        {options: []stream.Option{stream.Grace(time.Second)}},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				inCluster(t, 1, func(t *testing.T, c *cluster) {
					c.sendOutbox()
					c.runFor(outbox(before, test.options...), 3*time.Second)
					require.Len(t, c.finalRows("out"), 20+strings.Count(name, "Merge"))
					require.Equal(t, test.paid, c.paidOrders())
					require.Len(t, c.log.Lines(swapped), test.warnings)
				})
			})
		}
	}
}

// The stage uses the keys here, so a slow producer's record still goes before those of other keys.
func TestABacklogIsSortedForAJoinBeforeKeyBy(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		start := time.Now().Add(-time.Minute)
		c.sendAt("rows", "k", "old", start)
		c.sendAt("rows", "k", "new", start.Add(20*ms))
		c.sendAt("in", "other", "quick", start.Add(30*ms))
		c.sendAt("in", "k", "slow", start.Add(10*ms))
		app := stream.New("app")
		joined := stream.Join(textsOf(app, "in"), textsOf(app, "rows").Table("rows"), inner)
		stream.KeyBy(joined, "id", strings.ToLower).Table("last").Changes().To("out")
		c.runFor(app, 2*time.Second)
		require.Equal(t, []string{"slow, old=slow, old"}, c.lines("out"))
		require.Empty(t, c.warnings())
	})
}

// slowList lists the numbers of a backlog in the order in which they reach one key. Each call takes 200 ms.
func slowList(keeps func(n int) bool, opts ...stream.Option) *stream.App {
	return describe(func(in textStream) {
		slow := in.Filter(func(v string) bool {
			time.Sleep(200 * ms)
			n, _ := strconv.Atoi(v)
			return keeps(n)
		})
		all := stream.KeyBy(slow, "all", func(string) string { return "all" })
		stream.Fold(all, "last", func(_, v string) string { return v }).Changes().To("out")
	}, opts...)
}

func (c *cluster) numbers() (list []int) {
	for _, r := range c.read("out") {
		n, _ := strconv.Atoi(string(r.Value))
		list = append(list, n)
	}
	return list
}

func TestResultsFlowBehindASlowFunctionInABacklog(t *testing.T) {
	wiretest.LongTest(t)
	all := func(int) bool { return true }
	for name, test := range map[string]struct {
		apart   time.Duration
		keeps   func(n int) bool
		dated   bool
		atLeast int // of the 150 calls in 30 s
	}{
		"a steady input":          {apart: 10 * ms, keeps: all, atLeast: 120},
		"EventTime":               {apart: 10 * ms, keeps: all, dated: true, atLeast: 120},
		"a task that writes none": {apart: 10 * ms, keeps: func(n int) bool { return n%6 != 3 }, atLeast: 100},
		"a bulk load":             {keeps: all, atLeast: 20}, // the other tasks' records go after the first one's
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 6, func(t *testing.T, c *cluster) {
				timeOf := func(n int) time.Time { return time.Unix(900_000_000, 0).Add(time.Duration(n) * test.apart) }
				var options []stream.Option
				if test.dated {
					options = append(options, stream.EventTime(func(v string) time.Time {
						n, _ := strconv.Atoi(v)
						return timeOf(n)
					}))
				}
				for n := range 1200 {
					if test.dated {
						c.sendNumber(n, int32(n%6), time.Now())
					} else {
						c.sendNumber(n, int32(n%6), timeOf(n))
					}
				}

				c.runFor(slowList(test.keeps, options...), 30*time.Second)
				t.Log("results:", len(c.numbers()))
				require.GreaterOrEqual(t, len(c.numbers()), test.atLeast)
				require.IsIncreasing(t, c.numbers())
			})
		})
	}
}

// A task that has just written only records from a fast clock must not promise their time.
func TestASlowTaskPromisesNoTimeOfAFastClock(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		start := time.Now().Add(-time.Hour)
		isAhead := func(n int) bool { return n%2 == 0 && n%40 < 20 }
		for n := range 120 {
			at := start.Add(time.Duration(n) * 10 * ms)
			r := keyed("in", "k", fmt.Sprint(n)).To(int32(n % 2))
			r.Timestamp = at
			if isAhead(n) {
				r.Timestamp = at.Add(30 * time.Second)
			}
			c.submit(r)
		}
		c.runFor(describe(func(in textStream) {
			slow := in.Filter(func(string) bool { time.Sleep(200 * ms); return true })
			byKind := stream.KeyBy(slow, "kind", func(v string) string {
				n, _ := strconv.Atoi(v)
				return fmt.Sprint(isAhead(n))
			})
			stream.Fold(byKind, "last", func(_, v string) string { return v }).Changes().To("out")
		}), 30*time.Second)
		require.Len(t, c.numbers(), 120)
		require.IsIncreasing(t, slices.DeleteFunc(c.numbers(), isAhead))
	})
}

// A tenth of the records comes in a batch every 5 s, hundreds of offsets after the others of its time.
func TestASlowTaskWaitsForTheBatchesOfASlowProducer(t *testing.T) {
	wiretest.LongTest(t)
	const records, batch = 1000, 330
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		start := time.Now().Add(-time.Hour)
		for first := 0; first < records; first += batch {
			for _, isBatched := range []bool{false, true} {
				for n := first; n < min(first+batch, records); n++ {
					if (n%10 == 0) == isBatched {
						c.sendAt("in", fmt.Sprint(n), fmt.Sprint(n), start.Add(time.Duration(n)*15*ms))
					}
				}
			}
		}
		c.runFor(describe(func(in textStream) {
			slow := in.Filter(func(string) bool { time.Sleep(60 * ms); return true })
			stream.Window(stream.KeyBy(slow, "id", strings.ToLower), "w", stream.Windows{Size: time.Second, Grace: time.Second}, one)
		}, stream.DeadLetter("dead")), 65*time.Second)
		require.Zero(t, len(c.read("dead")))
	})
}

// With new partitions, a producer moves most keys at once.
func TestAddedPartitionsAreReadBeforeWindowsClose(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.run(sumByValue(stream.Windows{Size: 10 * time.Second, Grace: 2 * time.Second}, stream.DeadLetter("dead")))
		partitions := 3
		for i := range 200 {
			if i == 30 {
				partitions = 6
				c.grow("in", partitions)
			}
			c.submit(keyed("in", "k", "v").To(int32(i % partitions)))
			time.Sleep(200 * ms)
		}
		require.Empty(t, c.read("dead"))
		require.GreaterOrEqual(t, len(c.read("out")), 3)
		require.Len(t, c.log.Lines("new partitions may come too late"), 1)
	})
}
