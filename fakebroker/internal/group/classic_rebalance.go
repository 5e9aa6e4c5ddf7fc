package group

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func (c *classicGroup) enter(s State, now time.Time) { c.state, c.since = s, now.UnixMilli() }

// rebalance records the cause and starts a rebalance. If one is in its join phase already, it checks whether that phase
// can end.
func (c *classicGroup) rebalance(now time.Time, why Event, out *coordinator.Result) {
	c.note(now, c.generation, why)
	if c.state == PreparingRebalance {
		c.maybeEndJoin(now, out)
		return
	}
	c.refuseSyncs(errcode.RebalanceInProgress, out)
	c.stopTimer(syncTimer, wholeGroup)
	c.initial = c.state == Empty
	c.enter(PreparingRebalance, now)
	if c.initial {
		// Wait for group.initial.rebalance.delay.ms, so that members that start together cause one rebalance.
		c.delayMs = max(int64(c.rebalanceMs())-c.m.set.initialDelay.Milliseconds(), 0)
		c.newcomer = false
		if c.m.set.initialDelay <= 0 {
			c.endJoin(now, out)
			return
		}
		c.startTimer(now, joinTimer, wholeGroup, c.m.set.initialDelay)
		return
	}
	if c.allJoined() || len(c.members) == 0 { // pending member ids do not delay the transition to Empty
		c.endJoin(now, out)
		return
	}
	c.startTimer(now, joinTimer, wholeGroup, millis(c.rebalanceMs()))
}

// maybeEndJoin ends the join phase if all members have joined. The first rebalance of a group always waits for its
// delay.
func (c *classicGroup) maybeEndJoin(now time.Time, out *coordinator.Result) {
	if c.state == PreparingRebalance && !c.initial && c.allJoined() {
		c.endJoin(now, out)
	}
}

// joinTimeout ends the join phase when its timer fires. If a member joined during the initial delay, it extends the
// delay instead, up to the rebalance timeout.
func (c *classicGroup) joinTimeout(now time.Time, out *coordinator.Result) {
	if c.state != PreparingRebalance {
		return
	}
	if c.initial && c.newcomer && c.delayMs > 0 {
		c.newcomer = false
		delay := min(c.m.set.initialDelay.Milliseconds(), c.delayMs)
		c.delayMs -= delay
		c.startTimer(now, joinTimer, wholeGroup, millis(delay))
		return
	}
	c.endJoin(now, out)
}

// endJoin ends the join phase. It removes the dynamic members that have not rejoined, and starts a new generation.
func (c *classicGroup) endJoin(now time.Time, out *coordinator.Result) {
	c.stopTimer(joinTimer, wholeGroup)
	for _, x := range slices.Clone(c.members) {
		if x.joining == coordinator.NoTicket && x.instance == nil {
			c.remove(x.id)
			c.stopTimer(sessionTimer, x.id)
			c.note(now, c.generation, Event{Cause: RebalanceTimeout, Member: x.id})
		}
	}
	if len(c.members) > 0 && !c.electJoined() {
		// Only absent static members are left. Wait until one rejoins or their sessions expire. The minimum guards
		// against a rebalance timeout of 0.
		wait := max(millis(c.rebalanceMs()), time.Second)
		c.startTimer(now, joinTimer, wholeGroup, wait)
		return
	}
	c.generation++
	c.initial = false
	clear(c.unsynced)
	if len(c.members) == 0 {
		c.enter(Empty, now)
		c.protocol = ""
		c.hasProtocol = false
		c.leader = ""
		c.record(out)
		return
	}
	c.protocol, c.hasProtocol = c.selectProtocol(), true
	c.enter(CompletingRebalance, now)
	c.counts = c.partitionCounts(c.subscription())
	for _, x := range c.members {
		out.Reply(x.joining, c.joinResponse(x))
		x.joining, x.isNew = coordinator.NoTicket, false
		c.unsynced[x.id] = true
		c.restartSession(now, x)
	}
	c.startTimer(now, syncTimer, wholeGroup, millis(c.rebalanceMs()))
}

