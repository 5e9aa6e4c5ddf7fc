package machine

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// phase is how far a member of the classic protocol has come in a rebalance.
//
//	unjoined  -> joining    JoinGroup sent, after the necessary revocations
//	joining   -> assigning  JoinGroup response, and this member is the leader
//	joining   -> syncing    JoinGroup response, and it is not
//	assigning -> syncing    SyncGroup sent with the assignor's result
//	syncing   -> stable     SyncGroup response
//	stable    -> unjoined   the coordinator or this member wants a rebalance
//	any       -> unjoined   the membership is lost, or the coordinator changed during a rebalance
type phase uint8

const (
	unjoined phase = iota
	joining
	assigning
	syncing
	stable
)

// metadataWait limits how long the leader waits for the metadata of other members' topics.
const metadataWait = 5 * time.Second

// classic is the member's side of JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
type classic struct {
	*Member
	phase        phase
	cooperative  bool
	rejoinReason string // why the member must rejoin; empty if it need not
	insists      bool   // the next join has to start a rebalance

	last           []TopicPartition // of the last assignment, for Assignor.UserData
	lastGeneration int32
	refusedSync    int32 // the generation whose SyncGroup last met another rebalance

	storedID  string // the member id of the last assignment; the coordinator's log has it
	doubtedID string // one that had no assignment yet when its coordinator was lost

	leader   *leadership // nil when another member leads
	assignor string      // chosen by the group
}

func newClassic(m *Member) *classic {
	c := &classic{Member: m, cooperative: len(m.cfg.Assignors) > 0, lastGeneration: NoGeneration, refusedSync: NoGeneration}
	for _, a := range m.cfg.Assignors {
		c.cooperative = c.cooperative && a.Cooperative()
	}
	return c
}

func (c *classic) where() State {
	switch {
	case c.revoking != nil:
		return Revoking
	case c.phase == stable:
		return Stable
	case c.phase == assigning || c.phase == syncing:
		return Syncing
	}
	return Joining
}

// advance sends the requests that are due. It never revokes in the step that assigned, because the driver applies
// revocations before assignments.
func (c *classic) advance(now time.Time, eff *Effects) {
	if eff.Assigned != nil {
		if c.rejoinReason != "" {
			c.again = now
		}
		c.heartbeat(now, eff)
		return
	}
	if c.awaitsSecond() && !now.Before(c.leader.secondBy) {
		c.rejoinReason = "a static member has not rejoined after it was told to revoke partitions"
	}
	free := c.revoking == nil && !c.leaving
	if c.phase == stable && c.rejoinReason != "" && free {
		c.phase, c.reason = unjoined, c.rejoinReason
		c.begin(now)
	}
	if c.readyToJoin() {
		c.begin(now)
		if parts := c.toRevoke(); len(parts) > 0 {
			c.revoke(parts, eff)
		} else if !now.Before(c.retryAt) && c.inFlight[kindJoin] == nil {
			c.join(now, eff)
		}
	}
	if c.phase == assigning {
		c.decide(now, eff)
	}
	c.heartbeat(now, eff)
}

// readyToJoin reports whether the member has to join, and nothing holds it back.
func (c *classic) readyToJoin() bool {
	return c.phase == unjoined && c.revoking == nil && !c.leaving && c.resolved
}

// toRevoke returns the partitions to revoke before joining: all of them (eager), or those of unsubscribed topics
// (cooperative).
func (c *classic) toRevoke() []TopicPartition {
	if !c.cooperative {
		return c.owned
	}
	var out []TopicPartition
	for _, tp := range c.owned {
		if !slices.Contains(c.topics, tp.Topic) {
			out = append(out, tp)
		}
	}
	return out
}

// join sends JoinGroup. The coordinator responds when all members have joined, or after the rebalance timeout.
func (c *classic) join(now time.Time, eff *Effects) {
	req := message.NewJoinGroupRequest()
	req.GroupId = c.cfg.GroupID
	req.MemberId = c.generation.MemberID
	req.ProtocolType = protocolType
	req.SessionTimeoutMs, req.RebalanceTimeoutMs = millis(c.cfg.Session), millis(c.cfg.Rebalance)
	req.GroupInstanceId = optional(c.cfg.InstanceID)
	reason := cmp.Or(c.rejoinReason, c.reason)
	reason = reason[:min(len(reason), 255)] // the broker keeps no more
	req.Reason = &reason
	for _, a := range c.cfg.Assignors {
		s := Subscription{Topics: c.topics, Generation: c.lastGeneration, Rack: c.cfg.Rack, UserData: a.UserData(c.last, c.lastGeneration)}
		if c.cooperative {
			s.Owned = c.owned
		}
		// A follower starts a rebalance only if its bytes have changed, and version 0 lacks the generation.
		if c.insists && s.UserData == nil && c.subscriptionVersion() == 0 {
			s.UserData = binary.BigEndian.AppendUint32(nil, uint32(c.lastGeneration))
		}
		metadata := appendSubscription(nil, c.subscriptionVersion(), s)
		req.Protocols = append(req.Protocols, message.JoinGroupRequestProtocol{Name: a.Name(), Metadata: metadata})
	}
	c.phase = joining
	c.rejoinReason = ""
	c.leader = nil
	c.send(now, &Request{kind: kindJoin, Body: req, Timeout: c.cfg.Rebalance + 5*time.Second, Held: true}, eff)
}

