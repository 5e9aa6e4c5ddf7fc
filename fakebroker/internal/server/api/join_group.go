package api

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleJoinGroup responds when the group's join phase ends. Up to version 6 the protocol name cannot be null.
func handleJoinGroup(b *Broker, r *request.Request) {
	req := r.Body.(*message.JoinGroupRequest)
	b.submitToGroup(r, req.GroupId, req, func(response any, code errcode.Code) {
		resp, ok := response.(*message.JoinGroupResponse)
		if !ok {
			resp = errresp.ForGroup(r.Body, r.Version, code).(*message.JoinGroupResponse)
		}
		if tooLong(resp) {
			resp = errresp.ForGroup(r.Body, r.Version, errcode.UnknownServerError).(*message.JoinGroupResponse)
		}
		if r.Version < 7 && resp.ProtocolName == nil {
			resp.ProtocolName = new(string)
		}
		r.Respond(resp)
	})
}

// tooLong reports whether a member id is too long to encode. A member id begins with the client id, which may itself
// have the maximum length.
func tooLong(resp *message.JoinGroupResponse) bool {
	return max(len(resp.MemberId), len(resp.Leader)) > wire.MaxString ||
		slices.ContainsFunc(resp.Members, func(m message.JoinGroupResponseMember) bool {
			return len(m.MemberId) > wire.MaxString
		})
}
