package fakebroker

import "github.com/ottla-kafka/ottla/fakebroker/internal/server"

// ExpireLogins expires the SASL sessions of all clients at once, as connections.max.reauth.ms does. The broker closes
// each connection at its next request, and the client must authenticate again. Use it to test that an application
// survives this and picks up new passwords or tokens.
//
// Connections without SASL stay open. ExpireLogins does nothing if the broker is stopped.
func (k *Cluster) ExpireLogins() {
	eachServer(k, nil, func(b *server.Broker) { b.Requests().ExpireLogins() })
}
