package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// onResponse dispatches a response of the classic protocol.
func (c *classic) onResponse(now time.Time, req *Request, resp any, eff *Effects) {
	switch resp := resp.(type) {
	case *message.JoinGroupResponse:
		c.onJoinResponse(now, req, resp, eff)
	case *message.SyncGroupResponse:
		c.onSyncResponse(now, req, resp, eff)
	case *message.HeartbeatResponse:
		c.onHeartbeatResponse(now, req, errcode.Code(resp.ErrorCode), eff)
	case *message.LeaveGroupResponse:
		c.onLeaveResponse(now, errcode.Code(resp.ErrorCode), eff)
	}
}

// onJoinResponse handles a JoinGroup response.
func (c *classic) onJoinResponse(now time.Time, req *Request, resp *message.JoinGroupResponse, eff *Effects) {
	c.phase = unjoined
	switch code := errcode.Code(resp.ErrorCode); code {
	case errcode.None:
	case errcode.MemberIdRequired: // join again at once, with this id
		c.generation.MemberID, c.reason = resp.MemberId, "member id given"
		return
	case errcode.UnknownMemberId:
		if c.generation.ID == NoGeneration { // it forgot an id that it had just issued; back off in case that repeats
			c.retry(now)
		}
		c.onError(now, req, code, eff)
		return
	case errcode.RebalanceInProgress:
		c.retry(now)
		return
	default:
		c.onError(now, req, code, eff)
		return
	}
	c.resetBackoff()
	c.reason = "all members have joined"
	c.generation.ID, c.generation.MemberID = resp.GenerationId, resp.MemberId
	c.heard(now) // the coordinator starts the session when it responds
	c.nextHeartbeat = now.Add(c.cfg.Heartbeat)
	c.changedAt = now
	if c.leaving && resp.Leader != resp.MemberId {
		return // a leaving follower needs no assignment
	}
	// A leaving leader still assigns. Until it does, the whole group waits, and its own last commit is rejected.
	c.assignor = orEmpty(resp.ProtocolName)
	if resp.Leader == resp.MemberId {
		c.lead(now, resp, eff)
		return
	}
	c.sync(now, nil, eff)
}

// onSyncResponse handles a SyncGroup response, which has the assignment.
func (c *classic) onSyncResponse(now time.Time, req *Request, resp *message.SyncGroupResponse, eff *Effects) {
	c.phase = unjoined
	switch code := errcode.Code(resp.ErrorCode); code {
	case errcode.None:
	case errcode.RebalanceInProgress:
		// A group of KIP-848 answers each join at once, with the old generation until it has a new assignment.
		if c.refusedSync == c.generation.ID {
			c.retry(now)
		}
		c.refusedSync = c.generation.ID
		c.reason = "another rebalance began"
		return
	default:
		c.onError(now, req, code, eff)
		return
	}
	target, userData, err := parseAssignment(resp.Assignment)
	if err != nil {
		c.end(c.refused("SyncGroup", err, ""), ErrLost, eff)
		return
	}
	c.resetBackoff()
	c.heard(req.sent)
	c.storedID, c.doubtedID = c.generation.MemberID, ""
	if c.leaving {
		return
	}
	c.phase, c.reason = stable, "assignment received"
	c.watchForRebalance(now, req)
	c.insists = c.insists && c.rejoinReason != ""
	if c.cfg.InstanceID != "" && c.lastGeneration == NoGeneration {
		target = c.dropForeign(target)
	}
	c.last, c.lastGeneration = target, c.generation.ID
	c.finish(now, eff)
	if gone := without(c.owned, target); len(gone) > 0 {
		c.revoke(gone, eff)
		c.rejoinReason = "gave up partitions that others get" // the second step of a cooperative rebalance (KIP-429)
	}
	c.assign(target, eff)
	if c.leader != nil && c.leader.outdated(c.view) {
		c.rejoinReason = "topics changed during the rebalance"
	}
	if c.leader != nil && c.leader.missed(userData) {
		c.rejoinReason = "topics or partitions changed while the leader was away"
	}
	if string(userData) == secondDue && (c.leader == nil || c.leader.skip) { // before 3.2 a leader returns as a follower
		c.rejoinReason = "the leader restarted between two cooperative rebalances"
	}
}

// dropForeign removes the topics that the member does not subscribe to from its first assignment, and asks for a
// rebalance if there are any. A static member returns to the assignment of its previous process.
func (c *classic) dropForeign(target []TopicPartition) []TopicPartition {
	all := len(target)
	target = slices.DeleteFunc(target, func(tp TopicPartition) bool { return !slices.Contains(c.topics, tp.Topic) })
	if len(target) < all {
		c.rejoin("a static member has returned with other topics")
	}
	return target
}

// onHeartbeatResponse handles a Heartbeat response.
func (c *classic) onHeartbeatResponse(now time.Time, req *Request, code errcode.Code, eff *Effects) {
	if req.generation != c.generation {
		return // sent in an earlier generation
	}
	switch code {
	case errcode.None, errcode.RebalanceInProgress:
		c.resetBackoff()
		c.heard(req.sent)
		if code == errcode.RebalanceInProgress && c.phase == stable && c.rejoinReason == "" {
			c.rejoinReason = "the group rebalances"
		}
		c.watchForRebalance(now, req)
	case errcode.IllegalGeneration:
		if c.phase != joining { // otherwise the JoinGroup response with the new generation is on its way
			c.onError(now, req, code, eff)
		}
	default:
		c.onError(now, req, code, eff)
	}
}

// watchForRebalance plans an extra heartbeat, unless the member knows of a rebalance already.
func (c *classic) watchForRebalance(now time.Time, req *Request) {
	if c.cfg.DefaultHeartbeat && c.phase == stable && c.rejoinReason == "" {
		c.planExtraHeartbeat(now, req, c.cfg.Heartbeat)
	}
}

// onError handles the error codes that mean the same in all responses.
//
// A coordinator that fails during a rebalance loses the member ids that it has given. The next one then knows a static
// member by the id of its previous process, and fences it. The member cannot tell that from a successor, which a new
// join would fence. So it keeps asking with its own id: the session of a dead process expires, and frees the instance id.
func (c *classic) onError(now time.Time, req *Request, code errcode.Code, eff *Effects) {
	idMayBeLost := c.doubtedID != "" && c.doubtedID == c.generation.MemberID
	switch {
	case code == errcode.UnknownMemberId:
		c.lose(ErrLost, "the coordinator does not know the member", eff)
		c.generation.MemberID = ""
		c.begin(now)
	case code == errcode.IllegalGeneration:
		c.lose(ErrLost, "illegal generation", eff)
	case code == errcode.FencedInstanceId && idMayBeLost &&
		c.awaitInstanceID(now, c.cfg.Session+c.cfg.Heartbeat, eff):
		c.lose(ErrLost, "waiting for the session of another member with this group.instance.id to expire", eff)
	default:
		c.handleCommonError(now, req, code, nil, eff)
	}
}
