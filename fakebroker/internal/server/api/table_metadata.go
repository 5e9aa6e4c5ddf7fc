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
	wire.KeyCreateTopics:               either(handleCreateTopics),
	wire.KeyDeleteTopics:               either(handleMutation),
	wire.KeyCreatePartitions:           either(handleMutation),
	wire.KeyDescribeConfigs:            either(handleDescribeConfigs),
	wire.KeyIncrementalAlterConfigs:    handleIncrementalAlterConfigs,
	wire.KeyAlterConfigs:               handleAlterConfigs,
	wire.KeyListConfigResources:        handleListConfigResources,
	wire.KeyListPartitionReassignments: either(handleByController),

	wire.KeyAlterPartitionReassignments: either(handleByController),
	wire.KeyElectLeaders:                either(handleByController),
	wire.KeyUnregisterBroker:            either(handleByController),
	wire.KeyUnregisterController:        either(handleByController),
	wire.KeyAddRaftVoter:                either(handleByController),
	wire.KeyRemoveRaftVoter:             either(handleByController),
	wire.KeyUpdateFeatures:              either(handleByController),
	wire.KeyDescribeQuorum:              either(handleDescribeQuorum),
}

// handleByController passes a request on as it is: the controller knows best, and its answer comes when this broker has
// followed the change. Without a controller (it is closing, or its log failed) the connection ends, and the client asks
// another broker or later.
func handleByController(b *Node, r *request.Request) {
	b.propose(r, r.Respond)
}
