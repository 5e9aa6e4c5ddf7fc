package fakebroker_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// What is acknowledged survives a leader that dies, and one that is cut off.
func TestAcknowledgedRecordsSurviveTheirLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		sent := 0
		send := func() {
			ack, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("x")})
			require.NoError(t, err)
			require.EqualValues(t, sent, ack.Offset)
			sent++
		}
		send()
		first := k.Leader("orders", 0)
		require.NoError(t, k.Kill(t.Context(), first))
		send()
		second, err := k.AwaitLeader(t.Context(), "orders", 0)
		require.NoError(t, err)
		require.NotEqual(t, first, second)
		require.NotContains(t, k.InSync("orders", 0), first)
		began := time.Now()
		require.NoError(t, k.Restart(t.Context(), first))
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0))
		require.NoError(t, k.Stop(t.Context(), first))
		require.NoError(t, k.Restart(t.Context(), first))
		require.NoError(t, k.Kill(t.Context(), first))
		require.NoError(t, k.Restart(t.Context(), first))
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0))
		require.Less(t, time.Since(began), 3*time.Second, "nobody waits for a session of 9 s; a retry may take a second")
		require.Equal(t, []int32{1, 2, 3}, k.InSync("orders", 0))

		cut := k.Net().Split(second%3+1, (second+1)%3+1, fakebroker.Clients) // the second leader is unreachable
		send()
		require.NotEqual(t, second, k.Leader("orders", 0))
		cut.Heal()
		send()
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0, 1, 2, 3))
		records, err := k.TopicRecords(t.Context(), "orders", sent)
		require.NoError(t, err)
		require.Len(t, records, sent)
	})
}

func TestLeadersAndReplicasMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(4), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1, Replicas: 2}))
		produce(connectTo(t, k, k.Addrs()[k.Leader("orders", 0)-1]), "orders", 0, batch(t, "x"))
		began := time.Now()
		require.NoError(t, k.Reassign(t.Context(), "orders", 0, 3, 4))
		require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 4))
		require.EqualValues(t, 4, k.Leader("orders", 0))
		require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 3))
		require.EqualValues(t, 3, k.Leader("orders", 0))
		require.ErrorContains(t, k.MoveLeader(t.Context(), "orders", 0, 1), "broker 1 has no replica of orders-0 that is in sync: those of [3 4] are")
		require.ErrorIs(t, k.Reassign(t.Context(), "orders", 0, 9), errcode.InvalidReplicaAssignment)
		require.NoError(t, k.AwaitRecords(t.Context(), "orders", 0, 1))
		require.Less(t, time.Since(began), 5*time.Second)
	})
}

func TestAPausedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		first := k.Leader("orders", 0)
		c := connectTo(t, k, k.Addrs()[first-1])
		require.Zero(t, produce(c, "orders", 0, batch(t, "before")).ErrorCode)
		require.NoError(t, k.Pause(t.Context(), first))
		require.NoError(t, k.Pause(t.Context(), first), "nothing to do")
		c.send(12, produceRequest("orders", 0, -1, batch(t, "too late")))
		time.Sleep(20 * time.Second)
		second := k.Leader("orders", 0)
		require.NotEqual(t, first, second)
		require.Zero(t, produce(connectTo(t, k, k.Addrs()[second-1]), "orders", 0, batch(t, "after")).ErrorCode)
		require.NoError(t, k.Resume(t.Context()))
		var resp message.ProduceResponse
		c.receive(12, &resp)
		require.NotZero(t, resp.Responses[0].PartitionResponses[0].ErrorCode, "another one leads now")
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0, 1, 2, 3))
		records, err := k.TopicRecords(t.Context(), "orders", 2)
		require.NoError(t, err)
		require.Len(t, records, 2)
		require.Equal(t, "after", string(records[1].Value))

		require.NoError(t, k.Pause(t.Context()))
		require.NoError(t, k.Kill(t.Context(), 1))
		require.NoError(t, k.Restart(t.Context()), "it wakes all")
		require.NoError(t, k.Pause(t.Context(), 2))
	})
}

// A broker that loses power copies its records from the others. If all lose power, unsynced records are lost.
func TestAPowerCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.PowerCuts(), fakebroker.Topic("orders", 1),
			fakebroker.TopicWith(fakebroker.TopicSpec{Name: "synced", Partitions: 1, Configs: map[string]string{"flush.messages": "1"}}))
		write := func(topic string) {
			require.Zero(t, produce(connectTo(t, k, k.Addrs()[k.Leader(topic, 0)-1]), topic, 0, batch(t, "x")).ErrorCode)
		}
		ends := func(topic string) int64 {
			_, err := k.AwaitLeader(t.Context(), topic, 0)
			require.NoError(t, err)
			require.NoError(t, k.AwaitISR(t.Context(), topic, 0))
			o, err := k.Offsets(topic, 0)
			require.NoError(t, err)
			return o.LogEnd
		}
		write("orders")
		write("synced")
		first := k.Leader("orders", 0)
		require.NoError(t, k.PowerOff(t.Context(), first))
		_, err := k.AwaitLeader(t.Context(), "orders", 0)
		require.NoError(t, err)
		require.NoError(t, k.Restart(t.Context(), first))
		require.EqualValues(t, 1, ends("orders"))
		require.NoError(t, k.PowerOff(t.Context()))
		require.NoError(t, k.Restart(t.Context()))
		require.Zero(t, ends("orders"))
		require.EqualValues(t, 1, ends("synced"))
	})
	k := fakebroker.Start(t)
	require.ErrorContains(t, k.PowerOff(t.Context()), "PowerOff needs the option PowerCuts")
}

func TestTheMinorityRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 1))
		cut := k.Net().Split(1) // the leader, and the active controller
		require.ErrorIs(t, toLeader(t, k, "orders", 0, "minority"), errcode.RequestTimedOut)
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0, 2, 3))
		synctest.Wait()
		require.NoError(t, toLeader(t, k, "orders", 0, "majority"))
		cut.Heal()
		require.NoError(t, k.AwaitISR(t.Context(), "orders", 0))
		require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 1))
		synctest.Wait()
		require.Equal(t, []string{"majority"}, texts(t, k, "orders", 0))
	})
}

func TestHealthAndEventsTellOfAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
		health := func() fakebroker.Metrics {
			h, err := k.Metrics(t.Context())
			require.NoError(t, err)
			return h
		}
		k.Net().Delay(time.Millisecond)
		require.NoError(t, k.Kill(t.Context(), 1))
		require.Zero(t, health().Controller)
		require.Equal(t, 1, health().Offline)

		time.Sleep(20 * time.Second)
		h := health()
		require.Equal(t, fakebroker.Metrics{Controller: k.Controller(), Partitions: 3, UnderReplicated: 3, ControllerElections: 1, LeaderElections: 1,
			ISRShrinks: 3, Voters: h.Voters, Brokers: h.Brokers}, h)
		require.Positive(t, h.Voters[0].Lag)
		require.Zero(t, h.Voters[0].LastFetch)
		require.Zero(t, h.Voters[1].Lag)
		require.WithinDuration(t, time.Now(), h.Voters[1].LastFetch, time.Second)
		active := h.Brokers[h.Controller-2]
		require.GreaterOrEqual(t, active.CommitTime/time.Duration(active.Commits), 2*time.Millisecond, "there and back")
		require.Positive(t, active.MetadataRecords)
		require.Contains(t, fmt.Sprint(k.Events()), fmt.Sprintf("[broker 1 has ended broker %d is the active controller broker 1 is fenced orders-0: broker 1 is out of sync", h.Controller))

		require.NoError(t, k.Restart(t.Context(), 1))
		time.Sleep(5 * time.Second)
		require.Zero(t, health().UnderReplicated)
		require.Equal(t, "3", metricsOf(t, k)["kafka_server_replicamanager_isrexpands_total"])
	})
}

func TestHealthShowsBusyHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Config("num.io.threads", "1"))
		k.InjectDisk(fakebroker.DiskFault{Dir: "/kafka-logs/orders-0", Op: fakebroker.DiskWrite, Delay: 500 * time.Millisecond, Times: 1})
		for range 3 {
			connect(t, k).send(12, produceRequest("orders", 0, 1, batch(t, "x")))
		}
		synctest.Wait()
		require.Equal(t, "2", metricsOf(t, k)[`kafka_network_requestchannel_requestqueuesize{broker="1"}`])
		time.Sleep(2 * time.Second)
		h, err := k.Metrics(t.Context())
		require.NoError(t, err)
		require.InDelta(t, 0.75, h.Brokers[0].HandlerIdle, 0.01)
	})
}

// A new leader hears of its role later than others do, and its high watermark is behind at first.
func TestWaitsDoNotEndEarlyInAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 1))
		require.NoError(t, toLeader(t, k, "orders", 0, "book"))
		k.Net().Delay(100*time.Millisecond, 3)
		began := time.Now()
		require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 3))
		require.GreaterOrEqual(t, time.Since(began), 100*time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, k.AwaitCommitted(ctx, "billing", "orders"), context.DeadlineExceeded)
	})
}

// A slow broker has metadata from before two changes, which look the same as the state after them.
func TestWaitsDoNotBelieveStaleMetadata(t *testing.T) {
	for name, thereAndBack := range map[string]func(t *testing.T, k *fakebroker.Cluster, slow int32){
		"the leader moves away and back": func(t *testing.T, k *fakebroker.Cluster, slow int32) {
			require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, k.Controller()))
			require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, slow))
		},
		"the topic is created again": func(t *testing.T, k *fakebroker.Cluster, _ int32) {
			c := connectTo(t, k, k.Addrs()[k.Controller()-1])
			req := &message.DeleteTopicsRequest{TopicNames: []string{"orders"}, TimeoutMs: 1000}
			require.Zero(t, call[*message.DeleteTopicsResponse](c, 5, req).Responses[0].ErrorCode)
			synctest.Wait()
			require.NoError(t, k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
			require.NoError(t, k.AwaitTopic(t.Context(), "orders"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
				slow := k.Controller()%3 + 1
				require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, slow))
				k.Net().Delay(100*time.Millisecond, slow)
				began := time.Now()
				thereAndBack(t, k, slow)
				require.GreaterOrEqual(t, time.Since(began), 100*time.Millisecond)
			})
		})
	}
}
