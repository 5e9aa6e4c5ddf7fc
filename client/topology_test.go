package client

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

var t0 = time.Unix(1_000_000, 0)

func responseOf(brokers []int32, topics ...message.MetadataResponseTopic) *message.MetadataResponse {
	resp := new(message.MetadataResponse)
	resp.SetDefaults()
	for _, id := range brokers {
		resp.Brokers = append(resp.Brokers, message.MetadataResponseBroker{NodeId: id, Host: "h", Port: 9092})
	}
	resp.Topics = topics
	return resp
}

func topicOf(name string, id byte, code errcode.Code, epochs ...int32) message.MetadataResponseTopic {
	out := message.MetadataResponseTopic{Name: &name, TopicId: wire.UUID{id}, ErrorCode: int16(code)}
	for i, epoch := range epochs { // the leader is the epoch: a change of one shows in the other
		out.Partitions = append(out.Partitions, message.MetadataResponsePartition{PartitionIndex: int32(len(epochs) - 1 - i), LeaderId: epoch, LeaderEpoch: epoch})
	}
	return out
}

func hintOfLeader(topicID byte, partition, leader, epoch int32) []hooks.LeaderHint {
	return []hooks.LeaderHint{{TopicID: wire.UUID{topicID}, Partition: partition, Leader: leader, Epoch: epoch}}
}

func every(string) bool { return true }

func TestLeaderEpochsNeverGoBack(t *testing.T) {
	top := newTopology().merge(t0, responseOf([]int32{1, 2, 3}, topicOf("a", 1, 0, 3, 3)), every)
	next := top.merge(t0, responseOf([]int32{1, 2, 3}, topicOf("a", 1, 0, 2, 4)), every)
	leader, epoch, _ := next.Leader("a", 1)
	require.EqualValues(t, []int32{3, 3}, []int32{leader, epoch}, "the answering broker was behind")
	leader, epoch, _ = next.Leader("a", 0)
	require.EqualValues(t, []int32{4, 4}, []int32{leader, epoch})
	leader, _, _ = top.Leader("a", 0)
	require.EqualValues(t, 3, leader, "the old picture is as it was")
	require.Equal(t, top.Version+1, next.Version)

	again := next.merge(t0, responseOf([]int32{1}, topicOf("a", 9, 0, 0, 0)), every)
	_, epoch, _ = again.Leader("a", 1)
	require.Zero(t, epoch, "another id: the topic was created anew, its epochs begin anew")
	require.Nil(t, again.TopicByID(wire.UUID{1}))
	require.Len(t, again.Brokers, 1)
}

func TestRepeatedLowerEpochCountsLaterIfATopicIDVouchesForTheHigher(t *testing.T) {
	// epochsAfter returns the known epoch after each response. They are two seconds apart.
	epochsAfter := func(top *Topology, id byte, responses ...int32) (epochs []int32) {
		for i, said := range responses {
			top = top.merge(t0.Add(time.Duration(i)*2*time.Second), responseOf([]int32{1}, topicOf("a", id, 0, said)), every)
			_, epoch, _ := top.Leader("a", 0)
			epochs = append(epochs, epoch)
		}
		return epochs
	}
	require.Equal(t, []int32{7, 7, 7, 7, 7}, epochsAfter(newTopology(), 1, 7, 1, 1, 1, 1), "with an id")
	require.Equal(t, []int32{7, 7, 7, 7, 7, 7, 7, 7, 7, 1}, epochsAfter(newTopology(), 1, 7, 1, 1, 1, 1, 1, 1, 1, 1, 1), "restored")
	require.Equal(t, []int32{7, 7, 7, 1, 1}, epochsAfter(newTopology(), 0, 7, 1, 1, 1, 1), "without an id")
	require.Equal(t, []int32{7, 7, 7, 7, 7, 7}, epochsAfter(newTopology(), 0, 7, 1, 1, 7, 1, 1), "not in a row")

	hinted := newTopology().merge(t0, responseOf([]int32{1}, topicOf("a", 1, 0, 1)), every).
		withLeaders(hintOfLeader(1, 0, 1, 7), nil)
	require.Equal(t, []int32{7, 7, 1}, epochsAfter(hinted, 1, 1, 1, 1), "a hint alone")
	require.Equal(t, []int32{7, 7, 7, 7}, epochsAfter(hinted, 1, 7, 1, 1, 1), "a hint that metadata has confirmed")
}

func TestPassingTopicErrorsKeepWhatIsKnown(t *testing.T) {
	top := newTopology().merge(t0, responseOf([]int32{1}, topicOf("a", 1, 0, 1)), every)
	next := top.merge(t0, responseOf([]int32{1}, topicOf("a", 0, errcode.LeaderNotAvailable)), every)
	_, _, ok := next.Leader("a", 0)
	require.True(t, ok)
	code, waitable := next.missing("a")
	require.Equal(t, errcode.LeaderNotAvailable, code)
	require.True(t, waitable)
	next = top.merge(t0, responseOf([]int32{1}, topicOf("a", 0, errcode.UnknownTopicOrPartition)), every)
	_, _, ok = next.Leader("a", 0)
	require.False(t, ok, "it was deleted")
	next = top.merge(t0, responseOf([]int32{1}, topicOf("b", 2, 0, 1)), every)
	next.retain(func(name string) bool { return name == "b" })
	require.Nil(t, next.Topic("a"), "nobody follows it any more")
	require.Len(t, next.Topics(), 1)
}

func TestLeaderHintsAreTakenWhenNewer(t *testing.T) {
	top := newTopology().merge(t0, responseOf([]int32{1}, topicOf("a", 1, 0, 5)), every)
	require.Same(t, top, top.withLeaders(hintOfLeader(1, 0, 2, 5), nil), "not newer")
	require.Same(t, top, top.withLeaders(hintOfLeader(1, 7, 2, 6), nil), "no such partition")
	require.Same(t, top, top.withLeaders(hintOfLeader(7, 0, 2, 6), nil), "no such topic")
	require.Same(t, top, top.withLeaders(hintOfLeader(1, 0, 2, 6), nil), "nobody said where broker 2 is")
	next := top.withLeaders(hintOfLeader(1, 0, 2, 6), []Node{{ID: 2, Host: "new", Port: 1}})
	leader, epoch, _ := next.Leader("a", 0)
	require.EqualValues(t, []int32{2, 6}, []int32{leader, epoch})
	require.Equal(t, "new:1", next.Brokers[2].Addr())
	require.Len(t, top.Brokers, 1)
	leader, _, _ = top.Leader("a", 0)
	require.EqualValues(t, 5, leader)
}
