package fakebroker

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
)

// TopicPartition names one partition of a topic.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// Group is a group of any kind at one moment, as its coordinator sees it.
type Group struct {
	ID              string
	Type            string // "classic", "consumer", "share" or "streams"; empty if the group does not exist
	State           string // Kafka's name of the state, as for GroupIs; "Dead" if the group does not exist
	ProtocolType    string // "consumer" for consumers of both protocols
	Protocol        string // the assignor
	Generation      int32  // the generation of a classic group, the epoch of another one
	AssignmentEpoch int32  // not in classic groups: the epoch of the members' Target
	Leader          string // classic groups only: the member id of the leader
	Members         []GroupMember
	Offsets         []GroupOffset // the committed offsets
	History         []GroupEvent  // the last thousand events, the oldest first
}

// GroupMember is one member of a Group.
type GroupMember struct {
	ID         string
	InstanceID string // group.instance.id; empty for a dynamic member
	ClientID   string
	Host       string
	Epoch      int32            // the generation in a classic group, the member epoch in a consumer group
	State      string           // classic group: "joining", "syncing" or "stable"; consumer group: "stable", "unrevoked" or "unreleased"
	Classic    bool             // the member uses the classic protocol
	Topics     []string         // the topics that it subscribes to by name
	Regex      string           // the pattern that it subscribes to
	Assigned   []TopicPartition // the partitions that it owns; in a streams group those that its active tasks read
	Revoking   []TopicPartition // the partitions that it must give up and still owns
	Target     []TopicPartition // not in classic groups: the partitions that it gets in the end
}

// GroupOffset is one committed offset of a Group.
type GroupOffset struct {
	TopicPartition
	Offset      int64  // of the next record to read
	LeaderEpoch int32  // -1 if unknown
	Metadata    string // text that the consumer committed with the offset
	CommittedAt time.Time
}

// GroupEvent is one entry in the History of a Group.
type GroupEvent struct {
	At         time.Time
	Cause      GroupCause
	Member     string // the id of the member that caused it; empty if none did
	Instance   string // its group.instance.id; empty for a dynamic member
	Reason     string // the reason that the member gave (KIP-800), or details of the cause
	Generation int32  // the group's generation or epoch before the event
}

// GroupCause is the kind of a GroupEvent, such as "member joined". Most of them start a rebalance.
type GroupCause string

// The causes in the history of a group.
const (
	CauseMemberJoined         GroupCause = "member joined"
	CauseMemberLeft           GroupCause = "member left"
	CauseMemberRejoined       GroupCause = "member rejoined"
	CauseMemberReplaced       GroupCause = "static member replaced" // by a new process with the same group.instance.id
	CauseSessionTimeout       GroupCause = "session timeout"
	CausePollIntervalExceeded GroupCause = "poll interval exceeded" // the member left because of max.poll.interval.ms
	CauseRebalanceTimeout     GroupCause = "rebalance timeout"      // the member did not join, or did not give up partitions, in time
	CauseSyncTimeout          GroupCause = "sync timeout"
	CauseSubscriptionChanged  GroupCause = "subscription changed"
	CausePartitionsChanged    GroupCause = "partitions changed" // a subscribed topic was created, deleted or got more partitions
	CauseMemberFenced         GroupCause = "member fenced"      // by Cluster.FenceMember
	CauseForced               GroupCause = "forced"             // by Cluster.ForceRebalance
	CauseWriteFailed          GroupCause = "write failed"       // the coordinator could not write to __consumer_offsets
	CauseBalanced             GroupCause = "balanced"           // the rebalance has ended
	CauseConverted            GroupCause = "converted"          // the group changed between the classic and the consumer protocol
)

// groupOf copies the coordinator's view into the public type.
func groupOf(v *group.View) *Group {
	if v == nil {
		return nil
	}
	g := &Group{ID: v.ID, Type: v.Type, State: string(v.State), ProtocolType: v.ProtocolType, Protocol: v.Protocol, Generation: v.Generation,
		AssignmentEpoch: v.AssignmentEpoch, Leader: v.Leader}
	for _, m := range v.Members {
		g.Members = append(g.Members, GroupMember{ID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: m.Host, Epoch: m.Epoch, State: m.State,
			Classic: m.Classic, Topics: m.Topics, Regex: m.Regex, Assigned: partitionsOf(m.Assigned),
			Revoking: partitionsOf(m.Revoking), Target: partitionsOf(m.Target)})
	}
	for _, o := range v.Offsets {
		g.Offsets = append(g.Offsets, GroupOffset{TopicPartition(o.TopicPartition), o.Offset, o.LeaderEpoch, o.Metadata, o.CommittedAt})
	}
	for _, e := range v.History {
		g.History = append(g.History, GroupEvent{e.At, GroupCause(e.Cause), e.Member, e.Instance, e.Reason, e.Generation})
	}
	return g
}

func partitionsOf[P group.TopicPartition | transaction.TopicPartition](list []P) (out []TopicPartition) {
	for _, p := range list {
		out = append(out, TopicPartition(p))
	}
	return out
}

