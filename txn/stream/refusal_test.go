package stream_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestARefusedResultIsTracedToItsRecord(t *testing.T) {
	for _, option := range []stream.Option{stream.DeadLetter("dead"), nil} {
		synctest.Test(t, func(t *testing.T) {
			compacted := fakebroker.TopicSpec{Name: "out", Partitions: 1,
				Configs: map[string]string{"cleanup.policy": "compact"}}
			c := newClusterWith(t, []fakebroker.Option{fakebroker.TopicWith(compacted)}, 1, "in", "dead")
			c.sendMany(30)
			c.send("in", nil, "no key")
			c.sendMany(30)
			p := c.run(describe(func(in *stream.Stream[string, string]) { in.To("out") }, option))
			if option == nil {
				require.ErrorContains(t, p.failure(t), "the record at offset 30 of in-0")
				return
			}
			time.Sleep(20 * time.Second)
			require.Equal(t, []string{"=no key"}, c.lines("dead"))
			require.Len(t, c.read("out"), 60)
		})
	}
}

// withSmallOutput returns a cluster whose topic out refuses tooLarge.
func withSmallOutput(t *testing.T, partitions int) *cluster {
	small := fakebroker.TopicSpec{Name: "out", Partitions: 1, Configs: map[string]string{"max.message.bytes": "20000"}}
	return newClusterWith(t, []fakebroker.Option{fakebroker.TopicWith(small)}, partitions, "in", "dead")
}

func tooLarge() string {
	noise := make([]byte, 30_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	return string(noise)
}

func TestARefusedResultIsFoundWhileOtherRecordsCome(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		c := withSmallOutput(t, 8)
		c.run(describe(func(in *stream.Stream[string, string]) {
			stream.Map(in, func(r text, emit func(string)) error {
				if r.Value == "bad" {
					r.Value = tooLarge()
				}
				emit(r.Value)
				return nil
			}).To("out")
		}, stream.DeadLetter("dead")))
		for i := range 1000 {
			if i == 100 {
				c.send("in", "k", "bad")
			}
			c.sendMany(8)
			time.Sleep(20 * time.Millisecond)
		}
		require.Equal(t, []string{"k=bad"}, c.lines("dead"))
		time.Sleep(time.Second)
		require.Len(t, c.read("out"), 8000)
	})
}

// A timer fires within the record that moves the time: one of its own key, or of another.
func TestARefusedTimerFailsNoRecord(t *testing.T) {
	for _, row := range []struct{ key, value, timer, dead string }{
		{"a", "good", tooLarge(), "a="}, {"b", "good", tooLarge(), "a="}, {"a", "bad", "woke", "a=bad"}} {
		synctest.Test(t, func(t *testing.T) {
			c, start := withSmallOutput(t, 1), time.Now()
			c.sendAt("in", "a", "arm", start)
			c.run(describe(func(in *stream.Stream[string, string]) {
				stream.Process(in, "p", func(r text, s *stream.State[int], emit func(string)) error {
					switch {
					case s.Woke:
						emit(row.timer)
					case r.Value == "arm":
						s.Wake = r.Time.Add(30 * time.Second)
					case r.Value == "bad":
						emit(tooLarge())
					default:
						emit(r.Value)
					}
					return nil
				}).To("out")
			}, stream.DeadLetter("dead")))
			time.Sleep(time.Second)
			c.sendAt("in", row.key, row.value, start.Add(31*time.Second))
			time.Sleep(time.Minute)
			require.Equal(t, []string{row.dead}, c.lines("dead"))
			require.Len(t, c.read("out"), 1)
		})
	}
}

func TestARowThatOutgrowsItsChangelogFailsOnlyItsRecord(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		for i := range 3 {
			c.send("in", "large", fmt.Sprint(i))
			c.send("in", "small", "")
		}
		c.runFor(describe(func(in *stream.Stream[string, string]) {
			rows := stream.Fold(in, "all", func(all, v string) string { return all + strings.Repeat(v, 400<<10) })
			rows.Changes().Count("changes").Changes().To("out")
		}, stream.DeadLetter("dead")), 20*time.Second)
		require.Equal(t, []string{"large=2"}, c.lines("dead"))
		require.Len(t, c.read("out"), 5)
	})
}

func TestTheLetterOfALargeRecordPointsToIt(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		p, err := producer.New(c.cl, producer.MaxRequestSize(4<<20), producer.Compression(producer.Gzip))
		require.NoError(t, err)
		c.send("in", "a", "small")
		_, err = p.Send(t.Context(), keyed("in", "b", strings.Repeat("x", 2<<20)))
		require.NoError(t, err)
		c.send("in", "c", "small")
		c.runFor(describe(func(in *stream.Stream[string, string]) { in.Table("t").Changes().To("out") },
			stream.DeadLetter("dead")), 20*time.Second)
		require.Equal(t, []string{"a=small", "c=small"}, c.lines("out"))
		require.Equal(t, []string{"="}, c.lines("dead"))
		require.Equal(t, "1", string(c.read("dead")[0].Headers.Get(consumer.HeaderDeadOffset)))
	})
}

func TestALongDelayDeletesItsRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := fakebroker.Config("log.message.timestamp.before.max.ms", "60000")
		c := newClusterWith(t, []fakebroker.Option{recent}, 1, "in", "out")
		c.send("in", "k", "v")
		c.runFor(describe(func(in *stream.Stream[string, string]) {
			in.Delay("d", func(r text) time.Time { return r.Time.Add(2 * time.Minute) }).To("out")
		}), 3*time.Minute)
		require.Len(t, c.read("out"), 1)
	})
}

func TestASlowHandlerGetsATransactionOfItsOwn(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.send("in", "k", "quick")
		c.send("in", "k", "slow")
		c.run(describe(func(in *stream.Stream[string, string]) {
			stream.Map(in, func(r text, emit func(string)) error {
				if r.Value == "slow" {
					time.Sleep(25 * time.Second)
				}
				emit(r.Value)
				return nil
			}).To("out")
		}))
		time.Sleep(2 * time.Minute)
		require.Equal(t, []string{"k=quick", "k=slow"}, c.lines("out"))
		require.NotEmpty(t, c.log.Lines("raise txn.TransactionTimeout"))
	})
}

// The delayed row of the large record fails first. Once the record is left out, the next one gets the key of that row.
func TestAGoodRowDoesNotInheritTheFailureOfALargeOne(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		p, err := producer.New(c.cl, producer.MaxRequestSize(4<<20), producer.Compression(producer.Gzip))
		require.NoError(t, err)
		due := time.Now().Add(time.Second)
		_, err = p.Send(t.Context(), keyed("in", "a", strings.Repeat("x", 2<<20)))
		require.NoError(t, err)
		c.send("in", "b", "small")
		time.Sleep(time.Minute)
		c.send("in", "c", "later")
		c.runFor(describe(func(in *stream.Stream[string, string]) {
			in.Table("t")
			in.Delay("d", func(text) time.Time { return due }).To("out")
		}, stream.DeadLetter("dead")), 20*time.Second)
		require.Equal(t, []string{"b=small", "c=later"}, c.lines("out"))
	})
}
