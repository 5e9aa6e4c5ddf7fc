package stream_test

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var skipRecipe = regexp.MustCompile(`'ottla groups reset-offsets app --topic (\S+):(\d+) --to-offset (\d+) --execute'`)

// recipeIn returns the arguments of the last command that a text names.
func recipeIn(t *testing.T, text string) (admin.TopicPartition, admin.Where) {
	all := skipRecipe.FindAllStringSubmatch(text, -1)
	require.NotEmpty(t, all, text)
	words := all[len(all)-1]
	partition, _ := strconv.Atoi(words[2])
	offset, _ := strconv.ParseInt(words[3], 10, 64)
	return admin.TopicPartition{Topic: words[1], Partition: int32(partition)}, admin.AtOffset(offset)
}

func (c *cluster) reset(to admin.Where, partition admin.TopicPartition) {
	_, err := admin.New(c.cl).ResetGroupOffsets(c.t.Context(), "app", to, partition)
	require.NoError(c.t, err)
}

// sendScattered writes the numbers below 300. Every third is from a producer that is 100 ms slower.
func (c *cluster) sendScattered() {
	start := time.Now().Add(-time.Minute)
	for n := range 300 {
		at := start.Add(time.Duration(n) * 5 * ms)
		if n%3 == 0 {
			at = at.Add(-100 * ms)
		}
		c.sendAt("in", fmt.Sprint(n), fmt.Sprint(n), at)
	}
}

// checked passes the numbers on, and calls fail for two of them.
func checked(before func(app *stream.App, in textStream) textStream, fail func() error) *stream.App {
	app := stream.New("app")
	stream.Map(before(app, textsOf(app, "in")), func(r text, emit func(string)) error {
		if r.Value == "150" || r.Value == "153" {
			return fail()
		}
		emit(r.Value)
		return nil
	}).To("out")
	return app
}

func behindJoin(app *stream.App, in textStream) textStream {
	return stream.Join(in, textsOf(app, "rows").Table("rows"), func(v string, _ *string) (string, bool) { return v, true })
}

// behindKeyBy also changes a row, so that the failure needs an abort.
func behindKeyBy(_ *stream.App, in textStream) textStream {
	return stream.KeyBy(in, "id", func(v string) string { return "id" + v }).Table("seen").Changes()
}

func refuse() error { return errors.New("bad") }

func TestAResetPastAFailedRecordSkipsOnlyThatOne(t *testing.T) {
	unwind := func() error { runtime.Goexit(); return nil } // a panic would end the test
	cases := map[string]struct {
		before  func(*stream.App, textStream) textStream
		fail    func() error
		shifted bool
	}{
		"Join":               {before: behindJoin, fail: refuse},
		"Join, shifted":      {before: behindJoin, fail: refuse, shifted: true},
		"KeyBy":              {before: behindKeyBy, fail: refuse},
		"KeyBy, shifted":     {before: behindKeyBy, fail: refuse, shifted: true},
		"KeyBy, and a panic": {before: behindKeyBy, fail: unwind},
		"the first commit":   {before: func(_ *stream.App, in textStream) textStream { return in.Table("seen").Changes() }, fail: refuse},
	}
	quick := []string{"Join", "KeyBy, shifted", "KeyBy, and a panic", "the first commit"}
	for name, test := range wiretest.QuickCases(t, cases, quick...) {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 2, func(t *testing.T, c *cluster) {
				c.sendScattered()
				for range 2 {
					c.run(checked(test.before, test.fail)).failure(t) // as an orchestrator restarts it
					err := c.run(checked(test.before, test.fail)).failure(t)
					partition, to := recipeIn(t, c.log.String()+err.Error())
					if test.shifted {
						to = admin.ShiftBy(1)
					}
					c.reset(to, partition)
				}
				c.runFor(checked(test.before, test.fail), 2*time.Second)

				var want []int
				for n := range 300 {
					if n != 150 && n != 153 {
						want = append(want, n)
					}
				}
				require.Equal(t, want, slices.Sorted(slices.Values(c.numbers())))
				require.Len(t, c.log.Lines("skips only that record"), 2)
				require.Empty(t, c.log.Lines("was set from"))
				require.NotContains(t, c.taskMetadata(), "=skip/")
				require.NotContains(t, c.taskMetadata(), "=failed/")
			})
		})
	}
}

