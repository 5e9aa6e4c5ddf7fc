package api

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDeleteGroups deletes any share group state first, and then sends one request to each group coordinator.
func handleDeleteGroups(b *Broker, r *request.Request) {
	req := r.Body.(*message.DeleteGroupsRequest)
	b.deleteShareState(req.GroupsNames, func() { deleteGroups(b, r, req) })
}

func deleteGroups(b *Broker, r *request.Request, req *message.DeleteGroupsRequest) {
	byPartition := make(map[int32][]string)
	for _, id := range req.GroupsNames {
		p := b.Groups.PartitionOf(id)
		byPartition[p] = append(byPartition[p], id)
	}
	partitions := slices.Sorted(maps.Keys(byPartition))
	results := make([][]message.DeletableGroupResult, len(partitions))
	async.Gather(len(partitions), func(i int, done func()) {
		ids := byPartition[partitions[i]]
		b.Groups.Runtime.Submit(partitions[i], coordinator.Request{Body: group.Delete{Groups: ids}, Version: r.Version}, func(response any, code errcode.Code) {
			codes, _ := response.([]errcode.Code)
			for j, id := range ids {
				if codes != nil {
					code = codes[j]
				}
				results[i] = append(results[i], message.DeletableGroupResult{GroupId: id, ErrorCode: int16(code)})
			}
			done()
		})
	}, func() {
		resp := message.NewDeleteGroupsResponse()
		resp.Results = slices.Concat(results...)
		r.Respond(resp)
	})
}
