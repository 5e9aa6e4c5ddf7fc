package group

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// replay applies a GroupMetadata record. In a loaded group, members keep what the record lacks: their waiting requests
// and the protocols that were not selected.
func (c *classicGroup) replay(_, value logrecord.Record) {
	v, _ := value.(*logrecord.GroupMetadataValue)
	if v == nil {
		c.dissolve(memberIDs(c))
		return
	}
	if c.m.loaded && len(v.Members) == 0 && len(c.members) > 0 {
		return // the first record of a new group, which its first member has already joined
	}
	next := newClassicGroup(c.groupContext)
	next.pending = c.pending
	next.unsynced = c.unsynced
	next.counts = c.counts
	next.protocolType = v.ProtocolType
	next.generation = v.Generation
	next.since = v.CurrentStateTimestamp
	if v.Protocol != nil {
		next.protocol, next.hasProtocol = *v.Protocol, true
	}
	for i := range v.Members {
		next.add(c.replayMember(&v.Members[i], next.protocol))
	}
	next.leader = deref(v.Leader)
	if len(next.members) > 0 {
		next.state = Stable
	}
	*c = *next // in place, because pending callbacks hold c
}

// replayMember returns the member of a record, and reuses the existing one if there is one. During loading, the last
// record also sets the member's protocols.
func (c *classicGroup) replayMember(r *logrecord.MemberMetadata, protocolName string) *classicMember {
	x := c.member(r.MemberId)
	if x == nil {
		x = &classicMember{id: r.MemberId}
	}
	x.instance = copyOf(r.GroupInstanceId)
	x.clientID = r.ClientId
	x.clientHost = r.ClientHost
	x.rebalanceMs, x.sessionMs = r.RebalanceTimeout, r.SessionTimeout
	if x.rebalanceMs < 0 { // version 0 of the record
		x.rebalanceMs = r.SessionTimeout
	}
	x.assignment = bytes.Clone(r.Assignment)
	if len(x.protocols) == 0 || !c.m.loaded {
		x.protocols = []protocol{{Name: protocolName, Metadata: append([]byte{}, r.Subscription...)}}
	}
	return x
}

// onLoaded starts the session timers. It starts a rebalance if the group exceeds group.max.size.
func (c *classicGroup) onLoaded(now time.Time, out *coordinator.Result) {
	for _, x := range c.members {
		c.restartSession(now, x)
	}
	c.counts = c.partitionCounts(c.subscription())
	if limit := c.m.set.maxSize; len(c.members) > limit {
		c.rebalance(now, Event{Cause: Forced, Reason: "group.max.size was lowered"}, out)
	}
}

func memberIDs(c *classicGroup) []string {
	ids := slices.Collect(maps.Keys(c.pending))
	for _, x := range c.members {
		ids = append(ids, x.id)
	}
	return ids
}

// subscription returns the topics that the members subscribe to. It returns nil if the group has no members or no
// selected protocol, is not of protocol type consumer, or has metadata that cannot be parsed.
func (c *classicGroup) subscription() map[string]bool {
	if c.protocolType != consumerProtocol || len(c.members) == 0 || !c.hasProtocol {
		return nil
	}
	topics := make(map[string]bool)
	for _, x := range c.members {
		names, ok := parseTopics(x.metadata(c.protocol))
		if !ok {
			return nil
		}
		for _, t := range names {
			topics[t] = true
		}
	}
	return topics
}

// parseSubscription decodes a consumer's JoinGroup metadata. It returns false for other formats, which some clients
// use. It ignores the extra fields of newer versions.
func parseSubscription(b []byte) (*message.ConsumerProtocolSubscription, bool) {
	return parseSubscriptionUpTo(b, 3)
}

// parseTopics returns the topics in a consumer's JoinGroup metadata. As Apache Kafka does, it reads only the fields of
// version 0: kafka-go and others write no more, but label them as version 1.
func parseTopics(b []byte) ([]string, bool) {
	s, ok := parseSubscriptionUpTo(b, 0)
	if !ok {
		return nil, false
	}
	return s.Topics, true
}

func parseSubscriptionUpTo(b []byte, newest int16) (*message.ConsumerProtocolSubscription, bool) {
	r := wire.NewReader(b)
	version := r.Int16()
	s := message.NewConsumerProtocolSubscription()
	if r.Err() != nil || version < 0 || s.ReadFrom(r, min(version, newest)) != nil {
		return nil, false
	}
	return s, true
}

// rejoinCause determines, for the history, why an existing member rejoins.
func (c *classicGroup) rejoinCause(x *classicMember, protocols []protocol, req *message.JoinGroupRequest) Event {
	e := Event{Cause: MemberRejoined, Member: x.id, Instance: deref(x.instance), Reason: deref(req.Reason)}
	before, ok := parseSubscriptionUpTo(x.metadata(c.protocol), 0)
	var after *message.ConsumerProtocolSubscription
	for i := range protocols {
		if protocols[i].Name == c.protocol && ok {
			after, ok = parseSubscriptionUpTo(protocols[i].Metadata, 0)
		}
	}
	switch {
	case c.protocolType != consumerProtocol || before == nil || after == nil:
	case !slices.Equal(sortedStrings(before.Topics), sortedStrings(after.Topics)):
		e.Cause = SubscriptionChanged
	case c.state == Stable && !maps.Equal(c.counts, c.partitionCounts(c.subscription())):
		e.Cause = PartitionsChanged
	}
	return e
}

// javaUUID formats a UUID as Java does. Classic member ids end with it.
func javaUUID(u wire.UUID) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}
