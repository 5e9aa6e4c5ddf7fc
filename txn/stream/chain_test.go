package stream_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type windowCounts = *stream.Stream[string, stream.Windowed[int]]

var (
	fiveSeconds  = stream.Windows{Size: 5 * time.Second}
	firstOfChain = stream.Windows{Size: 5 * time.Second, Grace: shortGrace}
)

func underOneKey(c windowCounts, name string) windowCounts {
	return stream.KeyBy(c, name, func(stream.Windowed[int]) string { return "all" })
}

// addUp writes the sum of the counts of each window to "out".
func addUp(c windowCounts, w stream.Windows) {
	stream.MapValues(stream.Window(c, "sums", w, addCounts),
		func(_ string, w stream.Windowed[int]) (string, bool) { return fmt.Sprint(w.Value), true }).To("out")
}

// sendTo is sendAt for one partition.
func (c *cluster) sendTo(topic string, partition int32, key, value string, at time.Time) {
	c.submit(producer.Record{Topic: topic, Key: []byte(key), Value: []byte(value), Timestamp: at}.To(partition))
}

// chains have a window, and a later one that adds up its counts under the key "all". Only the value "1" counts.
func chains() map[string]func(in textStream) {
	count := func(n int, v string) int { return n + len(v) }
	first := func(in textStream) windowCounts { return stream.Window(in, "first", firstOfChain, count) }
	return map[string]func(in textStream){
		"two windows": func(in textStream) { addUp(underOneKey(first(in), "all"), fiveSeconds) },
		"the second has Idle": func(in textStream) {
			addUp(underOneKey(first(in), "all"), stream.Windows{Size: 5 * time.Second, Idle: time.Second})
		},
		"behind a repartition": func(in textStream) { addUp(underOneKey(first(in.Repartition("r")), "all"), fiveSeconds) },
		"a stage between":      func(in textStream) { addUp(underOneKey(first(in).Repartition("r"), "all"), fiveSeconds) },
		"three windows": func(in textStream) {
			second := stream.Windows{Size: 5 * time.Second, Grace: 9 * time.Second} // just covers the first
			addUp(underOneKey(stream.Window(first(in).Repartition("r"), "second", second, addCounts), "all"), fiveSeconds)
		},
		"sessions": func(in textStream) {
			addUp(underOneKey(stream.Sessions(in, "first", stream.Windows{Size: 500 * ms}, count, sumOf), "all"), fiveSeconds)
		},
	}
}

func TestALaterWindowGetsTheResultsOfQuietPartitions(t *testing.T) {
	lives := []string{"live", "backlog", "restart"}
	for name, chain := range wiretest.QuickCases(t, chains(), "two windows") {
		for _, life := range lives {
			t.Run(name+"/"+life, func(t *testing.T) { runWithQuietPartitions(t, chain, life) })
		}
	}
}

func TestEachKindOfChainGetsTheResultsOfQuietPartitions(t *testing.T) {
	wiretest.LongTest(t)
	for name, chain := range chains() {
		t.Run(name, func(t *testing.T) { runWithQuietPartitions(t, chain, "live") })
	}
}

func runWithQuietPartitions(t *testing.T, chain func(textStream), life string) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		app := describe(chain, stream.Workers(2))
		var p *process
		if life != "backlog" {
			p = c.run(app)
		}
		for i := range 70 {
			value := ""
			if i < 10 {
				value = "1"
				c.sendTo("in", 1, fmt.Sprint("quiet", i), value, time.Now())
				c.sendTo("in", 2, fmt.Sprint("still", i), value, time.Now())
			}
			c.sendTo("in", 0, "hot", value, time.Now())
			if i == 12 && life == "restart" {
				_ = p.stop()
				c.run(app)
			}
			time.Sleep(time.Second)
		}
		if life == "backlog" {
			c.run(app)
		}
		time.Sleep(50 * time.Second)
		produced := c.Requests(wire.KeyProduce)
		time.Sleep(time.Minute)
		require.Equal(t, produced, c.Requests(wire.KeyProduce), "an idle application writes nothing")
		require.NotEmpty(t, c.log.Lines("set Windows.Idle of"))

		for range 2 { // once for each window that waits for records
			for i := range 10 {
				c.sendTo("in", 1, fmt.Sprint("quiet", i), "", time.Now())
				c.sendTo("in", 2, fmt.Sprint("still", i), "", time.Now())
			}
			time.Sleep(10 * time.Second)
		}
		require.Equal(t, 30, c.sumOf("all"))
		require.Empty(t, c.log.Lines("dropped late records"))
	})
}

