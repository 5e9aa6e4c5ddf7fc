package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// withNeighbour runs a test in virtual time with a real broker 1 and a scripted broker 2, which leads the given topics.
func withNeighbour(t *testing.T, topics []string, script wiretest.Script, test func(t *testing.T, a *admin, two *wiretest.Peer), change ...func(*Options)) {
	synctest.Test(t, func(t *testing.T) {
		two := wiretest.NewCluster(2, script)
		defer two.Close()
		c := channel.New(channel.Options{Dial: two.DialContext, ClientID: "1"})
		defer c.Close()
		l := network.NewMemoryListener("broker:9092")
		o := optionsOf(t, vfs.NewMem(), l, oneReplica("1"))
		o.Brokers = c
		for _, f := range change {
			f(&o)
		}
		b, err := Open(t.Context(), alone(o))
		require.NoError(t, err)
		defer b.Close()
		conn, err := l.Dial(t.Context())
		require.NoError(t, err)
		defer conn.Close()
		a := &admin{t: t, broker: b, conn: conn}

		register := message.NewBrokerRegistrationRequest()
		register.BrokerId, register.ClusterId, register.IncarnationId, register.LogDirs = 2, b.meta.ClusterID, wire.UUID{2}, []wire.UUID{{22}}
		if o.Rack != nil {
			register.Rack = new("rack-2")
		}
		register.Listeners = []message.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "broker-2", Port: 9092}}
		for _, f := range image.SupportedFeatures() {
			register.Features = append(register.Features, message.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
		}
		registered, err := b.Propose(t.Context(), register)
		require.NoError(t, err)
		epoch := registered.(*message.BrokerRegistrationResponse).BrokerEpoch
		heartbeat := message.NewBrokerHeartbeatRequest()
		heartbeat.BrokerId, heartbeat.BrokerEpoch, heartbeat.CurrentMetadataOffset = 2, epoch, epoch
		alive, err := b.Propose(t.Context(), heartbeat)
		require.NoError(t, err)
		require.False(t, alive.(*message.BrokerHeartbeatResponse).IsFenced)
		defer func() { // or broker 1 would wait at its end until it has taken over
			_, err := b.Propose(t.Context(), &message.UnregisterBrokerRequest{BrokerId: 2})
			require.NoError(t, err)
		}()
		for _, name := range topics {
			create := message.NewCreateTopicsRequest()
			create.Topics = []message.CreatableTopic{{Name: name, NumPartitions: -1, ReplicationFactor: -1, Assignments: []message.CreatableReplicaAssignment{{BrokerIds: []int32{2}}}}}
			require.Zero(t, send[*message.CreateTopicsResponse](a, 7, create).Topics[0].ErrorCode)
		}
		test(t, a, two)
	})
}

// takeMarkers responds like a leader that has written all markers.
func takeMarkers(r *wiretest.Request) message.Response {
	req, ok := r.Body.(*message.WriteTxnMarkersRequest)
	if !ok {
		return nil
	}
	resp := message.NewWriteTxnMarkersResponse()
	for _, m := range req.Markers {
		row := message.WritableTxnMarkerResult{ProducerId: m.ProducerId}
		for _, t := range m.Topics {
			done := message.WritableTxnMarkerTopicResult{Name: t.Name}
			for _, p := range t.PartitionIndexes {
				done.Partitions = append(done.Partitions, message.WritableTxnMarkerPartitionResult{PartitionIndex: p})
			}
			row.Topics = append(row.Topics, done)
		}
		resp.Markers = append(resp.Markers, row)
	}
	return resp
}

// decide has a transaction in a partition of each broker committed.
func (a *admin) decide(id, near, far string) transaction.Producer {
	p := a.begin(id, near)
	send[*message.AddPartitionsToTxnResponse](a, 3, &message.AddPartitionsToTxnRequest{V3AndBelowTransactionalId: id, V3AndBelowProducerId: p.ID,
		V3AndBelowProducerEpoch: p.Epoch, V3AndBelowTopics: []message.AddPartitionsToTxnTopic{{Name: far, Partitions: []int32{0}}}})
	a.commit(id, p)
	return p
}

func (a *admin) stateOf(id string) transaction.State {
	v, err := a.broker.Transaction(a.t.Context(), id)
	require.NoError(a.t, err)
	return v.State
}

func TestMarkersForAnotherBrokerComeAgainUntilItHasThem(t *testing.T) {
	withNeighbour(t, []string{"far"}, takeMarkers, func(t *testing.T, a *admin, two *wiretest.Peer) {
		two.Stop(2)
		first := a.decide("first", "near-1", "far")
		second := a.decide("second", "near-2", "far")
		time.Sleep(4 * time.Second) // it sends no heartbeats, and is not taken for dead yet
		require.Equal(t, transaction.PrepareCommit, a.stateOf("first"))
		two.Start(2)
		time.Sleep(2 * time.Second)
		require.Equal(t, transaction.CompleteCommit, a.stateOf("first"))
		require.Equal(t, transaction.CompleteCommit, a.stateOf("second"))
		sent := two.Requests(wire.KeyWriteTxnMarkers)
		require.Len(t, sent, 1, "one request has everything that waits for the broker")
		markers := sent[0].Body.(*message.WriteTxnMarkersRequest).Markers
		require.ElementsMatch(t, []int64{first.ID, second.ID}, []int64{markers[0].ProducerId, markers[1].ProducerId})
		for _, m := range markers {
			require.True(t, m.TransactionResult)
			require.Equal(t, []message.WritableTxnMarkerTopic{{Name: "far", PartitionIndexes: []int32{0}}}, m.Topics)
		}
	})
}

func TestMarkersForADeletedTopicComeBack(t *testing.T) {
	withNeighbour(t, []string{"far"}, takeMarkers, func(t *testing.T, a *admin, two *wiretest.Peer) {
		two.Stop(2)
		a.decide("shop", "near", "far")
		time.Sleep(time.Second)
		send[*message.DeleteTopicsResponse](a, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicState{{Name: new("far")}}})
		time.Sleep(time.Second)
		require.Equal(t, transaction.CompleteCommit, a.stateOf("shop"))
	})
}

func TestTheCoordinatorOfATransactionMayBeAnotherBroker(t *testing.T) {
	withNeighbour(t, []string{cluster.TransactionsTopic}, func(r *wiretest.Request) message.Response {
		req, ok := r.Body.(*message.AddPartitionsToTxnRequest)
		if !ok {
			return nil
		}
		topics := req.Transactions[0].Topics
		resp := message.NewAddPartitionsToTxnResponse()
		resp.ResultsByTransaction = []message.AddPartitionsToTxnResult{{TransactionalId: req.Transactions[0].TransactionalId,
			TopicResults: errresp.TxnPartitionErrors(topics, int16(errcode.ProducerFenced))}}
		return resp
	}, func(t *testing.T, a *admin, two *wiretest.Peer) {
		verify := func() errcode.Code {
			codes := make(chan map[string]map[int32]errcode.Code, 1)
			a.broker.transactions.Verify("shop", 7, 0, []message.AddPartitionsToTxnTopic{{Name: "orders", Partitions: []int32{3}}}, true,
				func(c map[string]map[int32]errcode.Code) { codes <- c })
			return (<-codes)["orders"][3]
		}
		require.Equal(t, errcode.InvalidProducerEpoch, verify(), "in the words of a leader")
		require.True(t, two.Requests(wire.KeyAddPartitionsToTxn)[0].Body.(*message.AddPartitionsToTxnRequest).Transactions[0].VerifyOnly)
		two.Stop(2)
		require.Equal(t, errcode.NetworkException, verify())
	})
}
