package group

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A refusal is an error code with its message, for a response.
type refusal struct {
	code errcode.Code
	text string
}

func refuse(code errcode.Code, format string, args ...any) *refusal {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) *refusal {
	return refuse(errcode.InvalidRequest, format, args...)
}

// blank reports whether a field of a request has only white space. A null field is not blank.
func blank(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }

// consumerHeartbeat handles ConsumerGroupHeartbeat, with which members join, receive assignments and leave.
func (m *Machine) consumerHeartbeat(now time.Time, r coordinator.Request, req *message.ConsumerGroupHeartbeatRequest, out *coordinator.Result) {
	var c *consumerGroup
	bad := m.set.validateConsumerHeartbeat(r.Version, req)
	switch {
	case bad != nil:
	case req.MemberEpoch == leaveEpoch || req.MemberEpoch == staticLeaveEpoch:
		c, bad = findGroup[*consumerGroup](m, req.GroupId, consumerType)
		if bad == nil {
			bad = c.leave(r, req, out)
		}
	default:
		var records coordinator.Result // dropped if the heartbeat fails
		c, bad = m.consumerOf(req.GroupId, req.MemberEpoch == joinEpoch, &records)
		if bad == nil {
			bad = c.heartbeat(now, r, req, &records)
		}
		if bad == nil {
			merge(out, &records)
		}
	}
	if bad != nil {
		resp := message.NewConsumerGroupHeartbeatResponse()
		resp.ErrorCode, resp.ErrorMessage = int16(m.codeFor(req.MemberEpoch, bad.code)), &bad.text
		out.Reply(r.Ticket, resp)
	}
}

// validateConsumerHeartbeat does the checks that need no group, with Apache Kafka's order and messages.
func (s *settings) validateConsumerHeartbeat(version int16, req *message.ConsumerGroupHeartbeatRequest) *refusal {
	switch {
	case !s.consumer:
		return refuse(errcode.UnsupportedVersion, "group.coordinator.rebalance.protocols does not have consumer")
	case blank(&req.GroupId):
		return invalid("GroupId can't be empty.")
	case (version >= 1 || req.MemberEpoch != joinEpoch) && blank(&req.MemberId):
		return invalid("MemberId can't be empty.")
	case blank(req.InstanceId):
		return invalid("InstanceId can't be empty.")
	case blank(req.RackId):
		return invalid("RackId can't be empty.")
	case req.MemberEpoch < staticLeaveEpoch:
		return invalid("MemberEpoch is invalid.")
	case req.MemberEpoch == staticLeaveEpoch && req.InstanceId == nil:
		return invalid("InstanceId can't be null.")
	case req.MemberEpoch == joinEpoch && req.RebalanceTimeoutMs == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case req.MemberEpoch == joinEpoch && (req.TopicPartitions == nil || len(req.TopicPartitions) > 0):
		return invalid("TopicPartitions must be empty when (re-)joining.")
	case req.MemberEpoch == joinEpoch && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	case req.ServerAssignor != nil && !slices.Contains(s.assignors, *req.ServerAssignor):
		return refuse(errcode.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.",
			*req.ServerAssignor, strings.Join(s.assignors, ", "))
	}
	return nil
}

// consumerOf returns the consumer group with this id. With create, it returns a detached new group if there is none, or
// upgrades a classic group and proposes the records for that in out.
func (m *Machine) consumerOf(id string, create bool, out *coordinator.Result) (*consumerGroup, *refusal) {
	switch p := m.protocolOf(id).(type) {
	case *consumerGroup:
		return p, nil
	case deadGroup:
		if !create {
			return nil, refuse(errcode.GroupIdNotFound, "Consumer group %s not found.", id)
		}
		return newConsumerGroup(m.detached(id)), nil
	case *classicGroup:
		if create {
			return p.upgrade(out)
		}
	}
	return nil, refuse(errcode.GroupIdNotFound, "Group %s is not a consumer group.", id)
}

