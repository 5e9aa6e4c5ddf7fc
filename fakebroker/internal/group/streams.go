package group

import (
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
	roster[*streamsMember]

	topology  *topology
	validated int32             // the topology epoch whose topics are all valid; -1 for none
	configs   map[string]string // assignment configs of the current epoch
	described descriptions

	target  map[string]tasks
	holders holders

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
	memberCore
	topologyEpoch int32
	process       string // members of one process share its state directory
	endpoint      *endpoint
	tags          map[string]string // client.tag.*

	assigned, revoking tasks
}

// An endpoint is the address at which a process serves Interactive Queries.
type endpoint struct {
	host string
	port uint16
}

func newStreamsGroup(ctx groupContext) *streamsGroup {
	s := &streamsGroup{
		validated: -1,
		holders:   make(holders),
		described: descriptions{stored: -1, failed: -1},
		target:    make(map[string]tasks),
		soft:      streamsSoft{stale: true, offsets: make(map[string]*taskOffsets)},
	}
	s.roster = newRoster(ctx, s.removeMembers)
	return s
}

func newStreamsMember(id string) *streamsMember {
	return &streamsMember{memberCore: memberCore{id: id, rebalanceMs: -1}, topologyEpoch: -1}
}

func (s *streamsGroup) currentState() State {
	if len(s.members) > 0 && (s.topology == nil || s.topology.epoch != s.validated) {
		return NotReady
	}
	return s.roster.currentState()
}

// subscribed reports whether the group has members and its topology reads a topic.
func (s *streamsGroup) subscribed(topic string) bool {
	return len(s.members) > 0 && s.topology != nil && s.topology.reads[topic] != nil
}

func (s *streamsGroup) validateCommit(_ time.Time, req *offsetCommit, commits []commit) errcode.Code {
	return s.checkCommit(req, commits, s.ownedSince)
}

// ownedSince returns the epoch at which a member got the active task that reads a partition.
func (s *streamsGroup) ownedSince(x *streamsMember, c commit) (epoch int32, ok bool) {
	if !s.subscribed(c.topic.Name) {
		return 0, false
	}
	t := taskID{s.topology.reads[c.topic.Name].SubtopologyId, c.partition.PartitionIndex}
	epoch, ok = x.assigned[activeTask].since(t)
	if !ok {
		epoch, ok = x.revoking[activeTask].since(t)
	}
	return epoch, ok
}

// tombstones proposes the records that delete the group, which must be empty.
func (s *streamsGroup) tombstones(out *coordinator.Result) {
	id := s.g.id
	out.Tombstone(&logrecord.StreamsGroupTargetAssignmentMetadataKey{GroupId: id})
	out.Tombstone(&logrecord.StreamsGroupMetadataKey{GroupId: id})
	out.Tombstone(&logrecord.StreamsGroupTopologyKey{GroupId: id})
}

func (s *streamsGroup) types() (groupType, protocolType string) { return streamsType, streamsType }