// GroupCheck is a condition for Cluster.AwaitGroup.
type GroupCheck func(*Group) bool

// GroupIs checks the state by its Kafka name: Empty, PreparingRebalance, CompletingRebalance, NotReady, Assigning, Reconciling,
// Stable or Dead.
func GroupIs(state string) GroupCheck {
	return func(g *Group) bool { return g.State == state }
}

// GroupHas checks the number of members.
func GroupHas(members int) GroupCheck {
	return func(g *Group) bool { return len(g.Members) == members }
}

func groupExists(g *Group) bool { return g.Type != "" }

// GroupSaw checks that the history has an event of this cause.
func GroupSaw(cause GroupCause) GroupCheck {
	return func(g *Group) bool {
		return slices.ContainsFunc(g.History, func(e GroupEvent) bool { return e.Cause == cause })
	}
}

// GroupCommitted checks that the group has committed this offset or a higher one.
func GroupCommitted(topic string, partition int32, offset int64) GroupCheck {
	return func(g *Group) bool {
		for i := range g.Offsets {
			if o := &g.Offsets[i]; o.Topic == topic && o.Partition == partition {
				return o.Offset >= offset
			}
		}
		return false
	}
}

// Group returns a group. A group that does not exist has the State "Dead" and is no error. An error means that the broker is
// stopped or still loads the group.
func (k *Cluster) Group(ctx context.Context, id string) (g *Group, err error) {
	err = atCoordinator(ctx, k, groupsTopic, id, func(ctx context.Context, b *server.Broker) error {
		v, err := b.Group(ctx, id)
		g = groupOf(v)
		return annotate("group", id, err)
	})
	return g, err
}

// Groups returns the ids of all groups, sorted.
func (k *Cluster) Groups(ctx context.Context) (ids []string, err error) {
	err = atAll(ctx, k, func(ctx context.Context, b *server.Broker) error {
		some, err := b.Groups(ctx)
		ids = append(ids, some...)
		return err
	})
	slices.Sort(ids)
	return ids, err
}

// AwaitGroup waits until all checks are true at the same moment. It returns the group as it was then. For example, this waits
// until both consumers have their partitions:
//
//	g, err := k.AwaitGroup(ctx, "billing", fakebroker.GroupHas(2), fakebroker.GroupIs("Stable"))
//
// If the group is stable then, AwaitGroup also waits until it fetches all partitions of its topics, so that it gets the
// next record. A member that does not fetch is no error: that wait ends 5 s after the members have their partitions. It
// takes at most 30 s, or half the time that ctx has left.
func (k *Cluster) AwaitGroup(ctx context.Context, id string, checks ...GroupCheck) (*Group, error) {
	defer k.reporter.waiting("a state of group %s", id)()
	g, err := k.awaitChecks(ctx, id, checks...)
	if err == nil && g.State == string(group.Stable) {
		awaitFetches(ctx, k, g)
	}
	return g, err
}

// awaitChecks is AwaitGroup without the wait for fetches.
func (k *Cluster) awaitChecks(ctx context.Context, id string, checks ...GroupCheck) (g *Group, err error) {
	err = atCoordinator(ctx, k, groupsTopic, id, func(ctx context.Context, b *server.Broker) error {
		v, err := b.AwaitGroup(ctx, id, func(v *group.View) bool {
			g := groupOf(v)
			for _, check := range checks {
				if !check(g) {
					return false
				}
			}
			return true
		})
		g = groupOf(v)
		return err
	})
	return g, err
}

// ForceRebalance starts a rebalance of a group with members.
func (k *Cluster) ForceRebalance(ctx context.Context, id string) error {
	return k.commandGroup(ctx, id, group.ForceRebalance{Group: id})
}

// FenceMember removes a member from a group. Its next request fails with UNKNOWN_MEMBER_ID. Name the member by its id
// or its group.instance.id.
func (k *Cluster) FenceMember(ctx context.Context, id, member string) error {
	return k.commandGroup(ctx, id, group.FenceMember{Group: id, Member: member})
}

// ExpireSession removes a member from a group as if it had sent nothing for session.timeout.ms. Name the member by its id or
// its group.instance.id.
func (k *Cluster) ExpireSession(ctx context.Context, id, member string) error {
	return k.commandGroup(ctx, id, group.ExpireSession{Group: id, Member: member})
}

func (k *Cluster) commandGroup(ctx context.Context, id string, body any) error {
	return atCoordinator(ctx, k, groupsTopic, id, func(ctx context.Context, b *server.Broker) error {
		return annotate("group", id, b.CommandGroup(ctx, id, body))
	})
}

// ReloadCoordinator makes the coordinator of a group resign and load the group again from __consumer_offsets, as after a
// change of leader. Requests that are waiting get NOT_COORDINATOR. A classic group in a rebalance returns to its last
// generation. The history starts again.
func (k *Cluster) ReloadCoordinator(ctx context.Context, id string) error {
	return atCoordinator(ctx, k, groupsTopic, id, func(ctx context.Context, b *server.Broker) error { return b.ReloadCoordinator(ctx, id) })
}
