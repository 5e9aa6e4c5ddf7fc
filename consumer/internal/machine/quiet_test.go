package machine

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Two fetchers get the same events. One of them keeps all partitions active, so each of its plans visits them all.
func TestQuietPartitionsChangeNoDecision(t *testing.T) {
	wiretest.LongTest(t)
	led, followed := 0, 0
	seeds := wiretest.Seeds(t, 40)
	for _, seed := range seeds {
		c := newLiveCluster(seed)
		quick, plain := New(c.cfg), New(c.cfg)
		c.apply = func(ev Event) Effects {
			got, want := quick.Step(c.now, ev), plain.Step(c.now, ev)
			for _, b := range plain.brokers {
				plain.activateAll(b)
			}
			checkPartitions(t, quick)
			require.Equal(t, want, got, "seed %d, %#v", seed, ev)
			for _, tp := range c.order {
				if got, want := quick.Of(tp), plain.Of(tp); got != want && !reflect.DeepEqual(got, want) {
					require.Equal(t, want, got, "seed %d, %s after %#v", seed, tp, ev)
				}
			}

			due := plain.Deadline()
			for _, b := range quick.brokers {
				led += b.quiet.led
				followed += b.quiet.count - b.quiet.led
				due = earlier(due, b.quiet.until) // that may be early
				if _, planned := ev.(Woke); planned {
					require.False(t, isDue(b.quiet.until, c.now), "seed %d: the driver would spin", seed)
				}
			}
			require.Equal(t, due, quick.Deadline(), "seed %d, %#v", seed, ev)
			return got
		}
		c.run(1000)
	}
	if len(seeds) >= 40 {
		require.Positive(t, led, "no partition was quiet at its leader")
		require.Positive(t, followed, "no partition was quiet at a preferred replica")
	}
}

func TestAPlanVisitsOnlyThePartitionsThatHaveChanged(t *testing.T) {
	s := newSized(t, 3000, between{0, plenty})
	for range 3 {
		s.step(s.respond(s.fetch(), 10, 1))
		s.now = s.now.Add(time.Millisecond)
	}
	require.Len(t, s.active.sweep(), 1)
	require.Len(t, s.broker(1).session.reviewed, 1)
}
