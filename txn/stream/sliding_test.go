package stream_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const fraudSpan, fraudLimit = 10 * time.Second, 4

// fraudRule reports each payment that is at least the fourth of its card within ten seconds. A value is the card.
func fraudRule(name string, updates bool) *stream.App {
	app := stream.New(name, stream.Workers(2))
	payments := stream.From[string, string](app, "payments")
	byCard := stream.KeyBy(payments, "cards", func(card string) string { return card })
	w := stream.Windows{Size: fraudSpan, Grace: time.Second, Idle: 5 * time.Second, Updates: updates}
	counts := stream.Sliding(byCard, "recent", w, func(n int, _ string) int { return n + 1 })
	stream.Map(counts, func(r stream.Record[string, stream.Windowed[int]], emit func(string)) error {
		if r.Value.End.Equal(r.Time) && r.Value.Value >= fraudLimit {
			emit(fmt.Sprint(r.Value.Value, " at ", r.Time.UnixMilli()))
		}
		return nil
	}).To(name)
	return app
}

func TestAFraudRuleGivesTheSameAlertsLiveAfterAnOutageAndInAReplay(t *testing.T) {
	wiretest.LongTest(t)
	for _, updates := range wiretest.Effort(t, []bool{false}, []bool{false, true}) {
		t.Run(fmt.Sprint("Updates ", updates), func(t *testing.T) { compareFraudRuns(t, updates) })
	}
}

func compareFraudRuns(t *testing.T, updates bool) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4, "payments", "live", "outage", "replay")
		live, away := c.run(fraudRule("live", updates)), c.run(fraudRule("outage", updates))
		random, times := rand.New(rand.NewPCG(1, 2)), map[string][]time.Time{}
		var want []string
		payments := wiretest.Effort(t, 100, 200)
		for i := range payments {
			time.Sleep(time.Duration(1+random.IntN(500)) * time.Millisecond)
			card, now := fmt.Sprint("card", random.IntN(12)), time.Now()
			c.send("payments", fmt.Sprint("shop", random.IntN(20)), card)
			old := func(at time.Time) bool { return now.Sub(at) > fraudSpan }
			times[card] = append(slices.DeleteFunc(times[card], old), now)
			if n := len(times[card]); n >= fraudLimit {
				want = append(want, fmt.Sprint(card, "=", n, " at ", now.UnixMilli()))
			}
			if i == 60 {
				away.kill()
			}
		}
		slices.Sort(want)
		require.Greater(t, len(want), payments/4)
		time.Sleep(20 * time.Second)
		_ = live.stop()

		time.Sleep(time.Hour)
		c.run(fraudRule("outage", updates))
		c.run(fraudRule("replay", updates))
		time.Sleep(20 * time.Second)
		for _, topic := range []string{"live", "outage", "replay"} {
			require.Equal(t, want, c.lines(topic), topic)
		}
	})
}

func concat(list, v string) string { return list + v }

// valuesOf returns the values of the results in a topic.
func valuesOf[V any](x *streamtest.Test, topic string) (list []V) {
	for _, r := range streamtest.Read[string, V](x, topic) {
		list = append(list, r.Value)
	}
	return list
}

func TestASlidingWindowWhoseResultFailsStillCountsInLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		build := func() *stream.App {
			app := stream.New("app", stream.DeadLetter("dead"), stream.RecoverPanics())
			w := stream.Windows{Size: time.Minute, Idle: time.Second}
			lists := stream.Sliding(stream.From[string, string](app, "in"), "s", w, func(list, v string) string {
				if v == "!" {
					panic("bad value")
				}
				return list + v
			})
			stream.Map(lists, func(r stream.Record[string, stream.Windowed[string]], emit func(string)) error {
				if r.Value.Value == "a" {
					return consumer.Permanent(errors.New("bad window"))
				}
				emit(r.Value.Value)
				return nil
			}).To("out")
			return app
		}
		x := streamtest.Start(t, build())
		x.Send("in", "k", "a")
		x.Restart(build())
		x.Send("in", "k", "!")
		x.Send("in", "k", nil)
		x.SendAt(time.Now().Add(-time.Hour), "in", "k", "late")
		time.Sleep(10 * time.Second)
		x.Send("in", "k", "b")
		time.Sleep(70 * time.Second)
		require.Equal(t, []string{"ab", "b"}, valuesOf[string](x, "out"))
		require.ElementsMatch(t, []string{"a", "!", "late"}, valuesOf[string](x, "dead"))
	})
}
