package liveness

import "github.com/ottla-kafka/ottla/wire"

// OnlyReads reports whether a request changes nothing, so that it may go to two brokers at once. A key that is not
// listed counts as a change, which is the safe mistake.
func OnlyReads(key wire.Key) bool {
	switch key {
	case wire.KeyApiVersions, wire.KeyMetadata, wire.KeyFindCoordinator, wire.KeyOffsetFetch,

		wire.KeyListConfigResources, wire.KeyListGroups, wire.KeyListOffsets, wire.KeyListPartitionReassignments,
		wire.KeyListTransactions,

		wire.KeyDescribeAcls, wire.KeyDescribeClientQuotas, wire.KeyDescribeCluster, wire.KeyDescribeConfigs,
		wire.KeyDescribeDelegationToken, wire.KeyDescribeGroups, wire.KeyDescribeLogDirs, wire.KeyDescribeProducers,
		wire.KeyDescribeQuorum, wire.KeyDescribeShareGroupOffsets, wire.KeyDescribeTopicPartitions,
		wire.KeyDescribeTransactions, wire.KeyDescribeUserScramCredentials,

		wire.KeyConsumerGroupDescribe, wire.KeyShareGroupDescribe, wire.KeyStreamsGroupDescribe:
		return true
	case wire.KeyInitProducerId: // it allocates a producer id, but an unused one does no harm
		return true
	}
	return false
}
