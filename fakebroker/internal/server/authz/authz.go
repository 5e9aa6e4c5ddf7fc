package authz

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A gate asks for the permissions that a request needs. It answers what is refused, and hands the rest to next, which is the
// API's handler, or answers itself when nothing is left.
type gate func(c *checker, r *request.Request, next func())

// gates is what each API needs. With an authorizer, an API without a gate is closed to everybody: a test keeps the list whole.
var gates = map[wire.Key]gate{
	wire.KeyApiVersions:      open,
	wire.KeySaslHandshake:    open,
	wire.KeySaslAuthenticate: open,

	// These handlers ask themselves: the hot path, and fetch sessions, whose requests do not name their topics.
	wire.KeyProduce: open,
	wire.KeyFetch:   open,

	wire.KeyListOffsets:          gateListOffsets,
	wire.KeyDeleteRecords:        gateDeleteRecords,
	wire.KeyOffsetForLeaderEpoch: gateOffsetForLeaderEpoch,
	wire.KeyDescribeProducers:    gateDescribeProducers,
	wire.KeyInitProducerId:       gateInitProducerID,

	wire.KeyFindCoordinator:        gateFindCoordinator,
	wire.KeyJoinGroup:              gateGroup,
	wire.KeySyncGroup:              gateGroup,
	wire.KeyHeartbeat:              gateGroup,
	wire.KeyLeaveGroup:             gateGroup,
	wire.KeyOffsetCommit:           gateOffsetCommit,
	wire.KeyOffsetFetch:            gateOffsetFetch,
	wire.KeyOffsetDelete:           gateOffsetDelete,
	wire.KeyListGroups:             gateListGroups,
	wire.KeyDescribeGroups:         gateDescribeGroups,
	wire.KeyDeleteGroups:           gateDeleteGroups,
	wire.KeyConsumerGroupHeartbeat: gateConsumerGroupHeartbeat,
	wire.KeyConsumerGroupDescribe:  gateConsumerGroupDescribe,

	wire.KeyStreamsGroupHeartbeat:                 gateStreamsGroupHeartbeat,
	wire.KeyStreamsGroupDescribe:                  gateStreamsGroupDescribe,
	wire.KeyStreamsGroupTopologyDescriptionUpdate: gateStreamsTopologyDescription,
	wire.KeyShareGroupHeartbeat:                   gateShareGroupHeartbeat,
	wire.KeyShareGroupDescribe:                    gateShareGroupDescribe,
	wire.KeyShareFetch:                            gateShareFetch,
	wire.KeyShareAcknowledge:                      gateShareAcknowledge,
	wire.KeyDescribeShareGroupOffsets:             gateDescribeShareGroupOffsets,
	wire.KeyAlterShareGroupOffsets:                gateAlterShareGroupOffsets,
	wire.KeyDeleteShareGroupOffsets:               gateDeleteShareGroupOffsets,

	// These handlers check CLUSTER_ACTION themselves: their responses have error codes only for partitions.
	wire.KeyInitializeShareGroupState:  open,
	wire.KeyReadShareGroupState:        open,
	wire.KeyWriteShareGroupState:       open,
	wire.KeyDeleteShareGroupState:      open,
	wire.KeyReadShareGroupStateSummary: open,

	wire.KeyAddPartitionsToTxn:   gateAddPartitionsToTxn,
	wire.KeyAddOffsetsToTxn:      gateAddOffsetsToTxn,
	wire.KeyEndTxn:               gateEndTxn,
	wire.KeyWriteTxnMarkers:      gateWriteTxnMarkers,
	wire.KeyTxnOffsetCommit:      gateTxnOffsetCommit,
	wire.KeyDescribeTransactions: gateDescribeTransactions,
	wire.KeyListTransactions:     gateListTransactions,

	wire.KeyMetadata:                gateMetadata,
	wire.KeyDescribeTopicPartitions: gateDescribeTopicPartitions,
	wire.KeyDescribeCluster:         gateDescribeCluster,
	wire.KeyCreateTopics:            gateCreateTopics,
	wire.KeyDeleteTopics:            gateDeleteTopics,
	wire.KeyCreatePartitions:        gateCreatePartitions,
	wire.KeyDescribeConfigs:         gateDescribeConfigs,
	wire.KeyIncrementalAlterConfigs: gateIncrementalAlterConfigs,
	wire.KeyAlterConfigs:            gateAlterConfigs,

	wire.KeyDescribeAcls:                 onCluster(acl.Describe),
	wire.KeyCreateAcls:                   onCluster(acl.Alter), // the right to change ACLs is the right to everything
	wire.KeyDeleteAcls:                   onCluster(acl.Alter),
	wire.KeyDescribeUserScramCredentials: gateDescribeScram,
	wire.KeyAlterUserScramCredentials:    onCluster(acl.Alter),
	wire.KeyDescribeClientQuotas:         onCluster(acl.DescribeConfigs),
	wire.KeyAlterClientQuotas:            onCluster(acl.AlterConfigs),

	// Everybody may have tokens of his own; these handlers ask about those of others.
	wire.KeyCreateDelegationToken:   open,
	wire.KeyRenewDelegationToken:    open,
	wire.KeyExpireDelegationToken:   open,
	wire.KeyDescribeDelegationToken: open,

	// Apache Kafka asks nobody about the metrics of clients.
	wire.KeyGetTelemetrySubscriptions: open,
	wire.KeyPushTelemetry:             open,

	wire.KeyListConfigResources:         onCluster(acl.DescribeConfigs),
	wire.KeyListPartitionReassignments:  onCluster(acl.Describe),
	wire.KeyDescribeQuorum:              onCluster(acl.Describe),
	wire.KeyDescribeLogDirs:             onCluster(acl.Describe),
	wire.KeyUpdateFeatures:              onCluster(acl.Alter),
	wire.KeyElectLeaders:                onCluster(acl.Alter),
	wire.KeyAlterPartitionReassignments: onCluster(acl.Alter),
	wire.KeyUnregisterBroker:            onCluster(acl.Alter),
	wire.KeyUnregisterController:        onCluster(acl.Alter),
	wire.KeyAddRaftVoter:                onCluster(acl.Alter),
	wire.KeyRemoveRaftVoter:             onCluster(acl.Alter),
	wire.KeyAlterReplicaLogDirs:         onCluster(acl.Alter),

	// What nodes ask each other.
	wire.KeyEnvelope:               onCluster(acl.ClusterAction),
	wire.KeyVote:                   onCluster(acl.ClusterAction),
	wire.KeyBeginQuorumEpoch:       onCluster(acl.ClusterAction),
	wire.KeyEndQuorumEpoch:         onCluster(acl.ClusterAction),
	wire.KeyFetchSnapshot:          onCluster(acl.ClusterAction),
	wire.KeyUpdateRaftVoter:        onCluster(acl.ClusterAction),
	wire.KeyAlterPartition:         onCluster(acl.ClusterAction),
	wire.KeyBrokerRegistration:     onCluster(acl.ClusterAction),
	wire.KeyBrokerHeartbeat:        onCluster(acl.ClusterAction),
	wire.KeyAllocateProducerIds:    onCluster(acl.ClusterAction),
	wire.KeyAssignReplicasToDirs:   onCluster(acl.ClusterAction),
	wire.KeyControllerRegistration: onCluster(acl.ClusterAction),
}

