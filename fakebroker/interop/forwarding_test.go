package interop

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// TestOurBrokersRequestsToApacheKafkasController: what a broker of ours asks for itself, and what it passes on for its clients.
func TestOurBrokersRequestsToApacheKafkasController(t *testing.T) {
	describe := message.NewDescribeQuorumRequest()
	describe.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: "__cluster_metadata", Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	described, err := ask(kafkaAddr, describe, testTimeout)
	require.NoError(t, err)
	leader := described.(*message.DescribeQuorumResponse).Nodes[0]
	active := channel.Node{ID: leader.NodeId, Addr: fmt.Sprintf("%s:%d", leader.Listeners[0].Host, leader.Listeners[0].Port)}
	c := channel.NewController(channel.ControllerOptions{NodeID: 99, Active: func() (channel.Node, bool) { return active, true },
		Channel: channel.Options{Dial: new(net.Dialer).DialContext, ClientID: "99"}})
	defer c.Close()

	type outcome struct {
		resp message.Response
		err  error
	}
	got := make(chan outcome, 1)
	done := func(resp message.Response, err error) { got <- outcome{resp, err} }
	low, high, _ := wire.ControllerVersions(wire.KeyCreateTopics)
	for version := low; version <= high; version++ {
		create := message.NewCreateTopicsRequest()
		create.TimeoutMs = int32(testTimeout.Milliseconds())
		create.Topics = []message.CreatableTopic{{Name: fmt.Sprint("passed-on-", version), NumPartitions: 1, ReplicationFactor: 1}}
		for _, code := range []errcode.Code{errcode.None, errcode.TopicAlreadyExists} {
			c.Forward(channel.Client{Principal: "User:ANONYMOUS", Address: []byte{127, 0, 0, 1}, ClientID: new("app"), CorrelationID: 7, Version: version}, create, done)
			o := <-got
			require.NoError(t, o.err)
			require.Equal(t, code, errcode.Code(o.resp.(*message.CreateTopicsResponse).Topics[0].ErrorCode))
		}
	}
	beat := message.NewBrokerHeartbeatRequest()
	beat.BrokerId = 99
	c.Submit(beat, done)
	o := <-got
	require.NoError(t, o.err)
	require.Equal(t, errcode.StaleBrokerEpoch, errcode.Code(o.resp.(*message.BrokerHeartbeatResponse).ErrorCode), "it is not registered")
}
