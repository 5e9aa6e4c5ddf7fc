package distance

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/brokers"
)

// kafka is a node of Apache Kafka behind a proxy.
type kafka struct {
	addr   string
	topics *brokers.Topics
	proxy  *proxy
	worlds int
}

func startKafka(t *testing.T, roundTrip time.Duration) *kafka {
	cluster, err := brokers.OnDisk{Dir: t.TempDir(), Nodes: 1}.StartKafka(t.Context())
	require.NoError(t, err)
	t.Cleanup(cluster.Stop)
	topics, err := cluster.Connect(t.Context(), nil)
	require.NoError(t, err)
	t.Cleanup(topics.Close)
	return &kafka{addr: cluster.Addr, topics: topics, proxy: startProxy(t, cluster.Addr, roundTrip)}
}

// measure returns the time that a client needs for a row through the proxy, with new topics.
func (k *kafka) measure(t *testing.T, r row, do work) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	k.worlds++
	w := &world{t: t, ctx: ctx, seeds: []string{k.addr}, dial: new(net.Dialer).DialContext,
		in: fmt.Sprint("in-", k.worlds), out: fmt.Sprint("out-", k.worlds)}
	require.NoError(t, k.topics.Create(ctx, w.in, r.partitions))
	require.NoError(t, k.topics.Create(ctx, w.out, r.partitions))
	if r.before != nil {
		w.time(r.before, r.n)
	}
	w.dial = k.proxy.dial
	took := w.time(do, r.n)
	require.NoError(t, k.topics.Delete(ctx, w.in, w.out))
	return took
}

func TestKafka(t *testing.T) {
	if !*full {
		t.Skip("it measures real time: run it with -full on a quiet machine")
	}
	const roundTrip = 20 * time.Millisecond
	k := startKafka(t, roundTrip)
	var lines [][]string
	for _, r := range rows {
		if r.n < bulk || r.brokers == 1 { // each row has one broker here
			continue
		}
		t.Run(r.name, func(t *testing.T) {
			k.measure(t, r, r.theirs) // the broker compiles its code, and creates its internal topics
			cell := r.compare(func(do work) time.Duration { return k.measure(t, r, do) })
			lines = append(lines, []string{r.title, cell})
		})
	}
	printTable("Milliseconds against Apache Kafka, Ottla / franz-go:",
		[]string{"work", "round trip of " + roundTrip.String()}, lines)
}
