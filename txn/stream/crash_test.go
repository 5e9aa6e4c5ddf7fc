package stream_test

import (
	"context"
	"flag"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var points = flag.Int("points", -1, "how many crashes TestEveryCrashOfTheShop tries in each setup; 0 is each one")

func crashPoints(t *testing.T) int {
	if *points < 0 {
		return wiretest.Effort(t, 1, 12)
	}
	return *points
}

// shortSessions lets a group notice a dead member after 6 s.
var shortSessions = fakebroker.Properties(map[string]string{
	"group.consumer.session.timeout.ms": "6000", "group.consumer.min.session.timeout.ms": "6000",
	"group.consumer.heartbeat.interval.ms": "2000", "group.consumer.min.heartbeat.interval.ms": "2000"})

func protocolOf(classic bool) stream.Option {
	protocol := groupmember.ProtocolAuto
	if classic {
		protocol = groupmember.ProtocolClassic
	}
	return stream.Group(groupmember.Protocol(protocol), groupmember.SessionTimeout(6*time.Second), groupmember.HeartbeatInterval(2*time.Second))
}

func TestEveryCrashOfTheShop(t *testing.T) {
	setups := map[string]bool{"KIP-848": false, "classic": true}
	if *points < 0 {
		setups = wiretest.QuickCases(t, setups, "classic") // the quick sample of TestChurn has KIP-848
	}
	for name, classic := range setups {
		t.Run(name, func(t *testing.T) {
			version := fakebroker.Feature("transaction.version", map[bool]int16{false: 2, true: 1}[classic])
			c := newClusterWith(t, []fakebroker.Option{fakebroker.Brokers(3), shortSessions, version}, 3, "orders", "customers", "results", "shop-dead")
			s := smallShop{windows: stream.Windows{Size: time.Hour, Grace: time.Minute, Idle: time.Minute}, remind: 30 * time.Minute}
			source := shopper{intN: rand.New(rand.NewPCG(1, 1)).IntN, customers: 3}
			var inputs []input
			for i := range 40 {
				in := source.next()
				in.at = time.Now().Truncate(time.Hour).Add(-8*time.Hour + time.Duration(i)*7*time.Minute)
				inputs = append(inputs, in)
				c.sendAt(in.topic(), in.customer, in.value, in.at)
			}
			require.NoError(t, c.p.Flush(t.Context()))
			want, _ := s.results(inputs, time.Now())
			require.Greater(t, len(want), 5)
			first := c.read("orders")[0]
			expect := func(r consumer.Record) []string { // a window belongs to no single order
				if r.Partition == first.Partition && r.Offset == first.Offset {
					return want
				}
				return nil
			}
			harness.EveryCrash(t, c.Cluster, func(ctx context.Context, k *fakebroker.Cluster) error {
				cl, err := client.New(client.Cluster(k), client.Logger(nil))
				if err != nil {
					return err
				}
				defer cl.Close()
				return s.app(stream.Workers(3), protocolOf(classic)).Run(ctx, cl)
			}, "orders", "results", harness.Group("shop"), harness.AwaitOutput(), harness.AnyOrder(),
				harness.Points(crashPoints(t)),
				harness.Expect(expect), harness.OutIdentity(func(r consumer.Record) string { return string(r.Key) + "=" + string(r.Value) }))
		})
	}
}
