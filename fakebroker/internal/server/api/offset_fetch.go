package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleOffsetFetch sends each group of the request to its coordinator. Up to version 7 there is one group.
func handleOffsetFetch(b *Broker, r *request.Request) {
	req := r.Body.(*message.OffsetFetchRequest)
	groups := req.Groups
	if r.Version < 8 {
		groups = []message.OffsetFetchRequestGroup{offsetFetchGroup(req)}
	}
	results := make([]message.OffsetFetchResponseGroup, len(groups))
	async.Gather(len(groups), func(i int, done func()) {
		b.submitToGroup(r, groups[i].GroupId, group.FetchOffsets{Group: groups[i], RequireStable: req.RequireStable}, func(response any, code errcode.Code) {
			var ok bool
			results[i], ok = response.(message.OffsetFetchResponseGroup)
			if !ok {
				results[i] = message.OffsetFetchResponseGroup{GroupId: groups[i].GroupId, ErrorCode: int16(code)}
			}
			done()
		})
	}, func() { r.Respond(offsetFetchResponse(r, results)) })
}

// offsetFetchGroup converts a request of version 7 or lower to one group of the newer form.
func offsetFetchGroup(req *message.OffsetFetchRequest) message.OffsetFetchRequestGroup {
	g := message.OffsetFetchRequestGroup{GroupId: req.GroupId, MemberEpoch: -1}
	if req.Topics != nil {
		g.Topics = make([]message.OffsetFetchRequestTopics, len(req.Topics))
		for i := range req.Topics {
			g.Topics[i] = message.OffsetFetchRequestTopics{Name: req.Topics[i].Name,
				PartitionIndexes: req.Topics[i].PartitionIndexes}
		}
	}
	return g
}

// offsetFetchResponse builds the response in the request's version. Version 1 has error codes only for partitions.
func offsetFetchResponse(r *request.Request, results []message.OffsetFetchResponseGroup) *message.OffsetFetchResponse {
	resp := message.NewOffsetFetchResponse()
	if r.Version >= 8 {
		resp.Groups = results
		return resp
	}
	a := &results[0]
	resp.ErrorCode = a.ErrorCode
	if a.ErrorCode != 0 && r.Version < 2 {
		return errresp.ForGroup(r.Body, r.Version, errcode.Code(a.ErrorCode)).(*message.OffsetFetchResponse)
	}
	resp.Topics = make([]message.OffsetFetchResponseTopic, len(a.Topics))
	for i := range a.Topics {
		t := &resp.Topics[i]
		t.Name = a.Topics[i].Name
		t.Partitions = make([]message.OffsetFetchResponsePartition, len(a.Topics[i].Partitions))
		for j, p := range a.Topics[i].Partitions {
			t.Partitions[j] = message.OffsetFetchResponsePartition(p)
		}
	}
	return resp
}