// checker is what the checks know of the node.
type checker struct {
	*cluster.Metadata
	atController bool
}

// Wrap returns a handler that checks the permissions of a request and passes the allowed part to next.
// atController is true for controller listeners, where logger levels need another permission.
func Wrap(meta *cluster.Metadata, atController bool, next request.Handler) request.Handler {
	c := &checker{meta, atController}
	return func(r *request.Request) {
		if !r.Restricted() || r.Key == wire.KeyProduce || r.Key == wire.KeyFetch { // these ask themselves
			next(r)
			return
		}
		g, ok := gates[r.Key]
		if !ok {
			r.Close(fmt.Errorf("%s has no gate: nobody may use it while there is an authorizer", r.Key))
			return
		}
		g(c, r, func() { next(r) })
	}
}

// Covers reports whether the permissions of an API are defined. With an authorizer, no client can use one that has none.
func Covers(k wire.Key) bool { return gates[k] != nil }

func open(_ *checker, _ *request.Request, next func()) { next() }

// onCluster is the gate of an API that is about the cluster as a whole.
func onCluster(o acl.Operation) gate {
	return func(_ *checker, r *request.Request, next func()) {
		if r.MayCluster(o) {
			next()
			return
		}
		r.Reject(errcode.ClusterAuthorizationFailed)
	}
}

// mayTopics returns a function that asks for an operation on topics, once for each name.
func mayTopics(r *request.Request, o acl.Operation) func(name string) bool {
	return once(func(name string) bool { return r.May(o, acl.TopicType, name) })
}

// once returns a function that asks about each name once: requests may name a topic for each of its partitions.
func once(ask func(name string) bool) func(name string) bool {
	answers := make(map[string]bool)
	return func(name string) bool {
		answer, known := answers[name]
		if !known {
			answer = ask(name)
			answers[name] = answer
		}
		return answer
	}
}
