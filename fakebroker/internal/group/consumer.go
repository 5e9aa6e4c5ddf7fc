package group

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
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
	roster[*consumerMember]

	target   map[string]assignor.Partitions
	regexes  map[string]*resolvedRegex
	owners   map[wire.UUID]map[int32]string // the member that owns a partition or is still revoking it
	stale    bool                           // topics have changed: the next heartbeat compares hashes
	topics   tally                          // subscriptions by name
	patterns tally                          // subscriptions by regular expression
	classics int                            // number of members that use the classic protocol
}

// A consumerMember is a member of a consumer group. It is immutable: an update replaces it.
type consumerMember struct {
	memberCore
	topics   []string // sorted
	regex    string   // "" for none
	assignor *string
	classic  *logrecord.ClassicMemberMetadata // nil unless it uses the classic protocol

	assigned, revoking parts
}

func newConsumerMember(id string) *consumerMember {
	return &consumerMember{memberCore: memberCore{id: id}}
}

// successor returns the member that a join or heartbeat may change: a copy of old or of replaced, or a new one.
func successor(id string, old, replaced *consumerMember) *consumerMember {
	x := *cmp.Or(old, replaced, &consumerMember{})
	x.id = id
	if x.epoch < 0 || replaced != nil {
		x.epoch, x.previous = 0, 0
	}
	return &x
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
	named := func(p protocol) bool { return p.Name == name }
	return slices.ContainsFunc(x.classic.SupportedProtocols, named)
}

// firstEpoch is the epoch of a group that has no record yet.
const firstEpoch = 1

func newConsumerGroup(ctx groupContext) *consumerGroup {
	c := &consumerGroup{
		target:  make(map[string]assignor.Partitions),
		regexes: make(map[string]*resolvedRegex),
		owners:  make(map[wire.UUID]map[int32]string),
	}
	c.roster = newRoster(ctx, c.removeMembers)
	return c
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

// validateFetch gives a classic member the error code of its protocol.
func (c *consumerGroup) validateFetch(member *string, epoch int32) errcode.Code {
	code := c.roster.validateFetch(member, epoch)
	if code == errcode.StaleMemberEpoch && c.members[deref(member)].classic != nil {
		return errcode.IllegalGeneration
	}
	return code
}

// validateCommit accepts only the current epoch from a classic member.
func (c *consumerGroup) validateCommit(_ time.Time, req *offsetCommit, commits []commit) errcode.Code {
	x := c.members[req.MemberId]
	if x == nil || x.classic == nil || commitsWithoutMember(req) {
		return c.checkCommit(req, commits, (*consumerMember).ownedSince)
	}
	if req.GenerationIdOrMemberEpoch != x.epoch {
		return errcode.IllegalGeneration
	}
	return errcode.None
}

// ownedSince returns the epoch at which the member got a partition that it has, or is still revoking.
func (x *consumerMember) ownedSince(c commit) (epoch int32, ok bool) {
	epoch, ok = x.assigned[c.topic.ID][c.partition.PartitionIndex]
	if !ok {
		epoch, ok = x.revoking[c.topic.ID][c.partition.PartitionIndex]
	}
	return epoch, ok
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
