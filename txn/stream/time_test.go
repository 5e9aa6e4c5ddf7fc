package stream_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The consumer gives each task a long run of records in turn, so in a backlog each is far ahead of the others at times.
func TestAReplayGivesTheResultsOfTheLiveRun(t *testing.T) {
	wiretest.LongTest(t)
	s := smallShop{windows: stream.Windows{Size: time.Second, Grace: shortGrace, Idle: 5 * time.Second}, remind: time.Second}
	results := func(live bool) (got []string) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 4, "orders", "customers", "results", "shop-dead")
			if live {
				c.run(s.app())
				c.run(s.app())
			}
			time.Sleep(10 * time.Second)
			source := shopper{intN: rand.New(rand.NewPCG(1, 1)).IntN, customers: 40}
			var inputs []input
			for i := range wiretest.Effort(t, 2_000, 40_000) {
				in := source.next()
				in.at = time.Now().Add(time.Duration(i%20-19) * time.Millisecond)
				inputs = append(inputs, in)
				if c.sendAt(in.topic(), in.customer, in.value, in.at); i%20 == 19 {
					require.NoError(t, c.p.Flush(t.Context()))
					time.Sleep(20 * time.Millisecond)
				}
			}
			if !live {
				time.Sleep(time.Hour)
				slow := s
				slow.before = func() { time.Sleep(time.Millisecond) }
				c.run(s.app())
				c.run(slow.app())
			}
			time.Sleep(wiretest.Effort(t, 20*time.Second, 2*time.Minute))
			want, _ := s.results(inputs, time.Now())
			got = c.lines("results")
			require.Equal(t, want, got)
			require.Empty(t, c.lines("shop-dead"))
			require.Empty(t, c.warnings())
		})
		return got
	}
	require.Equal(t, results(true), results(false))
}

func sumByValue(w stream.Windows, opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	byValue := stream.KeyBy(stream.From[string, string](app, "in"), "by-value", func(v string) string { return v })
	stream.Window(byValue, "counts", w, func(n int, _ string) int { return n + 1 }).To("out")
	return app
}

func TestAnIdleApplicationWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := streamtest.Start(t, shop())
		x.Send("orders", "c1", Order{ID: "7", Cents: 900})
		time.Sleep(10 * time.Second)
		produced, commits := x.Cluster.Requests(wire.KeyProduce), x.Cluster.Requests(wire.KeyEndTxn)
		time.Sleep(4 * time.Minute) // after five, the offsets are committed again
		require.Equal(t, produced, x.Cluster.Requests(wire.KeyProduce))
		require.Equal(t, commits, x.Cluster.Requests(wire.KeyEndTxn))
	})
}

func TestIdleClosesAWindowByTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, "in", "out", "dead")
		c.run(sumByValue(stream.Windows{Size: time.Minute, Grace: time.Second, Idle: 10 * time.Second}, stream.DeadLetter("dead")))
		start := time.Now().Truncate(time.Minute)
		c.send("in", "k", "a")
		time.Sleep(time.Until(start.Add(70 * time.Second)))
		require.Empty(t, c.lines("out"))
		time.Sleep(3 * time.Second)
		require.Equal(t, []string{`a={"start":"2000-01-01T00:00:00Z","end":"2000-01-01T00:01:00Z","value":1}`}, c.lines("out"))

		c.sendAt("in", "k", "a", start)
		time.Sleep(3 * time.Second)
		require.Len(t, c.lines("out"), 1)
		require.Equal(t, []string{"a=a"}, c.lines("dead"))
		require.Len(t, c.log.Lines("dropped late records"), 1)
	})
}

func TestWithoutIdleAQuietWindowIsOneWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, "in", "out")
		c.run(sumByValue(stream.Windows{Size: time.Minute}))
		c.send("in", "k", "a")
		time.Sleep(6 * time.Minute)
		require.Empty(t, c.lines("out"))
		require.Len(t, c.warnings(), 1)
		require.Contains(t, c.warnings()[0], "Set Windows.Idle")

		c.send("in", "k", "a") // the other two partitions stay quiet, and must not hold time back
		time.Sleep(3 * time.Second)
		require.Len(t, c.lines("out"), 1)
	})
}

func TestTimeWaitsForAnInputThatCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, "orders", "customers", "results", "shop-dead")
		s := smallShop{windows: stream.Windows{Size: time.Second, Idle: time.Second}, remind: 10 * time.Second}
		c.run(s.app())
		c.send("orders", "c", Order{ID: "1", Cents: 5})
		time.Sleep(2 * time.Second)
		hang := c.Inject(fault.On(wire.KeyFetch, wire.KeyListOffsets).DropConnection())
		time.Sleep(time.Second)
		c.send("customers", "c", Customer{"de"})
		c.send("orders", "c", Order{ID: "1", Cents: 5, Paid: true})
		time.Sleep(2 * time.Minute)
		require.NotEmpty(t, c.log.Lines("cause=connection", "orders-0"))
		require.NotEmpty(t, c.log.Lines("records, windows or timers wait until"))
		hang.Remove()
		time.Sleep(10 * time.Second)
		results := c.lines("results")
		require.Len(t, results, 1, "the sale, and no reminder")
		require.Contains(t, results[0], "de=")
	})
}

func TestDelayKeepsOrderHeadersAndNulls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		stream.From[string, string](app, "in").Delay("wait", func(r stream.Record[string, string]) time.Time {
			return r.Time.Truncate(time.Minute).Add(time.Minute)
		}).To("out")
		c := newCluster(t, 1, "in", "out")
		first := c.run(app)
		for i := range 300 {
			c.sendAt("in", "k", fmt.Sprint(i), time.Now())
		}
		c.submit(withHeader("in", "trace", "t1"))
		time.Sleep(30 * time.Second)
		first.stop()
		c.run(app)
		time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute - time.Second)))
		require.Empty(t, c.read("out"))
		time.Sleep(1200 * time.Millisecond)
		out := c.read("out")
		require.Len(t, out, 301)
		for i, r := range out[:300] {
			require.Equal(t, fmt.Sprint(i), string(r.Value))
		}
		require.True(t, out[300].Key == nil && out[300].Value == nil)
		require.Equal(t, "t1", string(out[300].Headers.Get("trace")))
		require.Zero(t, app.Status()[0].Rows)
	})
}

// Together the timers take longer than a transaction may.
func TestSlowTimersSpanTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		fired := stream.Process(stream.From[string, string](app, "in"), "timers",
			func(r stream.Record[string, string], s *stream.State[struct{}], emit func(string)) error {
				if s.Woke {
					time.Sleep(80 * time.Millisecond)
					emit("timer")
				} else if r.Value == "set" {
					s.Wake = r.Time.Add(time.Second)
				} else {
					emit("record")
				}
				return nil
			})
		stream.Window(fired, "counts", stream.Windows{Size: time.Second, Idle: time.Minute}, func(n int, _ string) int { return n + 1 }).To("out")
		c := newCluster(t, 1, "in", "out")
		old := time.Now().Add(-time.Hour)
		for i := range 200 {
			c.sendAt("in", fmt.Sprint(i), "set", old)
		}
		c.sendAt("in", "other", "jump", old.Add(time.Minute)) // it must not close the window of the timers' results
		c.run(app)
		time.Sleep(20 * time.Second)
		require.Len(t, c.read("out"), 201)
		require.Empty(t, c.warnings())
	})
}

func TestAStreamJoinsATableThatItFeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := stream.New("app")
		in := stream.From[string, string](app, "in")
		mentions := stream.KeyBy(in, "by-value", func(v string) string { return v }).Count("mentions")
		stream.Join(in, mentions, func(_ string, n *int64) (int64, bool) {
			if n == nil {
				return 0, true
			}
			return *n, true
		}).To("out")
		x := streamtest.Start(t, app)
		x.Send("in", "a", "b")
		x.Send("in", "c", "b")
		require.Len(t, streamtest.Read[string, int64](x, "out"), 2)
		x.Send("in", "b", "z")
		require.Equal(t, int64(2), streamtest.Read[string, int64](x, "out")[2].Value)
	})
}
