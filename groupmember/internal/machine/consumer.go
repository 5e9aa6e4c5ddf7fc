package machine

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// findAgain is the interval between lookups of an assigned topic id whose name is unknown.
const findAgain = time.Second

// maxBrokerSession is the default of group.consumer.max.session.timeout.ms. The brokers set the session timeout, and
// do not tell the member.
const maxBrokerSession = time.Minute

// consumer is the member's side of ConsumerGroupHeartbeat (KIP-848). The coordinator sends a target assignment. The
// member revokes what is not in it, takes what is new, and acknowledges that in its next heartbeat. Only then does the
// coordinator give a revoked partition to its next owner.
type consumer struct {
	*Member
	target         []idPartition // the target assignment
	waiting        bool          // target is not reached yet
	fresh          bool          // report the assignment to the owner even if it adds nothing
	full           bool          // the next heartbeat must have all fields
	changed        bool          // the subscription has changed since it was sent
	now            bool          // send the next heartbeat at once
	acknowledged   []TopicPartition
	interval       time.Duration
	findAt         time.Time            // no lookup of topic names before this time
	ids            map[string]wire.UUID // ids of the topics that are or were assigned
	names          map[wire.UUID]string // the inverse of ids
	mustLeaveFirst bool                 // the session expired locally, but the coordinator may still have the old epoch
}

// idPartition is a partition, named by topic id.
type idPartition struct {
	id        wire.UUID
	partition int32
}

func newConsumer(m *Member) *consumer {
	return &consumer{Member: m, full: true, fresh: true, interval: m.cfg.Heartbeat, ids: map[string]wire.UUID{}, names: map[wire.UUID]string{}}
}

func (c *consumer) where() State {
	switch {
	case c.generation.ID == NoGeneration:
		return Joining
	case c.waiting || c.revoking != nil:
		return Reconciling
	}
	return Stable
}

func (c *consumer) advance(now time.Time, eff *Effects) {
	if c.generation.ID == NoGeneration && !c.leaving {
		c.begin(now)
	}
	if !c.leaving {
		c.reconcile(now, eff)
	}
	c.heartbeat(now, eff)
}

// reconcile moves towards the target assignment. It first revokes the partitions that are not in it. Then it assigns
// the new ones whose topic name is known.
func (c *consumer) reconcile(now time.Time, eff *Effects) {
	if !c.waiting || c.revoking != nil || c.generation.ID == NoGeneration {
		return
	}
	c.begin(now)
	want, missing := c.resolve()
	if len(missing) > 0 && !now.Before(c.findAt) {
		eff.FindNames, c.findAt = missing, now.Add(findAgain)
	}
	if gone := without(c.owned, want); len(gone) > 0 {
		c.revoke(gone, eff)
		c.fresh = true // report the resulting assignment, even if it adds nothing
		return
	}
	// Do not report an assignment that has only unresolved topic ids.
	onlyUnresolved := len(want) == 0 && len(missing) != 0
	if (c.fresh && !onlyUnresolved) || len(without(want, c.owned)) > 0 {
		c.fresh = false
		c.assign(want, eff)
	}
	if len(missing) == 0 {
		c.waiting, c.reason = false, "assignment reached"
		c.finish(now, eff)
	}
	c.now = c.now || !slices.Equal(c.owned, c.acknowledged)
}

// resolve returns the target assignment by topic name, sorted, and the topic ids without a known name.
func (c *consumer) resolve() (want []TopicPartition, missing []wire.UUID) {
	for _, p := range c.target {
		name, known := c.name(p.id)
		if !known {
			if !slices.Contains(missing, p.id) {
				missing = append(missing, p.id)
			}
			continue
		}
		want = append(want, TopicPartition{Topic: name, Partition: p.partition})
	}
	if c.cfg.InstanceID != "" {
		want = slices.DeleteFunc(want, c.foreign())
	}
	return sorted(want), missing
}

// foreign returns a function that reports whether the subscription lacks a partition's topic. A static member returns
// to its old assignment until the coordinator has matched its new pattern.
func (c *consumer) foreign() func(TopicPartition) bool {
	pattern, err := regexp.Compile("^(?:" + c.regex + ")$")
	return func(tp TopicPartition) bool {
		return err == nil && !pattern.MatchString(tp.Topic) && !slices.Contains(c.topics, tp.Topic)
	}
}

