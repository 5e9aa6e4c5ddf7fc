package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A groupProtocol is the part of a group that depends on its type: a *classicGroup, *consumerGroup, *shareGroup or
// *streamsGroup, or deadGroup if the group does not exist. Methods that take a Result propose records in it.
type groupProtocol interface {
	// replay applies one record of this protocol. value is nil for a tombstone.
	replay(key, value logrecord.Record)
	// onLoaded starts the group's timers once the log has been replayed.
	onLoaded(now time.Time, out *coordinator.Result)
	// onTimer handles the expiry of one of the group's timers.
	onTimer(now time.Time, key timerKey, out *coordinator.Result)
	// onTopicsChanged reacts to created, changed and deleted topics.
	onTopicsChanged(now time.Time, changes []image.TopicChange)

	// currentState returns the state that ListGroups and the describe APIs report.
	currentState() State
	// types returns the group type and the protocol type for ListGroups.
	types() (groupType, protocolType string)
	// inspect fills in the members, the epochs and the other fields of v that depend on the protocol.
	inspect(v *View)

	// subscribed reports whether a member subscribes to a topic. Such a topic's offsets neither expire nor can be deleted.
	subscribed(topic string) bool
	// validateCommit checks the member and the epoch of an OffsetCommit or a TxnOffsetCommit.
	validateCommit(now time.Time, req *offsetCommit, commits []commit) errcode.Code
	// validateFetch checks the member and the epoch of an OffsetFetch.
	validateFetch(member *string, epoch int32) errcode.Code
	// expirable reports whether the group is deleted once its last offset has expired.
	expirable() bool
	// tombstones proposes the records that delete the group.
	tombstones(out *coordinator.Result)

	// forceRebalance starts a rebalance of a group that has members.
	forceRebalance(now time.Time, why Event, out *coordinator.Result)
	// evict removes the member with this member id or instance id, and reports whether there was one.
	evict(now time.Time, member string, cause Cause, out *coordinator.Result) bool
	// evictAll removes all members, and reports whether there were any.
	evictAll(now time.Time, why Event, out *coordinator.Result) bool
}

// classicAPI serves SyncGroup, Heartbeat and LeaveGroup. A consumer group implements it too, because it can have
// members of the classic protocol.
type classicAPI interface {
	syncClassic(now time.Time, r coordinator.Request, req *message.SyncGroupRequest, out *coordinator.Result)
	heartbeatClassic(now time.Time, req *message.HeartbeatRequest) errcode.Code
	leaveClassic(now time.Time, members []message.MemberIdentity, resp *message.LeaveGroupResponse,
		out *coordinator.Result)
}

var _, _ classicAPI = (*classicGroup)(nil), (*consumerGroup)(nil)

// groupContext is embedded in the four group types. It links them to the state that they share.
//
// A request for a new group works on a detached value whose records are not in the log yet. Replaying those records
// creates another value, so a Written callback must look the group up again before it changes it.
type groupContext struct {
	m *Machine // for the metadata, the configs and the timers
	g *group   // for the group id and the history
}

// detached returns the context for a group that Machine.groups does not contain yet.
func (m *Machine) detached(id string) groupContext {
	return groupContext{m, &group{id: id, protocol: deadGroup{}}}
}

// dissolve applies the tombstone of the group's metadata. Remaining offsets stay in an empty classic group.
func (c groupContext) dissolve(members []string) {
	c.m.timers.stopGroup(c.g.id, members)
	c.g.protocol = deadGroup{}
	if !c.g.offsets.empty() {
		c.g.protocol = newClassicGroup(c)
	}
	c.m.forget(c.g)
}

// protocolOf returns the protocol state of a group, or deadGroup if there is no such group.
func (m *Machine) protocolOf(id string) groupProtocol {
	if g := m.groups[id]; g != nil {
		return g.protocol
	}
	return deadGroup{}
}

// findGroup returns the group with this id if it has type P, and GROUP_ID_NOT_FOUND otherwise.
func findGroup[P groupProtocol](m *Machine, id, groupType string) (p P, bad *refusal) {
	g := m.groups[id]
	if g == nil {
		return p, refuse(errcode.GroupIdNotFound, "Group %s not found.", id)
	}
	p, ok := g.protocol.(P)
	if !ok {
		return p, refuse(errcode.GroupIdNotFound, "Group %s is not a %s group.", id, groupType)
	}
	return p, nil
}

// replayAs applies a record of protocol P. If the group has another type, a record replaces it with a new P and a
// tombstone is ignored. Both happen when a group changes its type.
func replayAs[P groupProtocol](m *Machine, id string, create func(groupContext) P, key, value logrecord.Record) {
	p, ok := m.protocolOf(id).(P)
	if !ok {
		if value == nil {
			return
		}
		g := m.group(id)
		p = create(groupContext{m, g})
		g.protocol = p
	}
	p.replay(key, value)
}
