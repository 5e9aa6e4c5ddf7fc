package server

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
)

// A handler serves one API, under the rules of request.Handler.
type handler func(b *brokerAPI, r *Request)

// handlers is every API this broker implements; ApiVersions lists exactly these.
var handlers = func() map[wire.Key]handler {
	all := make(map[wire.Key]handler)
	for _, part := range []map[wire.Key]handler{dataHandlers, metadataHandlers, groupHandlers, shareHandlers, transactionHandlers, securityHandlers} {
		maps.Copy(all, part)
	}
	return all
}()

// either is a handler that controllers have, too.
func either(h func(*apiNode, *Request)) handler {
	return func(b *brokerAPI, r *Request) { h(&b.apiNode, r) }
}

// handle is the request.Handler of a broker. The API of r must be one of brokerAPIs.
func (b *brokerAPI) Handle(r *Request) { brokerHandlers[r.Key](b, r) }

// brokerHandlers are the handlers by key, and brokerAPIs their versions. They are filled by init because handlers lead back here.
var (
	brokerHandlers [wire.Keys]handler
	brokerAPIs     apis
)

func init() {
	for k, h := range handlers {
		brokerHandlers[k] = h
	}
	brokerAPIs = newAPIs(slices.Sorted(maps.Keys(handlers)), wire.BrokerVersions)
}
