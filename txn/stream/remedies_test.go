package stream_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer/partition"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests do what an error advises, and check the results.

// resetApp does what 'ottla streams reset app' does.
func (c *cluster) resetApp() {
	topics, err := admin.New(c.cl).ListTopics(c.t.Context())
	require.NoError(c.t, err)
	c.deleteGroup()
	for _, topic := range topics {
		if strings.HasPrefix(topic.Name, "app-") {
			c.deleteTopic(topic.Name)
		}
	}
}

func (c *cluster) deleteGroup() {
	_, err := admin.New(c.cl).DeleteGroups(c.t.Context(), "app")
	require.NoError(c.t, err)
}

func (c *cluster) deleteTopic(topic string) {
	_, err := admin.New(c.cl).DeleteTopics(c.t.Context(), topic)
	require.NoError(c.t, err)
	time.Sleep(100 * ms)
}

// setOffsets moves the group in three partitions of a topic.
func (c *cluster) setOffsets(topic string, to admin.Where) {
	for p := range int32(3) {
		c.reset(to, admin.TopicPartition{Topic: topic, Partition: p})
	}
}

func TestTheAdviceForAddedPartitionsGivesRightResults(t *testing.T) {
	for isJava, place := range map[bool]partition.Partitioner{true: partition.Default, false: partition.Librdkafka} {
		for _, count := range []int{4, 6} {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				c.sendRound(place, 3, "in", "a")
				c.runFor(appender(false), time.Second)
				c.sendRound(place, 3, "in", "b")
				c.grow("in", count)
				c.sendRound(place, count, "in", "c")
				require.ErrorContains(t, c.run(appender(false)).failure(t), "their state. Call Repartition right after From")
				if !isJava {
					require.ErrorContains(t, c.run(appender(true)).failure(t), "and start this version again")
					c.resetApp()
				}
				c.runFor(appender(true), 3*time.Second)
				c.requireRows("abc")
			})
		}
	}
}

func TestTheAdviceForAJoinNamesTheTopicThatHasGrown(t *testing.T) {
	for _, remedy := range []*stream.App{lookUp(repartitioned), lookUp(nil, stream.AllowGrowth())} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			c.sendRound(partition.Default, 3, "rows", "row")
			c.runFor(lookUp(nil), time.Second)
			c.grow("rows", 6)
			err := c.run(lookUp(nil)).failure(t)
			require.ErrorContains(t, err, `Call Repartition right after From for the topics ["rows"]`)
			require.ErrorContains(t, err, "stream.AllowGrowth()")
			c.sendMany(100)
			c.run(remedy)
			c.requireJoined(100)
		})
	}
}

func TestTheAdviceForExpiredOffsetsCountsNothingTwice(t *testing.T) {
	app := describe(func(in *stream.Stream[string, string]) {
		in = in.Repartition("moved")
		stream.Fold(in, "all", appendText).Changes().To("out")
		stream.Window(in, "w", stream.Windows{Size: 10 * time.Second, Grace: shortGrace, Idle: time.Second}, appendText).To("rows")
		remindAfter(in, 10*time.Second).To("dead")
	})
	const toTheirStarts = "'ottla groups reset-offsets app --topic app-moved-repartition --to-earliest --execute'"
	for _, followsAdvice := range []bool{true, false} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			c.sendRound(partition.Default, 3, "in", "a")
			c.runFor(app, 2*time.Second)
			c.deleteGroup()
			require.ErrorContains(t, c.run(app).failure(t), toTheirStarts)
			c.setOffsets("in", admin.Latest)
			if followsAdvice { // a clean stop has left no records there, so that the step may be forgotten
				c.setOffsets("app-moved-repartition", admin.Earliest)
			}
			c.sendRound(partition.Default, 3, "in", "b")
			c.runFor(app, 15*time.Second)
			c.requireRows("ab")
			require.Equal(t, 100, strings.Count(fmt.Sprint(c.lines("rows")), `"ab"`))
			require.Len(t, c.read("dead"), 100)
			require.Empty(t, c.warnings())
		})
	}
}

func TestOffsetsOnlyForTheInputsAreRefusedAfterACrash(t *testing.T) {
	app := describe(func(in textStream) { in.Repartition("moved").Count("n") })
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.sendMany(100)
		p := c.run(app)
		time.Sleep(5 * time.Second)
		p.kill()
		time.Sleep(time.Minute)
		c.deleteGroup()
		c.setOffsets("in", admin.Latest)
		err := c.run(app).failure(t)
		require.ErrorContains(t, err, "but not those of the repartition topics")
		require.ErrorContains(t, err, "--topic app-moved-repartition --to-earliest --execute'")
		require.ErrorContains(t, err, "before a crash")
	})
}

