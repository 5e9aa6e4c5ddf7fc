package server

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
)

// A handler answers one API. It runs on the connection's goroutine, holding one of the num.io.threads slots: it may wait
// for the disk, but what waits for other requests (delayed produce and fetch, a metadata commit) returns and responds
// later from whatever goroutine learns of it.
type handler func(b *Broker, r *Request)

// handlers is every API this broker implements; ApiVersions lists exactly these.
var handlers = func() map[wire.Key]handler {
	all := make(map[wire.Key]handler)
	for _, part := range []map[wire.Key]handler{dataHandlers, metadataHandlers, groupHandlers, shareHandlers, transactionHandlers, securityHandlers} {
		maps.Copy(all, part)
	}
	return all
}()

// either is a handler that controllers have, too.
func either(h func(*base, *Request)) handler { return func(b *Broker, r *Request) { h(&b.base, r) } }

// handle implements role.
func (b *Broker) handle(r *Request) { brokerHandlers[r.Key](b, r) }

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
