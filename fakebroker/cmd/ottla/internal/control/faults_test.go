package control_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestARuleAppliesUntilItIsSpentOrRemoved(t *testing.T) {
	inEachLab(t, func(l *lab) {
		p := l.producer()
		lost := l.post("/rules/add", `{"apis":["Produce"],"action":"lose_response","after":1,"times":1}`)["rule"]
		l.send(p, "a")
		l.fails(http.StatusRequestTimeout, "0 of 1", "/wait/rule", `{"rule":1,"hits":1}`)
		l.send(p, "b", "c")
		require.Equal(l, fields{"hits": 1.0}, l.post("/wait/rule", `{"rule":%v,"hits":1}`, lost))

		l.post("/rules/add", `{"apis":["Produce"],"topics":["orders"],"partitions":[1],"action":"hang"}`)
		denied := l.post("/rules/add", `{"apis":["Produce"],"error":"TOPIC_AUTHORIZATION_FAILED"}`)["rule"]
		_, err := p.Send(l.Context(), producer.Record{Topic: "orders"})
		require.ErrorIs(l, err, errcode.TopicAuthorizationFailed)
		l.post("/rules/remove", `{"rule":%v}`, denied)
		l.fails(http.StatusNotFound, "id 3", "/rules/remove", `{"rule":3}`)

		l.post("/rules/add", `{"apis":["Produce"],"delay_ms":2000}`)
		require.GreaterOrEqual(l, timed(func() { l.send(p, "d") }), 2*time.Second)
		l.post("/rules/remove", "")
		require.Less(l, timed(func() { l.send(p, "e") }), time.Second)
		require.Equal(l, []string{"a", "b", "c", "d", "e"}, l.values())
	})
}

func TestARuleThatCanMatchNothingIsRefused(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		for _, rule := range []string{
			`{"apis":["Fetch"],"groups":["g"]}`, `{"apis":["JoinGroup","Heartbeat"],"topics":["t"]}`,
			`{"apis":["Metadata"],"partitions":[0]}`, `{"apis":["Fetch"],"transactional_ids":["x"]}`,
			`{"apis":["Fetch"],"except":["Fetch"]}`, `{"apis":["BrokerHeartbeat"]}`,
			`{"topics":["t"],"groups":["g"],"transactional_ids":["x"],"except":["TxnOffsetCommit"]}`,
		} {
			l.fails(http.StatusConflict, "can match nothing", "/rules/add", rule)
		}
		for _, rule := range []string{
			`{}`, `{"apis":["Fetch","Heartbeat"],"groups":["g"]}`, `{"apis":["FindCoordinator"],"groups":["g"]}`,
			`{"apis":["DescribeConfigs"],"topics":["t"]}`, `{"apis":["Produce"],"transactional_ids":["x"]}`,
			`{"topics":["t"],"groups":["g"],"transactional_ids":["x"]}`,
		} {
			l.post("/rules/add", "%s", rule)
		}
		for _, api := range []string{"Produce", "Fetch", "ListOffsets", "OffsetCommit", "OffsetFetch", "ShareFetch"} {
			l.post("/rules/add", `{"apis":[%q],"topics":["t"],"partitions":[0]}`, api)
		}
	})
}

func TestUnknownGroupsAndTransactionsAreRefusedAtOnce(t *testing.T) {
	inEachLab(t, func(l *lab) {
		for range 2 { // without the coordinators' topics, and with them
			require.Less(l, timed(func() {
				l.fails(http.StatusConflict, "GROUP_ID_NOT_FOUND", "/groups/rebalance", `{"group":"nobody"}`)
				l.fails(http.StatusConflict, "TRANSACTIONAL_ID_NOT_FOUND", "/transactions/expire",
					`{"transactional_id":"nobody"}`)
			}), time.Second)
			l.findCoordinator(0)
			l.findCoordinator(1)
		}
	})
}

func timed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func TestBrokersStartInAnyOrder(t *testing.T) {
	inLab(t, 3, func(l *lab) {
		l.post("/brokers/pause", `{"brokers":[2]}`)
		l.post("/brokers/kill", `{"brokers":[3]}`)
		require.Equal(l, []string{"running", "paused", "stopped"}, l.states())
		l.post("/brokers/resume", "")
		l.post("/brokers/stop", "")
		for path, want := range map[string]int{"/health": 200, "/ready": 503} {
			status, _ := l.get(path)
			require.Equal(l, want, status, path)
		}
		l.fails(http.StatusRequestTimeout, "majority", "/brokers/start", `{"brokers":[3],"timeout_ms":100}`)
		require.Equal(l, []string{"stopped", "stopped", "starting"}, l.states())
		l.post("/brokers/start", "")
		l.post("/wait/replicas", `{"topic":"orders","partition":0}`)
		for _, broker := range []float64{1, 2} {
			l.post("/leaders/move", `{"topic":"orders","partition":0,"broker":%v}`, broker)
			require.Equal(l, fields{"broker": broker}, l.post("/wait/leader", `{"topic":"orders","partition":0}`))
		}
		status, _ := l.get("/ready")
		require.Equal(l, http.StatusOK, status)
	})
}