// name returns the name of a topic id. It caches names, so that a metadata response that lacks a topic revokes nothing.
func (c *consumer) name(id wire.UUID) (string, bool) {
	if name, known := c.names[id]; known {
		return name, true
	}
	if c.view == nil {
		return "", false
	}
	name, known := c.view.Name(id)
	if known {
		if old, replaced := c.ids[name]; replaced {
			delete(c.names, old)
			c.acknowledged = nil // the topic was replaced, so acknowledge the partitions again with the new id
		}
		c.ids[name], c.names[id] = id, name
	}
	return name, known
}

// heartbeat sends a heartbeat if one is due, or if there is a change to report.
func (c *consumer) heartbeat(now time.Time, eff *Effects) {
	notDue := !c.now && now.Before(c.nextHeartbeat)
	if c.inFlight[kindHeartbeat] != nil || now.Before(c.retryAt) || notDue {
		return
	}
	if c.generation.ID == NoGeneration && (c.leaving || !c.resolved) {
		return
	}
	if c.mustLeaveFirst {
		// Leave before rejoining. If the coordinator still has this member id, it would return the old epoch. An old
		// commit that is still in flight would then be accepted after the member has fetched its offsets again. Leaving
		// forces a new epoch.
		r := c.leaveRequest(false)
		r.kind = kindHeartbeat
		r.beforeRejoin = true
		r.Timeout = c.cfg.heartbeatTimeout()
		c.now = false
		c.nextHeartbeat = now.Add(c.interval)
		c.send(now, r, eff)
		return
	}
	r := &Request{kind: kindHeartbeat, MinVersion: 1, Timeout: c.cfg.heartbeatTimeout()}
	body := message.NewConsumerGroupHeartbeatRequest()
	body.GroupId = c.cfg.GroupID
	body.MemberId = c.generation.MemberID
	body.MemberEpoch = max(c.generation.ID, 0)
	body.InstanceId = optional(c.cfg.InstanceID)
	if c.full || c.changed {
		body.SubscribedTopicNames = append([]string{}, c.topics...)
		// Also an empty one: none would mean "unchanged", and a static member returns to its old subscription.
		body.SubscribedTopicRegex = new(c.regex) // a copy: the connection reads the request later
	}
	if c.full {
		body.RebalanceTimeoutMs = millis(c.cfg.Rebalance)
		body.RackId, body.ServerAssignor = optional(c.cfg.Rack), optional(c.cfg.RemoteAssignor)
	}
	if c.full || !slices.Equal(c.owned, c.acknowledged) {
		r.owned = append([]TopicPartition{}, c.owned...)
		body.TopicPartitions = c.withIDs(c.owned)
	}
	r.Body = body
	c.full = false
	c.changed = false
	c.now = false
	c.nextHeartbeat = now.Add(c.interval)
	c.send(now, r, eff)
}

// withIDs converts partitions for a heartbeat request. The result is never nil.
func (c *consumer) withIDs(list []TopicPartition) []message.ConsumerGroupHeartbeatRequestTopicPartitions {
	out := []message.ConsumerGroupHeartbeatRequestTopicPartitions{}
	for _, g := range byTopic(list) {
		out = append(out, message.ConsumerGroupHeartbeatRequestTopicPartitions{TopicId: c.ids[g.Topic], Partitions: g.Partitions})
	}
	return out
}

// onResponse handles a ConsumerGroupHeartbeat response.
func (c *consumer) onResponse(now time.Time, req *Request, resp any, eff *Effects) {
	r := resp.(*message.ConsumerGroupHeartbeatResponse)
	code := errcode.Code(r.ErrorCode)
	if req.kind == kindLeave {
		c.onLeaveResponse(now, code, eff)
		return
	}
	if req.beforeRejoin {
		c.onLeaveBeforeRejoin(now, req, code, eff)
		return
	}
	if code == errcode.None {
		c.accepted(now, req, r)
		return
	}
	c.full = true // the coordinator may not have applied this heartbeat
	if code == errcode.GroupIdNotFound && req.generation.ID != NoGeneration {
		// Only classic members are left in the group. This member was removed, and joins again.
		code = errcode.UnknownMemberId
	}
	switch code {
	case errcode.UnknownMemberId, errcode.FencedMemberEpoch:
		c.lose(ErrLost, code.Name(), eff)
		c.retry(now)
		return
	case errcode.UnreleasedInstanceId:
		// Two sessions: a coordinator may load the group again between two attempts, which no response shows.
		if c.awaitInstanceID(now, max(2*c.cfg.Session, maxBrokerSession)+c.interval, eff) {
			return
		}
	case errcode.UnsupportedVersion, errcode.GroupIdNotFound, errcode.InconsistentGroupProtocol:
		if c.fallBack() {
			return
		}
	}
	c.handleCommonError(now, req, code, r.ErrorMessage, eff)
}