func TestALaterWindowWaitsForAPartitionThatLags(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.run(describe(chains()["two windows"]))
		for i := range 60 {
			c.sendTo("in", 0, "punctual", "", time.Now())
			c.sendTo("in", 1, "lagging", "1"[:min(1, max(30-i, 0))], time.Now().Add(-10*time.Minute))
			time.Sleep(3 * time.Second)
		}
		require.Equal(t, 30, c.sumOf("all"))
		require.Empty(t, c.log.Lines("dropped late records"))
		require.NotEmpty(t, c.log.Lines("Window sums sends no results"))
	})
}

func TestALaterWindowDoesNotCloseAnEarlierOneWhoseProducerPauses(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.run(describe(chains()["two windows"]))
		start := time.Now()
		c.sendTo("in", 1, "pauses", "1", start)
		for range 10 {
			time.Sleep(10 * time.Second)
			c.sendTo("in", 0, "hot", "", time.Now())
		}
		for i := range 10 {
			c.sendTo("in", 1, "pauses", "1", start.Add(time.Duration(i)*time.Second))
		}
		c.sendTo("in", 1, "pauses", "", time.Now())
		time.Sleep(5 * time.Second)
		require.Equal(t, 11, c.sumOf("all"))
		require.Empty(t, c.log.Lines("dropped late records"))
	})
}

func TestIdleEndsTheWaitForAPartitionThatStaysQuiet(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		chain := func(idle time.Duration) *stream.App {
			return describe(func(in textStream) { addUp(totals(in, stream.Windows{Size: 5 * time.Second, Idle: idle}), fiveSeconds) })
		}
		p := c.run(chain(0))
		c.sendTo("in", 1, "quiet", "v", time.Now())
		for range 3 {
			time.Sleep(time.Minute)
			c.sendTo("in", 0, "hot", "v", time.Now())
		}
		time.Sleep(2 * time.Minute)
		require.Zero(t, c.sumOf("all"))
		require.NotEmpty(t, c.log.Lines("Window sums sends no results"))
		waits := p.cl.Metrics().Waits
		require.NotEmpty(t, waits, "for the alerts")
		require.ErrorContains(t, waits[0].Err, "Window sums sends no results")
		require.Greater(t, time.Since(waits[0].Since), time.Minute)

		_ = p.stop()
		c.runFor(chain(time.Second), 20*time.Second)
		require.Equal(t, 3, c.sumOf("all"), "only the last window is still open")
		require.Empty(t, c.log.Lines("dropped late records"))
	})
}

func TestAWindowGetsTheResultsOfAQuietInputOfItsOwnTask(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		zeros := stream.MapValues(texts(app, "in"), func(string, string) (stream.Windowed[int], bool) {
			return stream.Windowed[int]{}, true
		})
		addUp(stream.Window(texts(app, "rows"), "first", fiveSeconds, one).Merge(zeros), fiveSeconds)
		c.run(app)
		c.send("rows", "all", "v")
		for range 50 {
			time.Sleep(time.Second)
			c.send("in", "all", "v")
		}
		c.send("rows", "all", "v")
		time.Sleep(time.Second)
		require.Equal(t, 1, c.sumOf("all"))
		require.Empty(t, c.warnings())
	})
}

// A task without a partition of the repartition topic reads no requests.
func TestALaterWindowWithFewerPartitionsGetsTheResultsOfQuietOnes(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, []fakebroker.Option{fakebroker.Topic("in", 2)}, 1, "rows", "out")
		app := stream.New("app")
		addUp(totals(texts(app, "in"), firstOfChain).Merge(stream.From[string, stream.Windowed[int]](app, "rows")), fiveSeconds)
		c.run(app)
		c.sendTo("in", 1, "quiet", "v", time.Now())
		c.sendTo("in", 0, "hot", "v", time.Now())
		for range 3 {
			time.Sleep(30 * time.Second)
			c.sendTo("in", 0, "hot", "v", time.Now())
		}
		c.sendTo("in", 1, "quiet", "v", time.Now())
		time.Sleep(5 * time.Second)
		require.Equal(t, 3, c.sumOf("all"))
		require.Empty(t, c.log.Lines("dropped late records"))
	})
}
