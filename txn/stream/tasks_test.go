package stream_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The size of this test is the number of tasks.
func TestMoreTasksMakeMoreSlowCallsAtOnce(t *testing.T) {
	wiretest.LongTest(t)
	for _, tasks := range []int{3, wiretest.Effort(t, 8, 24)} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			var calls atomic.Int64
			c.run(describe(func(in *stream.Stream[string, string]) {
				in.Repartition("calls").Filter(func(string) bool {
					time.Sleep(10 * ms)
					calls.Add(1)
					return true
				}).To("out")
			}, stream.Tasks(tasks), stream.Workers(tasks)))
			time.Sleep(20 * time.Second) // all workers get their tasks
			c.sendMany(500 * tasks)
			time.Sleep(time.Second)
			calls.Store(0)
			time.Sleep(3 * time.Second)
			rate := int(calls.Load() / 3)
			t.Logf("%d tasks: %d records a second", tasks, rate)
			require.Greater(t, rate, 90*tasks)
			time.Sleep(5 * time.Second)
			require.Equal(t, 500*tasks, len(c.read("out")))
			require.Empty(t, c.warnings())
		})
	}
}

func TestTheNumberOfTasksIsFixedAtTheFirstStart(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		require.ErrorContains(t, c.run(appender(true, stream.Tasks(0))).failure(t), "Tasks is 0, and must be")
		require.ErrorContains(t, c.run(appender(false, stream.Tasks(2))).failure(t), "Call Repartition before Fold all")
		for _, option := range []stream.Option{stream.Tasks(5), stream.Tasks(5), nil} {
			c.sendRound(partition.Default, 3, "in", "a")
			c.runFor(appender(true, option), 2*time.Second)
		}
		c.requireRows("aaa")

		fewer := appender(true, stream.Tasks(2))
		require.ErrorContains(t, c.run(fewer).failure(t), "Tasks is 2, but the application has had 5 tasks")
		c.deleteTopic("app-tasks")
		require.ErrorContains(t, c.run(fewer).failure(t), `the internal topic "app-all-changelog" has 5 partitions`)
		c.resetApp()
		c.sendRound(partition.Default, 3, "in", "b")
		c.runFor(fewer, 2*time.Second)
		c.requireRows("aaab")
		require.Empty(t, c.warnings())
	})
}

func TestTasksWithoutARepartitionAreAWarning(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.sendRound(partition.Default, 3, "in", "a")
		app := appender(false, stream.Tasks(6), stream.AllowGrowth())
		c.runFor(app, time.Second)
		c.requireRows("a")
		require.Len(t, c.log.Lines("some tasks have no work"), 1)
		c.grow("in", 12)
		require.ErrorContains(t, c.run(app).failure(t), "both counts to be multiples of the 6 tasks")
	})
}
