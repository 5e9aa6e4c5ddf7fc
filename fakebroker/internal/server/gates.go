package server

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A gate asks for the permissions that a request needs. It answers what is refused, and hands the rest to next, which is the
// API's handler, or answers itself when nothing is left.
type gate func(b *base, r *Request, next func())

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
	wire.KeyInitializeShareGroupState:             gateShareState,
	wire.KeyReadShareGroupState:                   gateShareState,
	wire.KeyWriteShareGroupState:                  gateShareState,
	wire.KeyDeleteShareGroupState:                 gateShareState,
	wire.KeyReadShareGroupStateSummary:            gateShareState,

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

	wire.KeyDescribeAcls:                 cluster(acl.Describe),
	wire.KeyCreateAcls:                   gateAlterACLs,
	wire.KeyDeleteAcls:                   gateAlterACLs,
	wire.KeyDescribeUserScramCredentials: gateDescribeScram,
	wire.KeyAlterUserScramCredentials:    gateAlterScram,
	wire.KeyDescribeClientQuotas:         cluster(acl.DescribeConfigs),
	wire.KeyAlterClientQuotas:            gateAlterClientQuotas,

	// Everybody may have tokens of his own; these handlers ask about those of others.
	wire.KeyCreateDelegationToken:   open,
	wire.KeyRenewDelegationToken:    open,
	wire.KeyExpireDelegationToken:   open,
	wire.KeyDescribeDelegationToken: open,

	// Apache Kafka asks nobody about the metrics of clients.
	wire.KeyGetTelemetrySubscriptions: open,
	wire.KeyPushTelemetry:             open,

	wire.KeyListConfigResources:         cluster(acl.DescribeConfigs),
	wire.KeyListPartitionReassignments:  cluster(acl.Describe),
	wire.KeyDescribeQuorum:              cluster(acl.Describe),
	wire.KeyDescribeLogDirs:             cluster(acl.Describe),
	wire.KeyUpdateFeatures:              cluster(acl.Alter),
	wire.KeyElectLeaders:                cluster(acl.Alter),
	wire.KeyAlterPartitionReassignments: cluster(acl.Alter),
	wire.KeyUnregisterBroker:            cluster(acl.Alter),
	wire.KeyUnregisterController:        cluster(acl.Alter),
	wire.KeyAddRaftVoter:                cluster(acl.Alter),
	wire.KeyRemoveRaftVoter:             cluster(acl.Alter),
	wire.KeyAlterReplicaLogDirs:         cluster(acl.Alter),

	// What nodes ask each other.
	wire.KeyEnvelope:               cluster(acl.ClusterAction),
	wire.KeyVote:                   cluster(acl.ClusterAction),
	wire.KeyBeginQuorumEpoch:       cluster(acl.ClusterAction),
	wire.KeyEndQuorumEpoch:         cluster(acl.ClusterAction),
	wire.KeyFetchSnapshot:          cluster(acl.ClusterAction),
	wire.KeyUpdateRaftVoter:        cluster(acl.ClusterAction),
	wire.KeyAlterPartition:         cluster(acl.ClusterAction),
	wire.KeyBrokerRegistration:     cluster(acl.ClusterAction),
	wire.KeyBrokerHeartbeat:        cluster(acl.ClusterAction),
	wire.KeyAllocateProducerIds:    cluster(acl.ClusterAction),
	wire.KeyAssignReplicasToDirs:   cluster(acl.ClusterAction),
	wire.KeyControllerRegistration: cluster(acl.ClusterAction),
}

// admit lets a request through to its handler, as far as the client may do what it asks for.
func (b *base) admit(r *Request) {
	if r.guard == nil || r.Key == wire.KeyProduce || r.Key == wire.KeyFetch { // these ask themselves
		b.role.handle(r)
		return
	}
	g, ok := gates[r.Key]
	if !ok {
		r.Close(fmt.Errorf("%s has no gate: nobody may use it while there is an authorizer", r.Key))
		return
	}
	g(b, r, func() { b.role.handle(r) })
}

func open(_ *base, _ *Request, next func()) { next() }

// cluster is the gate of an API that is about the cluster as a whole.
func cluster(o acl.Operation) gate {
	return func(_ *base, r *Request, next func()) {
		if r.mayCluster(o) {
			next()
			return
		}
		refuseAll(r, errcode.ClusterAuthorizationFailed)
	}
}

// mayTopics returns a function that asks for an operation on topics, once for each name.
func (r *Request) mayTopics(o acl.Operation) func(name string) bool {
	return r.once(func(name string) bool { return r.may(o, acl.TopicType, name) })
}

// once returns a function that asks about each name once: requests may name a topic for each of its partitions.
func (r *Request) once(ask func(name string) bool) func(name string) bool {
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
