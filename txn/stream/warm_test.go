package stream_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// bulky is an application with a large state, whose processes need a minute to read it.
type bulky struct {
	*cluster
	bytes int

	mu      sync.Mutex
	longest time.Duration // that a probe has waited
	probes  map[string]bool
}

const bulkyRow = 10_000

// startBulky returns a process that has written the state.
func startBulky(c *cluster, megabytes int, opts ...stream.Option) (*bulky, *process) {
	b := &bulky{cluster: c, bytes: megabytes * 1_000_000, probes: map[string]bool{}}
	for i := range b.bytes / bulkyRow {
		c.sendAt("in", fmt.Sprint(i), "row", time.Now())
		if i%1000 == 0 {
			require.NoError(c.t, c.p.Flush(c.t.Context()))
		}
	}
	_, first := b.start(opts...)
	require.NoError(c.t, c.AwaitCommitted(c.t.Context(), "app", "in"))
	return b, first
}

func (b *bulky) start(opts ...stream.Option) (*stream.App, *process) {
	app := describe(func(in *stream.Stream[string, string]) {
		noise := rand.NewChaCha8([32]byte{})
		stream.Fold(in, "rows", func(_ []byte, v string) []byte {
			if v != "row" {
				return []byte(v)
			}
			row := make([]byte, bulkyRow)
			_, _ = noise.Read(row)
			return row
		})
		stream.Map(in, func(r text, _ func(string)) error {
			b.mu.Lock()
			defer b.mu.Unlock()
			if r.Value != "row" {
				b.longest, b.probes[r.Value] = max(b.longest, time.Since(r.Time)), true
			}
			return nil
		})
	}, append(opts, stream.Warm())...)
	return app, b.launchAs(&process{bytesPerSecond: b.bytes / 60}, app.Run)
}

// probe sends records to all partitions until something holds, and 20 s longer. It returns their longest wait.
func (b *bulky) probe(until func() bool) time.Duration {
	count := 0
	send := func() {
		for p := range int32(4) {
			b.submit(keyed("in", "probe", fmt.Sprint(time.Now().UnixMilli(), "-", p)).To(p))
			count++
		}
		time.Sleep(250 * time.Millisecond)
	}
	for began := time.Now(); !until(); send() {
		require.Less(b.t, time.Since(began), 5*time.Minute)
	}
	for range 80 {
		send()
	}
	require.NoError(b.t, b.AwaitCommitted(b.t.Context(), "app", "in"))
	b.mu.Lock()
	defer b.mu.Unlock()
	require.Len(b.t, b.probes, count)
	clear(b.probes)
	return b.longest
}

// rebalance is how long the group takes to hand a task over: a member hears of it with its next heartbeat.
const rebalance = 5 * time.Second

// OTTLA_EFFORT is the megabytes of state.
func TestARollingUpgradeWithWarmHoldsNoRecordUp(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		b, old := startBulky(c, wiretest.Amount(t, 10))
		began := time.Now()
		app, next := b.start()
		b.probe(func() bool {
			require.Empty(t, next.cl.Health(t.Context()).Problems)
			return app.Ready()
		})
		require.Greater(t, time.Since(began), time.Minute, "the link is not slow")
		old.stop()
		longest := b.probe(func() bool { return len(app.Status()) == 4 })
		t.Logf("%d MB of state: the longest wait of a record was %s", b.bytes/1_000_000, longest)
		require.Less(t, longest, rebalance+5*time.Second)
		require.NotEmpty(t, c.log.Lines("copying the state"))
		require.Empty(t, c.warnings())
	})
}

func TestAColdInstanceJoinsIfNobodyElseCanRunTheTasks(t *testing.T) {
	for _, static := range []bool{false, true} {
		inCluster(t, 4, func(t *testing.T, c *cluster) {
			var id stream.Option
			if static {
				id = stream.Group(groupmember.InstanceID("pod"))
			}
			b, old := startBulky(c, 10, id)
			if static { // its member stays in the group
				old.stop()
			}
			b.start(id)
			time.Sleep(5 * time.Second)
			old.stop()
			time.Sleep(5 * time.Second)
			require.Len(t, c.log.Lines("new assignment"), 2)
		})
	}
}

func TestAnInstanceWithoutATaskBecomesReady(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		b, _ := startBulky(c, 1)
		app, _ := b.start()
		require.False(t, app.Ready())
		time.Sleep(2 * time.Minute)
		require.Empty(t, app.Status())
		require.True(t, app.Ready())
	})
}

// After an outage the first instance has all tasks, and would restore them alone.
func TestAColdInstanceJoinsIfTheOthersProcessNothing(t *testing.T) {
	for _, backlog := range []bool{false, true} {
		inCluster(t, 4, func(t *testing.T, c *cluster) {
			b, old := startBulky(c, 10)
			old.stop()
			if backlog {
				c.send("in", "k", "row")
			}
			b.start()
			time.Sleep(3 * time.Second)
			_, second := b.start()
			time.Sleep(25 * time.Second)
			require.Equal(t, backlog, second.cl.Metrics().Rebalances > 0)
		})
	}
}
