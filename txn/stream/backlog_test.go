package stream_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/txn/stream/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A task that writes no rows says only once a second that it is caught up. The stream must not wait for that each time
// its queue is refilled.
func TestAQuietRepartitionTopicDoesNotSlowAnotherInput(t *testing.T) {
	wiretest.LongTest(t)
	const records, each = 1000, 10
	pad := strings.Repeat("x", 50_000)
	for _, live := range []bool{false, true} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			app := stream.New("app")
			var joined atomic.Int64
			rows := stream.From[string, string](app, "rows").Repartition("r").Table("rows")
			stream.Join(stream.From[string, string](app, "in"), rows, func(_ string, row *string) (string, bool) {
				if row != nil {
					joined.Add(1)
				}
				return "", false
			}).To("out")
			c.send("rows", "k", "row")
			if live {
				c.run(app)
			}
			time.Sleep(3 * time.Second)
			for range records / each { // 10 MB a second
				for range each {
					c.sendAt("in", "k", pad, time.Now())
				}
				time.Sleep(50 * time.Millisecond)
			}
			if !live {
				c.run(app)
			}
			time.Sleep(3 * time.Second)
			require.EqualValues(t, records, joined.Load(), "live: %t", live)
		})
	}
}

// Prices are loaded while the task works on a backlog of orders, long before an order needs one.
func TestABacklogWaitsForAnInputThatFillsLater(t *testing.T) {
	wiretest.LongTest(t)
	const priced = 3000
	for name, way := range map[string]struct {
		unpriced      int
		repartitioned bool
	}{"the orders are queued already": {1000, false}, "they are not": {25_000, false}, "after a repartition": {1000, true}} {
		t.Run(name, func(t *testing.T) {
			unpriced := way.unpriced
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				base := time.Now().Add(-time.Hour)
				at := func(i int) time.Time { return base.Add(time.Duration(i) * time.Millisecond) }
				for i := range unpriced + priced {
					c.sendAt("in", "k", strconv.Itoa(i), at(i))
				}
				var done, right atomic.Int64
				app := stream.New("app")
				rows := stream.From[string, string](app, "rows")
				link, pad := 1_000_000, strings.Repeat("x", 2000) // the prices need several fetches
				if way.repartitioned {
					rows, link, pad = rows.Repartition("r"), 0, ""
				}
				prices := rows.Table("prices")
				stream.Join(stream.From[string, string](app, "in"), prices, func(order string, price *string) (string, bool) {
					if done.Add(1) < 500 {
						time.Sleep(10 * time.Millisecond)
					}
					if price != nil && *price == order+pad {
						right.Add(1)
					}
					return "", false
				}).To("out")
				c.launchAs(&process{bytesPerSecond: link}, app.Run)
				time.Sleep(2 * time.Second)
				for i := unpriced; i < unpriced+priced; i++ {
					c.sendAt("rows", "k", strconv.Itoa(i)+pad, at(i))
				}
				time.Sleep(time.Minute)
				require.EqualValues(t, priced, right.Load())
			})
		})
	}
}

// Marks take as long as the commits of all stages before them, so no fixed age tells whether they are recent.
func TestABacklogWaitsOnceForSlowMarks(t *testing.T) {
	const records = 1000
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		app := stream.New("app", stream.CommitEvery(2*time.Second))
		var joined atomic.Int64
		rows := stream.From[string, string](app, "rows").Repartition("r")
		table := stream.KeyBy(rows, "k", func(string) string { return "k" }).Table("rows")
		stream.Join(stream.From[string, string](app, "in"), table, func(string, *string) (string, bool) {
			joined.Add(1)
			return "", false
		}).To("out")
		c.send("rows", "k", "row")
		pad := strings.Repeat("x", 50_000)
		for range records {
			c.sendAt("in", "k", pad, time.Now())
		}
		c.run(app)
		time.Sleep(20 * time.Second)
		require.EqualValues(t, records, joined.Load())
	})
}

// Each row is older than all payments, and goes first. That delays them, but must neither stop them nor limit their rate.
func TestASteadyTrickleOfOldRowsDoesNotSlowAJoin(t *testing.T) {
	wiretest.LongTest(t)
	type text = *stream.Stream[string, string]
	toOneKey := func(s text, name string) text { return stream.KeyBy(s, name, func(string) string { return "k" }) }
	join := func(payments, rows text) text {
		return stream.Join(payments, rows.Table("t"), func(payment string, _ *string) (string, bool) { return payment, true })
	}
	shapes := map[string]func(payments, rows text) text{
		"plain payments":         func(payments, rows text) text { return join(payments, toOneKey(rows.Repartition("a"), "b")) },
		"two repartition topics": func(payments, rows text) text { return join(toOneKey(payments, "a"), rows.Repartition("b")) },
		"one repartition topic":  func(payments, rows text) text { return toOneKey(payments.Merge(rows), "a") },
	}
	const perSecond = 60
	seconds := wiretest.Effort(t, 24, 40)
	mayLag := seconds * 3 / 8
	const defaultBudget = 8 << 20
	// Large payments overflow their lane. The quick sample has one shape for each size, and shrinks the lanes with it.
	shrink := wiretest.Effort(t, 10, 1)
	small, large := 10, 50_000/shrink
	quickSizes := map[string][]int{"two repartition topics": {small}, "one repartition topic": {large}}
	for name, shape := range shapes {
		payer := "k"
		if name == "one repartition topic" {
			payer = "a" // of another task than the rows
		}
		for _, size := range wiretest.Effort(t, quickSizes[name], []int{small, large}) {
			t.Run(fmt.Sprint(name, ", ", size), func(t *testing.T) {
				inCluster(t, 3, func(t *testing.T, c *cluster) {
					app := stream.New("app")
					hooks.Of(app).Options.HeldBudget = wiretest.Effort(t, defaultBudget/shrink, 0)
					var paid atomic.Int64
					all := shape(stream.From[string, string](app, "in"), stream.From[string, string](app, "rows"))
					stream.Fold(all, "last", func(_ int, value string) int {
						if value != "row" {
							paid.Add(1)
						}
						return len(value)
					})
					c.run(app)
					for range seconds * 10 {
						c.sendAt("rows", "k", "row", time.Now().Add(-time.Hour))
						for range perSecond / 10 {
							c.sendAt("in", payer, strings.Repeat("x", size), time.Now())
						}
						time.Sleep(100 * time.Millisecond)
					}
					t.Log("the lag in seconds:", seconds-int(paid.Load())/perSecond)
					require.Greater(t, paid.Load(), int64((seconds-mayLag)*perSecond))
				})
			})
		}
	}
}
