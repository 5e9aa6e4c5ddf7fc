package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// A handler serves one API, under the rules of request.Handler.
type handler func(b *Broker, r *request.Request)

// onBroker adapts a handler that brokers and controllers share.
func onBroker(h func(*Node, *request.Request)) handler {
	return func(b *Broker, r *request.Request) { h(&b.Node, r) }
}

// Handle is the request.Handler of a broker. The API of r must be one of BrokerAPIs.
func (b *Broker) Handle(r *request.Request) { brokerHandlers[r.Key](b, r) }

// brokerHandlers indexes the handlers by API key, and BrokerAPIs has their versions.
var (
	brokerHandlers [wire.Keys]handler
	BrokerAPIs     request.APIs
)

func init() {
	handlers := make(map[wire.Key]handler) // ApiVersions lists exactly these
	for _, part := range []map[wire.Key]handler{dataHandlers, metadataHandlers, groupHandlers, shareHandlers,
		transactionHandlers, securityHandlers} {
		maps.Copy(handlers, part)
	}
	for k, h := range handlers {
		brokerHandlers[k] = h
	}
	BrokerAPIs = request.NewAPIs(slices.Sorted(maps.Keys(handlers)), wire.BrokerVersions)
}
