package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// shareType is the type and the protocol type of share groups.
const shareType = "share"

// A shareGroup is a group whose members share partitions (KIP-932). Assignments only balance load, so a member gets new
// partitions at once, without revocation. All state except stale and the retry times comes from the log.
type shareGroup struct {
	groupContext

	epoch         int32 // incremented when subscriptions or topics change
	hash          int64 // metadata hash of the subscribed topics; see hasher
	members       map[string]*shareMember
	topics        tally // the members' subscriptions
	targetEpoch   int32 // the group epoch that target was computed for
	targetAt      int64 // when target was computed, in ms; 0 allows a new one at once
	target        map[string]map[wire.UUID][]int32
	stateMetadata shareStateMetadata
	stale         bool // topics have changed: the next heartbeat compares hashes
}

// A shareMember is a member of a share group. It is immutable: an update replaces it.
type shareMember struct {
	id                   string
	rack                 *string
	clientID, clientHost string
	topics               []string // sorted
	epoch, previous      int32
	assigned             map[wire.UUID][]int32
}

func newShareGroup(ctx groupContext) *shareGroup {
	return &shareGroup{groupContext: ctx, epoch: firstEpoch, targetEpoch: firstEpoch, members: make(map[string]*shareMember),
		target: make(map[string]map[wire.UUID][]int32)}
}

// sorted returns the members by id.
func (s *shareGroup) sorted() []*shareMember {
	all := make([]*shareMember, 0, len(s.members))
	for _, id := range slices.Sorted(maps.Keys(s.members)) {
		all = append(all, s.members[id])
	}
	return all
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