// electJoined makes a member that has rejoined the leader, if the leader has not. It returns false if no member has
// rejoined.
func (c *classicGroup) electJoined() bool {
	if l := c.member(c.leader); l != nil && l.joining != coordinator.NoTicket {
		return true
	}
	for _, x := range c.members {
		if x.joining != coordinator.NoTicket {
			c.leader = x.id
			return true
		}
	}
	return false
}

// syncTimeout removes the members that have not sent SyncGroup in time, and starts a rebalance.
func (c *classicGroup) syncTimeout(now time.Time, out *coordinator.Result) {
	if (c.state != CompletingRebalance && c.state != Stable) || len(c.unsynced) == 0 {
		return
	}
	why := Event{Cause: SyncTimeout}
	for _, x := range slices.Clone(c.members) {
		if c.unsynced[x.id] {
			c.detachMember(x, out)
			why.Member, why.Instance = x.id, deref(x.instance)
		}
	}
	c.rebalance(now, why, out)
}

// detachMember removes a member without a rebalance. Its waiting requests get UNKNOWN_MEMBER_ID.
func (c *classicGroup) detachMember(x *classicMember, out *coordinator.Result) {
	refuseJoin(x.joining, "", errcode.UnknownMemberId, out)
	refuseSync(x.syncing, errcode.UnknownMemberId, out)
	x.joining, x.syncing = coordinator.NoTicket, coordinator.NoTicket
	c.remove(x.id)
	c.stopTimer(sessionTimer, x.id)
}

func (c *classicGroup) rebalanceAfterLeave(now time.Time, why Event, out *coordinator.Result) {
	if c.state != Empty {
		c.rebalance(now, why, out)
	}
}

// restartSession restarts a member's session timer.
func (c *classicGroup) restartSession(now time.Time, x *classicMember) {
	c.startTimer(now, sessionTimer, x.id, millis(x.sessionMs))
}

// onTimer ends the join or sync phase, forgets an unused member id, or removes a member whose session has expired.
func (c *classicGroup) onTimer(now time.Time, key timerKey, out *coordinator.Result) {
	switch key.kind {
	case joinTimer:
		c.joinTimeout(now, out)
	case syncTimer:
		c.syncTimeout(now, out)
	case pendingTimer:
		delete(c.pending, key.member)
		c.maybeEndJoin(now, out)
	case sessionTimer:
		x := c.member(key.member)
		waiting := x != nil && !x.isNew && (x.joining != coordinator.NoTicket || x.syncing != coordinator.NoTicket)
		if x == nil || waiting {
			return // a member with a waiting request is alive; the response restarts its session
		}
		c.evict(now, x.id, SessionTimeout, out)
	}
}

// partitionCounts returns the partition count of each topic, 0 for a missing one.
func (c *classicGroup) partitionCounts(topics map[string]bool) map[string]int {
	counts := make(map[string]int, len(topics))
	for name := range topics {
		counts[name] = int(c.m.env.Image.Topic(name).Count())
	}
	return counts
}

// Drop implements coordinator.Dropper. It fails all waiting JoinGroup and SyncGroup requests with code.
func (m *Machine) Drop(code errcode.Code, out *coordinator.Result) {
	for _, g := range m.sorted() {
		if c, ok := g.protocol.(*classicGroup); ok {
			for _, x := range c.members {
				out.Refuse(x.joining, code)
				out.Refuse(x.syncing, code)
			}
		}
	}
}

func refuseSync(t coordinator.Ticket, code errcode.Code, out *coordinator.Result) {
	out.Reply(t, &message.SyncGroupResponse{ErrorCode: int16(code), Assignment: []byte{}})
}

func (c *classicGroup) forceRebalance(now time.Time, why Event, out *coordinator.Result) {
	c.rebalance(now, why, out)
}
