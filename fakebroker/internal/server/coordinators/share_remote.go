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
	s.opts.Brokers.Send(img, broker, shareRequest(body), func(resp message.Response, err error) {
		if err != nil {
			s.opts.Logger.Debug("share coordinator does not respond", "broker", broker, "err", err)
			done(nil, errcode.CoordinatorNotAvailable)
			return
		}
		result, code := shareResult(resp)
		switch code {
		case errcode.NotCoordinator, errcode.CoordinatorNotAvailable, errcode.CoordinatorLoadInProgress:
			done(nil, code)
		default:
			done(result, errcode.None)
		}
	})
}

// shareRequest converts a request of package share to a protocol message.
func shareRequest(body any) message.Request {
	switch r := body.(type) {
	case share.Initialize:
		k := r.Key
		return &message.InitializeShareGroupStateRequest{GroupId: k.Group,
			Topics: []message.InitializeStateData{{TopicId: k.Topic,
				Partitions: []message.InitializeShareGroupStateRequestPartitionData{{Partition: k.Partition,
					StateEpoch: r.StateEpoch, StartOffset: r.Start}}}}}
	case share.Read:
		k := r.Key
		return &message.ReadShareGroupStateRequest{GroupId: k.Group,
			Topics: []message.ReadStateData{{TopicId: k.Topic,
				Partitions: []message.ReadShareGroupStateRequestPartitionData{{Partition: k.Partition,
					LeaderEpoch: r.LeaderEpoch}}}}}
	case share.Write:
		k := r.Key
		data := message.WriteShareGroupStateRequestPartitionData{Partition: k.Partition, StateEpoch: r.StateEpoch, LeaderEpoch: r.LeaderEpoch,
			StartOffset: r.Start, DeliveryCompleteCount: r.Complete}
		for _, x := range r.Batches {
			data.StateBatches = append(data.StateBatches, message.WriteShareGroupStateRequestStateBatch{FirstOffset: x.First, LastOffset: x.Last,
				DeliveryState: int8(x.State), DeliveryCount: x.Count})
		}
		return &message.WriteShareGroupStateRequest{GroupId: k.Group,
			Topics: []message.WriteStateData{{TopicId: k.Topic,
				Partitions: []message.WriteShareGroupStateRequestPartitionData{data}}}}
	case share.Delete:
		k := r.Key
		return &message.DeleteShareGroupStateRequest{GroupId: k.Group,
			Topics: []message.DeleteStateData{{TopicId: k.Topic,
				Partitions: []message.DeleteShareGroupStateRequestPartitionData{{Partition: k.Partition}}}}}
	case share.Summarize:
		k := r.Key
		return &message.ReadShareGroupStateSummaryRequest{GroupId: k.Group,
			Topics: []message.ReadStateSummaryData{{TopicId: k.Topic,
				Partitions: []message.ReadShareGroupStateSummaryRequestPartitionData{{Partition: k.Partition}}}}}
	}
	panic(fmt.Sprintf("coordinators: %T is not a request for a share coordinator", body))
}

// shareResult converts the response to a shareRequest back.
func shareResult(resp message.Response) (result any, code errcode.Code) {
	var o share.Outcome
	switch resp := resp.(type) {
	case *message.InitializeShareGroupStateResponse:
		t, _ := only(resp.Results)
		p, ok := only(t.Partitions)
		o = outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
	case *message.WriteShareGroupStateResponse:
		t, _ := only(resp.Results)
		p, ok := only(t.Partitions)
		o = outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
	case *message.DeleteShareGroupStateResponse:
		t, _ := only(resp.Results)
		p, ok := only(t.Partitions)
		o = outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
	case *message.ReadShareGroupStateResponse:
		t, _ := only(resp.Results)
		p, ok := only(t.Partitions)
		o = outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
		s := share.State{Outcome: o, StateEpoch: p.StateEpoch, Start: p.StartOffset}
		for _, x := range p.StateBatches {
			s.Batches = append(s.Batches, share.Batch{First: x.FirstOffset, Last: x.LastOffset,
				State: share.DeliveryState(x.DeliveryState), Count: x.DeliveryCount})
		}
		return s, o.Code
	case *message.ReadShareGroupStateSummaryResponse:
		t, _ := only(resp.Results)
		p, ok := only(t.Partitions)
		o = outcomeOf(ok, p.ErrorCode, p.ErrorMessage)
		return share.Summary{Outcome: o, StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset,
			Complete: p.DeliveryCompleteCount}, o.Code
	}
	return o, o.Code
}

// only returns the only element of a list. If there is not exactly one, it returns the zero value and false.
func only[T any](list []T) (one T, ok bool) {
	if len(list) != 1 {
		return one, false
	}
	return list[0], true
}

// outcomeOf converts the error of a partition. ok is false unless the response has exactly one partition.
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