// A task without rows must not take the expired group for a new one, and process its input again.
func TestExpiredOffsetsAlsoStopTasksWithoutRows(t *testing.T) {
	app := describe(func(in *stream.Stream[string, string]) {
		in.To("out")
		stream.Fold(stream.KeyBy(in, "value", strings.ToLower), "large", func(_, v string) string { return strings.Repeat(v, 200_000) })
	})
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.sendMany(100)
		c.runFor(app, 2*time.Second)
		c.deleteGroup()
		slow := c.launchAs(&process{bytesPerSecond: 100_000}, app.Run) // the restore takes a while
		require.ErrorContains(t, slow.failure(t), "records would count twice")
		require.Equal(t, 100, len(c.read("out")))
	})
}

func TestEachRemedyForAChangeGivesWhatItPromises(t *testing.T) {
	wiretest.LongTest(t)
	const changelog, repartition = "app-all-changelog", "app-moved-repartition"
	named := func(through, store string) *stream.App {
		return describe(func(in *stream.Stream[string, string]) {
			stream.Fold(in.Repartition(through), store, appendText).Changes().To("out")
		})
	}
	same, renamed, rerouted := named("moved", "all"), named("moved", "new"), named("new", "all")
	otherKind := describe(func(in *stream.Stream[string, string]) {
		stream.Process(in.Repartition("moved"), "all", func(r text, s *stream.State[string], emit func(string)) error {
			s.Value += r.Value
			emit(s.Value)
			return nil
		}).To("out")
	})
	derived := func(name string) *stream.App {
		app := stream.New(name)
		all := stream.Fold(texts(app, "in").Repartition("moved"), "all", appendText)
		stream.MapTable(all, "copy", func(_, v string) (string, bool) { return v, true }).Changes().To("out")
		return app
	}

	nothing := func(*cluster) {}
	deleting := func(topic string) func(*cluster) { return func(c *cluster) { c.deleteTopic(topic) } }
	replacing := func(c *cluster) {
		c.deleteTopic(changelog)
		require.NoError(c.t, c.CreateTopic(c.t.Context(), fakebroker.TopicSpec{Name: changelog, Partitions: 3}))
	}
	for _, tc := range []struct {
		advice         string
		damage, remedy func(*cluster)
		refused, next  *stream.App
		want           string
	}{
		{"empty state, give the store another name", deleting(changelog), nothing, same, renamed, "b"},
		{"delete the topic and give the store another name", replacing, deleting(changelog), same, renamed, "b"},
		{"use the old name", nothing, nothing, renamed, same, "ab"},
		{"delete those topics", nothing, deleting(changelog), renamed, renamed, "b"},
		{"stop all instances and delete the topic", nothing, deleting(changelog), otherKind, otherKind, "b"},
		{"give the application another name", nothing, nothing, derived("app"), derived("new"), "ab"},
		{"offsets of that topic to its start", deleting(repartition),
			func(c *cluster) { c.setOffsets(repartition, admin.Earliest) }, same, same, "ab"},
		{"To drop them, delete the topic", func(c *cluster) { c.send(repartition, "k1", "x") },
			deleting(repartition), rerouted, rerouted, "ab"},
		{"Reset", deleting(changelog), (*cluster).resetApp, same, same, "ab"},
		{"Reset", nothing, (*cluster).resetApp, derived("app"), derived("app"), "ab"},
		{"internal topics must not change. Reset", func(c *cluster) { c.grow(repartition, 6) }, (*cluster).resetApp, same, same, "ab"},
	} {
		t.Run(tc.advice, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				c.sendRound(partition.Default, 3, "in", "a")
				c.runFor(same, 2*time.Second)
				tc.damage(c)
				c.sendRound(partition.Default, 3, "in", "b")
				require.ErrorContains(t, c.run(tc.refused).failure(t), tc.advice)
				tc.remedy(c)
				c.runFor(tc.next, 3*time.Second)
				c.requireRows(tc.want)
			})
		})
	}
}

// lookUpRepartitioned joins "in" with "rows". It repartitions the first, and the second if both is true.
func lookUpRepartitioned(both bool) *stream.App {
	app := stream.New("app")
	in, rows := texts(app, "in").Repartition("in"), texts(app, "rows")
	if both {
		rows = repartitioned(rows)
	}
	stream.Join(in, rows.Table("rows"), func(v string, row *string) (string, bool) { return v, row != nil }).To("out")
	return app
}

func TestTheAdviceForAGrownJoinNamesBothSides(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.grow("rows", 3)
		c.sendRound(partition.Librdkafka, 3, "rows", "row")
		c.runFor(lookUp(nil), time.Second)
		c.grow("in", 4)
		c.sendRound(partition.Librdkafka, 4, "in", "a")
		for _, app := range []*stream.App{lookUp(nil), lookUpRepartitioned(false)} {
			require.ErrorContains(t, c.run(app).failure(t), "add one to each input that is joined or merged")
		}
		c.resetApp()
		c.runFor(lookUpRepartitioned(true), 5*time.Second)
		c.requireRows("a")
	})
}

