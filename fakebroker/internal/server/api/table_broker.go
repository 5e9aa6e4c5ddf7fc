package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// brokerHandlers are the APIs of broker listeners. init adds nodeHandlers.
var brokerHandlers = table[*Broker]{
	// Records, offsets, log dirs and client metrics.
	wire.KeyProduce:                   handleProduce,
	wire.KeyFetch:                     handleFetch,
	wire.KeyListOffsets:               handleListOffsets,
	wire.KeyDeleteRecords:             handleDeleteRecords,
	wire.KeyInitProducerId:            handleInitProducerId,
	wire.KeyOffsetForLeaderEpoch:      handleOffsetForLeaderEpoch,
	wire.KeyDescribeProducers:         handleDescribeProducers,
	wire.KeyDescribeLogDirs:           handleDescribeLogDirs,
	wire.KeyAlterReplicaLogDirs:       handleAlterReplicaLogDirs,
	wire.KeyGetTelemetrySubscriptions: handleGetTelemetrySubscriptions,
	wire.KeyPushTelemetry:             handlePushTelemetry,

	// Topics, configs and the cluster. Changes go to the active controller, and reads use the metadata image.
	wire.KeyMetadata:                handleMetadata,
	wire.KeyDescribeTopicPartitions: handleDescribeTopicPartitions,
	wire.KeyDescribeCluster:         handleDescribeCluster,
	wire.KeyCreateTopics:            onBroker(handleCreateTopics),
	wire.KeyIncrementalAlterConfigs: handleIncrementalAlterConfigs,
	wire.KeyAlterConfigs:            handleAlterConfigs,
	wire.KeyListConfigResources:     handleListConfigResources,
	wire.KeyAddRaftVoter:            onBroker(handleByController),
	wire.KeyRemoveRaftVoter:         onBroker(handleByController),
	wire.KeyDescribeQuorum:          onBroker(handleDescribeQuorum),

	// Groups and committed offsets. If another broker coordinates the group, the response is NOT_COORDINATOR, and the
	// client sends FindCoordinator.
	wire.KeyFindCoordinator:                       handleFindCoordinator,
	wire.KeyJoinGroup:                             handleJoinGroup,
	wire.KeySyncGroup:                             handleByGroup,
	wire.KeyHeartbeat:                             handleByGroup,
	wire.KeyLeaveGroup:                            handleByGroup,
	wire.KeyOffsetCommit:                          handleByGroup,
	wire.KeyOffsetFetch:                           handleOffsetFetch,
	wire.KeyOffsetDelete:                          handleByGroup,
	wire.KeyListGroups:                            handleListGroups,
	wire.KeyDescribeGroups:                        handleDescribeGroups,
	wire.KeyDeleteGroups:                          handleDeleteGroups,
	wire.KeyConsumerGroupHeartbeat:                handleConsumerGroupHeartbeat,
	wire.KeyConsumerGroupDescribe:                 handleConsumerGroupDescribe,
	wire.KeyStreamsGroupHeartbeat:                 handleStreamsGroupHeartbeat,
	wire.KeyStreamsGroupDescribe:                  handleStreamsGroupDescribe,
	wire.KeyStreamsGroupTopologyDescriptionUpdate: handleStreamsTopologyDescription,

	// Share groups (KIP-932), and what brokers send to share coordinators.
	wire.KeyShareGroupHeartbeat:        handleShareGroupHeartbeat,
	wire.KeyShareGroupDescribe:         handleShareGroupDescribe,
	wire.KeyShareFetch:                 handleShareFetch,
	wire.KeyShareAcknowledge:           handleShareAcknowledge,
	wire.KeyDescribeShareGroupOffsets:  handleDescribeShareGroupOffsets,
	wire.KeyAlterShareGroupOffsets:     handleAlterShareGroupOffsets,
	wire.KeyDeleteShareGroupOffsets:    handleDeleteShareGroupOffsets,
	wire.KeyInitializeShareGroupState:  handleInitializeShareGroupState,
	wire.KeyReadShareGroupState:        handleReadShareGroupState,
	wire.KeyWriteShareGroupState:       handleWriteShareGroupState,
	wire.KeyDeleteShareGroupState:      handleDeleteShareGroupState,
	wire.KeyReadShareGroupStateSummary: handleReadShareGroupStateSummary,

	// Transactions. If another broker coordinates the transactional id, the response is NOT_COORDINATOR.
	wire.KeyAddPartitionsToTxn:   handleAddPartitionsToTxn,
	wire.KeyAddOffsetsToTxn:      handleAddOffsetsToTxn,
	wire.KeyEndTxn:               handleEndTxn,
	wire.KeyWriteTxnMarkers:      handleWriteTxnMarkers,
	wire.KeyTxnOffsetCommit:      handleTxnOffsetCommit,
	wire.KeyDescribeTransactions: handleDescribeTransactions,
	wire.KeyListTransactions:     handleListTransactions,

	// SCRAM credentials, quotas and delegation tokens.
	wire.KeyDescribeUserScramCredentials: onBroker(handleDescribeUserScramCredentials),
	wire.KeyDescribeClientQuotas:         onBroker(handleDescribeClientQuotas),
	wire.KeyDescribeDelegationToken:      onBroker(handleDescribeDelegationToken),
}

// onBroker adapts a handler that takes a Node.
func onBroker(h nodeHandler) func(*Broker, *request.Request) {
	return func(b *Broker, r *request.Request) { h(&b.Node, r) }
}

// Handle is the request.Handler of a broker. The API of r must be one of BrokerAPIs.
func (b *Broker) Handle(r *request.Request) { brokerHandlers[r.Key](b, r) }

func handleFetch(b *Broker, r *request.Request)            { b.Fetch.Handle(r) }
func handleShareFetch(b *Broker, r *request.Request)       { b.ShareFetch.HandleFetch(r) }
func handleShareAcknowledge(b *Broker, r *request.Request) { b.ShareFetch.HandleAcknowledge(r) }