// heartbeat handles a heartbeat of a member that joins or stays.
func (c *consumerGroup) heartbeat(now time.Time, r coordinator.Request, req *message.ConsumerGroupHeartbeatRequest, out *coordinator.Result) *refusal {
	id := req.MemberId
	if id == "" {
		id = c.m.o.NewUUID().String()
	}
	old, replaced, bad := c.findMember(req, id)
	if bad != nil {
		return bad
	}
	updated := successor(id, old, replaced)
	if bad := applyHeartbeat(updated, r, req); bad != nil {
		return bad
	}
	a := memberUpdate{ch: c.newChange(), old: old, replaced: replaced, updated: updated, sees: r.Sees}
	if req.TopicPartitions != nil {
		a.owned = ownedOf(req.TopicPartitions)
	}
	after := a.run(now, out)

	full := req.RebalanceTimeoutMs != -1 && (req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil) && req.TopicPartitions != nil
	resp := message.NewConsumerGroupHeartbeatResponse()
	resp.MemberId = &id
	resp.MemberEpoch = after.epoch
	resp.HeartbeatIntervalMs = c.settings().heartbeatMs
	reassigned := old == nil || !sameParts(old.assigned, after.assigned)
	if req.MemberEpoch == joinEpoch || full || reassigned {
		resp.Assignment = &message.ConsumerGroupHeartbeatResponseAssignment{
			TopicPartitions: appendPartitions([]topicEntry{}, listsOf(after.assigned))}
	}
	if upgraded, ok := c.g.protocol.(*classicGroup); ok {
		for _, x := range upgraded.members { // upgrade has responded to these requests, even if the write fails
			x.joining, x.syncing = coordinator.NoTicket, coordinator.NoTicket
		}
	}
	out.Reply(r.Ticket, resp)
	return nil
}