func TestANewJoinOfGrownTopicsIsToldOfGrowth(t *testing.T) {
	inCluster(t, 6, func(t *testing.T, c *cluster) {
		c.grow("rows", 6)
		c.sendRound(partition.Default, 3, "rows", "row")
		c.sendRound(partition.Default, 6, "in", "a")
		require.ErrorContains(t, c.run(lookUp(nil)).failure(t), `Add .Repartition("rows") right after its From`)
		c.runFor(lookUpRepartitioned(true), 5*time.Second)
		c.requireRows("a")
	})
}

// Compaction works within a partition. The manual therefore advises a tombstone in each partition that a key has had.
func TestATombstoneInEachPartitionKeepsARowDeleted(t *testing.T) {
	for staysDeleted, counts := range map[bool][]int32{false: {6}, true: {3, 6}} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			_, err := admin.New(c.cl).EnsureTopics(t.Context(), []admin.NewTopic{{Name: "in", Partitions: 6,
				Configs: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "1000"}}})
			require.NoError(t, err)
			c.grow("in", 6)
			c.sendRound(partition.Default, 3, "in", "a")
			for _, count := range counts {
				for i := range 100 {
					r := keyed("in", fmt.Sprint("k", i), "")
					r.Value = nil
					c.submit(r.To(partition.Default.Partition(&partition.Topic{Partitions: count}, r.Key, nil)))
				}
			}
			for range 2 { // the second compaction deletes the tombstones
				time.Sleep(2 * time.Second)
				require.NoError(t, c.Roll(t.Context(), "in"))
				require.NoError(t, c.Compact(t.Context(), "in"))
			}
			c.runFor(describe(func(in *stream.Stream[string, string]) { in.Table("rows").Changes().To("out") },
				stream.AllowGrowth(), stream.Tasks(3)), 2*time.Second)
			require.Equal(t, staysDeleted, len(c.read("out")) == 0)
		})
	}
}

// A stop under traffic leaves records in the repartition topic, and processed ones before them.
func TestTheAdviceForExpiredOffsetsLosesNothingAfterAStopUnderTraffic(t *testing.T) {
	app := describe(func(in textStream) {
		stream.KeyBy(in, "by", func(v string) string { return v }).Count("n").Changes().To("out")
	})
	advice := regexp.MustCompile(`--topic app-by-repartition (--to-\w+)`)
	for stopAt := 200; stopAt < 210; stopAt += 3 {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			p := c.run(app)
			var stopped time.Time
			for i := range 400 {
				if i == stopAt {
					require.Equal(t, context.Canceled, p.stop())
					time.Sleep(ms)
					stopped = time.Now()
				}
				c.sendAt("in", fmt.Sprint(i), "all", time.Now())
				time.Sleep(10 * ms)
			}
			c.deleteGroup()
			to := advice.FindStringSubmatch(c.run(app).failure(t).Error())[1]
			c.setOffsets("in", admin.At(stopped))
			c.setOffsets("app-by-repartition", map[string]admin.Where{"--to-earliest": admin.Earliest, "--to-latest": admin.Latest}[to])
			c.runFor(app, 10*time.Second)
			require.Equal(t, 400, len(c.read("out")))
		})
	}
}

func TestTheAdviceForARecordWithoutAKeyWorksBehindRepartition(t *testing.T) {
	counter := func(remedy func(textStream) textStream) *stream.App {
		return describe(func(in textStream) { remedy(in.Repartition("moved")).Count("n").Changes().To("out") })
	}
	for want, remedy := range map[int]func(textStream) textStream{
		1: func(in textStream) textStream {
			return stream.MapValues(in, func(k, v string) (string, bool) { return v, k != "" })
		},
		2: func(in textStream) textStream { return stream.KeyBy(in, "value", strings.ToLower) },
	} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			c.send("in", nil, "k")
			c.send("in", "k", "k")
			err := c.run(counter(func(in textStream) textStream { return in })).failure(t)
			require.ErrorContains(t, err, "right before the operator, after any Repartition")
			c.runFor(counter(remedy), 10*time.Second)
			require.Len(t, c.read("out"), want)
		})
	}
}

func TestTheAdviceForARecordWithoutAKeyWorksForANullValue(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.send("in", nil, nil)
		c.send("in", "k", nil)
		c.runFor(describe(func(in textStream) {
			keyed := stream.MapValues(in, func(k, v string) (string, bool) { return v, k != "" })
			stream.Process(keyed, "p", func(_ text, _ *stream.State[int], emit func(string)) error {
				emit("seen")
				return nil
			}).To("out")
		}), 10*time.Second)
		require.Equal(t, []string{"k=seen"}, c.lines("out"))
	})
}

