package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A streamsGroup is a group of the streams protocol (KIP-1071). Members send their application's topology. The
// coordinator has the internal topics created, assigns the tasks, and reconciles each member independently. Members
// have the same states as in a consumer group (memberState).
//
// The group's state is derived:
//
//	Empty        no members
//	NotReady     topics of the topology are missing or have wrong partition counts
//	Assigning    a new target assignment is due
//	Reconciling  a member does not have its target assignment yet
//	Stable       otherwise
type streamsGroup struct {
	groupContext

	epoch     int32 // incremented when members, topics or configs change
	hash      int64 // metadata hash of the topology's topics; see hasher
	topology  *topology
	validated int32             // the topology epoch whose topics are all valid; -1 for none
	configs   map[string]string // assignment configs of the current epoch
	described descriptions

	members     map[string]*streamsMember
	static      map[string]string // instance id -> member id
	targetEpoch int32             // the group epoch that target was computed for
	targetAt    int64             // when target was computed, in ms; 0 allows a new one at once
	target      map[string]tasks
	holders     holders

	soft streamsSoft
}

// streamsSoft is the state that is not in the log. A coordinator that loads the group starts without it, as in Apache
// Kafka.
type streamsSoft struct {
	stale       bool                    // topics may have changed: the next heartbeat checks them
	plan        *plan                   // the topology applied to the current topics
	endpoints   int32                   // endpoint information epoch, for Interactive Queries
	shutdown    string                  // the member that requested the application's shutdown
	offsets     map[string]*taskOffsets // reported task offsets, by member id
	description *description            // of the topology
	requested   descriptionRequest
}

// A streamsMember is a member of a streams group. It is immutable: an update replaces it.
type streamsMember struct {
	id                   string
	instance, rack       *string
	clientID, clientHost string
	rebalanceMs          int32
	topologyEpoch        int32
	process              string // members of one process share its state directory
	endpoint             *endpoint
	tags                 map[string]string // client.tag.*

	epoch, previous int32
	state           memberState
	assigned        tasks
	revoking        tasks
}

// An endpoint is the address at which a process serves Interactive Queries.
type endpoint struct {
	host string
	port uint16
}

func newStreamsGroup(ctx groupContext) *streamsGroup {
	return &streamsGroup{
		groupContext: ctx,
		epoch:        firstEpoch,
		targetEpoch:  firstEpoch,
		validated:    -1,
		described:    descriptions{stored: -1, failed: -1},
		members:      make(map[string]*streamsMember),
		static:       make(map[string]string),
		target:       make(map[string]tasks),
		soft:         streamsSoft{stale: true, offsets: make(map[string]*taskOffsets)},
	}
}

func newStreamsMember(id string) *streamsMember {
	return &streamsMember{id: id, rebalanceMs: -1, topologyEpoch: -1}
}

// sorted returns the members by id.
func (s *streamsGroup) sorted() []*streamsMember {
	ids := slices.Sorted(maps.Keys(s.members))
	all := make([]*streamsMember, len(ids))
	for i, id := range ids {
		all[i] = s.members[id]
	}
	return all
}

func (s *streamsGroup) currentState() State {
	switch {
	case len(s.members) == 0:
		return Empty
	case s.topology == nil || s.topology.epoch != s.validated:
		return NotReady
	case s.epoch > s.targetEpoch:
		return Assigning
	}
	for _, x := range s.members {
		if !x.reconciled(s.targetEpoch) {
			return Reconciling
		}
	}
	return Stable
}

// reconciled reports whether a member has the target assignment of an epoch.
func (x *streamsMember) reconciled(target int32) bool {
	return x.state == memberStable && x.epoch == target
}

// subscribed reports whether the group has members and its topology reads a topic.
func (s *streamsGroup) subscribed(topic string) bool {
	return len(s.members) > 0 && s.topology != nil && s.topology.reader(topic) != nil
}

// validateFetch checks the member id and epoch of an OffsetFetch, if the request has them.
func (s *streamsGroup) validateFetch(member *string, epoch int32) errcode.Code {
	if member == nil && epoch < 0 {
		return errcode.None
	}
	switch x := s.members[deref(member)]; {
	case x == nil:
		return errcode.UnknownMemberId
	case epoch != x.epoch:
		return errcode.StaleMemberEpoch
	}
	return errcode.None
}

// validateCommit accepts the member's current epoch. It accepts an older one for tasks that the member has owned since
// that epoch.
func (s *streamsGroup) validateCommit(_ time.Time, req *offsetCommit, commits []commit) errcode.Code {
	epoch := req.GenerationIdOrMemberEpoch
	if epoch < 0 && len(s.members) == 0 {
		return errcode.None
	}
	if commitsWithoutMember(req) {
		return errcode.None
	}
	x := s.members[req.MemberId]
	switch {
	case x == nil:
		return errcode.UnknownMemberId
	case req.version < 9 && req.txn == nil:
		return errcode.UnsupportedVersion
	case epoch == x.epoch:
		return errcode.None
	case epoch > x.epoch || s.topology == nil:
		return errcode.StaleMemberEpoch
	}
	for _, c := range commits {
		sub := s.topology.reader(c.topic.Name)
		if sub == nil {
			return errcode.StaleMemberEpoch
		}
		t := taskID{sub.SubtopologyId, c.partition.PartitionIndex}
		since, ok := x.assigned[activeTask].since(t)
		if !ok {
			since, ok = x.revoking[activeTask].since(t)
		}
		if !ok || epoch < since {
			return errcode.StaleMemberEpoch
		}
	}
	return errcode.None
}

// tombstones proposes the records that delete the group.
func (s *streamsGroup) tombstones(out *coordinator.Result) {
	id := s.g.id
	members := s.sorted()
	for _, x := range members {
		out.Tombstone(&logrecord.StreamsGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: x.id})
	}
	for _, x := range members {
		out.Tombstone(&logrecord.StreamsGroupTargetAssignmentMemberKey{GroupId: id, MemberId: x.id})
	}
	out.Tombstone(&logrecord.StreamsGroupTargetAssignmentMetadataKey{GroupId: id})
	for _, x := range members {
		out.Tombstone(&logrecord.StreamsGroupMemberMetadataKey{GroupId: id, MemberId: x.id})
	}
	out.Tombstone(&logrecord.StreamsGroupMetadataKey{GroupId: id})
	out.Tombstone(&logrecord.StreamsGroupTopologyKey{GroupId: id})
}

func (s *streamsGroup) types() (groupType, protocolType string) { return streamsType, streamsType }

func (s *streamsGroup) expirable() bool { return len(s.members) == 0 }
