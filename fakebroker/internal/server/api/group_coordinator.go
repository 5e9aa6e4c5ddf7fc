package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// submitToGroup sends body to the coordinator of a group, with the version and client of r. respond gets the result and
// must not block.
func (b *Broker) submitToGroup(r *request.Request, id string, body any, respond func(response any, code errcode.Code)) {
	r.NoteMember()
	b.Groups.Runtime.Submit(b.Groups.PartitionOf(id), coordinator.Request{
		Body: body, Version: r.Version, ClientID: r.Client(), Sees: r.TopicFilter(),
		ClientHost: "/" + r.Host(), // as Java prints an address
	}, respond)
}

// handleByGroup passes a request about one group to its coordinator unchanged. The coordinator responds to
// SyncGroup when the leader's assignment is stored, and to OffsetCommit when the offsets are committed.
func handleByGroup(b *Broker, r *request.Request) {
	group, _ := r.Member()
	b.submitToGroup(r, group, r.Body, func(response any, code errcode.Code) {
		if code != errcode.None {
			r.RespondError(code)
			return
		}
		r.Respond(response.(message.Response))
	})
}
