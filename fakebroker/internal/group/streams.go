package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A streamsGroup is a group of the streams protocol (KIP-1071): members bring the topology of their application, the
// coordinator has its internal topics made, shares out its tasks, and brings every member to them at its own pace. The
// states of a member are those of a consumer group (memberState).
//
// Its own state follows from the rest:
//
//	Empty        no members
//	NotReady     topics that the topology needs are missing, or do not fit together
//	Assigning    tasks are about to be shared out anew
//	Reconciling  somebody does not have what it shall have yet
//	Stable
type streamsGroup struct {
	groupContext

	epoch     int32 // grows with every change of members, topics or configs
	hash      int64 // of the topics that the topology needs, see metadata_hash.go
	topology  *topology
	validated int32             // epoch of the topology that all topics are there for; -1 for none
	configs   map[string]string // that the epoch was begun with
	described descriptions

	members     map[string]*streamsMember
	static      map[string]string // instance id -> member id
	targetEpoch int32             // the epoch that target was made for
	targetAt    int64             // ms, when it was; 0 lets a new one be made at once
	target      map[string]tasks
	holders     holders

	soft streamsSoft
}

// streamsSoft is what is not in the log. It starts anew with the coordinator, as in Apache Kafka.
type streamsSoft struct {
	stale       bool                    // topics have changed, or may have: the next heartbeat looks at them
	plan        *plan                   // the topology over the topics that there are
	endpoints   int32                   // epoch of who has what, for Interactive Queries
	shutdown    string                  // the member that wants the whole application to stop
	offsets     map[string]*taskOffsets // that members have reported
	description *description            // of the topology
	asked       askedDescription
}

// A streamsMember is a member of a streams group. It is replaced, never changed.
type streamsMember struct {
	id                   string
	instance, rack       *string
	clientID, clientHost string
	rebalanceMs          int32
	topologyEpoch        int32
	process              string // members of one process share its state folder
	endpoint             *endpoint
	tags                 map[string]string // client.tag.*

	epoch, previous int32
	state           memberState
	assigned        tasks
	revoking        tasks
}

// An endpoint is where a process answers Interactive Queries.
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

// reconciled reports whether a member has what the target of an epoch gives it.
func (x *streamsMember) reconciled(target int32) bool {
	return x.state == memberStable && x.epoch == target
}

// subscribed reports whether the group reads a topic: then its offsets stay.
func (s *streamsGroup) subscribed(topic string) bool {
	return len(s.members) > 0 && s.topology != nil && s.topology.reader(topic) != nil
}

// validateFetch checks who asks for offsets, if it says.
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

// validateCommit are the rules of a streams group: an epoch that is not the newest still counts for the tasks that the member has
// had since then.
func (s *streamsGroup) validateCommit(_ time.Time, req *offsetCommit, commits []commit) errcode.Code {
	epoch := req.GenerationIdOrMemberEpoch
	if epoch < 0 && len(s.members) == 0 {
		return errcode.None
	}
	if req.txn != nil && epoch == -1 && req.MemberId == "" && req.GroupInstanceId == nil {
		return errcode.None // without a member, as before KIP-447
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

// tombstones ends the group in the log.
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
