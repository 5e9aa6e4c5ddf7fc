package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Brokers send five requests to share coordinators: InitializeShareGroupState, ReadShareGroupState,
// WriteShareGroupState, DeleteShareGroupState and ReadShareGroupStateSummary. Each names partitions by topic id, and
// each partition may have a different coordinator. A handler starts from the response of package errresp, which has a
// row for each partition.

// A shareCall is the request for one partition, and the place of its result in the response.
type shareCall struct {
	key  share.Key
	body any
	code *int16
	text **string
	fill func(result any) // sets the other fields, if there are any
}

// callShares makes the calls and then sends resp. It requires CLUSTER_ACTION.
func (b *Broker) callShares(r *request.Request, group string, calls []shareCall, resp message.Response) {
	denied := !r.MayCluster(acl.ClusterAction)
	if group == "" {
		r.Respond(r.Body.NewResponse())
		return
	}
	async.Gather(len(calls), func(i int, done func()) {
		c := calls[i]
		finish := func(result any, code errcode.Code) {
			*c.code, *c.text = shareOutcome(result, code)
			if c.fill != nil {
				c.fill(result)
			}
			done()
		}
		if denied {
			const code = errcode.ClusterAuthorizationFailed
			finish(share.Outcome{Code: code, Message: *errresp.AuthorizationText(code)}, code)
			return
		}
		b.Shares.Host.Submit(c.key.String(), c.body, finish)
	}, func() { r.Respond(resp) })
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
	resp := errresp.For(req, r.Version, errcode.None).(*message.InitializeShareGroupStateResponse)
	var calls []shareCall
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			key := share.Key{Group: req.GroupId, Topic: t.TopicId, Partition: p.Partition}
			body := share.Initialize{Key: key, StateEpoch: p.StateEpoch, Start: p.StartOffset}
			out := &resp.Results[i].Partitions[j]
			calls = append(calls, shareCall{key, body, &out.ErrorCode, &out.ErrorMessage, nil})
		}
	}
	b.callShares(r, req.GroupId, calls, resp)
}

func handleReadShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.ReadShareGroupStateRequest)
	resp := errresp.For(req, r.Version, errcode.None).(*message.ReadShareGroupStateResponse)
	var calls []shareCall
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			key := share.Key{Group: req.GroupId, Topic: t.TopicId, Partition: p.Partition}
			body := share.Read{Key: key, LeaderEpoch: p.LeaderEpoch}
			out := &resp.Results[i].Partitions[j]
			calls = append(calls, shareCall{key, body, &out.ErrorCode, &out.ErrorMessage, func(result any) {
				s, _ := result.(share.State)
				out.StateEpoch, out.StartOffset = s.StateEpoch, s.Start
				for _, x := range s.Batches {
					out.StateBatches = append(out.StateBatches, message.ReadShareGroupStateResponseStateBatch{
						FirstOffset: x.First, LastOffset: x.Last, DeliveryState: int8(x.State), DeliveryCount: x.Count})
				}
			}})
		}
	}
	b.callShares(r, req.GroupId, calls, resp)
}

func handleWriteShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.WriteShareGroupStateRequest)
	resp := errresp.For(req, r.Version, errcode.None).(*message.WriteShareGroupStateResponse)
	var calls []shareCall
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			key := share.Key{Group: req.GroupId, Topic: t.TopicId, Partition: p.Partition}
			body := share.Write{Key: key, StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset,
				Complete: p.DeliveryCompleteCount}
			for _, x := range p.StateBatches {
				body.Batches = append(body.Batches, share.Batch{First: x.FirstOffset, Last: x.LastOffset,
					State: share.DeliveryState(x.DeliveryState), Count: x.DeliveryCount})
			}
			out := &resp.Results[i].Partitions[j]
			calls = append(calls, shareCall{key, body, &out.ErrorCode, &out.ErrorMessage, nil})
		}
	}
	b.callShares(r, req.GroupId, calls, resp)
}

func handleDeleteShareGroupState(b *Broker, r *request.Request) {
	req := r.Body.(*message.DeleteShareGroupStateRequest)
	resp := errresp.For(req, r.Version, errcode.None).(*message.DeleteShareGroupStateResponse)
	var calls []shareCall
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			key := share.Key{Group: req.GroupId, Topic: t.TopicId, Partition: p.Partition}
			out := &resp.Results[i].Partitions[j]
			calls = append(calls, shareCall{key, share.Delete{Key: key}, &out.ErrorCode, &out.ErrorMessage, nil})
		}
	}
	b.callShares(r, req.GroupId, calls, resp)
}

func handleReadShareGroupStateSummary(b *Broker, r *request.Request) {
	req := r.Body.(*message.ReadShareGroupStateSummaryRequest)
	resp := errresp.For(req, r.Version, errcode.None).(*message.ReadShareGroupStateSummaryResponse)
	var calls []shareCall
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			key := share.Key{Group: req.GroupId, Topic: t.TopicId, Partition: p.Partition}
			body := share.Summarize{Key: key}
			out := &resp.Results[i].Partitions[j]
			calls = append(calls, shareCall{key, body, &out.ErrorCode, &out.ErrorMessage, func(result any) {
				s, _ := result.(share.Summary)
				out.StateEpoch = s.StateEpoch
				out.LeaderEpoch = s.LeaderEpoch
				out.StartOffset = s.Start
				out.DeliveryCompleteCount = s.Complete
			}})
		}
	}
	b.callShares(r, req.GroupId, calls, resp)
}
