package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleListGroups lists the groups that this broker coordinates. It fails while a coordinator is loading, because the
// list would be incomplete.
func handleListGroups(b *Broker, r *request.Request) {
	req := r.Body.(*message.ListGroupsRequest)
	b.Groups.Runtime.SubmitAll(coordinator.Request{Body: req, Version: r.Version}, func(results map[int32]coordinator.Reply) {
		resp := message.NewListGroupsResponse()
		for _, partition := range slices.Sorted(maps.Keys(results)) {
			a := results[partition]
			if a.Code == errcode.NotCoordinator { // the partition has just moved, and its new leader lists it
				continue
			}
			if a.Code != errcode.None {
				r.RespondError(a.Code)
				return
			}
			resp.Groups = append(resp.Groups, a.Response.(*message.ListGroupsResponse).Groups...)
		}
		r.Respond(resp)
	})
}
