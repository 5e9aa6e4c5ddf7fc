package request

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// withNames are the APIs whose requests name topics, groups or transactional ids; every other API names none.
var withNames = map[wire.Key]string{
	wire.KeyProduce:                               "topic transaction",
	wire.KeyFetch:                                 "topic",
	wire.KeyListOffsets:                           "topic",
	wire.KeyMetadata:                              "topic",
	wire.KeyDeleteRecords:                         "topic",
	wire.KeyOffsetForLeaderEpoch:                  "topic",
	wire.KeyDescribeProducers:                     "topic",
	wire.KeyAlterPartitionReassignments:           "topic",
	wire.KeyElectLeaders:                          "topic",
	wire.KeyDescribeLogDirs:                       "topic",
	wire.KeyAlterReplicaLogDirs:                   "topic",
	wire.KeyDescribeTopicPartitions:               "topic",
	wire.KeyCreateTopics:                          "topic",
	wire.KeyDeleteTopics:                          "topic",
	wire.KeyCreatePartitions:                      "topic",
	wire.KeyListPartitionReassignments:            "topic",
	wire.KeyDescribeQuorum:                        "topic",
	wire.KeyDescribeConfigs:                       "topic group",
	wire.KeyIncrementalAlterConfigs:               "topic group",
	wire.KeyAlterConfigs:                          "topic group",
	wire.KeyFindCoordinator:                       "group transaction",
	wire.KeyJoinGroup:                             "group",
	wire.KeySyncGroup:                             "group",
	wire.KeyHeartbeat:                             "group",
	wire.KeyLeaveGroup:                            "group",
	wire.KeyDescribeGroups:                        "group",
	wire.KeyDeleteGroups:                          "group",
	wire.KeyConsumerGroupDescribe:                 "group",
	wire.KeyConsumerGroupHeartbeat:                "topic group",
	wire.KeyStreamsGroupHeartbeat:                 "topic group",
	wire.KeyStreamsGroupDescribe:                  "group",
	wire.KeyStreamsGroupTopologyDescriptionUpdate: "group",
	wire.KeyOffsetCommit:                          "topic group",
	wire.KeyOffsetFetch:                           "topic group",
	wire.KeyOffsetDelete:                          "topic group",
	wire.KeyShareGroupHeartbeat:                   "topic group",
	wire.KeyShareGroupDescribe:                    "group",
	wire.KeyShareFetch:                            "group",
	wire.KeyShareAcknowledge:                      "group",
	wire.KeyDescribeShareGroupOffsets:             "topic group",
	wire.KeyAlterShareGroupOffsets:                "topic group",
	wire.KeyDeleteShareGroupOffsets:               "topic group",
	wire.KeyInitializeShareGroupState:             "group",
	wire.KeyReadShareGroupState:                   "group",
	wire.KeyWriteShareGroupState:                  "group",
	wire.KeyDeleteShareGroupState:                 "group",
	wire.KeyReadShareGroupStateSummary:            "group",
	wire.KeyInitProducerId:                        "transaction",
	wire.KeyAddPartitionsToTxn:                    "topic transaction",
	wire.KeyAddOffsetsToTxn:                       "group transaction",
	wire.KeyTxnOffsetCommit:                       "topic group transaction",
	wire.KeyEndTxn:                                "transaction",
	wire.KeyWriteTxnMarkers:                       "topic",
	wire.KeyDescribeTransactions:                  "transaction",
}

func TestNamesAreFoundInTheRequestsOfEveryAPIThatIsServed(t *testing.T) {
	for k := range wire.Keys {
		if _, _, served := wire.BrokerVersions(k); !served {
			continue
		}
		got := map[string]bool{}
		for kind := range int8(33) { // of coordinator, of config resource
			req := message.NewRequest(k)
			fillRequest(reflect.ValueOf(req).Elem(), kind)
			n := namesOf(image.Empty().TopicByID, req)
			got["topic"] = got["topic"] || slices.Contains(n.topics, "some-name")
			got["group"] = got["group"] || slices.Contains(n.groups, "some-name")
			got["transaction"] = got["transaction"] || slices.Contains(n.transactionalIDs, "some-name")
			for _, name := range slices.Concat(n.topics, n.groups, n.transactionalIDs) {
				require.Equal(t, "some-name", name)
			}
		}
		for what, found := range got {
			require.Equal(t, strings.Contains(withNames[k], what), found, "%s in %s", what, k)
		}
	}
}

func TestTopicIDsAreNamesToo(t *testing.T) {
	id, delta := wire.UUID{1}, image.NewDelta(image.Empty())
	require.NoError(t, delta.Apply(0, 1, image.Record{Record: &logrecord.TopicRecord{Name: "orders", TopicId: id}}))
	req := &message.FetchRequest{Topics: []message.FetchRequestFetchTopic{{TopicId: id}, {TopicId: wire.UUID{2}}},
		ForgottenTopicsData: []message.FetchRequestForgottenTopic{{Topic: "gone"}}}
	require.Equal(t, []string{"orders"}, namesOf(delta.Image().TopicByID, req).topics)
}
