package group

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// upgrade converts the group to a consumer group, because a member of the consumer protocol joins. An empty group is
// simply replaced. Otherwise the generation becomes the epoch and the assignments become the target. That requires
// protocol type consumer and a group.consumer.migration.policy that allows it. The returned group is detached: its
// records are in out.
func (c *classicGroup) upgrade(out *coordinator.Result) (*consumerGroup, *refusal) {
	if len(c.members) == 0 && c.state == Empty {
		c.tombstones(out)
		return newConsumerGroup(c.groupContext), nil
	}
	switch {
	case !c.m.set.migrationUp:
		return nil, cannotUpgrade(c.g.id, "online upgrade is disabled")
	case c.protocolType != consumerProtocol:
		return nil, cannotUpgrade(c.g.id, "the group does not use the consumer embedded protocol")
	case len(c.members) > c.m.set.consumerMaxSize:
		return nil, cannotUpgrade(c.g.id, "the group size exceeds the consumer group maximum size")
	}
	var records coordinator.Result
	c.tombstones(&records)
	members := make([]*consumerMember, len(c.members))
	for i, x := range c.members {
		member, ok := c.convertMember(x)
		if !ok {
			return nil, cannotUpgrade(c.g.id, "the embedded consumer protocol is malformed")
		}
		members[i] = member
		recordMember(c.g.id, member, &records)
	}
	c.markUnrevoked(members)
	recordEpoch(c.g.id, c.generation, 0, &records)
	for _, x := range members {
		recordTarget(c.g.id, x.id, x.owns(), &records)
	}
	recordTargetEpoch(c.g.id, c.generation, 0, &records)
	for _, x := range members {
		recordCurrent(c.g.id, x, &records)
	}
	converted := newConsumerGroup(c.groupContext)
	for _, r := range records.Records[1:] {
		converted.replay(r.Key, r.Value)
	}
	for _, x := range c.members {
		refuseJoin(x.joining, x.id, errcode.RebalanceInProgress, &records) // heartbeat clears the tickets if it succeeds
		refuseSync(x.syncing, errcode.RebalanceInProgress, &records)
	}
	records.Written = append(records.Written, func(now time.Time, _ *coordinator.Result) {
		for _, x := range members {
			converted.restartSession(now, x)
			converted.watchRevocation(now, x)
		}
		c.note(now, c.generation, Event{Cause: Converted, Reason: "to a consumer group"})
	})
	merge(out, &records)
	return converted, nil
}

func cannotUpgrade(group, why string) *refusal {
	return refuse(errcode.GroupIdNotFound, "Cannot upgrade classic group %s to consumer group because %s.", group, why)
}

func (c *classicGroup) convertMember(x *classicMember) (*consumerMember, bool) {
	name := c.protocol
	if x.metadata(name) == nil && len(x.protocols) > 0 {
		name = x.protocols[0].Name
	}
	s, ok := parseSubscription(x.metadata(name))
	if !ok {
		return nil, false
	}
	core := memberCore{id: x.id, instance: x.instance, rack: copyOf(s.RackId), clientID: x.clientID,
		clientHost: x.clientHost, rebalanceMs: x.rebalanceMs, epoch: c.generation, previous: c.generation}
	member := &consumerMember{memberCore: core, topics: sortedStrings(s.Topics),
		assigned: make(parts), classic: &logrecord.ClassicMemberMetadata{SessionTimeoutMs: x.sessionMs}}
	// The selected protocol goes first, because the member continues with it.
	for _, p := range x.protocols {
		if p.Name == name {
			member.classic.SupportedProtocols = slices.Insert(member.classic.SupportedProtocols, 0, p)
			continue
		}
		member.classic.SupportedProtocols = append(member.classic.SupportedProtocols, p)
	}
	if len(x.assignment) == 0 {
		return member, true // no assignment yet: the next target includes it
	}
	a, ok := parseAssignment(x.assignment)
	if !ok {
		return nil, false
	}
	for i := range a.AssignedPartitions {
		if t := c.m.env.Image.Topic(a.AssignedPartitions[i].Topic); t != nil {
			for _, p := range a.AssignedPartitions[i].Partitions {
				member.assigned.put(t.ID, p, c.generation)
			}
		}
	}
	return member, true
}