// subscriptionVersion returns version 0 if the member's assignors need no field of a later one. A leader of kafka-go
// rejects all others.
func (c *classic) subscriptionVersion() int16 {
	needsMore := func(a Assignor) bool { return a.Name() != "range" && a.Name() != "roundrobin" }
	if c.cfg.Rack != "" || c.cooperative || slices.ContainsFunc(c.cfg.Assignors, needsMore) {
		return subscriptionVersion
	}
	return 0
}

// sync sends SyncGroup. The leader passes the assignments of all members.
func (c *classic) sync(now time.Time, assignments []message.SyncGroupRequestAssignment, eff *Effects) {
	req := message.NewSyncGroupRequest()
	req.GroupId = c.cfg.GroupID
	req.MemberId = c.generation.MemberID
	req.GenerationId = c.generation.ID
	req.GroupInstanceId = optional(c.cfg.InstanceID)
	req.ProtocolType = new(protocolType)
	req.ProtocolName = new(c.assignor)
	req.Assignments = assignments
	c.phase = syncing
	c.send(now, &Request{kind: kindSync, Body: req, Timeout: c.cfg.Rebalance + 5*time.Second, Held: true}, eff)
}

// heartbeat sends a heartbeat if one is due. Heartbeats continue during a rebalance: they prove that the member is still in
// the group while it keeps partitions.
func (c *classic) heartbeat(now time.Time, eff *Effects) {
	tooEarly := now.Before(c.nextHeartbeat) || now.Before(c.retryAt)
	if !c.sendsHeartbeats() || c.inFlight[kindHeartbeat] != nil || tooEarly {
		return
	}
	req := message.NewHeartbeatRequest()
	req.GroupId = c.cfg.GroupID
	req.MemberId = c.generation.MemberID
	req.GenerationId = c.generation.ID
	req.GroupInstanceId = optional(c.cfg.InstanceID)
	c.nextHeartbeat = now.Add(c.cfg.Heartbeat)
	c.send(now, &Request{kind: kindHeartbeat, Body: req, Timeout: c.cfg.heartbeatTimeout()}, eff)
}

// sendsHeartbeats reports whether the member sends heartbeats, which it does while it has a generation.
func (c *classic) sendsHeartbeats() bool { return c.generation.ID != NoGeneration }

// heartbeatTimeout returns the timeout of one heartbeat. It leaves time for two more within the session timeout.
func (c *Config) heartbeatTimeout() time.Duration { return max(c.Session/3, time.Millisecond) }

func (c *classic) due(earliest func(time.Time)) {
	if c.sendsHeartbeats() && c.inFlight[kindHeartbeat] == nil {
		earliest(c.afterBackoff(c.nextHeartbeat))
	}
	if c.readyToJoin() && c.inFlight[kindJoin] == nil {
		earliest(c.retryAt)
	}
	if c.phase == assigning {
		earliest(c.afterBackoff(c.leader.until))
	}
	if c.awaitsSecond() {
		earliest(c.leader.secondBy)
	}
}

func (c *classic) interrupted() {
	if c.phase != stable {
		c.phase = unjoined
	}
	if c.generation.MemberID != c.storedID {
		c.doubtedID = c.generation.MemberID
	}
	c.nextHeartbeat = time.Time{} // heartbeat to the new coordinator at once
}

func (c *classic) reset() {
	c.phase = unjoined
	c.leader = nil
	c.rejoinReason = ""
	if c.cooperative { // others may own those partitions now; an eager leader sorts that out by generation
		c.last, c.lastGeneration = nil, NoGeneration
	}
	c.inFlight[kindJoin] = nil
	c.inFlight[kindSync] = nil
	c.inFlight[kindHeartbeat] = nil
}

func (c *classic) subscribed() {
	if c.phase != unjoined {
		c.rejoinReason = "subscription changed"
	}
}

func (c *classic) rejoin(reason string) {
	if c.phase != unjoined {
		c.rejoinReason, c.insists = reason, true
	}
}

// blocksRebalance reports whether the group is waiting for this member to rejoin, or to revoke partitions.
func (c *classic) blocksRebalance() bool {
	return c.revoking != nil || (c.phase == unjoined && c.generation.ID != NoGeneration) || c.rejoinReason != ""
}

// leaveRequest builds the LeaveGroup request. A static member that stays in the group sends none.
func (c *classic) leaveRequest(stay bool) *Request {
	if stay || c.generation.MemberID == "" {
		return nil
	}
	req := message.NewLeaveGroupRequest()
	reason := "the consumer is being closed"
	if !c.leaving {
		reason = "nothing was processed within max.poll.interval.ms"
	}
	req.GroupId = c.cfg.GroupID
	req.Members = []message.MemberIdentity{{MemberId: c.generation.MemberID, GroupInstanceId: optional(c.cfg.InstanceID), Reason: &reason}}
	return &Request{kind: kindLeave, Body: req}
}

// optional returns nil for an empty string.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// orEmpty is the inverse of optional.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// millis converts a duration to the protocol's int32 milliseconds.
func millis(d time.Duration) int32 { return int32(min(d.Milliseconds(), 1<<31-1)) }
