package stream_test

import (
	"fmt"
	"hash/crc32"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
)

func TestRunListsAllMistakesOfTheDescription(t *testing.T) {
	type hidden struct {
		Name  string
		cents int
	}
	app := stream.New("app", stream.Workers(0), stream.EventTime(func(*Order) time.Time { return time.Time{} }),
		stream.Codec(producer.String, consumer.String, "ordres"), stream.DeadLetter("in"))
	in := stream.From[string, string](app, "in")
	in.Count("a")
	in.Table("a")
	in.Count("my counts")
	stream.Fold(in, "sums", func(h hidden, _ string) hidden { h.cents++; return h })
	stream.Window(in, "w", stream.Windows{Size: 60}, func(n int, _ string) int { return n })
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in")
		err := c.run(app).failure(t)
		for _, want := range []string{
			"Workers is 0", "EventTime is for values of type *stream_test.Order", `Codec names the topic "ordres"`,
			`the dead-letter topic "in" is also an input`, `Count a and Table a both use the topic "app-a-changelog"`,
			`"app-my counts-changelog", which is no valid name`, "the field cents of stream_test.hidden is not exported",
			"Window w: Size is 60ns",
		} {
			require.ErrorContains(t, err, want)
		}
		topics, err := admin.New(c.cl).ListTopics(t.Context())
		require.NoError(t, err)
		require.Len(t, topics, 1, "nothing was created")
	})
}

// lookUp joins "in" with the table "rows", after prepare.
func lookUp(prepare func(*stream.Stream[string, string]) *stream.Stream[string, string], opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	in, rows := stream.From[string, string](app, "in"), stream.From[string, string](app, "rows")
	if prepare != nil {
		rows = prepare(rows)
	}
	stream.Join(in, rows.Table("rows"), func(_ string, row *string) (string, bool) {
		if row == nil {
			return "missing", true
		}
		return *row, true
	}).To("out")
	return app
}

func repartitioned(s *stream.Stream[string, string]) *stream.Stream[string, string] {
	return s.Repartition("rows")
}

func (c *cluster) requireJoined(keys int) {
	c.t.Helper()
	time.Sleep(10 * time.Second)
	out := c.read("out")
	require.Len(c.t, out, keys)
	for _, r := range out {
		require.Equal(c.t, "row", string(r.Value))
	}
}

func TestMissingTopicsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := newCluster(t, 1, "in").run(lookUp(nil)).failure(t)
		require.ErrorContains(t, err, `the input topic "rows" does not exist: create it`)
		require.ErrorContains(t, err, `the output topics ["out"] do not exist: create them`)
	})
}

func TestInputsWithOtherPartitionsNeedRepartition(t *testing.T) {
	for _, rows := range []int{2, 6} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWith(t, []fakebroker.Option{fakebroker.Topic("rows", rows)}, 3, "in", "out")
			for i := range 50 {
				c.sendAt("rows", fmt.Sprint("k", i), "row", time.Now().Add(-time.Minute))
			}
			c.sendMany(50)
			require.ErrorContains(t, c.run(lookUp(nil)).failure(t),
				fmt.Sprintf(`the topics "in" and "rows" are not co-partitioned: they have 3 and %d partitions`, rows))
			c.run(lookUp(repartitioned))
			c.requireJoined(50)
		})
	}
}

func TestAnotherPartitionerNeedsRepartition(t *testing.T) {
	for _, early := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, "in", "rows", "out")
			var p *process
			if early { // the topics are still empty
				p = c.run(lookUp(nil))
				time.Sleep(time.Second)
			}
			for i := range 50 {
				r := keyed("rows", fmt.Sprint("k", i), "row")
				c.submit(r.To(int32(crc32.ChecksumIEEE(r.Key) % 3)))
			}
			c.sendMany(50)
			if !early {
				p = c.run(lookUp(nil))
			}
			err := p.failure(t)
			require.ErrorContains(t, err, `the topics "in" and "rows" have different partitioners`)
			require.ErrorContains(t, err, `Call Repartition on the stream of "rows"`)
			if !early {
				c.run(lookUp(repartitioned))
				c.requireJoined(50)
			}
		})
	}
}

func TestInputsWithTheSameOtherPartitionerAreFine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, "in", "rows", "out")
		for _, topic := range []string{"rows", "in"} {
			for i := range 50 {
				r := keyed(topic, fmt.Sprint("k", i), "row")
				c.submit(r.To(int32(crc32.ChecksumIEEE(r.Key) % 3)))
			}
		}
		c.run(lookUp(nil))
		c.requireJoined(50)
	})
}

func TestFirstRecordsWithTheSameOtherPartitionerRaiseNoAlarm(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.run(lookUp(nil))
		for i := range 50 {
			for _, topic := range []string{"rows", "in"} {
				time.Sleep(100 * ms)
				r := keyed(topic, fmt.Sprint("k", i), "row")
				c.submit(r.To(int32(crc32.ChecksumIEEE(r.Key) % 3)))
			}
		}
		c.requireJoined(50)
		require.Empty(t, c.warnings())
	})
}

