package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// A handler serves one API, under the rules of request.Handler.
type handler func(b *Broker, r *request.Request)

// handlers is every API this broker implements; ApiVersions lists exactly these.
var handlers = func() map[wire.Key]handler {
	all := make(map[wire.Key]handler)
	for _, part := range []map[wire.Key]handler{dataHandlers, metadataHandlers, groupHandlers, shareHandlers, transactionHandlers, securityHandlers} {
		maps.Copy(all, part)
	}
	return all
}()

// onBroker is a handler that controllers have, too.
func onBroker(h func(*Node, *request.Request)) handler {
	return func(b *Broker, r *request.Request) { h(&b.Node, r) }
}

// handle is the request.Handler of a broker. The API of r must be one of BrokerAPIs.
func (b *Broker) Handle(r *request.Request) { brokerHandlers[r.Key](b, r) }

// brokerHandlers are the handlers by key, and BrokerAPIs their versions. They are filled by init because handlers lead back here.
var (
	brokerHandlers [wire.Keys]handler
	BrokerAPIs     request.APIs
)

func init() {
	for k, h := range handlers {
		brokerHandlers[k] = h
	}
	BrokerAPIs = request.NewAPIs(slices.Sorted(maps.Keys(handlers)), wire.BrokerVersions)
}
