package group

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Member epochs with a special meaning.
const (
	joinEpoch        int32 = 0  // in a request: the member joins
	leaveEpoch       int32 = -1 // in a request: the member leaves
	staticLeaveEpoch int32 = -2 // in a request and in the group: a static member has left temporarily
)

// memberState is the reconciliation state of a member (CurrentMemberAssignment.state).
//
//	stable        it has the target assignment of its epoch
//	unrevoked     it must revoke partitions, and keeps its epoch until it confirms that
//	unreleased    it has the new epoch, but other members still own some of its partitions
//
//	stable     ─ new target, partitions to revoke ─► unrevoked
//	stable     ─ new target, nothing to revoke ────► stable or unreleased
//	unrevoked  ─ confirmed ────────────────────────► stable, unreleased, or unrevoked again for a newer target
//	unreleased ─ next heartbeat ───────────────────► as from stable
type memberState int8

const (
	memberStable     memberState = 0
	memberUnrevoked  memberState = 1
	memberUnreleased memberState = 2
)

// parts maps topic and partition to the member epoch at which the partition was assigned. It is immutable once it
// belongs to a member.
type parts map[wire.UUID]map[int32]int32

// A consumerGroup is a group of the consumer protocol (KIP-848). The coordinator computes a target assignment from the
// members' subscriptions, and reconciles each member with it independently. All state except stale comes from the log.
type consumerGroup struct {
	groupContext

	epoch       int32 // incremented when subscriptions or topics change
	hash        int64 // metadata hash of the subscribed topics; see hasher
	members     map[string]*consumerMember
	static      map[string]string // instance id -> member id
	targetEpoch int32             // the group epoch that target was computed for
	targetAt    int64             // when target was computed, in ms; 0 allows a new one at once
	target      map[string]map[wire.UUID][]int32
	regexes     map[string]*resolvedRegex
	owners      map[wire.UUID]map[int32]string // the member that owns a partition or is still revoking it
	stale       bool                           // topics have changed: the next heartbeat compares hashes
	topics      tally                          // subscriptions by name
	patterns    tally                          // subscriptions by regular expression
	classics    int                            // number of members that use the classic protocol
}

// A consumerMember is a member of a consumer group. It is immutable: an update replaces it.
type consumerMember struct {
	id                   string
	instance, rack       *string
	clientID, clientHost string
	topics               []string // sorted
	regex                string   // "" for none
	rebalanceMs          int32
	assignor             *string
	classic              *logrecord.ClassicMemberMetadata // nil unless it uses the classic protocol

	epoch, previous int32
	state           memberState
	assigned        parts
	revoking        parts
}

// patterns returns the member's regular expression, if it has one.
func (x *consumerMember) patterns() []string {
	if x.regex == "" {
		return nil
	}
	return []string{x.regex}
}

// supports reports whether a classic member has the protocol with this name.
func (x *consumerMember) supports(name string) bool {
	named := func(p logrecord.ClassicProtocol) bool { return p.Name == name }
	return slices.ContainsFunc(x.classic.SupportedProtocols, named)
}

// firstEpoch is the epoch of a group that has no record yet.
const firstEpoch = 1

func newConsumerGroup(ctx groupContext) *consumerGroup {
	return &consumerGroup{
		groupContext: ctx,
		epoch:        firstEpoch,
		targetEpoch:  firstEpoch,
		members:      make(map[string]*consumerMember),
		static:       make(map[string]string),
		target:       make(map[string]map[wire.UUID][]int32),
		regexes:      make(map[string]*resolvedRegex),
		owners:       make(map[wire.UUID]map[int32]string),
	}
}

// sorted returns the members by id.
func (c *consumerGroup) sorted() []*consumerMember {
	ids := slices.Sorted(maps.Keys(c.members))
	all := make([]*consumerMember, len(ids))
	for i, id := range ids {
		all[i] = c.members[id]
	}
	return all
}

func (c *consumerGroup) currentState() State {
	switch {
	case len(c.members) == 0:
		return Empty
	case c.epoch > c.targetEpoch:
		return Assigning
	}
	for _, x := range c.members {
		if x.state != memberStable || x.epoch != c.targetEpoch {
			return Reconciling
		}
	}
	return Stable
}

// subscribed reports whether a member reads a topic, by name or by its resolved regular expression.
func (c *consumerGroup) subscribed(topic string) bool {
	for pattern := range c.patterns {
		if r := c.regexes[pattern]; r != nil && slices.Contains(r.topics, topic) {
			return true
		}
	}
	return c.topics[topic] > 0
}

// supports reports whether all classic members, other than except, support one of these protocols.
func (c *consumerGroup) supports(protocols []message.JoinGroupRequestProtocol, except string) bool {
	for i := range protocols {
		all := true
		for id, x := range c.members {
			if x.classic != nil && id != except && !x.supports(protocols[i].Name) {
				all = false
				break
			}
		}
		if all {
			return true
		}
	}
	return false
}

