package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// A controllerHandler serves one API on controller listeners, under the rules of request.Handler.
type controllerHandler func(c *Controller, r *request.Request)

// atController are the APIs of controller listeners.
var atController = map[wire.Key]controllerHandler{
	wire.KeySaslHandshake:    onController(handleSaslHandshake),
	wire.KeySaslAuthenticate: onController(handleSaslAuthenticate),
	wire.KeyApiVersions:      onController(handleApiVersions),
	wire.KeyDescribeCluster:  handleDescribeControllers,
	wire.KeyEnvelope:         handleEnvelope,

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
	wire.KeyCreateTopics:                onController(handleMutation),
	wire.KeyDeleteTopics:                onController(handleMutation),
	wire.KeyCreatePartitions:            onController(handleMutation),
	wire.KeyDescribeConfigs:             onController(handleDescribeConfigs),
	wire.KeyAlterConfigs:                handleAlterConfigsAtController,
	wire.KeyIncrementalAlterConfigs:     handleIncrementalAlterConfigsAtController,
	wire.KeyAlterPartitionReassignments: onController(handleByController),
	wire.KeyListPartitionReassignments:  onController(handleByController),
	wire.KeyElectLeaders:                onController(handleByController),
	wire.KeyUnregisterBroker:            onController(handleByController),
	wire.KeyUnregisterController:        onController(handleByController),
	wire.KeyUpdateFeatures:              onController(handleByController),
	wire.KeyDescribeAcls:                onController(handleDescribeAcls),
	wire.KeyCreateAcls:                  onController(handleCreateAcls),
	wire.KeyDeleteAcls:                  onController(handleDeleteAcls),
	wire.KeyAlterUserScramCredentials:   onController(handleByController),
	wire.KeyAlterClientQuotas:           onController(handleByController),
	wire.KeyCreateDelegationToken:       onController(handleCreateDelegationToken),
	wire.KeyRenewDelegationToken:        onController(handleRenewDelegationToken),
	wire.KeyExpireDelegationToken:       onController(handleExpireDelegationToken),
}

// onController adapts a handler that brokers and controllers share.
func onController(h func(*Node, *request.Request)) controllerHandler {
	return func(c *Controller, r *request.Request) { h(&c.Node, r) }
}

// controllerHandlers indexes the handlers by API key, and ControllerAPIs has their versions.
var (
	controllerHandlers [wire.Keys]controllerHandler
	ControllerAPIs     request.APIs
)

func init() {
	for k, h := range atController {
		controllerHandlers[k] = h
	}
	ControllerAPIs = request.NewAPIs(slices.Sorted(maps.Keys(atController)), wire.ControllerVersions)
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
