package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/message"
)

// listReassignments lists the reassignments in progress: all, or those of the named partitions. Brokers forward this
// request, because their own metadata may lack a reassignment that has just begun, and a tool would take it for
// complete.
func listReassignments(img *image.Image, req *message.ListPartitionReassignmentsRequest) Result {
	resp := message.NewListPartitionReassignmentsResponse()
	resp.ErrorMessage, resp.Topics = nil, []message.OngoingTopicReassignment{}
	if req.Topics == nil {
		for _, name := range img.TopicNames() {
			appendReassignments(resp, img.Topic(name), func(int32) bool { return true })
		}
	}
	for i := range req.Topics {
		requested := req.Topics[i].PartitionIndexes
		if t := img.Topic(req.Topics[i].Name); t != nil {
			appendReassignments(resp, t, func(p int32) bool { return slices.Contains(requested, p) })
		}
	}
	return Result{Response: resp}
}

func appendReassignments(resp *message.ListPartitionReassignmentsResponse, t *image.Topic, requested func(int32) bool) {
	out := message.OngoingTopicReassignment{Name: t.Name}
	for _, p := range t.Partitions {
		if p != nil && requested(p.ID) && len(p.AddingReplicas)+len(p.RemovingReplicas) > 0 {
			out.Partitions = append(out.Partitions, message.OngoingPartitionReassignment{PartitionIndex: p.ID, Replicas: p.Replicas,
				AddingReplicas: p.AddingReplicas, RemovingReplicas: p.RemovingReplicas})
		}
	}
	if len(out.Partitions) > 0 {
		resp.Topics = append(resp.Topics, out)
	}
}
