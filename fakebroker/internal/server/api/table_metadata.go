package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// metadataHandlers are the APIs for topics, configs and the cluster. Changes go to the active controller, and reads use
// the metadata image.
var metadataHandlers = map[wire.Key]handler{
	wire.KeyMetadata:                   handleMetadata,
	wire.KeyDescribeTopicPartitions:    handleDescribeTopicPartitions,
	wire.KeyDescribeCluster:            handleDescribeCluster,
	wire.KeyCreateTopics:               onBroker(handleCreateTopics),
	wire.KeyDeleteTopics:               onBroker(handleMutation),
	wire.KeyCreatePartitions:           onBroker(handleMutation),
	wire.KeyDescribeConfigs:            onBroker(handleDescribeConfigs),
	wire.KeyIncrementalAlterConfigs:    handleIncrementalAlterConfigs,
	wire.KeyAlterConfigs:               handleAlterConfigs,
	wire.KeyListConfigResources:        handleListConfigResources,
	wire.KeyListPartitionReassignments: onBroker(handleByController),

	wire.KeyAlterPartitionReassignments: onBroker(handleByController),
	wire.KeyElectLeaders:                onBroker(handleByController),
	wire.KeyUnregisterBroker:            onBroker(handleByController),
	wire.KeyUnregisterController:        onBroker(handleByController),
	wire.KeyAddRaftVoter:                onBroker(handleByController),
	wire.KeyRemoveRaftVoter:             onBroker(handleByController),
	wire.KeyUpdateFeatures:              onBroker(handleByController),
	wire.KeyDescribeQuorum:              onBroker(handleDescribeQuorum),
}

// handleByController forwards a request to the active controller unchanged, and sends its response.
func handleByController(b *Node, r *request.Request) {
	b.forward(r, r.Respond)
}
