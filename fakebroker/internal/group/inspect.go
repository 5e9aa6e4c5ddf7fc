package group

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Inspect requests the whole state of one group. The response is a *View, with state Dead if the group does not exist.
type Inspect struct{ Group string }

// A View is a snapshot of a group. It shares no memory with the Machine.
type View struct {
	ID           string
	Type         string // "classic", "consumer", "share" or "streams"; "" for a group that is not there
	State        State
	ProtocolType string // "consumer" for consumers of either protocol
	Protocol     string // the assignor: client-side in a classic group, else server-side
	Generation   int32  // generation of a classic group, epoch of a consumer group
	// AssignmentEpoch is the group epoch that the target assignment was computed for.
	AssignmentEpoch int32
	Leader          string // member id, classic groups only
	Members         []Member
	Offsets         []Offset
	History         []Event // oldest first; the oldest are dropped after a thousand or so
}

// A Member is one member of a group.
type Member struct {
	ID         string
	InstanceID string // group.instance.id; "" for a dynamic member
	ClientID   string
	Host       string
	// Epoch is the member epoch of a consumer group, the generation of a classic one.
	Epoch int32
	// State is "stable", "unrevoked" or "unreleased" in a consumer group, and "joining", "syncing" or "stable" in a
	// classic one.
	State    string
	Classic  bool     // uses the classic protocol
	Topics   []string // subscribed by name
	Regex    string   // subscribed by regular expression
	Assigned []TopicPartition
	Revoking []TopicPartition // being revoked, not yet confirmed
	Target   []TopicPartition // consumer groups only
}

// A TopicPartition names a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// An Offset is what a group has committed for one partition.
type Offset struct {
	TopicPartition
	Offset      int64
	LeaderEpoch int32 // -1 unknown
	Metadata    string
	CommittedAt time.Time
}

func (m *Machine) inspect(req Inspect) *View {
	v := &View{ID: req.Group, State: Dead}
	g := m.groups[req.Group]
	if g == nil {
		return v
	}
	v.State, v.History = g.protocol.currentState(), slices.Clone(g.history.events)
	for _, topic := range g.offsets.topics() {
		for _, p := range g.offsets.partitions(topic) {
			c, _ := g.offsets.get(topic, p)
			v.Offsets = append(v.Offsets, Offset{TopicPartition{topic, p}, c.offset, c.leaderEpoch, c.metadata, time.UnixMilli(c.at)})
		}
	}
	v.Type, v.ProtocolType = g.protocol.types()
	g.protocol.inspect(v)
	return v
}

// nameOf returns a topic's name, or its id as text if the topic was deleted.
func nameOf(img *image.Image, id wire.UUID) string {
	if name := topicName(img, id); name != "" {
		return name
	}
	return id.String()
}

func (p TopicPartition) compare(q TopicPartition) int {
	return cmp.Or(strings.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

func sortPartitions(list []TopicPartition) { slices.SortFunc(list, TopicPartition.compare) }

// ForceRebalance starts a rebalance, for tests. The response is an errcode.Code.
type ForceRebalance struct{ Group string }

func (m *Machine) force(now time.Time, req ForceRebalance, out *coordinator.Result) errcode.Code {
	p := m.protocolOf(req.Group)
	if state := p.currentState(); state == Dead || state == Empty {
		return errcode.GroupIdNotFound
	}
	p.forceRebalance(now, Event{Cause: Forced}, out)
	return errcode.None
}

// FenceMember removes a member, given by member id or instance id, for tests. The response is an errcode.Code.
type FenceMember struct{ Group, Member string }

// ExpireSession removes a member as if its session had expired. The response is an errcode.Code.
type ExpireSession struct{ Group, Member string }

func (m *Machine) evictMember(now time.Time, id, member string, cause Cause, out *coordinator.Result) errcode.Code {
	switch g := m.groups[id]; {
	case g == nil:
		return errcode.GroupIdNotFound
	case g.protocol.evict(now, member, cause, out):
		return errcode.None
	default:
		return errcode.UnknownMemberId
	}
}
