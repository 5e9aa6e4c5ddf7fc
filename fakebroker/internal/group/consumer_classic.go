package group

import (
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file serves classic members of a consumer group. The coordinator computes their assignment too, and their
// generation is their member epoch. JoinGroup reports subscription and owned partitions, SyncGroup fetches the
// assignment, and Heartbeat signals when to rejoin.

// joinClassic handles JoinGroup for a consumer group. It has no join phase and responds at once.
func (c *consumerGroup) joinClassic(now time.Time, r coordinator.Request, req *message.JoinGroupRequest, out *coordinator.Result) {
	deny := func(code errcode.Code) { refuseJoin(r.Ticket, req.MemberId, code, out) }
	if req.ProtocolType != consumerProtocol || !c.supports(req.Protocols, req.MemberId) {
		deny(errcode.InconsistentGroupProtocol)
		return
	}
	if c.members[req.MemberId] == nil && len(c.members) >= c.m.set.consumerMaxSize {
		deny(errcode.GroupMaxSizeReached)
		return
	}
	id := req.MemberId
	if id == "" {
		id = c.m.o.NewUUID().String()
		if req.GroupInstanceId == nil && r.Version >= 4 {
			refuseJoin(r.Ticket, id, errcode.MemberIdRequired, out)
			return
		}
	}
	old, replaced := c.members[id], (*consumerMember)(nil)
	switch {
	case req.GroupInstanceId == nil:
	case req.MemberId == "":
		if current, ok := c.static[*req.GroupInstanceId]; ok {
			replaced = c.members[current]
		}
	default:
		if _, bad := c.find(id, req.GroupInstanceId); bad != nil {
			deny(bad.code)
			return
		}
	}
	s, ok := parseSubscription(req.Protocols[0].Metadata)
	if !ok {
		deny(errcode.InconsistentGroupProtocol)
		return
	}
	updated := successor(id, old, replaced)
	applyJoin(updated, r, req, s)
	a := memberUpdate{ch: c.newChange(), old: old, replaced: replaced, updated: updated,
		owned: ownedByName(c.m.env.Image, s), reason: deref(req.Reason)}
	after := a.run(now, out)
	out.Written = append(out.Written, func(now time.Time, _ *coordinator.Result) {
		c.stopTimer(rejoinTimer, id)
		c.startTimer(now, conversionSync, id, millis(after.rebalanceMs))
	})
	resp := message.NewJoinGroupResponse()
	resp.MemberId = id
	resp.GenerationId = after.epoch
	resp.ProtocolName = new(req.Protocols[0].Name)
	resp.ProtocolType = new(consumerProtocol)
	out.Reply(r.Ticket, resp)
}

func applyJoin(x *consumerMember, r coordinator.Request, req *message.JoinGroupRequest, s *message.ConsumerProtocolSubscription) {
	x.clientID, x.clientHost = r.ClientID, r.ClientHost
	x.instance, x.rack = copyOf(req.GroupInstanceId), copyOf(s.RackId)
	x.rebalanceMs = rebalanceMs(r.Version, req)
	x.topics = sortedStrings(s.Topics)
	x.regex = ""
	x.assignor = nil
	x.classic = &logrecord.ClassicMemberMetadata{SessionTimeoutMs: req.SessionTimeoutMs,
		SupportedProtocols: protocolsOf(req)}
}

func ownedByName(img *image.Image, s *message.ConsumerProtocolSubscription) ownedParts {
	o := make(ownedParts)
	for i := range s.OwnedPartitions {
		t := img.Topic(s.OwnedPartitions[i].Topic)
		if t == nil {
			continue
		}
		o[t.ID] = make(map[int32]bool)
		for _, p := range s.OwnedPartitions[i].Partitions {
			o[t.ID][p] = true
		}
	}
	return o
}

func sameClassic(a, b *consumerMember) bool {
	if a.classic == nil || b.classic == nil {
		return a.classic == b.classic
	}
	return a.classic.SessionTimeoutMs == b.classic.SessionTimeoutMs &&
		sameProtocols(a.classic.SupportedProtocols, b.classic.SupportedProtocols)
}

// classicMember looks up a member that uses the classic protocol, and checks its instance id and generation.
func (c *consumerGroup) classicMember(id string, instance *string, generation int32) (*consumerMember, errcode.Code) {
	x, bad := c.find(id, instance)
	switch {
	case bad != nil:
		return nil, bad.code
	case x.classic == nil:
		return nil, errcode.UnknownMemberId
	case x.epoch != generation:
		return nil, errcode.IllegalGeneration
	}
	return x, errcode.None
}

// syncClassic handles SyncGroup by returning the member's current assignment.
func (c *consumerGroup) syncClassic(now time.Time, r coordinator.Request, req *message.SyncGroupRequest, out *coordinator.Result) {
	x, code := c.classicMember(req.MemberId, req.GroupInstanceId, req.GenerationId)
	if code != errcode.None {
		refuseSync(r.Ticket, code, out)
		return
	}
	p := x.classic.SupportedProtocols[0]
	otherType := req.ProtocolType != nil && *req.ProtocolType != consumerProtocol
	otherName := req.ProtocolName != nil && *req.ProtocolName != p.Name
	if otherType || otherName {
		refuseSync(r.Ticket, errcode.InconsistentGroupProtocol, out)
		return
	}
	if c.epoch > x.epoch && x.state != memberUnrevoked { // it must rejoin to get the newer assignment
		c.awaitRejoin(now, x)
		refuseSync(r.Ticket, errcode.RebalanceInProgress, out)
		return
	}
	c.stopTimer(conversionSync, x.id)
	c.restartSession(now, x)
	kind := consumerProtocol
	out.Reply(r.Ticket, &message.SyncGroupResponse{ProtocolType: &kind, ProtocolName: &p.Name, Assignment: c.classicAssignment(x)})
}

// classicAssignment encodes a member's assignment for the classic protocol, in the version of its subscription.
func (c *consumerGroup) classicAssignment(x *consumerMember) []byte {
	version := int16(0)
	if len(x.classic.SupportedProtocols) > 0 {
		version = min(max(wire.NewReader(x.classic.SupportedProtocols[0].Metadata).Int16(), 0), 3)
	}
	a := message.NewConsumerProtocolAssignment()
	for _, t := range recordParts(x.assigned) {
		if name := topicName(c.m.env.Image, t.TopicId); name != "" {
			a.AssignedPartitions = append(a.AssignedPartitions, message.ConsumerProtocolAssignmentTopicPartition{Topic: name, Partitions: t.Partitions})
		}
	}
	slices.SortFunc(a.AssignedPartitions, func(a, b message.ConsumerProtocolAssignmentTopicPartition) int {
		return strings.Compare(a.Topic, b.Topic)
	})
	b, err := a.AppendTo(wire.AppendInt16(nil, version), version)
	if err != nil {
		panic("group: an assignment is not encoded: " + err.Error())
	}
	return b
}

// heartbeatClassic handles Heartbeat. The member must rejoin if the group has a newer epoch, if it must revoke
// partitions, or if the partitions that it waited for are free.
func (c *consumerGroup) heartbeatClassic(now time.Time, req *message.HeartbeatRequest) errcode.Code {
	x, code := c.classicMember(req.MemberId, req.GroupInstanceId, req.GenerationId)
	if code != errcode.None {
		return code
	}
	c.restartSession(now, x)
	released := x.state == memberUnreleased && !c.awaitsRelease(x)
	if x.epoch < c.epoch || x.state == memberUnrevoked || released {
		c.awaitRejoin(now, x)
		return errcode.RebalanceInProgress
	}
	return errcode.None
}

// awaitsRelease reports whether another member still owns a partition of x's target assignment.
func (c *consumerGroup) awaitsRelease(x *consumerMember) bool {
	for topic, partitions := range c.target[x.id] {
		for _, p := range partitions {
			if c.ownedByOther(topic, p, x.id) {
				return true
			}
		}
	}
	return false
}

// awaitRejoin starts the timer within which a classic member must rejoin, unless it is running.
func (c *consumerGroup) awaitRejoin(now time.Time, x *consumerMember) {
	c.keepTimer(now, rejoinTimer, x.id, millis(x.rebalanceMs))
}

// leaveClassic handles LeaveGroup. It also removes members of the consumer protocol, because admin clients use this API
// for them.
func (c *consumerGroup) leaveClassic(_ time.Time, members []message.MemberIdentity, resp *message.LeaveGroupResponse, out *coordinator.Result) {
	var gone []*consumerMember
	var why Event
	for i := range members {
		id, instance := members[i].MemberId, members[i].GroupInstanceId
		if id == "" && instance != nil {
			id, instance = c.static[*instance], nil
		}
		x, bad := c.find(id, instance)
		if bad != nil {
			if c.members[id] != nil { // an unknown member is never reported as fenced
				resp.Members[i].ErrorCode = int16(bad.code)
			}
			continue
		}
		resp.Members[i].ErrorCode = 0
		if !slices.Contains(gone, x) {
			gone = append(gone, x)
		}
		why = leaving(x.id, x.instance, members[i].Reason)
	}
	if len(gone) > 0 {
		c.removeMembers(gone, why, out)
	}
}