// onLeaveBeforeRejoin handles the response to the leave that precedes a rejoin. It ignores fatal errors, since the join will report
// them.
func (c *consumer) onLeaveBeforeRejoin(now time.Time, req *Request, code errcode.Code, eff *Effects) {
	if code.Retriable() {
		c.handleCommonError(now, req, code, nil, eff)
		return
	}
	c.resetBackoff()
	c.mustLeaveFirst, c.now = false, true
}

// accepted applies a successful heartbeat response.
func (c *consumer) accepted(now time.Time, req *Request, r *message.ConsumerGroupHeartbeatResponse) {
	c.resetBackoff()
	if req.generation.ID == NoGeneration {
		c.target = nil
		c.waiting = true
		c.fresh = true
		c.reason = "joined"
	}
	c.heard(req.sent)
	if r.MemberEpoch != c.generation.ID {
		c.changedAt = now
	}
	c.generation.ID = r.MemberEpoch
	if interval := time.Duration(r.HeartbeatIntervalMs) * time.Millisecond; interval > 0 && interval != c.interval {
		c.interval = interval
		c.nextHeartbeat = req.sent.Add(c.interval)
	}
	if req.owned != nil {
		c.acknowledged = req.owned
	}
	if r.Assignment != nil {
		before := c.target
		c.target = c.target[:0:0]
		for _, t := range r.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				c.target = append(c.target, idPartition{t.TopicId, p})
			}
		}
		slices.SortFunc(c.target, func(a, b idPartition) int { return cmp.Or(a.id.Compare(b.id), cmp.Compare(a.partition, b.partition)) })
		// The coordinator waits to hear that foreign partitions are revoked, although the member has never taken them.
		leftOut := c.cfg.InstanceID != "" && len(c.owned) < len(before)
		if leftOut && !slices.Equal(before, c.target) {
			c.full, c.now = true, true
		}
		c.waiting, c.reason = true, "assignment received"
		c.findAt = time.Time{}
		c.changedAt = now
	}
	c.planExtraHeartbeat(now, req, c.interval)
	c.now = c.now || !slices.Equal(c.owned, c.acknowledged) || c.changed
}

func (c *consumer) due(earliest func(time.Time)) {
	mayJoin := !c.leaving && c.resolved
	if c.inFlight[kindHeartbeat] == nil && (c.generation.ID != NoGeneration || mayJoin) {
		if c.now {
			earliest(c.retryAt)
		} else {
			earliest(c.afterBackoff(c.nextHeartbeat))
		}
	}
	free := c.revoking == nil && !c.leaving
	if c.waiting && free && !c.findAt.IsZero() {
		earliest(c.findAt)
	}
}

// interrupted makes the next heartbeat a full one, since the last may not have arrived.
func (c *consumer) interrupted() {
	c.full = true
	c.now = true
}

func (c *consumer) reset() {
	c.inFlight[kindHeartbeat] = nil
	c.target = nil
	c.waiting = false
	c.fresh = true
	c.full = true
	c.now = true
	c.acknowledged = nil
}

func (c *consumer) subscribed() {
	c.changed, c.now = true, true
	if c.cfg.InstanceID != "" && len(c.owned) < len(c.target) {
		c.waiting = true // the partitions that were foreign may be wanted now
	}
}

func (c *consumer) rejoin(string) { c.now = true }

func (c *consumer) topology(*Effects) { c.findAt = time.Time{} }

// blocksRebalance reports whether the coordinator is waiting for this member to revoke partitions.
func (c *consumer) blocksRebalance() bool {
	if c.revoking != nil {
		return true
	}
	want, _ := c.resolve()
	return c.waiting && len(without(c.owned, want)) > 0
}

// leaveRequest builds the leaving heartbeat: epoch -1, or -2 for a static member that will return.
func (c *consumer) leaveRequest(stay bool) *Request {
	if c.generation.ID == NoGeneration && c.inFlight[kindHeartbeat] == nil && !c.mustLeaveFirst {
		return nil
	}
	body := message.NewConsumerGroupHeartbeatRequest()
	body.GroupId = c.cfg.GroupID
	body.MemberId = c.generation.MemberID
	body.MemberEpoch = -1
	body.InstanceId = optional(c.cfg.InstanceID)
	if stay {
		body.MemberEpoch = -2
	}
	return &Request{kind: kindLeave, MinVersion: 1, Body: body}
}
