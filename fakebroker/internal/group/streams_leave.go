package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/message"
)

// leave handles a heartbeat with epoch -1, which removes the member, or -2, with which a static member leaves
// temporarily. The static member keeps its tasks until its session expires.
func (s *streamsGroup) leave(req *message.StreamsGroupHeartbeatRequest, out *coordinator.Result) (*StreamsHeartbeatResult, *refusal) {
	x, bad := s.find(req.MemberId, req.InstanceId)
	if bad != nil {
		return nil, bad
	}
	if req.ShutdownApplication && s.soft.shutdown == "" {
		s.soft.shutdown = x.id
	}
	resp := message.NewStreamsGroupHeartbeatResponse()
	resp.MemberId = req.MemberId
	resp.MemberEpoch = req.MemberEpoch
	resp.Status = []message.Status{}
	if req.MemberEpoch == staticLeaveEpoch {
		s.leaveTemporarily(x, out)
	} else {
		s.removeMembers([]*streamsMember{x}, leaving(x.id, x.instance, nil), out)
	}
	return &StreamsHeartbeatResult{Response: resp}, nil
}

// leaveTemporarily records that a static member is away. Its tasks get assignment epoch 0, so that its successor can
// commit at once.
func (s *streamsGroup) leaveTemporarily(x *streamsMember, out *coordinator.Result) {
	away := *x
	away.epoch, away.revoking = staticLeaveEpoch, tasks{}
	away.assigned[activeTask] = nil
	x.assigned[activeTask].each(func(t taskID, _ int32) { away.assigned[activeTask].put(t, 0) })
	recordTasks(s.g.id, &away, out)
}

// removeMembers removes members and bumps the group epoch.
func (s *streamsGroup) removeMembers(gone []*streamsMember, why Event, out *coordinator.Result) {
	epoch := s.epoch
	for _, x := range gone {
		tombstoneStreamsMember(s.g.id, x.id, out)
	}
	recordStreams(s.g.id, epoch+1, s.hash, s.validated, s.configs, s.described, out)
	if len(gone) == len(s.members) {
		recordTasksTargetEpoch(s.g.id, epoch+1, 0, out)
	}
	out.Written = append(out.Written, func(now time.Time, _ *coordinator.Result) {
		for _, x := range gone {
			s.stopTimer(sessionTimer, x.id)
			s.stopTimer(revokeTimer, x.id)
		}
		s.note(now, epoch, why)
	})
}