func TestASingleBrokerMayHaveAnyID(t *testing.T) {
	l := newLab(t, false, fakebroker.NodeID(7))
	l.post("/brokers/stop", `{"brokers":[7]}`)
	l.post("/reset", "")
	_, body := l.get("/brokers")
	require.Equal(t, 7.0, body["controller"])
}

func TestEachNetworkFaultIsThatOfTheCluster(t *testing.T) {
	inLab(t, 3, func(l *lab) {
		l.post("/network/split", `{"nodes":[1,-1]}`)
		l.post("/network/drop", `{"from":1,"to":2}`)
		l.post("/network/drop", `{"from":-1,"to":3,"one_way":true}`)
		l.post("/network/delay", `{"delay_ms":20}`)
		l.post("/network/bandwidth", `{"bytes_per_second":800,"nodes":[2]}`)
		l.fails(http.StatusConflict, "other side", "/network/split", `{"nodes":[3,2,1]}`)
		var calls []string
		for _, f := range l.k.Net().Faults() {
			calls = append(calls, f.String())
		}
		require.Equal(l, []string{"k.Net().Split(1, fakebroker.Clients)", "k.Net().Drop(1, 2)",
			"k.Net().OneWay(fakebroker.Clients, 3)", "k.Net().Delay(20*time.Millisecond)", "k.Net().Bandwidth(800, 2)",
		}, calls)
		l.post("/network/heal", "")
		require.Empty(l, l.k.Net().Faults())
	})
}

// consume reads orders in the background.
func (l *lab) consume(opts ...consumer.Option) <-chan string {
	c, err := consumer.New(l.cl, append(opts, consumer.From(consumer.Earliest))...)
	require.NoError(l, err)
	values, done := make(chan string, 100), make(chan struct{})
	go func() {
		defer close(done)
		for r, err := range c.Records(l.Context()) {
			if err == nil {
				values <- string(r.Value)
			}
		}
	}()
	l.Cleanup(func() {
		<-done
		c.Close()
	})
	return values
}

func TestGroupsAreAwaitedAndRebalanced(t *testing.T) {
	inEachLab(t, func(l *lab) {
		l.send(l.producer(), "a")
		l.fails(http.StatusRequestTimeout, "timed out after 30000 ms", "/wait/group", `{"group":"billing"}`)
		l.fails(http.StatusRequestTimeout, "has not committed", "/wait/commits", `{"group":"billing","topic":"orders"}`)
		l.fails(http.StatusRequestTimeout, "1 of 2 records", "/wait/records", `{"topic":"orders","count":2}`)
		l.consume(consumer.Group("billing"), consumer.Topics("orders"))
		before := l.post("/wait/group", `{"group":"billing","members":1}`)["generation"].(float64)
		l.post("/wait/commits", `{"group":"billing","topic":"orders"}`)
		l.post("/groups/rebalance", `{"group":"billing"}`)
		l.post("/wait/group", `{"group":"billing","generation":%v}`, before+1)
		l.fails(http.StatusRequestTimeout, "billing", "/wait/group", `{"group":"billing","members":2}`)
	})
}

func TestAnExpiredTransactionIsAborted(t *testing.T) {
	inEachLab(t, func(l *lab) {
		s, err := txn.New(l.Context(), l.cl, "pay")
		require.NoError(l, err)
		defer s.Abandon()
		l.fails(http.StatusConflict, "INVALID_TXN_STATE", "/transactions/expire", `{"transactional_id":"pay"}`)
		err = s.Do(l.Context(), func(ctx context.Context, tx *txn.Tx) error {
			_, err := tx.Send(ctx, producer.Record{Topic: "orders"})
			require.NoError(l, err)
			l.post("/transactions/expire", `{"transactional_id":"pay"}`)
			offsets, err := l.k.Offsets("orders", 0)
			require.NoError(l, err)
			require.Equal(l, int64(2), offsets.LastStable)
			return nil
		})
		require.Error(l, err)
	})
}

func TestCompactionAndRetentionRunNow(t *testing.T) {
	inEachLab(t, func(l *lab) {
		_, err := admin.New(l.cl).AlterConfigs(l.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("orders"),
			Op: admin.SetConfig, Name: "cleanup.policy", Value: "compact,delete"})
		require.NoError(l, err)
		time.Sleep(time.Second) // AlterConfigs may return before each broker has the config
		l.send(l.producer(), "a", "b")
		l.post("/topics/compact", `{"topic":"orders"}`)
		l.post("/topics/roll", `{"topic":"orders"}`)
		l.post("/topics/apply-retention", `{"topic":"orders"}`)
		require.Equal(l, []string{"b"}, l.values())
		l.post("/clock/skew", `{"skew_ms":%d}`, (8 * 24 * time.Hour).Milliseconds())
		l.post("/topics/apply-retention", `{"topic":"orders"}`)
		require.Empty(l, l.values())
		l.fails(http.StatusConflict, "nothing", "/topics/compact", `{"topic":"nothing"}`)
	})
}