// markUnrevoked finds partitions that cooperative members may still hold: those that they reported as owned and that no
// member was assigned. It marks them as being revoked, so that no other member gets them before the owner has rejoined.
// Apache Kafka treats them as free.
func (c *classicGroup) markUnrevoked(members []*consumerMember) {
	taken := make(parts)
	for _, x := range members {
		for topic, partitions := range x.assigned {
			for p, since := range partitions {
				taken.put(topic, p, since)
			}
		}
	}
	for i, x := range members {
		s, ok := parseSubscription(c.members[i].metadata(x.classic.SupportedProtocols[0].Name))
		if !ok {
			continue
		}
		for topic, partitions := range ownedByName(c.m.env.Image, s) {
			for p := range partitions {
				if _, ok := taken[topic][p]; ok {
					continue
				}
				if x.revoking == nil {
					x.revoking, x.state = make(parts), memberUnrevoked
				}
				x.revoking.put(topic, p, x.epoch)
				taken.put(topic, p, x.epoch)
			}
		}
	}
}

func parseAssignment(b []byte) (*message.ConsumerProtocolAssignment, bool) {
	r := wire.NewReader(b)
	version := r.Int16()
	a := message.NewConsumerProtocolAssignment()
	if r.Err() != nil || version < 0 || a.ReadFrom(r, min(version, 3)) != nil {
		return nil, false
	}
	return a, true
}

// downgrade converts the group to a classic group if only classic members remain without gone, and starts a rebalance.
// The group epoch becomes the generation, so that commits stay valid. It reports whether it converted the group.
func (c *consumerGroup) downgrade(gone []string, why Event, out *coordinator.Result) bool {
	if !c.m.set.migrationDown || len(c.members)-c.classics > len(gone) {
		return false
	}
	left := c.after(nil, gone)
	allClassic := !slices.ContainsFunc(left, func(x *consumerMember) bool { return x.classic == nil })
	if !allClassic || len(left) == 0 || len(left) > c.m.set.maxSize {
		return false
	}
	c.tombstones(out)
	name := commonProtocol(left)
	v := logrecord.NewGroupMetadataValue()
	v.ProtocolType = consumerProtocol
	v.Generation = c.epoch
	v.Protocol = &name
	v.Leader = &left[0].id
	for _, x := range left {
		member := logrecord.MemberMetadata{MemberId: x.id, GroupInstanceId: x.instance, ClientId: x.clientID, ClientHost: x.clientHost,
			RebalanceTimeout: x.rebalanceMs, SessionTimeout: x.classic.SessionTimeoutMs, Assignment: c.classicAssignment(x)}
		for _, p := range x.classic.SupportedProtocols {
			if p.Name == name {
				member.Subscription = p.Metadata
			}
		}
		v.Members = append(v.Members, member)
	}
	out.Record(&logrecord.GroupMetadataKey{Group: c.g.id}, v, 3)
	epoch := c.epoch
	out.Written = append(out.Written, func(now time.Time, next *coordinator.Result) {
		classic := c.g.protocol.(*classicGroup)
		for _, x := range left {
			member := classic.member(x.id)
			member.protocols = x.classic.SupportedProtocols
			for _, kind := range []timerKind{revokeTimer, rejoinTimer, conversionSync} {
				c.stopTimer(kind, x.id) // or they would fire after a quick upgrade
			}
			classic.restartSession(now, member)
		}
		c.note(now, epoch, Event{Cause: Converted, Reason: "to a classic group"})
		classic.rebalance(now, why, next)
	})
	return true
}

// commonProtocol returns the first member's first protocol that all members support.
func commonProtocol(members []*consumerMember) string {
	for _, p := range members[0].classic.SupportedProtocols {
		if !slices.ContainsFunc(members, func(x *consumerMember) bool { return !x.supports(p.Name) }) {
			return p.Name
		}
	}
	return ""
}
