package coordinators

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// submitRemote sends a request to a share coordinator on another broker.
func (s *Shares) submitRemote(img *image.Image, broker int32, body any, done func(any, errcode.Code)) {
	req, read := shareMessage(body)
	s.opts.Brokers.Send(img, broker, req, func(resp message.Response, err error) {
		if err != nil {
			s.opts.Logger.Debug("share coordinator does not respond", "broker", broker, "err", err)
			done(nil, errcode.CoordinatorNotAvailable)
			return
		}
		result, code := read(resp)
		switch code {
		case errcode.NotCoordinator, errcode.CoordinatorNotAvailable, errcode.CoordinatorLoadInProgress:
			done(nil, code)
		default:
			done(result, errcode.None)
		}
	})
}

// outcomeOf converts the error of the partition that onlyOf has returned, with its ok.
func outcomeOf(ok bool, code int16, text *string) share.Outcome {
	if !ok {
		return share.Outcome{Code: errcode.UnknownServerError}
	}
	o := share.Outcome{Code: errcode.Code(code)}
	if text != nil {
		o.Message = *text
	}
	return o
}

// onlyOf returns the only partition of a response. ok is false unless there is exactly one.
func onlyOf[T, P any](results []T, partitions func(*T) []P) (p P, ok bool) {
	if len(results) != 1 || len(partitions(&results[0])) != 1 {
		return p, false
	}
	return partitions(&results[0])[0], true
}

// shareMessage converts a request of package share to a protocol message, and returns a function that converts the
// response back.
func shareMessage(body any) (message.Request, func(message.Response) (result any, code errcode.Code)) {
	switch r := body.(type) {
	case share.Initialize:
		k := r.Key
		req := &message.InitializeShareGroupStateRequest{GroupId: k.Group, Topics: []message.InitializeStateData{{TopicId: k.Topic,
			Partitions: []message.InitializeShareGroupStateRequestPartitionData{{Partition: k.Partition,
				StateEpoch: r.StateEpoch, StartOffset: r.Start}}}}}
		return req, func(resp message.Response) (any, errcode.Code) {
			p, ok := onlyOf(resp.(*message.InitializeShareGroupStateResponse).Results,
				func(t *message.InitializeStateResult) []message.InitializeShareGroupStateResponsePartitionResult {
					return t.Partitions
				})
			o := outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
			return o, o.Code
		}
	case share.Read:
		k := r.Key
		req := &message.ReadShareGroupStateRequest{GroupId: k.Group, Topics: []message.ReadStateData{{TopicId: k.Topic,
			Partitions: []message.ReadShareGroupStateRequestPartitionData{{Partition: k.Partition,
				LeaderEpoch: r.LeaderEpoch}}}}}
		return req, func(resp message.Response) (any, errcode.Code) {
			p, ok := onlyOf(resp.(*message.ReadShareGroupStateResponse).Results,
				func(t *message.ReadStateResult) []message.ReadShareGroupStateResponsePartitionResult {
					return t.Partitions
				})
			s := share.State{Outcome: outcomeOf(ok, p.ErrorCode, p.ErrorMessage), StateEpoch: p.StateEpoch,
				Start: p.StartOffset}
			for _, x := range p.StateBatches {
				s.Batches = append(s.Batches, share.Batch{First: x.FirstOffset, Last: x.LastOffset,
					State: share.DeliveryState(x.DeliveryState), Count: x.DeliveryCount})
			}
			return s, s.Code
		}
	case share.Write:
		k := r.Key
		data := message.WriteShareGroupStateRequestPartitionData{Partition: k.Partition, StateEpoch: r.StateEpoch, LeaderEpoch: r.LeaderEpoch,
			StartOffset: r.Start, DeliveryCompleteCount: r.Complete}
		for _, x := range r.Batches {
			data.StateBatches = append(data.StateBatches, message.WriteShareGroupStateRequestStateBatch{FirstOffset: x.First, LastOffset: x.Last,
				DeliveryState: int8(x.State), DeliveryCount: x.Count})
		}
		req := &message.WriteShareGroupStateRequest{GroupId: k.Group, Topics: []message.WriteStateData{{TopicId: k.Topic,
			Partitions: []message.WriteShareGroupStateRequestPartitionData{data}}}}
		return req, func(resp message.Response) (any, errcode.Code) {
			p, ok := onlyOf(resp.(*message.WriteShareGroupStateResponse).Results,
				func(t *message.WriteStateResult) []message.WriteShareGroupStateResponsePartitionResult {
					return t.Partitions
				})
			o := outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
			return o, o.Code
		}
	case share.Delete:
		k := r.Key
		req := &message.DeleteShareGroupStateRequest{GroupId: k.Group, Topics: []message.DeleteStateData{{TopicId: k.Topic,
			Partitions: []message.DeleteShareGroupStateRequestPartitionData{{Partition: k.Partition}}}}}
		return req, func(resp message.Response) (any, errcode.Code) {
			p, ok := onlyOf(resp.(*message.DeleteShareGroupStateResponse).Results,
				func(t *message.DeleteStateResult) []message.DeleteShareGroupStateResponsePartitionResult {
					return t.Partitions
				})
			o := outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
			return o, o.Code
		}
	case share.Summarize:
		k := r.Key
		req := &message.ReadShareGroupStateSummaryRequest{GroupId: k.Group, Topics: []message.ReadStateSummaryData{{TopicId: k.Topic,
			Partitions: []message.ReadShareGroupStateSummaryRequestPartitionData{{Partition: k.Partition}}}}}
		return req, func(resp message.Response) (any, errcode.Code) {
			p, ok := onlyOf(resp.(*message.ReadShareGroupStateSummaryResponse).Results,
				func(t *message.ReadStateSummaryResult) []message.ReadShareGroupStateSummaryResponsePartitionResult {
					return t.Partitions
				})
			s := share.Summary{Outcome: outcomeOf(ok, p.ErrorCode, p.ErrorMessage), StateEpoch: p.StateEpoch,
				LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset, Complete: p.DeliveryCompleteCount}
			return s, s.Code
		}
	}
	panic(fmt.Sprintf("coordinators: %T is not a request for a share coordinator", body))
}
