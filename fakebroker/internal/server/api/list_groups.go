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
	resp := message.NewListGroupsResponse()
	listAll(r, b.Groups.Runtime, coordinator.Request{Body: req, Version: r.Version}, resp, func(part any) {
		resp.Groups = append(resp.Groups, part.(*message.ListGroupsResponse).Groups...)
	})
}

// listAll sends a question to all coordinators of a kind, passes their results to add in the order of their
// partitions, and then sends resp. An error of one coordinator fails the request.
func listAll(r *request.Request, all *coordinator.Runtime, question coordinator.Request, resp message.Response,
	add func(part any)) {
	all.SubmitAll(question, func(results map[int32]coordinator.Reply) {
		for _, partition := range slices.Sorted(maps.Keys(results)) {
			switch a := results[partition]; a.Code {
			case errcode.None:
				add(a.Response)
			case errcode.NotCoordinator: // the partition has just moved, and its new leader lists it
			default:
				r.RespondError(a.Code)
				return
			}
		}
		r.Respond(resp)
	})
}