func TestAChangeThatWouldStrandStateIsRefused(t *testing.T) {
	build := func(f func(in *stream.Stream[string, string])) *stream.App {
		app := stream.New("app")
		f(stream.From[string, string](app, "in"))
		return app
	}
	count := func(names ...string) *stream.App {
		return build(func(in *stream.Stream[string, string]) {
			for _, name := range names {
				in.Count(name)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, "in")
		runs := func(app *stream.App) {
			t.Helper()
			p := c.run(app)
			time.Sleep(time.Second)
			require.True(t, p.isRunning(), "%v", p.err)
			p.stop()
		}
		c.sendMany(5)
		runs(count("a"))
		require.ErrorContains(t, c.run(count("b")).failure(t), `no store uses the topics ["app-a-changelog"] any more, and the stores ["b"] are new`)
		require.ErrorContains(t, c.run(build(func(in *stream.Stream[string, string]) {
			stream.Window(in, "a", stream.Windows{Size: time.Second}, func(n int, _ string) int { return n })
		})).failure(t), `the store "a" has rows of kind table, and this program needs window/1000/1000`)

		runs(count("a", "b"))
		require.Empty(t, c.warnings())
		runs(count("a"))
		require.Len(t, c.log.Lines("no store uses these changelogs"), 1)

		_, err := admin.New(c.cl).DeleteTopics(t.Context(), "app-a-changelog")
		require.NoError(t, err)
		require.ErrorContains(t, c.run(count("a")).failure(t), `the topic "app-a-changelog" was deleted, and the state of "a" with it`)
	})
}

func TestARenamedRepartitionMustBeEmpty(t *testing.T) {
	through := func(name string) *stream.App {
		app := stream.New("app")
		stream.From[string, string](app, "in").Repartition(name).To("out")
		return app
	}
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, "in", "out")
		for _, name := range []string{"a", "b"} {
			c.send("in", "k", name)
			p := c.run(through(name))
			time.Sleep(time.Second)
			p.stop()
		}
		require.Equal(t, []string{"k=a", "k=b"}, c.lines("out"))
		c.send("app-b-repartition", "k", "unprocessed")
		require.ErrorContains(t, c.run(through("c")).failure(t), `the repartition topic "app-b-repartition", which has unprocessed records`)
	})
}

func TestMorePartitionsStopStateButNotARepartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, "in", "out")
		direct, _ := counter()
		shuffled := stream.New("shuffled")
		counts := stream.From[string, string](shuffled, "in").Repartition("r").Count("counts")
		p := c.run(direct)
		c.run(shuffled)
		c.send("in", "k", "v")
		time.Sleep(time.Second)
		_, err := admin.New(c.cl).EnsureTopics(t.Context(), []admin.NewTopic{{Name: "in", Partitions: 5}})
		require.NoError(t, err)
		require.ErrorContains(t, p.failure(t), `the topic "in" has 5 partitions, but the state of Count counts was built from 2`)
		c.cl.RefreshMetadata()
		time.Sleep(time.Second)
		for partition := range int32(5) {
			c.submit(keyed("in", "k", "v").To(partition))
		}
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 6, c.count(counts, "k"))
	})
}

func TestARecreatedTopicEndsRun(t *testing.T) {
	for _, topic := range []string{"in", "app-counts-changelog"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1, "in", "out")
			app, _ := counter()
			p := c.run(app)
			c.send("in", "k", "v")
			time.Sleep(time.Second)
			_, err := admin.New(c.cl).DeleteTopics(t.Context(), topic)
			require.NoError(t, err)
			require.NoError(t, c.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: topic, Partitions: 1}))
			require.ErrorContains(t, p.failure(t), "deleted and created again")
		})
	}
}

func TestInternalTopicsHaveNoRetentionAndTheReplicasOfTheInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, []fakebroker.Option{fakebroker.Brokers(3), fakebroker.Config("default.replication.factor", "1"),
			fakebroker.TopicWith(fakebroker.TopicSpec{Name: "in", Partitions: 2, Replicas: 3}),
			fakebroker.TopicWith(fakebroker.TopicSpec{Name: "app-counts-changelog", Partitions: 2, // as Kafka Streams leaves it
				Configs: map[string]string{"cleanup.policy": "compact,delete"}})}, 1, "out")
		c.run(sumByValue(stream.Windows{Size: time.Hour}))
		time.Sleep(time.Second)
		adm := admin.New(c.cl)
		topics, err := adm.DescribeTopics(t.Context(), "app-by-value-repartition")
		require.NoError(t, err)
		require.Equal(t, 3, topics[0].Replicas())
		configs, err := adm.DescribeConfigs(t.Context(), admin.TopicConfigs("app-by-value-repartition"), admin.TopicConfigs("app-counts-changelog"))
		require.NoError(t, err)
		retention, _ := configs[0].Get("retention.ms")
		policy, _ := configs[1].Get("cleanup.policy")
		require.Equal(t, []string{"-1", "compact"}, []string{retention, policy})
	})
}
