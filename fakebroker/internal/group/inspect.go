package group

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Inspect asks for everything about one group. The answer is a *View, of state Dead when the group is not there.
type Inspect struct{ Group string }

// A View is a group as it is at one moment. It shares nothing with the machine.
type View struct {
	ID           string
	Type         string // "classic", "consumer", "share" or "streams"; "" for a group that is not there
	State        State
	ProtocolType string // "consumer" for consumers of either protocol
	Protocol     string // of a classic group the chosen assignor, of a consumer group the server-side one
	Generation   int32  // generation of a classic group, epoch of a consumer group
	// AssignmentEpoch is the epoch that the target of a consumer group was made for.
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
	// State is how far the member is: "stable", "unrevoked" or "unreleased" in a consumer group; "joining", "syncing" or
	// "stable" in a classic one.
	State    string
	Classic  bool     // speaks the classic protocol
	Topics   []string // that it is subscribed to by name
	Regex    string   // that it is subscribed to by pattern
	Assigned []TopicPartition
	Revoking []TopicPartition // told to give up, not confirmed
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

func (m *Machine) inspect(r coordinator.Request, req Inspect, out *coordinator.Result) {
	v := &View{ID: req.Group, State: Dead}
	g := m.groups[req.Group]
	if g == nil {
		out.Reply(r.Ticket, v)
		return
	}
	v.State, v.History = g.protocol.currentState(), slices.Clone(g.history.events)
	for _, topic := range g.offsets.topics() {
		for _, p := range g.offsets.partitions(topic) {
			c, _ := g.offsets.get(topic, p)
			v.Offsets = append(v.Offsets, Offset{TopicPartition{topic, p}, c.offset, c.leaderEpoch, c.metadata, time.UnixMilli(c.at)})
		}
	}
	g.protocol.inspect(v)
	out.Reply(r.Ticket, v)
}

// nameOf names a topic, by its id when it is gone.
func nameOf(img *image.Image, id wire.UUID) string {
	if name := topicName(img, id); name != "" {
		return name
	}
	return id.String()
}

func sortPartitions(list []TopicPartition) {
	slices.SortFunc(list, func(a, b TopicPartition) int {
		if a.Topic != b.Topic {
			return compare(a.Topic, b.Topic)
		}
		return int(a.Partition - b.Partition)
	})
}

// ForceRebalance has a group rebalance for no reason of its own. The answer is an errcode.Code.
type ForceRebalance struct{ Group string }

func (m *Machine) force(now time.Time, r coordinator.Request, req ForceRebalance, out *coordinator.Result) {
	p := m.protocolOf(req.Group)
	if state := p.currentState(); state == Dead || state == Empty {
		out.Reply(r.Ticket, errcode.GroupIdNotFound)
		return
	}
	p.forceRebalance(now, Event{Cause: Forced}, out)
	out.Reply(r.Ticket, errcode.None)
}

// FenceMember takes a member, named by its id or instance id, out of a group as if it had never been there. The answer is
// an errcode.Code.
type FenceMember struct{ Group, Member string }

// ExpireSession does what the end of a member's session does. The answer is an errcode.Code.
type ExpireSession struct{ Group, Member string }

func (m *Machine) takeMember(now time.Time, r coordinator.Request, id, member string, cause Cause, out *coordinator.Result) {
	switch g := m.groups[id]; {
	case g == nil:
		out.Reply(r.Ticket, errcode.GroupIdNotFound)
	case g.protocol.evict(now, member, cause, out):
		out.Reply(r.Ticket, errcode.None)
	default:
		out.Reply(r.Ticket, errcode.UnknownMemberId)
	}
}
