package group

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// shareType is the type and the protocol type of share groups.
const shareType = "share"

// A shareGroup is a group whose members share partitions (KIP-932). Assignments only balance load, so a member gets new
// partitions at once, without revocation. All state except stale and the retry times comes from the log.
type shareGroup struct {
	roster[*shareMember]

	topics        tally // the members' subscriptions
	target        map[string]assignor.Partitions
	stateMetadata shareStateMetadata
	stale         bool // topics have changed: the next heartbeat compares hashes
}

// A shareMember is a member of a share group. It is immutable: an update replaces it.
type shareMember struct {
	memberCore
	topics   []string // sorted
	assigned assignor.Partitions
}

func newShareMember(id string) *shareMember { return &shareMember{memberCore: memberCore{id: id}} }

func newShareGroup(ctx groupContext) *shareGroup {
	s := &shareGroup{target: make(map[string]assignor.Partitions)}
	s.roster = newRoster(ctx, s.removeMembers)
	return s
}

func (s *shareGroup) currentState() State {
	if len(s.members) == 0 {
		return Empty
	}
	return Stable
}

func (s *shareGroup) subscribed(topic string) bool { return s.topics[topic] > 0 }

// tombstones proposes the records that delete the group, which must be empty.
func (s *shareGroup) tombstones(out *coordinator.Result) {
	id := s.g.id
	out.Tombstone(&logrecord.ShareGroupTargetAssignmentMetadataKey{GroupId: id})
	out.Tombstone(&logrecord.ShareGroupStatePartitionMetadataKey{GroupId: id})
	out.Tombstone(&logrecord.ShareGroupMetadataKey{GroupId: id})
}

// refuseOthers rejects classic membership requests, offset commits and OffsetDelete for share groups. It reports
// whether it responded.
func (m *Machine) refuseOthers(r coordinator.Request, out *coordinator.Result) bool {
	id, code := "", errcode.UnknownMemberId
	switch b := r.Body.(type) {
	case *message.JoinGroupRequest:
		id, code = b.GroupId, errcode.InconsistentGroupProtocol
	case *message.SyncGroupRequest:
		id = b.GroupId
	case *message.HeartbeatRequest:
		id = b.GroupId
	case *message.LeaveGroupRequest:
		id = b.GroupId
	case *message.OffsetCommitRequest:
		id, code = b.GroupId, errcode.GroupIdNotFound
	case CommitInTransaction:
		id, code = b.Request.GroupId, errcode.GroupIdNotFound
	case *message.OffsetDeleteRequest:
		id, code = b.GroupId, errcode.GroupIdNotFound
	default:
		return false
	}
	if _, ok := m.protocolOf(id).(*shareGroup); !ok {
		return false
	}
	if join, ok := r.Body.(*message.JoinGroupRequest); ok {
		refuseJoin(r.Ticket, join.MemberId, code, out)
		return true
	}
	out.Refuse(r.Ticket, code)
	return true
}

func (s *shareGroup) types() (groupType, protocolType string) { return shareType, shareType }

// expirable is false: a share group's start offsets are in the share coordinator and do not expire.
func (s *shareGroup) expirable() bool { return false }

// validateCommit rejects every commit: a share group has no committed offsets.
func (s *shareGroup) validateCommit(time.Time, *offsetCommit, []commit) errcode.Code {
	return errcode.GroupIdNotFound
}

// validateFetch accepts every request. It finds no offsets.
func (s *shareGroup) validateFetch(*string, int32) errcode.Code { return errcode.None }

// forceRebalance does nothing: members of a share group never hand partitions over.
func (s *shareGroup) forceRebalance(time.Time, Event, *coordinator.Result) {}

// onTopicsChanged makes the next heartbeat compare metadata hashes if a subscribed topic has changed.
func (s *shareGroup) onTopicsChanged(_ time.Time, changes []image.TopicChange) {
	s.stale = s.stale || slices.ContainsFunc(changes, func(t image.TopicChange) bool { return s.subscribed(t.Name()) })
}
