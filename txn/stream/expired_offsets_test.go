package stream_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// tasksPartition gets the start record.
var tasksPartition = admin.TopicPartition{Topic: "app-tasks"}

// withShortRetention calls f with a cluster whose offsets expire after ten minutes.
func withShortRetention(t *testing.T, f func(t *testing.T, c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		f(t, newClusterWith(t, []fakebroker.Option{fakebroker.Config("log.retention.ms", "-1"),
			fakebroker.Config("offsets.retention.minutes", "10"),
			fakebroker.Config("offsets.retention.check.interval.ms", "10000")}, 1, "in", "out"))
	})
}

func copier(opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	stream.From[string, string](app, "in").To("out")
	return app
}

func TestAnApplicationWhoseOffsetsHaveExpiredRepeatsNothing(t *testing.T) {
	for name, test := range map[string]struct {
		build   func(textStream)
		outputs int
		reset   string
	}{
		"without state": {func(in textStream) { in.To("out") }, 300, "'ottla streams reset app'"},
		"with closed windows": {func(in textStream) {
			countsBy(in, stream.Windows{Size: time.Second, Grace: shortGrace, Idle: time.Second})
		},
			300, "'ottla streams reset app --delete-topic app-w-changelog'"},
	} {
		t.Run(name, func(t *testing.T) {
			withShortRetention(t, func(t *testing.T, c *cluster) {
				app := describe(test.build)
				for i := range 300 {
					c.sendAt("in", fmt.Sprint(i), "v", time.Now())
				}
				c.runFor(app, 10*time.Second)
				require.Len(t, c.read("out"), test.outputs)
				stopped := time.Now()
				_, err := admin.New(c.cl).DeleteRecords(t.Context(), map[admin.TopicPartition]int64{tasksPartition: 1})
				require.NoError(t, err, "as retention does")
				time.Sleep(12 * time.Minute)
				c.send("in", "new", "v")

				err = c.run(app).failure(t)
				require.ErrorContains(t, err, `it has run before, but the group "app" has no offsets`)
				require.ErrorContains(t, err, "'ottla groups reset-offsets app --topic in --to-datetime TIME --execute'")
				require.ErrorContains(t, err, test.reset)
				require.Len(t, c.read("out"), test.outputs)

				c.reset(admin.At(stopped), admin.TopicPartition{Topic: "in"})
				c.runFor(app, 10*time.Second)
				require.Len(t, c.read("out"), test.outputs+1)

				c.resetApp()
				c.runFor(app, 10*time.Second)
				require.Len(t, c.read("out"), 2*(test.outputs+1))
				require.Empty(t, c.warnings())
			})
		})
	}
}

func TestAWindowThatWasHeldOpenSurvivesExpiredOffsets(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		app := describe(func(in textStream) { addUp(totals(in, fiveSeconds), fiveSeconds) })
		p := c.run(app)
		c.sendTo("in", 1, "quiet", "v", time.Now())
		for range 4 {
			c.sendTo("in", 0, "hot", "v", time.Now())
			time.Sleep(30 * time.Second)
		}
		_ = p.stop()
		require.Zero(t, c.sumOf("all"))

		c.deleteGroup()
		c.setOffsets("in", admin.Latest)
		c.setOffsets("app-all-repartition", admin.Earliest)
		c.run(app)
		time.Sleep(10 * time.Second)
		for range 2 {
			c.sendTo("in", 0, "hot", "v", time.Now())
			c.sendTo("in", 1, "quiet", "v", time.Now())
			time.Sleep(30 * time.Second)
		}
		require.Equal(t, 5, c.sumOf("all"))
	})
}

func TestARunThatIsCutOffUntilItsOffsetsExpireRepeatsNothing(t *testing.T) {
	withShortRetention(t, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		p := c.run(copier())
		time.Sleep(5 * time.Second)
		p.freeze(15 * time.Minute)
		time.Sleep(15 * time.Minute)
		require.ErrorContains(t, p.failure(t), "has no offsets")
		require.Len(t, c.read("out"), 1)
	})
}

func TestTheStartRecordIsWrittenOnceAndShowsNoLag(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		for range 3 {
			first, second := c.run(copier()), c.run(copier(stream.Workers(2)))
			time.Sleep(20 * time.Second)
			require.Equal(t, context.Canceled, first.stop())
			require.Equal(t, context.Canceled, second.stop())
		}
		require.Equal(t, []string{"__stream.started=1"}, c.lines("app-tasks"))
		offsets, err := admin.New(c.cl).ListGroupOffsets(t.Context(), "app")
		require.NoError(t, err)
		i := slices.IndexFunc(offsets, func(o admin.GroupOffset) bool { return o.TopicPartition == tasksPartition })
		require.EqualValues(t, 1, offsets[i].Offset)
	})
}

func TestAFirstRunThatCommitsNothingStartsAgain(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := describe(func(in textStream) { in.Repartition("again").Count("n").Changes().To("out") })
		c.send("in", "k", "v")
		stuck := c.Inject(fault.On(wire.KeyEndTxn).DropConnection())
		p := c.run(app)
		time.Sleep(5 * time.Second)
		p.kill()
		time.Sleep(time.Minute)
		stuck.Remove()
		c.runFor(describe(func(in textStream) { in.Repartition("again").Count("n").Changes().To("out") }), time.Minute)
		require.Len(t, c.read("out"), 1)
	})
}

// An application of v0.7.0 has none either.
func TestWithoutAStartRecordTheChangelogsShowAnEarlierRun(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := describe(func(in textStream) {
			countsBy(in, stream.Windows{Size: time.Second, Grace: shortGrace, Idle: time.Second})
		})
		c.Inject(fault.On(wire.KeyProduce).Topic("app-tasks").Error(errcode.TopicAuthorizationFailed))
		c.send("in", "k", "v")
		c.runFor(app, 10*time.Second)
		require.Equal(t, []string{"k=1"}, c.lines("out"))
		require.Len(t, c.log.Lines("cannot write the record which shows"), 1)

		c.deleteGroup()
		require.ErrorContains(t, c.run(app).failure(t), "has no offsets")
	})
}

func TestAFailedStartRecordIsWrittenLater(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.Inject(fault.On(wire.KeyProduce).Topic("app-tasks").Error(errcode.TopicAuthorizationFailed).Times(1))
		c.runFor(copier(), 6*time.Minute)
		require.Len(t, c.read("app-tasks"), 1)
	})
}
