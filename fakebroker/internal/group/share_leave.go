package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/message"
)

// leave removes a member. Its acquired records are released elsewhere, when its share session ends.
func (s *shareGroup) leave(r coordinator.Request, req *message.ShareGroupHeartbeatRequest, out *coordinator.Result) *refusal {
	x, bad := s.find(req.MemberId, nil)
	if bad != nil {
		return bad
	}
	s.removeMembers([]*shareMember{x}, x.event(MemberLeft), out)
	resp := message.NewShareGroupHeartbeatResponse()
	resp.MemberId, resp.MemberEpoch = &req.MemberId, leaveEpoch
	out.Reply(r.Ticket, ShareHeartbeatResult{Response: resp})
	return nil
}

// removeMembers removes members and bumps the group epoch.
func (s *shareGroup) removeMembers(members []*shareMember, why Event, out *coordinator.Result) {
	var gone []string
	for _, x := range members {
		gone = append(gone, x.id)
		out.Tombstone(&logrecord.ShareGroupCurrentMemberAssignmentKey{GroupId: s.g.id, MemberId: x.id})
		out.Tombstone(&logrecord.ShareGroupTargetAssignmentMemberKey{GroupId: s.g.id, MemberId: x.id})
		out.Tombstone(&logrecord.ShareGroupMemberMetadataKey{GroupId: s.g.id, MemberId: x.id})
	}
	c := shareChange{m: s.m, id: s.g.id, s: s, gone: gone, epoch: s.epoch + 1, hash: s.hash}
	c.rehash()
	recordShareEpoch(s.g.id, c.epoch, c.hash, out)
	if len(s.members) == len(gone) {
		recordShareTargetEpoch(s.g.id, c.epoch, 0, out)
	}
	out.Written = append(out.Written, func(now time.Time, _ *coordinator.Result) {
		for _, member := range gone {
			s.stopTimer(sessionTimer, member)
			s.note(now, c.epoch, Event{Cause: why.Cause, Member: member})
		}
	})
}

// onTimer removes a member whose session has expired.
func (s *shareGroup) onTimer(now time.Time, key timerKey, out *coordinator.Result) {
	defer s.m.retryOnFailure(key, out)
	if key.kind == sessionTimer {
		s.evict(now, key.member, SessionTimeout, out)
	}
}

// onLoaded starts the group's timers. Each member gets a full session timeout.
func (s *shareGroup) onLoaded(now time.Time, _ *coordinator.Result) {
	s.stale = true
	for _, x := range s.sorted() {
		s.startTimer(now, sessionTimer, x.id, s.settings().session)
	}
}
