//go:build explore

package explore

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestGrowth(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 20, 60)) {
		if seed%5 != 0 {
			continue
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := drawGrowth(seed, time.Now())
				t.Logf("%d partitions: %s", s.partitions, strings.Join(s.names(), ", "))
				s.prepareTroubles()
				newLife(t, s).run()
			})
		})
	}
}

// drawGrowth takes each of growths in turn, and then anyGrowth.
func drawGrowth(seed uint64, now time.Time) *scenario {
	if kind := int(seed/5) % (len(growths) + 1); kind < len(growths) {
		return drawFor(growths[kind], seed, now)
	}
	s := newScenario(seed, 0, now)
	// Newest expects the order of one partition, which clocks that differ do not keep between two.
	for !s.free || s.has("Newest") {
		s.drawFreeChain()
	}
	s.drawInputs()
	s.drawFreeTroubles()
	s.troubles = append(s.troubles, anyGrowth)
	return s
}

// growths add partitions to the inputs of an application with AllowGrowth. No result may change.
var growths = []trouble{
	{name: "live growth", prepare: func(s *scenario) {
		allowGrowth(s)
		s.options = append(s.options, stream.Grace(6*time.Second)) // an idle instance looks every 5 s
	}, strike: func(l *life) {
		if l.IntN(2) == 0 {
			l.launch()
		}
		for range 2 {
			l.growInputs()
			l.pass(millis(l.Int64N(4000)))
			disturb(l)
		}
	}},
	{name: "growth during a stop", prepare: allowGrowth, strike: func(l *life) {
		for range 2 {
			[]func(){l.stop, l.kill}[l.IntN(2)]()
			l.pass(millis(l.Int64N(2000)))
			l.growInputs()
			l.pass(millis(l.Int64N(3000)))
			l.launch()
			l.pass(millis(l.Int64N(3000)))
		}
	}},
	{name: "growth before the first start", prepare: func(s *scenario) {
		allowGrowth(s)
		s.options = append(s.options, stream.Tasks(int(s.partitions)))
	}, before: func(l *life) {
		l.growInputs()
		l.pass(millis(l.Int64N(10_000)))
	}, strike: disturb},
}

// anyGrowth is for a free chain. Its derived tables must fit, although no Grace covers the growth.
var anyGrowth = trouble{name: "growth beside other troubles", prepare: allowGrowth, strike: (*life).growInputs}

func allowGrowth(s *scenario) { s.options = append(s.options, stream.AllowGrowth()) }

// growInputs takes "a", and maybe other inputs, to a higher multiple of the tasks.
func (l *life) growInputs() {
	for _, topic := range []string{"a", "b", "t"} {
		if topic != "a" && l.IntN(2) == 0 {
			continue
		}
		l.grown[topic] = max(l.grown[topic], l.partitions) + l.partitions*(1+l.Int32N(2))
		_, err := l.admin.EnsureTopics(l.t.Context(), []admin.NewTopic{{Name: topic, Partitions: int(l.grown[topic])}})
		require.NoError(l.t, err)
	}
	l.client.RefreshMetadata()
	l.idle(200 * time.Millisecond)
}
