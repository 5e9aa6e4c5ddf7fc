package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// controllerHandler answers one API on controller listeners, under the rules of a handler.
type controllerHandler func(c *Controller, r *request.Request)

// atController are the APIs of controller listeners.
var atController = map[wire.Key]controllerHandler{
	wire.KeySaslHandshake:    ofBase(handleSaslHandshake),
	wire.KeySaslAuthenticate: ofBase(handleSaslAuthenticate),
	wire.KeyApiVersions:      ofBase(handleApiVersions),
	wire.KeyDescribeCluster:  handleDescribeControllers,
	wire.KeyEnvelope:         handleEnvelope,

	// Between replicas of the metadata log, and about them.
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
	wire.KeyBrokerRegistration:     ofBase(handleByController),
	wire.KeyBrokerHeartbeat:        ofBase(handleByController),
	wire.KeyControllerRegistration: ofBase(handleByController),
	wire.KeyAllocateProducerIds:    ofBase(handleByController),
	wire.KeyAlterPartition:         ofBase(handleByController),
	wire.KeyAssignReplicasToDirs:   ofBase(handleByController),

	// From clients, directly or in an Envelope.
	wire.KeyCreateTopics:                ofBase(handleMutation),
	wire.KeyDeleteTopics:                ofBase(handleMutation),
	wire.KeyCreatePartitions:            ofBase(handleMutation),
	wire.KeyDescribeConfigs:             ofBase(handleDescribeConfigs),
	wire.KeyAlterConfigs:                handleAlterConfigsAtController,
	wire.KeyIncrementalAlterConfigs:     handleIncrementalAlterConfigsAtController,
	wire.KeyAlterPartitionReassignments: ofBase(handleByController),
	wire.KeyListPartitionReassignments:  ofBase(handleByController),
	wire.KeyElectLeaders:                ofBase(handleByController),
	wire.KeyUnregisterBroker:            ofBase(handleByController),
	wire.KeyUnregisterController:        ofBase(handleByController),
	wire.KeyUpdateFeatures:              ofBase(handleByController),
	wire.KeyDescribeAcls:                ofBase(handleDescribeAcls),
	wire.KeyCreateAcls:                  ofBase(handleCreateAcls),
	wire.KeyDeleteAcls:                  ofBase(handleDeleteAcls),
	wire.KeyAlterUserScramCredentials:   ofBase(handleByController),
	wire.KeyAlterClientQuotas:           ofBase(handleByController),
	wire.KeyCreateDelegationToken:       ofBase(handleCreateDelegationToken),
	wire.KeyRenewDelegationToken:        ofBase(handleRenewDelegationToken),
	wire.KeyExpireDelegationToken:       ofBase(handleExpireDelegationToken),
}

// ofBase is a handler that brokers have, too.
func ofBase(h func(*Node, *request.Request)) controllerHandler {
	return func(c *Controller, r *request.Request) { h(&c.Node, r) }
}

// controllerHandlers are the handlers by key, and ControllerAPIs their versions. They are filled by init because handlers lead back
// here.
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

// handle is the request.Handler of a controller. The API of r must be one of ControllerAPIs.
func (c *Controller) Handle(r *request.Request) {
	if r.Listener == c.tools {
		c.handleTool(r)
		return
	}
	controllerHandlers[r.Key](c, r)
}

func handleEnvelope(c *Controller, r *request.Request) { c.Requests.HandleEnvelope(r) }
