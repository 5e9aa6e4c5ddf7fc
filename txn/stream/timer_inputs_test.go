package stream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// Timers go by the records that reach their operator, and wait for no other input.

type datedStream = *stream.Stream[string, dated]

// unlessFollowed sends a record unless its key has another one within a minute.
func unlessFollowed(in datedStream) datedStream {
	return stream.Process(in, "p", func(r stream.Record[string, dated], s *stream.State[dated], emit func(dated)) error {
		switch {
		case s.Woke:
			emit(s.Value)
		case s.Wake.IsZero():
			s.Value, s.Wake = r.Value, r.Time.Add(time.Minute)
		default:
			*s = stream.State[dated]{}
		}
		return nil
	})
}

func (c *cluster) sendToKeys(topic string, keys int, at time.Time) {
	for i := range keys {
		c.send(topic, fmt.Sprint(i), dated{at})
	}
}

func TestADroppedRecordFiresNoTimerInABacklog(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, in := datedInput(false)
		unlessFollowed(in.Filter(func(e dated) bool { return e.At.Before(time.Now()) })).To("out")
		c.sendToKeys("in", 20, time.Now())
		c.send("in", "stray", dated{time.Now().Add(30 * time.Minute)})
		c.sendToKeys("in", 20, time.Now().Add(time.Second))
		c.send("in", "alone", dated{time.Now().Add(time.Second)})
		time.Sleep(3 * time.Minute)
		c.runFor(app, 10*time.Second)
		require.Len(t, c.read("out"), 1)
	})
}

func TestTimersFireInAStageThatReadsItsOwnRepartitionTopic(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		app, in := datedInput(false)
		counts := stream.KeyBy(in, "all", func(dated) string { return "all" }).Count("counts")
		unlessFollowed(stream.Join(in, counts, func(e dated, _ *int64) (dated, bool) { return e, true })).To("out")
		c.sendToKeys("in", 6, time.Now())
		c.runFor(app, 90*time.Second)
		require.Len(t, c.read("out"), 6)
	})
}

func TestLoadFirstWaitsForRowsBehindATimer(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, in := datedInput(false)
		rows := unlessFollowed(stream.From[string, dated](app, "rows")).Table("rows").LoadFirst()
		stream.Join(in, rows, func(e dated, row *dated) (dated, bool) { return e, row != nil }).To("out")
		c.sendToKeys("rows", 20, time.Now().Add(-time.Hour))
		c.sendToKeys("in", 20, time.Now().Add(-24*time.Hour))
		c.runFor(app, 20*time.Second)
		require.Len(t, c.read("out"), 20)
	})
}

func TestADeleteOfAnOldRowWaitsForEarlierTimers(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app, in := datedInput(false)
		rows := stream.From[string, dated](app, "rows").Table("rows")
		stream.Join(unlessFollowed(in), rows, func(e dated, row *dated) (dated, bool) { return e, row != nil }).To("out")
		c.send("rows", "0", dated{time.Now().Add(-24 * time.Hour)})
		c.sendToKeys("in", 1, time.Now())
		time.Sleep(2 * time.Minute)
		c.send("rows", "0", nil)
		time.Sleep(time.Minute)
		c.runFor(app, 10*time.Second)
		require.Len(t, c.read("out"), 1)
	})
}
