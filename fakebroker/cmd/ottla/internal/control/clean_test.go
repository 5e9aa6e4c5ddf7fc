package control_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestACleanSlateTakesNothingFromAClient(t *testing.T) {
	inEachLab(t, func(l *lab) {
		p := l.producer()
		values, _ := l.run(consumer.Group("billing"), consumer.From(consumer.Latest))
		group := l.post("/wait/group", `{"group":"billing"}`)
		before := l.numbers()
		for round := range int64(3) {
			value := fmt.Sprint(round)
			l.send(p, value)
			l.expect(values, value)
			require.Equal(l, []string{value}, l.values())

			l.post("/clean", "")
			require.Equal(l, group, l.post("/wait/group", `{"group":"billing"}`))
			require.Empty(l, l.values())
			offsets, err := l.k.Offsets("orders", 0)
			require.NoError(l, err)
			require.Equal(l, round+1, offsets.LogStart)
		}
		after := l.numbers()
		require.Equal(l, before.topic, after.topic)
		require.Equal(l, before.leaderEpoch, after.leaderEpoch)
	})
}

func TestACleanSlateRemovesTheMembersThatHaveGone(t *testing.T) {
	inEachLab(t, func(l *lab) {
		for i, protocol := range []string{"classic", "consumer", "classic", "consumer"} {
			cl, err := client.New(client.Cluster(l.k), client.Logger(nil))
			require.NoError(l, err)
			c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
				consumer.GroupProtocol(protocol))
			require.NoError(l, err)
			go c.Poll(l.Context(), 1) // ends with Abandon
			l.post("/wait/group", `{"group":"billing","members":1}`)
			if i >= 2 { // the next coordinator has the member from the log, and never hears from it
				l.post("/brokers/kill", "")
			}
			c.Abandon()
			require.NoError(l, cl.Close())
			time.Sleep(100 * time.Millisecond)

			l.post("/clean", "")
			g, err := l.k.Group(l.Context(), "billing")
			require.NoError(l, err)
			require.Empty(l, g.Members, "%s, round %d", protocol, i)
		}
	})
}

func TestACleanSlateEmptiesCompactedTopicsAndKeepsSchemas(t *testing.T) {
	inEachLab(t, func(l *lab) {
		p, left := l.producer(), map[string]int{"prices": 0, "_schemas": 1}
		for name := range left {
			require.NoError(l, l.k.CreateTopic(l.Context(), fakebroker.TopicSpec{Name: name, Partitions: 2,
				Configs: map[string]string{"cleanup.policy": "compact"}}))
			_, err := p.Send(l.Context(), producer.Record{Topic: name, Key: []byte("k"), Value: []byte("v")})
			require.NoError(l, err)
		}
		l.post("/clean", "")
		l.post("/topics/compact", `{"topic":"prices"}`)
		for name, want := range left {
			require.Equal(l, fields{"count": float64(want)}, l.post("/wait/records", `{"topic":%q,"count":0}`, name))
		}
	})
}

func TestNoReplicaBringsRecordsBackAfterACleanSlate(t *testing.T) {
	inLab(t, 3, func(l *lab) {
		p := l.producer()
		l.post("/brokers/stop", `{"brokers":[2]}`)
		l.send(p, "old")
		l.post("/clean", "")
		l.post("/brokers/kill", "")
		l.post("/brokers/start", "")
		l.post("/wait/replicas", `{"topic":"orders","partition":0}`)
		for broker := 1; broker <= 3; broker++ {
			l.post("/leaders/move", `{"topic":"orders","partition":0,"broker":%d}`, broker)
			require.Empty(l, l.values())
		}
		l.send(p, "new")
		require.Equal(l, []string{"new"}, l.values())
	})
}

func TestACleanSlateAbortsOpenTransactions(t *testing.T) {
	inEachLab(t, func(l *lab) {
		for _, fault := range []string{"/network/heal", "/brokers/kill"} {
			s, err := txn.New(l.Context(), l.cl, "pay")
			require.NoError(l, err)
			err = s.Do(l.Context(), func(ctx context.Context, tx *txn.Tx) error {
				_, err := tx.Send(ctx, producer.Record{Topic: "orders"})
				require.NoError(l, err)
				l.post(fault, "")
				l.post("/clean", "")
				offsets, err := l.k.Offsets("orders", 0)
				require.NoError(l, err)
				end := offsets.LogEnd
				require.Equal(l, []int64{end, end}, []int64{offsets.LogStart, offsets.LastStable})
				t, err := l.k.Transaction(ctx, "pay")
				require.NoError(l, err)
				require.Equal(l, fakebroker.TransactionCompleteAbort, t.State)
				return nil
			})
			require.Error(l, err)
			s.Abandon()
		}
	})
}

func TestACleanSlateEndsTheRequestsThatRulesHold(t *testing.T) {
	for _, effect := range []string{`"action":"hang"`, `"delay_ms":20000`, `"late_ms":20000`, `"late_after":1`} {
		inLab(t, 1, func(l *lab) {
			// A request of a client that has ended must not reach the next test.
			l.post("/rules/add", `{"apis":["Produce"],%s}`, effect)
			cl, err := client.New(client.Cluster(l.k), client.Logger(slog.New(slog.DiscardHandler)))
			require.NoError(l, err)
			p, err := producer.New(cl)
			require.NoError(l, err)
			require.NoError(l, p.Submit(l.Context(), producer.Record{Topic: "orders", Value: []byte("old")}, nil))
			l.post("/wait/rule", `{"rule":1,"hits":1}`)
			p.Abandon()
			cl.Close()
			synctest.Wait()
			l.post("/clean", "")
			l.send(l.producer(), "new")
			time.Sleep(time.Minute)
			require.Equal(l, []string{"new"}, l.values(), effect)

			// A client that stays need not wait for its timeout.
			l.post("/rules/add", `{"apis":["Fetch"],%s}`, effect)
			values, _ := l.run(consumer.Group("billing"), consumer.From(consumer.Earliest))
			l.post("/wait/rule", `{"rule":2,"hits":1}`)
			l.post("/clean", "")
			l.send(l.producer(), "next")
			require.Less(l, timed(func() { l.expect(values, "next") }), 5*time.Second, effect)
		})
	}
}

// The part control runs this test with 1,000 calls, and prints the times.
func TestACleanSlateIsQuick(t *testing.T) {
	l := newLab(t, false, fakebroker.Brokers(3), fakebroker.Listen("127.0.0.1:0"))
	var times []time.Duration
	for range wiretest.Amount(t, 5) {
		l.post("/rules/add", `{"apis":["Fetch"]}`)
		l.writeWithNewClient()
		times = append(times, timed(func() { l.post("/clean", "") }))
		require.Empty(t, l.values())
	}
	slices.Sort(times)
	t.Logf("%d calls: median %v, slowest %v", len(times), times[len(times)/2], times[len(times)-1])
	if len(times) >= 1000 { // the default run may share its machine
		require.Less(t, times[len(times)/2], 50*time.Millisecond)
	}
}
