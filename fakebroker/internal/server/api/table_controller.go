package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// controllerHandlers are the APIs of controller listeners. init adds nodeHandlers.
var controllerHandlers = table[*Controller]{
	wire.KeyDescribeCluster: handleDescribeControllers,
	wire.KeyEnvelope:        handleEnvelope,

	// Raft, and changes of the voters.
	wire.KeyFetch:            handleQuorumFetch,
	wire.KeyFetchSnapshot:    handleByQuorum,
	wire.KeyVote:             handleByQuorum,
	wire.KeyBeginQuorumEpoch: handleByQuorum,
	wire.KeyEndQuorumEpoch:   handleByQuorum,
	wire.KeyDescribeQuorum:   handleByQuorum,
	wire.KeyAddRaftVoter:     handleByQuorum,
	wire.KeyRemoveRaftVoter:  handleByQuorum,
	wire.KeyUpdateRaftVoter:  handleByQuorum,

	// From brokers and other controllers.
	wire.KeyBrokerRegistration:     onController(handleByController),
	wire.KeyBrokerHeartbeat:        onController(handleByController),
	wire.KeyControllerRegistration: onController(handleByController),
	wire.KeyAllocateProducerIds:    onController(handleByController),
	wire.KeyAlterPartition:         onController(handleByController),
	wire.KeyAssignReplicasToDirs:   onController(handleByController),

	// From clients, directly or in an Envelope.
	wire.KeyCreateTopics:            onController(handleMutation),
	wire.KeyAlterConfigs:            handleAlterConfigsAtController,
	wire.KeyIncrementalAlterConfigs: handleIncrementalAlterConfigsAtController,
}

// onController adapts a handler that takes a Node.
func onController(h nodeHandler) func(*Controller, *request.Request) {
	return func(c *Controller, r *request.Request) { h(&c.Node, r) }
}

// Handle is the request.Handler of a controller. The API of r must be one of ControllerAPIs.
func (c *Controller) Handle(r *request.Request) {
	if r.Listener == c.tools {
		c.handleTool(r)
		return
	}
	controllerHandlers[r.Key](c, r)
}

func handleEnvelope(c *Controller, r *request.Request) { c.Requests.HandleEnvelope(r) }
