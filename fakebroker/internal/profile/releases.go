package profile

import (
	"maps"

	"github.com/ottla-kafka/ottla/wire"
)

// A release lists what has changed since the release of Apache Kafka before it.
type release struct {
	name     string
	versions versions // gone if a request is no longer served
	features features
}

// versions has the highest version of each request.
type versions = map[wire.Key]int16

// features has the levels of each feature, by its name.
type features = map[string]Feature

const gone = -1

// releases are read from ApiKeys, MetadataVersion and Feature in each release's jars. Up to 3.2 they describe a broker with
// ZooKeeper, and from 3.3 on one with KRaft. Requests that this broker does not have are left out. TestOldBrokers compares them
// with running brokers.
var releases = []release{
	{name: "2.1", versions: versions{
		wire.KeyProduce: 7, wire.KeyFetch: 10, wire.KeyListOffsets: 4, wire.KeyMetadata: 7, wire.KeyOffsetCommit: 6,
		wire.KeyOffsetFetch: 5, wire.KeyFindCoordinator: 2, wire.KeyJoinGroup: 3, wire.KeyHeartbeat: 2,
		wire.KeyLeaveGroup: 2, wire.KeySyncGroup: 2, wire.KeyDescribeGroups: 2, wire.KeyListGroups: 2,
		wire.KeySaslHandshake: 1, wire.KeyApiVersions: 2, wire.KeyCreateTopics: 3, wire.KeyDeleteTopics: 3,
		wire.KeyDeleteRecords: 1, wire.KeyInitProducerId: 1, wire.KeyOffsetForLeaderEpoch: 2,
		wire.KeyAddPartitionsToTxn: 1, wire.KeyAddOffsetsToTxn: 1, wire.KeyEndTxn: 1, wire.KeyWriteTxnMarkers: 0,
		wire.KeyTxnOffsetCommit: 2, wire.KeyDescribeAcls: 1, wire.KeyCreateAcls: 1, wire.KeyDeleteAcls: 1,
		wire.KeyDescribeConfigs: 2, wire.KeyAlterConfigs: 1, wire.KeyAlterReplicaLogDirs: 1,
		wire.KeyDescribeLogDirs: 1, wire.KeySaslAuthenticate: 0, wire.KeyCreatePartitions: 1,
		wire.KeyCreateDelegationToken: 1, wire.KeyRenewDelegationToken: 1, wire.KeyExpireDelegationToken: 1,
		wire.KeyDescribeDelegationToken: 1, wire.KeyDeleteGroups: 1,
	}},
	{name: "2.2", versions: versions{
		wire.KeyListOffsets: 5, wire.KeyJoinGroup: 4, wire.KeySaslAuthenticate: 1, wire.KeyElectLeaders: 0,
	}},
	{name: "2.3", versions: versions{
		wire.KeyFetch: 11, wire.KeyMetadata: 8, wire.KeyOffsetCommit: 7, wire.KeyJoinGroup: 5, wire.KeyHeartbeat: 3,
		wire.KeySyncGroup: 3, wire.KeyDescribeGroups: 3, wire.KeyOffsetForLeaderEpoch: 3,
		wire.KeyIncrementalAlterConfigs: 0,
	}},
	{name: "2.4", versions: versions{
		wire.KeyProduce: 8, wire.KeyMetadata: 9, wire.KeyOffsetCommit: 8, wire.KeyOffsetFetch: 6,
		wire.KeyFindCoordinator: 3, wire.KeyJoinGroup: 6, wire.KeyHeartbeat: 4, wire.KeyLeaveGroup: 4,
		wire.KeySyncGroup: 4, wire.KeyDescribeGroups: 5, wire.KeyListGroups: 3, wire.KeyApiVersions: 3,
		wire.KeyCreateTopics: 5, wire.KeyDeleteTopics: 4, wire.KeyInitProducerId: 2, wire.KeyCreateDelegationToken: 2,
		wire.KeyDeleteGroups: 2, wire.KeyElectLeaders: 2, wire.KeyIncrementalAlterConfigs: 1,
		wire.KeyAlterPartitionReassignments: 0, wire.KeyListPartitionReassignments: 0, wire.KeyOffsetDelete: 0,
	}},
	{name: "2.5", versions: versions{
		wire.KeyOffsetFetch: 7, wire.KeyJoinGroup: 7, wire.KeySyncGroup: 5, wire.KeyInitProducerId: 3,
		wire.KeyTxnOffsetCommit: 3, wire.KeyDescribeAcls: 2, wire.KeyCreateAcls: 2, wire.KeyDeleteAcls: 2,
		wire.KeySaslAuthenticate: 2, wire.KeyCreatePartitions: 2, wire.KeyRenewDelegationToken: 2,
		wire.KeyExpireDelegationToken: 2, wire.KeyDescribeDelegationToken: 2,
	}},
	{name: "2.6", versions: versions{
		wire.KeyListGroups: 4, wire.KeyDeleteRecords: 2, wire.KeyDescribeConfigs: 3, wire.KeyDescribeLogDirs: 2,
		wire.KeyDescribeClientQuotas: 0, wire.KeyAlterClientQuotas: 0,
	}},
	{name: "2.7", versions: versions{
		wire.KeyFetch: 12, wire.KeyCreateTopics: 6, wire.KeyDeleteTopics: 5, wire.KeyInitProducerId: 4,
		wire.KeyAddPartitionsToTxn: 2, wire.KeyAddOffsetsToTxn: 2, wire.KeyEndTxn: 2, wire.KeyCreatePartitions: 3,
		wire.KeyDescribeUserScramCredentials: 0, wire.KeyAlterUserScramCredentials: 0, wire.KeyUpdateFeatures: 0,
	}},
	{name: "2.8", versions: versions{
		wire.KeyProduce: 9, wire.KeyListOffsets: 6, wire.KeyMetadata: 11, wire.KeyCreateTopics: 7,
		wire.KeyDeleteTopics: 6, wire.KeyOffsetForLeaderEpoch: 4, wire.KeyAddPartitionsToTxn: 3,
		wire.KeyAddOffsetsToTxn: 3, wire.KeyEndTxn: 3, wire.KeyWriteTxnMarkers: 1, wire.KeyDescribeConfigs: 4,
		wire.KeyAlterConfigs: 2, wire.KeyAlterReplicaLogDirs: 2, wire.KeyDescribeClientQuotas: 1,
		wire.KeyAlterClientQuotas: 1, wire.KeyDescribeCluster: 0, wire.KeyDescribeProducers: 0,
	}},
	{name: "3.0", versions: versions{
		wire.KeyListOffsets: 7, wire.KeyOffsetFetch: 8, wire.KeyFindCoordinator: 4, wire.KeyDescribeTransactions: 0,
		wire.KeyListTransactions: 0,
	}},
	{name: "3.1", versions: versions{
		wire.KeyFetch: 13, wire.KeyMetadata: 12,
	}},
	{name: "3.2", versions: versions{
		wire.KeyJoinGroup: 9, wire.KeyLeaveGroup: 5, wire.KeyDescribeLogDirs: 3,
	}},
	{name: "3.3", versions: versions{
		wire.KeyDescribeAcls: 3, wire.KeyCreateAcls: 3, wire.KeyDeleteAcls: 3, wire.KeyDescribeLogDirs: 4,
		wire.KeyCreateDelegationToken: gone, wire.KeyRenewDelegationToken: gone, wire.KeyExpireDelegationToken: gone,
		wire.KeyDescribeDelegationToken: gone, wire.KeyDescribeUserScramCredentials: gone,
		wire.KeyAlterUserScramCredentials: gone, wire.KeyDescribeQuorum: 1, wire.KeyUpdateFeatures: 1,
		wire.KeyUnregisterBroker: 0,
	}, features: features{
		"metadata.version": {1, 7, 7},
	}},
	{name: "3.4", features: features{
		"metadata.version": {1, 8, 8},
	}},
	{name: "3.5", versions: versions{
		wire.KeyFetch: 15, wire.KeyListOffsets: 8, wire.KeyDescribeUserScramCredentials: 0,
		wire.KeyAlterUserScramCredentials: 0,
	}, features: features{
		"metadata.version": {1, 11, 11},
	}},
	{name: "3.6", versions: versions{
		wire.KeyAddPartitionsToTxn: 4, wire.KeyCreateDelegationToken: 3, wire.KeyRenewDelegationToken: 2,
		wire.KeyExpireDelegationToken: 2, wire.KeyDescribeDelegationToken: 3,
	}, features: features{
		"metadata.version": {1, 14, 14},
	}},
	{name: "3.7", versions: versions{
		wire.KeyProduce: 10, wire.KeyFetch: 16, wire.KeyOffsetCommit: 9, wire.KeyOffsetFetch: 9,
		wire.KeyDescribeCluster: 1, wire.KeyConsumerGroupHeartbeat: 0, wire.KeyGetTelemetrySubscriptions: 0,
		wire.KeyPushTelemetry: 0, wire.KeyListConfigResources: 0,
	}, features: features{
		"metadata.version": {1, 19, 19},
	}},
	{name: "3.8", versions: versions{
		wire.KeyProduce: 11, wire.KeyFindCoordinator: 5, wire.KeyListGroups: 5, wire.KeyInitProducerId: 5,
		wire.KeyAddPartitionsToTxn: 5, wire.KeyAddOffsetsToTxn: 4, wire.KeyEndTxn: 4, wire.KeyTxnOffsetCommit: 4,
		wire.KeyListTransactions: 1, wire.KeyConsumerGroupDescribe: 0, wire.KeyDescribeTopicPartitions: 0,
	}, features: features{
		"metadata.version": {1, 20, 20},
	}},
	{name: "3.9", versions: versions{
		wire.KeyFetch: 17, wire.KeyListOffsets: 9, wire.KeyFindCoordinator: 6, wire.KeyApiVersions: 4,
		wire.KeyDescribeQuorum: 2, wire.KeyAddRaftVoter: 0, wire.KeyRemoveRaftVoter: 0,
	}, features: features{
		"metadata.version": {1, 21, 21}, "kraft.version": {0, 1, 0},
	}},
	{name: "4.0", versions: versions{
		wire.KeyProduce: 12, wire.KeyListOffsets: 10, wire.KeyMetadata: 13, wire.KeyDescribeGroups: 6,
		wire.KeyEndTxn: 5, wire.KeyTxnOffsetCommit: 5, wire.KeyUpdateFeatures: 2, wire.KeyDescribeCluster: 2,
		wire.KeyConsumerGroupHeartbeat: 1, wire.KeyConsumerGroupDescribe: 1,
	}, features: features{
		"metadata.version": {7, 25, 25}, "transaction.version": {0, 2, 2}, "group.version": {0, 1, 1},
		"eligible.leader.replicas.version": {0, 1, 0},
	}},
	{name: "4.1", versions: versions{
		wire.KeyProduce: 13, wire.KeyFetch: 18, wire.KeyAlterPartitionReassignments: 1, wire.KeyListTransactions: 2,
		wire.KeyListConfigResources: 1, wire.KeyShareGroupHeartbeat: 1, wire.KeyShareGroupDescribe: 1,
		wire.KeyShareFetch: 1, wire.KeyShareAcknowledge: 1, wire.KeyInitializeShareGroupState: 0,
		wire.KeyReadShareGroupState: 0, wire.KeyWriteShareGroupState: 0, wire.KeyDeleteShareGroupState: 0,
		wire.KeyReadShareGroupStateSummary: 0, wire.KeyDescribeShareGroupOffsets: 0,
		wire.KeyAlterShareGroupOffsets: 0, wire.KeyDeleteShareGroupOffsets: 0,
	}, features: features{
		"metadata.version": {7, 27, 27}, "eligible.leader.replicas.version": {0, 1, 1}, "share.version": {0, 1, 0},
	}},
	{name: "4.2", versions: versions{
		wire.KeyListOffsets: 11, wire.KeyOffsetCommit: 10, wire.KeyOffsetFetch: 10, wire.KeyWriteTxnMarkers: 2,
		wire.KeyShareFetch: 2, wire.KeyShareAcknowledge: 2, wire.KeyAddRaftVoter: 1, wire.KeyWriteShareGroupState: 1,
		wire.KeyReadShareGroupStateSummary: 1, wire.KeyStreamsGroupHeartbeat: 0, wire.KeyStreamsGroupDescribe: 0,
		wire.KeyDescribeShareGroupOffsets: 1,
	}, features: features{
		"metadata.version": {7, 29, 29}, "share.version": {0, 1, 1}, "streams.version": {0, 1, 1},
	}},
	{name: "4.3", versions: versions{
		wire.KeyDescribeLogDirs: 5,
	}, features: features{
		"metadata.version": {7, 30, 30},
	}},
}

// ofRelease returns the profile of a release; nil if there is no such release.
func ofRelease(name string) *Profile {
	p := &Profile{Versions: versions{}, Features: features{}}
	for _, r := range releases {
		maps.Copy(p.Versions, r.versions)
		maps.Copy(p.Features, r.features)
		if r.name == name {
			maps.DeleteFunc(p.Versions, func(_ wire.Key, version int16) bool { return version == gone })
			return p
		}
	}
	return nil
}
