package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// A table has the handler of each API that a Broker or a Controller serves. They run under the rules of
// request.Handler.
type table[N any] [wire.Keys]func(N, *request.Request)

// keys returns the APIs that have a handler. ApiVersions lists exactly these.
func (t *table[N]) keys() (all []wire.Key) {
	for k, h := range t {
		if h != nil {
			all = append(all, wire.Key(k))
		}
	}
	return all
}

type nodeHandler func(*Node, *request.Request)

// nodeHandlers are the APIs that brokers and controllers serve alike.
var nodeHandlers = map[wire.Key]nodeHandler{
	wire.KeySaslHandshake:               handleSaslHandshake,
	wire.KeyApiVersions:                 handleApiVersions,
	wire.KeySaslAuthenticate:            handleSaslAuthenticate,
	wire.KeyDeleteTopics:                handleMutation,
	wire.KeyCreatePartitions:            handleMutation,
	wire.KeyDescribeConfigs:             handleDescribeConfigs,
	wire.KeyListPartitionReassignments:  handleByController,
	wire.KeyAlterPartitionReassignments: handleByController,
	wire.KeyElectLeaders:                handleByController,
	wire.KeyUnregisterBroker:            handleByController,
	wire.KeyUnregisterController:        handleByController,
	wire.KeyUpdateFeatures:              handleByController,
	wire.KeyDescribeAcls:                handleDescribeAcls,
	wire.KeyCreateAcls:                  handleChangeAcls,
	wire.KeyDeleteAcls:                  handleChangeAcls,
	wire.KeyAlterUserScramCredentials:   handleByController,
	wire.KeyAlterClientQuotas:           handleByController,
	wire.KeyCreateDelegationToken:       handleCreateDelegationToken,
	wire.KeyRenewDelegationToken:        handleRenewDelegationToken,
	wire.KeyExpireDelegationToken:       handleExpireDelegationToken,
}

// BrokerAPIs and ControllerAPIs have the versions of the APIs that each serves.
var BrokerAPIs, ControllerAPIs request.APIs

func init() {
	for k, h := range nodeHandlers {
		brokerHandlers[k], controllerHandlers[k] = onBroker(h), onController(h)
	}
	BrokerAPIs = request.NewAPIs(brokerHandlers.keys(), wire.BrokerVersions)
	ControllerAPIs = request.NewAPIs(controllerHandlers.keys(), wire.ControllerVersions)
}

// handleByController forwards a request to the active controller unchanged, and sends its response.
func handleByController(b *Node, r *request.Request) { b.forward(r, r.Respond) }

func handleSaslHandshake(b *Node, r *request.Request)    { b.Requests.HandleSaslHandshake(r) }
func handleSaslAuthenticate(b *Node, r *request.Request) { b.Requests.HandleSaslAuthenticate(r) }
