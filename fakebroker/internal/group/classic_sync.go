package group

import (
	"bytes"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// sync handles SyncGroup. Followers wait until the leader's assignment is in the log.
func (m *Machine) sync(now time.Time, r coordinator.Request, req *message.SyncGroupRequest, out *coordinator.Result) {
	p, ok := m.protocolOf(req.GroupId).(classicAPI)
	switch {
	case r.Version >= 5 && (req.ProtocolType == nil || req.ProtocolName == nil):
		refuseSync(r.Ticket, errcode.InconsistentGroupProtocol, out)
	case req.GroupId == "":
		refuseSync(r.Ticket, errcode.InvalidGroupId, out)
	case !ok:
		refuseSync(r.Ticket, errcode.UnknownMemberId, out)
	default:
		p.syncClassic(now, r, req, out)
	}
}

func (c *classicGroup) syncClassic(now time.Time, r coordinator.Request, req *message.SyncGroupRequest, out *coordinator.Result) {
	if code := c.maySync(req); code != errcode.None {
		refuseSync(r.Ticket, code, out)
		return
	}
	member := c.member(req.MemberId)
	switch c.state {
	case PreparingRebalance:
		refuseSync(r.Ticket, errcode.RebalanceInProgress, out)
	case CompletingRebalance:
		refuseSync(member.syncing, errcode.RebalanceInProgress, out) // a newer request supersedes the waiting one
		member.syncing = r.Ticket
		c.markSynced(member.id)
		if c.leader == member.id {
			c.assign(now, req, out)
		}
	case Stable:
		c.markSynced(member.id)
		c.restartSession(now, member)
		out.Reply(r.Ticket, c.syncResponse(member))
	default:
		refuseSync(r.Ticket, errcode.UnknownMemberId, out)
	}
}

func (c *classicGroup) maySync(req *message.SyncGroupRequest) errcode.Code {
	if code := c.validate(req.MemberId, req.GroupInstanceId); code != errcode.None {
		return code
	}
	switch {
	case req.GenerationId != c.generation:
		return errcode.IllegalGeneration
	case req.ProtocolType != nil && c.protocolType != "" && *req.ProtocolType != c.protocolType,
		req.ProtocolName != nil && c.hasProtocol && *req.ProtocolName != c.protocol:
		return errcode.InconsistentGroupProtocol
	}
	return errcode.None
}

// markSynced records that a member has sent SyncGroup in this generation.
func (c *classicGroup) markSynced(id string) {
	delete(c.unsynced, id)
	if len(c.unsynced) == 0 {
		c.stopTimer(syncTimer, wholeGroup)
	}
}

// assign proposes the leader's assignment. Members that it omits get an empty one. The waiting members get their
// responses once the record is written.
func (c *classicGroup) assign(now time.Time, req *message.SyncGroupRequest, out *coordinator.Result) {
	assignments := make(map[string][]byte, len(c.members))
	for _, x := range c.members {
		assignments[x.id] = []byte{}
	}
	for i := range req.Assignments {
		if a := &req.Assignments[i]; assignments[a.MemberId] != nil {
			assignments[a.MemberId] = append([]byte{}, a.Assignment...)
		}
	}
	v := c.value(assignments)
	v.CurrentStateTimestamp = now.UnixMilli()
	out.Record(&logrecord.GroupMetadataKey{Group: c.g.id}, v, 3)
	out.Written = append(out.Written, func(now time.Time, next *coordinator.Result) { // replay has made the group Stable
		for _, x := range c.members {
			if x.syncing != coordinator.NoTicket {
				next.Reply(x.syncing, c.syncResponse(x))
				x.syncing = coordinator.NoTicket
				c.restartSession(now, x)
			}
		}
		c.note(now, c.generation, Event{Cause: Balanced})
	})
	out.Failed = append(out.Failed, func(now time.Time, code errcode.Code, next *coordinator.Result) {
		c.refuseSyncs(code, next)
		c.rebalance(now, Event{Cause: WriteFailed, Reason: code.Name()}, next)
	})
}

// refuseSyncs fails the waiting SyncGroup requests and clears the assignments.
func (c *classicGroup) refuseSyncs(code errcode.Code, out *coordinator.Result) {
	if c.state != CompletingRebalance {
		return
	}
	for _, x := range c.members {
		x.assignment = nil
		refuseSync(x.syncing, code, out)
		x.syncing = coordinator.NoTicket
	}
}

func (c *classicGroup) syncResponse(x *classicMember) *message.SyncGroupResponse {
	return &message.SyncGroupResponse{ProtocolName: new(c.protocol), ProtocolType: new(c.protocolType),
		Assignment: bytes.Clone(x.assignment)}
}