// findMember returns the member that sent a heartbeat, or the static member that it replaces. Both are nil for a new
// member.
func (c *consumerGroup) findMember(req *message.ConsumerGroupHeartbeatRequest, id string) (old, replaced *consumerMember, bad *refusal) {
	ownsInstance := req.InstanceId != nil && c.static[*req.InstanceId] == id // it rejoins, and replaces no one
	old, replaced, bad = c.sender(id, req.InstanceId, req.MemberEpoch == joinEpoch && !ownsInstance)
	switch limit := c.m.set.consumerMaxSize; {
	case old != nil:
		wasPrevious := req.MemberEpoch == old.previous && req.TopicPartitions != nil
		lostResponse := wasPrevious && ownedOf(req.TopicPartitions).within(old.assigned)
		bad = old.checkEpoch(consumerType, req.MemberEpoch, lostResponse)
	case bad == nil && replaced == nil && len(c.members) >= limit:
		bad = refuse(errcode.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", limit)
	}
	return old, replaced, bad
}

// applyHeartbeat copies the fields of a heartbeat into x. Null fields mean no change.
func applyHeartbeat(x *consumerMember, r coordinator.Request, req *message.ConsumerGroupHeartbeatRequest) *refusal {
	x.update(r, req.InstanceId, req.RackId, req.RebalanceTimeoutMs)
	x.classic = nil
	x.assignor = cmp.Or(req.ServerAssignor, x.assignor)
	if req.SubscribedTopicNames != nil && !slices.Equal(x.topics, req.SubscribedTopicNames) {
		x.topics = sortedStrings(req.SubscribedTopicNames)
	}
	if req.SubscribedTopicRegex != nil && *req.SubscribedTopicRegex != x.regex {
		if _, bad := compileRegex(*req.SubscribedTopicRegex); bad != nil {
			return bad
		}
		x.regex = *req.SubscribedTopicRegex
	}
	return nil
}

// A memberUpdate processes one join or heartbeat for a consumer group, in either protocol. It updates the member's
// metadata, the group epoch, the target assignment and the member's current assignment, in that order.
type memberUpdate struct {
	ch            *change
	old, replaced *consumerMember // the member before the request; the static member that it replaces
	updated       *consumerMember
	owned         ownedParts
	reason        string
	sees          func(topic string) bool // the topics that its regex may match; nil means all
}

// run proposes all resulting records, and returns the member as it will be once they are written.
func (a *memberUpdate) run(now time.Time, out *coordinator.Result) *consumerMember {
	ch, c := a.ch, a.ch.c
	ch.updated = a.updated
	if a.replaced != nil {
		ch.gone, ch.moved = []string{a.replaced.id}, a.replaced.id
		tombstoneMember(ch.id, a.replaced, c, out)
	}
	before := cmp.Or(a.old, a.replaced)
	if before == nil || a.replaced != nil || !sameMember(before, a.updated) {
		recordMember(ch.id, a.updated, out)
	}
	bump := a.resubscribed(before)
	if before != nil && before.regex != "" && before.regex != a.updated.regex {
		a.dropRegex(before.regex, out)
	}
	moved := false
	if bump || c.stale {
		moved = ch.rehash()
		if bump || moved {
			ch.bump(out)
		}
	}
	ch.assign(now, out)
	r := reconciliation{c: c, member: a.updated, target: ch.target[a.updated.id], targetEpoch: ch.targetEpoch,
		owned: a.owned, gone: ch.gone}
	if ch.epoch > ch.targetEpoch {
		r.reads = ch.reader(a.updated)
	}
	after := r.run()
	if after != a.updated || a.replaced != nil {
		recordCurrent(ch.id, after, out)
	}
	a.finish(now, after, bump && before != nil, moved, out)
	return after
}

// resubscribed reports whether the member's new subscription bumps the group epoch. An unresolved regular expression
// bumps it later, when it is resolved.
func (a *memberUpdate) resubscribed(before *consumerMember) bool {
	if before == nil {
		before = &consumerMember{}
	}
	x := a.updated
	return !slices.Equal(before.topics, x.topics) || !sameValue(before.assignor, x.assignor) ||
		(before.regex != x.regex && (x.regex == "" || a.ch.c.regexes[x.regex] != nil))
}

// dropRegex proposes a tombstone for a regular expression that no member uses any more.
func (a *memberUpdate) dropRegex(regex string, out *coordinator.Result) {
	if _, patterns := a.ch.subscriptions(); patterns[regex] == 0 && a.ch.c.regexes[regex] != nil {
		tombstoneRegex(a.ch.id, regex, out)
	}
}

// reader returns a function that reports whether x subscribes to a topic id.
func (ch *change) reader(x *consumerMember) func(wire.UUID) bool {
	read := make(map[wire.UUID]bool)
	for _, name := range ch.reads(x) {
		if t := ch.m.env.Image.Topic(name); t != nil {
			read[t.ID] = true
		}
	}
	return func(id wire.UUID) bool { return read[id] }
}

// finish starts the member's timers and updates the history. If records were proposed, it does so once they are
// written.
func (a *memberUpdate) finish(now time.Time, after *consumerMember, resubscribed, moved bool, out *coordinator.Result) {
	c := a.ch.c
	epoch := c.epoch
	if len(out.Records) == 0 {
		c.restartSession(now, after)
		c.stale = false
		c.g.history.setAuthorized(after.regex, a.sees)
		return
	}
	out.Written = append(out.Written, func(now time.Time, next *coordinator.Result) {
		c := c.m.protocolOf(c.g.id).(*consumerGroup) // c may be detached
		c.stale = false
		c.restartSession(now, after)
		c.watchRevocation(now, after)
		c.g.history.setAuthorized(after.regex, a.sees)
		c.watchRegexes(now)
		why := Event{Member: after.id, Instance: deref(after.instance), Reason: a.reason}
		switch {
		case a.replaced != nil:
			c.stopTimer(sessionTimer, a.replaced.id)
			c.stopTimer(revokeTimer, a.replaced.id)
			why.Cause = StaticMemberReplaced
		case a.old == nil:
			why.Cause = MemberJoined
		case resubscribed:
			why.Cause = SubscriptionChanged
		case moved:
			why.Cause = PartitionsChanged
			why.Member = ""
			why.Instance = ""
		}
		if why.Cause != "" {
			c.note(now, epoch, why)
		}
		c.noteBalance(now, c.epoch)
		if a.replaced != nil && after.classic != nil {
			c.downgrade(nil, Event{Cause: Converted, Member: after.id}, next)
		}
	})
}

// watchRevocation runs the rebalance timeout while a member is revoking partitions, and stops it otherwise.
func (c *consumerGroup) watchRevocation(now time.Time, x *consumerMember) {
	if x.state == memberUnrevoked {
		c.keepTimer(now, revokeTimer, x.id, millis(x.rebalanceMs))
	} else {
		c.stopTimer(revokeTimer, x.id)
	}
}

func sameMember(a, b *consumerMember) bool {
	return a.sameClient(b.core()) && slices.Equal(a.topics, b.topics) && a.regex == b.regex &&
		sameValue(a.assignor, b.assignor) && sameClassic(a, b)
}

// merge appends the records, responses and callbacks of from to out.
func merge(out, from *coordinator.Result) {
	out.Records = append(out.Records, from.Records...)
	out.Replies = append(out.Replies, from.Replies...)
	out.Written = append(out.Written, from.Written...)
	out.Failed = append(out.Failed, from.Failed...)
}

// topicName returns the name of a topic id, or "" if the topic was deleted.
func topicName(img *image.Image, id wire.UUID) string {
	if t := img.TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}