func TestTheRefusalForExpiredOffsetsNamesThePriceOfEachChoice(t *testing.T) {
	app := describe(func(in textStream) { in.Count("n").Changes().To("out") })
	for name, test := range map[string]struct {
		before, after time.Duration // by how much a timestamp is wrong, before and after the stop
		resets        bool
		price         string
		count, output int
	}{
		"right timestamps": {price: "exact only if", count: 2, output: 2},
		"a fast clock":     {before: time.Minute, price: "Processed records from there on count twice, in state and output", count: 3, output: 3},
		"a slow clock":     {after: -time.Minute, price: "unprocessed ones before it are lost", count: 1, output: 1},
		"a reset":          {before: time.Minute, resets: true, price: "writes all output again", count: 2, output: 3},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				c.sendAt("in", "k", "v", time.Now().Add(test.before))
				c.runFor(app, 2*time.Second)
				stopped := time.Now()
				c.sendAt("in", "k", "v", stopped.Add(test.after))
				c.deleteGroup()
				require.ErrorContains(t, c.run(app).failure(t), test.price)

				if test.resets {
					c.reset(admin.Earliest, admin.TopicPartition{Topic: "in"}) // so that there is a group to delete
					c.resetApp()
				} else {
					c.reset(admin.At(stopped), admin.TopicPartition{Topic: "in"})
				}
				c.runFor(app, 2*time.Second)
				out := c.read("out")
				require.Len(t, out, test.output)
				require.EqualValues(t, test.count, number(out[len(out)-1].Value))
			})
		})
	}
}

// The orders' topic is empty when the application starts, so only its first records show its partitioner.
func TestTheAdviceForAnotherPartitionerComesBeforeManyWrongJoins(t *testing.T) {
	for name, place := range map[string]partition.Partitioner{"librdkafka": partition.Librdkafka, "sarama": partition.Sarama} {
		for _, partitions := range []int{3, 24} {
			t.Run(fmt.Sprint(name, "/", partitions), func(t *testing.T) {
				inCluster(t, partitions, func(t *testing.T, c *cluster) {
					join := func(prepare func(textStream) textStream) *stream.App {
						app := stream.New("app")
						stream.Join(prepare(textsOf(app, "in")), textsOf(app, "rows").Table("rows"), inner).To("out")
						return app
					}
					for i := range 200 {
						c.sendAt("rows", fmt.Sprint("k", i), "row", time.Now())
					}
					first := c.run(join(func(in textStream) textStream { return in }))
					time.Sleep(2 * time.Second)
					for i := range 200 {
						c.sendBy(place, partitions, "in", fmt.Sprint("k", i), "order", time.Now())
						time.Sleep(100 * ms)
					}
					err := first.failure(t)
					require.ErrorContains(t, err, `Call Repartition on the stream of "in"`)
					c.runFor(join(func(in textStream) textStream { return in.Repartition("in") }), 10*time.Second)
					require.GreaterOrEqual(t, len(c.read("out")), 198)
					require.ErrorContains(t, err, "may be wrong. To replace them, also reset it with 'ottla streams reset app'")
				})
			})
		}
	}
}

func TestARepartitionBeforeAnyOperandOfMergeMustNotMoveRows(t *testing.T) {
	merges := map[string]func(in, rekeyed textStream) textStream{
		"first":  func(in, rekeyed textStream) textStream { return in.Merge(rekeyed) },
		"second": func(in, rekeyed textStream) textStream { return rekeyed.Merge(in) },
	}
	for name, merge := range merges {
		for isJava, place := range map[bool]partition.Partitioner{true: partition.Default, false: partition.Sarama} {
			t.Run(fmt.Sprint(name, "/", isJava), func(t *testing.T) {
				inCluster(t, 3, func(t *testing.T, c *cluster) {
					build := func(isAdvised bool) *stream.App {
						return describe(func(in textStream) {
							rekeyed := stream.KeyBy(in, "by-value", strings.ToLower)
							if isAdvised {
								in = in.Repartition("in")
							}
							merge(in, rekeyed).Count("counts")
						})
					}
					// One key is too few for the check of partitioners. Sarama has it elsewhere than Java.
					c.sendBy(place, 3, "in", "k1", "v", time.Now())
					c.runFor(build(false), 2*time.Second)
					if isJava {
						c.runFor(build(true), 2*time.Second)
					} else {
						require.ErrorContains(t, c.run(build(true)).failure(t), "keys away from their state. Reset")
					}
				})
			})
		}
	}
}
