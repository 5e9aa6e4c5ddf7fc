package request

import (
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// APIs are the APIs and versions that one kind of listener serves.
type APIs struct {
	low, high  [wire.Keys]int16 // high is -1 for an API that is not served
	advertised []message.ApiVersion
}

// NewAPIs serves keys in the range of versions that the function returns for each. A version that Kafka advertises but
// Has removed is not served: Produce is advertised from 0 and served from 3.
func NewAPIs(keys []wire.Key, versions func(wire.Key) (low, high int16, ok bool)) (a APIs) {
	for k := range a.high {
		a.high[k] = -1
	}
	for _, k := range keys {
		if low, high, ok := versions(k); ok {
			exists, _, _ := wire.Versions(k)
			a.low[k], a.high[k] = max(low, exists), high
			a.advertised = append(a.advertised, message.ApiVersion{ApiKey: int16(k), MinVersion: low, MaxVersion: high})
		}
	}
	return a
}

// Has reports whether an API is served.
func (a *APIs) Has(k wire.Key) bool { return k >= 0 && k < wire.Keys && a.high[k] >= 0 }

// Serves reports whether a version of an API is served. k must be a valid key.
func (a *APIs) Serves(k wire.Key, version int16) bool {
	return version >= a.low[k] && version <= a.high[k]
}

func (a *APIs) versions(k wire.Key) (low, high int16) { return a.low[k], a.high[k] }

// Advertised returns the APIs and versions that an ApiVersions response lists for the sender of a request.
func (srv *Server) Advertised(r *Request) []message.ApiVersion {
	return srv.apisFor(r).advertised
}
