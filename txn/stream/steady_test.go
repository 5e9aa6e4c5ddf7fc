package stream_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// flow is records of one key that keep coming.
type flow struct {
	topic, key  string
	every, size int           // in tenths of a second; in bytes
	age         time.Duration // of its timestamps
	done        atomic.Int64
}

// Flows with old times always have a record that goes first. That may delay the others, but must not starve them. The
// traffic never pauses, because a pause would free what is stuck.
func TestSteadyTrafficStarvesNoFlow(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 1, 6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			chance := rand.New(rand.NewPCG(uint64(seed), 0))
			inCluster(t, 2+chance.IntN(3), func(t *testing.T, c *cluster) { playFlows(t, c, chance) })
		})
	}
}

func playFlows(t *testing.T, c *cluster, chance *rand.Rand) {
	ticks := wiretest.Effort(t, 360, 600)
	mayLag := ticks * 5 / 12
	flows := make([]flow, 2+chance.IntN(3))
	for i := range flows {
		flows[i] = flow{
			topic: []string{"in", "rows"}[chance.IntN(2)], key: fmt.Sprint(chance.IntN(6)),
			every: []int{1, 1, 4, 10}[chance.IntN(4)], size: []int{1, 1, 200_000}[chance.IntN(3)],
			age: []time.Duration{0, 0, time.Minute, time.Hour}[chance.IntN(4)],
		}
	}
	app := stream.New("app")
	hops := func(s *stream.Stream[string, string], name string, n int) *stream.Stream[string, string] {
		t.Log(n, "repartitions of", name)
		for i := range n {
			keys := byte(1 + chance.IntN(4))
			s = stream.KeyBy(s, fmt.Sprint(name, i), func(value string) string { return fmt.Sprint(value[0] % keys) })
		}
		return s
	}
	after := chance.IntN(2)
	in := hops(stream.From[string, string](app, "in"), "in", chance.IntN(3-after))
	rows := hops(stream.From[string, string](app, "rows"), "rows", chance.IntN(3-after))
	stream.Fold(hops(in.Merge(rows), "both", after), "last", func(_ int, value string) int {
		flows[value[0]].done.Add(1)
		return len(value)
	})
	c.run(app)
	for tick := range ticks {
		for i := range flows {
			if f := &flows[i]; tick%f.every == 0 {
				c.sendAt(f.topic, f.key, strings.Repeat(string(rune(i)), f.size), time.Now().Add(-f.age))
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	for i := range flows {
		f := &flows[i]
		require.Greater(t, int(f.done.Load())*f.every, ticks-mayLag, "flow %d of %+v", i, flows)
	}
}
