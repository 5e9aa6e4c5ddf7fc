package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// metadataHandlers are the APIs about topics, configs and the cluster. Those that change something are proposals to the
// controller; the others are answered from the image.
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

// handleByController passes a request on as it is: the controller knows best, and its answer comes when this broker has
// followed the change. Without a controller (it is closing, or its log failed) the connection ends, and the client asks
// another broker or later.
func handleByController(b *Node, r *request.Request) {
	b.forward(r, r.Respond)
}
