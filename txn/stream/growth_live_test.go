package stream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Two producers share the keys, and one of them has old metadata.
func TestARepartitionSortsAKeysOldAndNewPartition(t *testing.T) {
	wiretest.LongTest(t)
	type lines = *stream.Stream[string, string]
	routes := map[string]func(lines) lines{
		"Repartition": func(in lines) lines { return in.Repartition("r") },
		"KeyBy": func(in lines) lines {
			pairs := stream.MapValues(in, func(k, v string) ([2]string, bool) { return [2]string{k, v}, true })
			pairs = stream.KeyBy(pairs, "r", func(pair [2]string) string { return pair[0] })
			return stream.MapValues(pairs, func(_ string, pair [2]string) (string, bool) { return pair[1], true })
		},
		"beside a Count": func(in lines) lines {
			in.Count("n")
			return in.Repartition("r")
		},
		"after a Table": func(in lines) lines { return in.Table("rows").Changes().Repartition("r") },
	}
	for name, route := range wiretest.QuickCases(t, routes, "KeyBy", "beside a Count", "after a Table") {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				c.run(describe(func(in lines) { stream.Fold(route(in), "all", appendText).Changes().To("out") },
					stream.AllowGrowth(), stream.Grace(10*time.Second)))
				time.Sleep(5 * time.Second)
				c.grow("in", 6)
				want := ""
				for round := range 40 {
					c.sendRound(partition.Default, 6-round%2*3, "in", fmt.Sprint(round, " "))
					want += fmt.Sprint(round, " ")
					time.Sleep(100 * ms)
				}
				time.Sleep(40 * time.Second)
				c.requireRows(want)
			})
		})
	}
}

// From 3 to 4 partitions, keys also move among the old ones, which the tasks are reading.
func TestLiveGrowthGivesNoKeyASecondRow(t *testing.T) {
	for name, place := range map[string]partition.Partitioner{
		"Java": partition.Default, "librdkafka": partition.Librdkafka, "sarama": partition.Sarama,
	} {
		for _, option := range []stream.Option{nil, stream.AllowGrowth()} {
			t.Run(name, func(t *testing.T) {
				inCluster(t, 3, func(t *testing.T, c *cluster) {
					p := c.run(appender(false, option, stream.Workers(2)))
					c.sendRound(place, 3, "in", "a")
					time.Sleep(12 * time.Second)
					c.grow("in", 4)
					c.sendRound(place, 4, "in", "b")
					require.ErrorContains(t, p.failure(t), "keys have moved away from their state")

					rows := map[string]bool{}
					for _, r := range c.read("app-all-changelog") {
						rows[fmt.Sprint(r.Partition, string(r.Key))] = true
					}
					require.Equal(t, 100, len(rows))
					if name == "Java" {
						c.runFor(appender(true), 5*time.Second)
						c.requireRows("ab")
					}
				})
			})
		}
	}
}

// Without AllowGrowth, a task may process a key's later record before it finds the partition of an earlier one.
func TestAResetRepairsTheOrderAfterLiveGrowth(t *testing.T) {
	for _, next := range []*stream.App{
		appender(true), appender(true, stream.Grace(time.Second), stream.Tasks(3)),
		appender(false, stream.AllowGrowth(), stream.Tasks(3)),
	} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			p := c.run(appender(false))
			time.Sleep(2 * time.Second)
			c.grow("in", 6)
			c.sendRound(partition.Default, 6, "in", "a")
			c.sendRound(partition.Default, 3, "in", "b")
			require.ErrorContains(t, p.failure(t), "keys have moved away from their state")
			c.resetApp()
			c.runFor(next, 10*time.Second)
			c.requireRows("ab")
		})
	}
}
