package server

import (
	"net"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// askGroup hands the body of a request to the coordinator of a group, and its answer to respond.
func (b *Broker) askGroup(r *Request, id string, body any, respond func(response any, code errcode.Code)) {
	client := ""
	if r.ClientID != nil {
		client = *r.ClientID
	}
	b.groups.runtime.Submit(b.groups.partitionOf(id), coordinator.Request{
		Body: body, Version: r.Version, ClientID: client, ClientHost: clientHost(r.RemoteAddr), Sees: r.sight(),
	}, respond)
}

// handleByGroup passes a request about one group on as it is.
func handleByGroup(b *Broker, r *Request, id string) {
	b.askGroup(r, id, r.Body, func(response any, code errcode.Code) {
		if code != errcode.None {
			r.Respond(failedGroupResponse(r, code))
			return
		}
		r.Respond(response.(message.Response))
	})
}

// clientHost names a client's host as Java prints an address. Connections in memory are from this very host.
func clientHost(a net.Addr) string { return "/" + clientAddress(a) }