// ownedByOther reports whether a member other than those in self owns a partition.
func (c *consumerGroup) ownedByOther(topic wire.UUID, partition int32, self ...string) bool {
	owner, ok := c.owners[topic][partition]
	return ok && !slices.Contains(self, owner)
}

// validateFetch checks the member id and epoch of an OffsetFetch, if the request has them.
func (c *consumerGroup) validateFetch(member *string, epoch int32) errcode.Code {
	if member == nil && epoch < 0 {
		return errcode.None
	}
	x := c.members[deref(member)]
	switch {
	case x == nil:
		return errcode.UnknownMemberId
	case x.classic != nil && epoch != x.epoch:
		return errcode.IllegalGeneration
	case epoch != x.epoch:
		return errcode.StaleMemberEpoch
	}
	return errcode.None
}

// validateCommit accepts the member's current epoch. It accepts an older one for partitions that the member has owned
// since that epoch (KIP-1251).
func (c *consumerGroup) validateCommit(_ time.Time, req *offsetCommit, commits []commit) errcode.Code {
	epoch := req.GenerationIdOrMemberEpoch
	if epoch < 0 && len(c.members) == 0 {
		return errcode.None
	}
	if commitsWithoutMember(req) {
		return errcode.None
	}
	x := c.members[req.MemberId]
	switch {
	case x == nil:
		return errcode.UnknownMemberId
	case x.classic != nil:
		if epoch != x.epoch {
			return errcode.IllegalGeneration
		}
		return errcode.None
	case req.version < 9 && req.txn == nil:
		return errcode.UnsupportedVersion
	case epoch == x.epoch:
		return errcode.None
	case epoch > x.epoch:
		return errcode.StaleMemberEpoch
	}
	for _, p := range commits {
		since, ok := x.assigned[p.topic.ID][p.partition.PartitionIndex]
		if !ok {
			since, ok = x.revoking[p.topic.ID][p.partition.PartitionIndex]
		}
		if !ok || since > epoch {
			return errcode.StaleMemberEpoch
		}
	}
	return errcode.None
}

// commitsWithoutMember reports whether a transactional commit names no member, as before KIP-447.
func commitsWithoutMember(req *offsetCommit) bool {
	return req.txn != nil && req.GenerationIdOrMemberEpoch == -1 && req.MemberId == "" && req.GroupInstanceId == nil
}

// tombstones proposes the records that delete the group.
func (c *consumerGroup) tombstones(out *coordinator.Result) {
	id := c.g.id
	members := c.sorted()
	for _, x := range members {
		out.Tombstone(&logrecord.ConsumerGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: x.id})
	}
	for _, member := range slices.Sorted(maps.Keys(c.target)) {
		out.Tombstone(&logrecord.ConsumerGroupTargetAssignmentMemberKey{GroupId: id, MemberId: member})
	}
	out.Tombstone(&logrecord.ConsumerGroupTargetAssignmentMetadataKey{GroupId: id})
	for _, x := range members {
		out.Tombstone(&logrecord.ConsumerGroupMemberMetadataKey{GroupId: id, MemberId: x.id})
	}
	for _, regex := range slices.Sorted(maps.Keys(c.regexes)) {
		out.Tombstone(&logrecord.ConsumerGroupRegularExpressionKey{GroupId: id, RegularExpression: regex})
	}
	out.Tombstone(&logrecord.ConsumerGroupMetadataKey{GroupId: id})
}

// restartSession restarts a member's session timer.
func (c *consumerGroup) restartSession(now time.Time, x *consumerMember) {
	if x.classic != nil {
		c.startTimer(now, sessionTimer, x.id, millis(x.classic.SessionTimeoutMs))
	} else {
		c.startTimer(now, sessionTimer, x.id, c.settings().session)
	}
}

// sortedTopics returns the topics of an assignment in a fixed order.
func sortedTopics[V any](p map[wire.UUID]V) []wire.UUID {
	return slices.SortedFunc(maps.Keys(p), func(a, b wire.UUID) int { return bytes.Compare(a[:], b[:]) })
}

// sameParts reports whether two assignments have the same partitions, ignoring epochs.
func sameParts(a, b parts) bool {
	anyEpochs := func(_, _ int32) bool { return true }
	return maps.EqualFunc(a, b, func(x, y map[int32]int32) bool { return maps.EqualFunc(x, y, anyEpochs) })
}

func (c *consumerGroup) types() (groupType, protocolType string) {
	return consumerType, consumerProtocol
}

func (c *consumerGroup) expirable() bool { return len(c.members) == 0 }
