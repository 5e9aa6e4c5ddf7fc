package stream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
)

// A postponement takes back the timers that the record has set, so it would happen again each time.
func TestASlowRecordIsNotPostponedForItsOwnTimer(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		c.runFor(describe(func(in *stream.Stream[string, string]) {
			parts := stream.Map(in, func(_ text, emit func(string)) error {
				time.Sleep(3 * time.Second)
				emit("a")
				emit("b")
				return nil
			})
			stream.Process(parts, "echo", func(r text, s *stream.State[string], emit func(string)) error {
				if s.Woke {
					emit(s.Value)
				} else {
					s.Value, s.Wake = r.Value, r.Time
				}
				return nil
			}).To("out")
		}), 30*time.Second)
		require.Equal(t, []string{"k=a", "k=b"}, c.lines("out"))
	})
}

// ticks has a timer for each period after the first record. It sends each record and timer with the number of timers.
func ticks(in *stream.Stream[string, string], name string, period, work time.Duration) *stream.Stream[string, string] {
	return stream.Process(in, name, func(r text, s *stream.State[int], emit func(string)) error {
		if s.Woke {
			time.Sleep(work)
			s.Value++
		} else {
			emit(fmt.Sprint(r.Value, "@", s.Value))
		}
		if s.Woke && work == 0 {
			emit(fmt.Sprint(name, s.Value))
		}
		if s.Wake.IsZero() {
			s.Wake = r.Time.Add(period)
		}
		return nil
	})
}

// The transaction is overdue among the timers of the second operator, which a timer of the first has made due.
func TestPostponedTimersDoNotOvertakeThoseOfAnEarlierOperator(t *testing.T) {
	for _, work := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 200 * time.Millisecond} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			start := time.Now().Add(-5*time.Hour - time.Second)
			c.sendAt("in", "k", "start", start)
			c.sendAt("in", "k", "end", time.Now())
			c.runFor(describe(func(in *stream.Stream[string, string]) {
				in.Count("seen").Changes().To("rows")
				ticks(ticks(in, "hour", time.Hour, 0), "minute", time.Minute, work).To("out")
			}), 2*time.Minute)
			want := []string{"k=end@5@300", "k=hour1@60", "k=hour2@120", "k=hour3@180", "k=hour4@240", "k=hour5@300",
				"k=start@0@0"}
			require.Equal(t, want, c.lines("out"), "a timer takes %s", work)
			require.Len(t, c.lines("rows"), 2)
			require.Len(t, c.warnings(), 1)
			require.Contains(t, c.warnings()[0], "meet other records or timers")
		})
	}
}
