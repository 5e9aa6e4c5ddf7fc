package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Brokers send five requests to share coordinators: InitializeShareGroupState, ReadShareGroupState,
// WriteShareGroupState, DeleteShareGroupState and ReadShareGroupStateSummary. Each names partitions by topic id, and
// each partition may have a different coordinator.

// shareStates sends a request to the coordinator of each partition, passes each result to fill, and then calls then. It
// requires CLUSTER_ACTION.
func shareStates[T any](b *Broker, r *request.Request, group string, topics []T, id func(*T) wire.UUID, n func(*T) int, requestOf func(t *T, i int) (partition int32, body func(share.Key) any),
	fill func(topic, i int, response any, code errcode.Code), then func()) {
	denied := !r.MayCluster(acl.ClusterAction)
	type place struct{ topic, i int }
	var all []place
	if group != "" {
		for t := range topics {
			for i := range n(&topics[t]) {
				all = append(all, place{t, i})
			}
		}
	}
	async.Gather(len(all), func(j int, done func()) {
		at := all[j]
		if denied {
			const code = errcode.ClusterAuthorizationFailed
			fill(at.topic, at.i, share.Outcome{Code: code, Message: *errresp.AuthorizationText(code)}, code)
			done()
			return
		}
		partition, body := requestOf(&topics[at.topic], at.i)
		key := share.Key{Group: group, Topic: id(&topics[at.topic]), Partition: partition}
		b.Shares.Runtime.Submit(b.Shares.PartitionOf(key.String()), coordinator.Request{Body: body(key)}, func(response any, code errcode.Code) {
			fill(at.topic, at.i, response, code)
			done()
		})
	}, then)
}

// shareOutcome returns the error code and message of a share coordinator's result. response is nil if the coordinator
// is not available.
func shareOutcome(response any, code errcode.Code) (int16, *string) {
	o := share.Outcome{Code: code, Message: code.Text()}
	switch r := response.(type) {
	case share.Outcome:
		o = r
	case share.State:
		o = r.Outcome
	case share.Summary:
		o = r.Outcome
	}
	if o.Code == errcode.None {
		return 0, nil
	}
	return int16(o.Code), &o.Message
}

func handleInitializeShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.InitializeShareGroupStateRequest)
	resp := message.NewInitializeShareGroupStateResponse()
	if req.GroupId != "" {
		for _, t := range req.Topics {
			resp.Results = append(resp.Results, message.InitializeStateResult{TopicId: t.TopicId,
				Partitions: make([]message.InitializeShareGroupStateResponsePartitionResult, len(t.Partitions))})
		}
	}
	shareStates(b, r, req.GroupId, req.Topics, func(t *message.InitializeStateData) wire.UUID { return t.TopicId },
		func(t *message.InitializeStateData) int { return len(t.Partitions) },
		func(t *message.InitializeStateData, i int) (int32, func(share.Key) any) {
			p := t.Partitions[i]
			return p.Partition, func(k share.Key) any {
				return share.Initialize{Key: k, StateEpoch: p.StateEpoch, Start: p.StartOffset}
			}
		}, func(t, i int, response any, code errcode.Code) {
			p := &resp.Results[t].Partitions[i]
			p.Partition = req.Topics[t].Partitions[i].Partition
			p.ErrorCode, p.ErrorMessage = shareOutcome(response, code)
		}, func() { r.Respond(resp) })
}

func handleReadShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.ReadShareGroupStateRequest)
	resp := message.NewReadShareGroupStateResponse()
	if req.GroupId != "" {
		for _, t := range req.Topics {
			resp.Results = append(resp.Results, message.ReadStateResult{TopicId: t.TopicId,
				Partitions: make([]message.ReadShareGroupStateResponsePartitionResult, len(t.Partitions))})
		}
	}
	shareStates(b, r, req.GroupId, req.Topics, func(t *message.ReadStateData) wire.UUID { return t.TopicId },
		func(t *message.ReadStateData) int { return len(t.Partitions) },
		func(t *message.ReadStateData, i int) (int32, func(share.Key) any) {
			p := t.Partitions[i]
			return p.Partition, func(k share.Key) any { return share.Read{Key: k, LeaderEpoch: p.LeaderEpoch} }
		}, func(t, i int, response any, code errcode.Code) {
			p := &resp.Results[t].Partitions[i]
			p.Partition = req.Topics[t].Partitions[i].Partition
			p.ErrorCode, p.ErrorMessage = shareOutcome(response, code)
			s, _ := response.(share.State)
			p.StateEpoch, p.StartOffset = s.StateEpoch, s.Start
			for _, x := range s.Batches {
				p.StateBatches = append(p.StateBatches, message.ReadShareGroupStateResponseStateBatch{FirstOffset: x.First, LastOffset: x.Last,
					DeliveryState: int8(x.State), DeliveryCount: x.Count})
			}
		}, func() { r.Respond(resp) })
}

func handleWriteShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.WriteShareGroupStateRequest)
	resp := message.NewWriteShareGroupStateResponse()
	if req.GroupId != "" {
		for _, t := range req.Topics {
			resp.Results = append(resp.Results, message.WriteStateResult{TopicId: t.TopicId,
				Partitions: make([]message.WriteShareGroupStateResponsePartitionResult, len(t.Partitions))})
		}
	}
	shareStates(b, r, req.GroupId, req.Topics, func(t *message.WriteStateData) wire.UUID { return t.TopicId },
		func(t *message.WriteStateData) int { return len(t.Partitions) },
		func(t *message.WriteStateData, i int) (int32, func(share.Key) any) {
			p := t.Partitions[i]
			return p.Partition, func(k share.Key) any {
				w := share.Write{Key: k, StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset,
					Complete: p.DeliveryCompleteCount}
				for _, x := range p.StateBatches {
					w.Batches = append(w.Batches, share.Batch{First: x.FirstOffset, Last: x.LastOffset,
						State: share.DeliveryState(x.DeliveryState), Count: x.DeliveryCount})
				}
				return w
			}
		}, func(t, i int, response any, code errcode.Code) {
			p := &resp.Results[t].Partitions[i]
			p.Partition = req.Topics[t].Partitions[i].Partition
			p.ErrorCode, p.ErrorMessage = shareOutcome(response, code)
		}, func() { r.Respond(resp) })
}

func handleDeleteShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.DeleteShareGroupStateRequest)
	resp := message.NewDeleteShareGroupStateResponse()
	if req.GroupId != "" {
		for _, t := range req.Topics {
			resp.Results = append(resp.Results, message.DeleteStateResult{TopicId: t.TopicId,
				Partitions: make([]message.DeleteShareGroupStateResponsePartitionResult, len(t.Partitions))})
		}
	}
	shareStates(b, r, req.GroupId, req.Topics, func(t *message.DeleteStateData) wire.UUID { return t.TopicId },
		func(t *message.DeleteStateData) int { return len(t.Partitions) },
		func(t *message.DeleteStateData, i int) (int32, func(share.Key) any) {
			return t.Partitions[i].Partition, func(k share.Key) any { return share.Delete{Key: k} }
		}, func(t, i int, response any, code errcode.Code) {
			p := &resp.Results[t].Partitions[i]
			p.Partition = req.Topics[t].Partitions[i].Partition
			p.ErrorCode, p.ErrorMessage = shareOutcome(response, code)
		}, func() { r.Respond(resp) })
}

func handleReadShareGroupStateSummary(b *Broker, r *request.Request) {
	req := r.Body.(*message.ReadShareGroupStateSummaryRequest)
	resp := message.NewReadShareGroupStateSummaryResponse()
	if req.GroupId != "" {
		for _, t := range req.Topics {
			resp.Results = append(resp.Results, message.ReadStateSummaryResult{TopicId: t.TopicId,
				Partitions: make([]message.ReadShareGroupStateSummaryResponsePartitionResult, len(t.Partitions))})
		}
	}
	shareStates(b, r, req.GroupId, req.Topics, func(t *message.ReadStateSummaryData) wire.UUID { return t.TopicId },
		func(t *message.ReadStateSummaryData) int { return len(t.Partitions) },
		func(t *message.ReadStateSummaryData, i int) (int32, func(share.Key) any) {
			return t.Partitions[i].Partition, func(k share.Key) any { return share.Summarize{Key: k} }
		}, func(t, i int, response any, code errcode.Code) {
			p := &resp.Results[t].Partitions[i]
			p.SetDefaults()
			p.Partition = req.Topics[t].Partitions[i].Partition
			p.ErrorCode, p.ErrorMessage = shareOutcome(response, code)
			s, _ := response.(share.Summary)
			p.StateEpoch = s.StateEpoch
			p.LeaderEpoch = s.LeaderEpoch
			p.StartOffset = s.Start
			p.DeliveryCompleteCount = s.Complete
		}, func() { r.Respond(resp) })
}