// Behind a slow function, the task decodes the next records to see their times.
func TestASkippedRecordIsNotDecodedAhead(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		start := time.Now().Add(-time.Minute)
		app := func() *stream.App {
			return slowList(func(int) bool { return true }, stream.EventTime(func(v string) time.Time {
				n, _ := strconv.Atoi(v)
				if n == 30 {
					runtime.Goexit() // a panic would end the test
				}
				return start.Add(time.Duration(n) * ms)
			}))
		}
		for n := range 40 {
			c.sendNumber(n, 0, time.Now())
		}
		require.Error(t, c.run(app()).failure(t))
		partition, to := recipeIn(t, c.log.String())
		c.reset(to, partition)
		c.runFor(app(), 10*time.Second)
		require.Len(t, c.numbers(), 39)
	})
}

func TestAFailureBehindATimerSaysHowToGoOn(t *testing.T) {
	const advice = "set DeadLetter and RecoverPanics, and return consumer.Permanent for it"
	delayed := func(_ *stream.App, in textStream) textStream {
		return in.Delay("d", func(r text) time.Time { return r.Time.Add(time.Second) })
	}
	for _, fail := range []func() error{refuse, func() error { runtime.Goexit(); return nil }} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			c.send("in", "k", "150")
			err := c.run(checked(delayed, fail)).failure(t)
			require.Contains(t, c.log.String()+err.Error(), advice)
		})
	}
}

// Another tool may reset all offsets of the group.
func TestAResetOfTheTasksTopicIsAWarning(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, _ := counter()
		c.sendMany(5)
		c.runFor(app, time.Second)
		_, err := admin.New(c.cl).ResetGroupOffsets(t.Context(), "app", admin.Earliest)
		require.NoError(t, err)
		c.runFor(app, time.Second)
		c.runFor(app, time.Second)
		require.Len(t, c.log.Lines("the group's offset of app-tasks-0 was reset"), 1)
	})
}

// taskMetadata returns that of all tasks.
func (c *cluster) taskMetadata() (all string) {
	offsets, err := admin.New(c.cl).ListGroupOffsetsNow(c.t.Context(), "app")
	require.NoError(c.t, err)
	for _, o := range offsets {
		if o.Topic == "app-tasks" {
			all += o.Metadata + "\n"
		}
	}
	return all
}

func TestARefusedResultCanBeSkipped(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := describe(func(in textStream) {
			stream.MapValues(in, func(_, v string) (string, bool) {
				if v == "large" {
					return strings.Repeat("x", 2<<20), true
				}
				return v, true
			}).Table("rows").Changes().Filter(func(v string) bool { return len(v) < 10 }).To("out")
		})
		for _, v := range []string{"a", "large", "b"} {
			c.sendAt("in", v, v, time.Now())
		}
		partition, to := recipeIn(t, c.run(app).failure(t).Error())
		c.reset(to, partition)
		c.runFor(app, time.Second)
		require.Equal(t, []string{"a=a", "b=b"}, c.lines("out"))
	})
}

func TestAnyOtherResetIsAWarning(t *testing.T) {
	for want, to := range map[string]admin.Where{
		"count twice, and those that waited below it are lost": admin.Committed,
		"some later records were processed":                    admin.Latest,
	} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			c.sendScattered()
			c.run(checked(behindJoin, refuse)).failure(t)
			c.reset(to, admin.TopicPartition{Topic: "in"})
			c.runFor(checked(behindJoin, func() error { return nil }), time.Second)
			require.Len(t, c.log.Lines(want), 1)
		})
	}

	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, _ := counter()
		c.sendMany(5)
		c.runFor(app, time.Second)
		c.reset(admin.Committed, admin.TopicPartition{Topic: "in"})
		c.runFor(app, time.Second)
		require.Empty(t, c.warnings())

		c.reset(admin.Earliest, admin.TopicPartition{Topic: "in"})
		c.runFor(app, time.Second)
		c.sendMany(2)
		c.reset(admin.Latest, admin.TopicPartition{Topic: "in"})
		c.runFor(app, time.Second)
		require.Len(t, c.log.Lines("from 5 to 0. The records between are processed again"), 1)
		require.Len(t, c.log.Lines("from 5 to 7. The records between are skipped"), 1)
	})
}
