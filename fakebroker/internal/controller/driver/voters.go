package driver

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// toQuorum forwards a request that the quorum itself handles. It returns false for any other.
func (d *Driver) toQuorum(req message.Request, done func(message.Response, error)) bool {
	switch req.(type) {
	case *message.DescribeQuorumRequest, *message.RemoveRaftVoterRequest:
	case *message.AddRaftVoterRequest:
		if d.o.Quorum == nil {
			done(&message.AddRaftVoterResponse{ErrorCode: int16(errcode.InvalidRequest),
				ErrorMessage: new("This node runs alone and takes no other node: " +
					"start it with 'ottla serve --controller HOST:PORT', or fakebroker.Join.")}, nil)
			return true
		}
	default:
		return false
	}
	d.quorum.Handle(req, done)
	return true
}

// decide handles a request. If that raises kraft.version, the quorum writes its records here, before those of the
// result.
func (d *Driver) decide(now time.Time, req message.Request) (controller.View, controller.Result, error) {
	v := d.view()
	result, err := d.handle(now, v, req)
	if err != nil || !result.RaiseKRaft {
		return v, result, err
	}
	validateOnly := req.(*message.UpdateFeaturesRequest).ValidateOnly
	switch err := d.quorum.Upgrade(now, d.lead.epoch, validateOnly); {
	case errors.Is(err, errcode.InvalidUpdateVersion):
		return v, controller.Result{Response: controller.KRaftNotRaised(err)}, nil
	case err != nil:
		return v, result, d.notAppended(err)
	case !validateOnly: // the response waits for this record, and so for the quorum's
		result.Records = append(result.Records, image.Record{Record: &logrecord.NoOpRecord{}})
	}
	return d.view(), result, nil
}
