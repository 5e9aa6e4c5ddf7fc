package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Group is a row of DescribeGroups.
type Group struct {
	ID           string
	Type         GroupType
	ProtocolType string // "consumer" for consumers; others are "connect", for example
	State        GroupState
	// Assignor is the name of the strategy that distributes the partitions. It is empty while the group has none.
	Assignor    string
	Coordinator Broker
	Epoch       int32 // -1 for classic groups
	TargetEpoch int32 // the epoch of the members' Target; -1 for classic groups
	Members     []GroupMember
	Topology    []Subtopology // streams groups only
	Err         error
}

// GroupMember is one member of a Group.
type GroupMember struct {
	ID         string
	InstanceID string // group.instance.id; empty for a dynamic member
	ClientID   string
	Host       string           // the address that the coordinator sees
	Rack       string           // may be empty
	Topics     []string         // the topics that it subscribes to; nil if unknown
	Pattern    string           // the pattern that it subscribes to; consumer groups only
	Assigned   []TopicPartition // the partitions that it owns, sorted; in a streams group those that its active tasks read
	Target     []TopicPartition // its target assignment; nil in classic and share groups
	Epoch      int32            // the member epoch; -1 in classic groups
	Streams    *StreamsMember   // nil except in a streams group
	// Classic means that the member uses the classic protocol, in a group of either type.
	Classic bool
	// Metadata and Assignment are the raw bytes in a classic group, for software other than consumers.
	Metadata, Assignment []byte
}

// DescribeGroups returns groups with their members, in the order of the arguments. It describes classic groups, consumer
// groups (KIP-848), share groups (KIP-932) and streams groups (KIP-1071).
// A group that does not exist is an error in its row that matches errcode.GroupIdNotFound.
func (a *Admin) DescribeGroups(ctx context.Context, ids ...string) ([]Group, error) {
	ids = unique(ids)
	rows := make([]Group, len(ids))
	errs := a.atCoordinators(ctx, client.GroupCoordinator, ids, func(ctx context.Context, coordinator client.Node, some []int, errs []error) {
		for n, g := range a.describeGroups(ctx, coordinator, at(ids, some)) {
			rows[some[n]], errs[some[n]] = g, g.Err
		}
	})
	for i, err := range errs {
		rows[i].ID, rows[i].Err = ids[i], err
	}
	return rows, outcome(ctx, errs)
}

// A describer sends the request for one type of group. It returns the groups of that type by id, and those for which
// the request has failed.
type describer func(ctx context.Context, broker int32, ids []string) map[string]Group

// describeGroups describes the groups of one coordinator. Each type of group has a request of its own. The two common
// types share a round trip, and the other two are asked only about the groups that are left.
func (a *Admin) describeGroups(ctx context.Context, coordinator client.Node, ids []string) []Group {
	found := a.describeAs(ctx, coordinator.ID, ids, a.describeConsumerGroups, a.describeClassicGroups)
	left := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return !errors.Is(found[id].Err, errcode.GroupIdNotFound)
	})
	if len(left) > 0 {
		maps.Copy(found, a.describeAs(ctx, coordinator.ID, left, a.describeStreamsGroups, a.describeShareGroups))
	}
	rows := make([]Group, len(ids))
	for i, id := range ids {
		rows[i] = found[id]
		rows[i].ID = id
		rows[i].Coordinator = brokerOf(coordinator)
		sortMembers(rows[i].Members)
	}
	return rows
}

// describeAs runs two describers side by side. If both return a group, the first one counts.
func (a *Admin) describeAs(ctx context.Context, broker int32, ids []string, first, second describer) map[string]Group {
	var preferred, found map[string]Group
	a.together(
		func() { preferred = first(ctx, broker, ids) },
		func() { found = second(ctx, broker, ids) })
	maps.Copy(found, preferred)
	return found
}

// ofOtherType reports whether the request for one type of group does not apply to a group, or to this broker.
func ofOtherType(err error) bool {
	return unsupported(err) || errors.Is(err, errcode.GroupIdNotFound) || errors.Is(err, errcode.UnsupportedVersion)
}

// withoutOtherTypes removes the groups to which a request does not apply.
func withoutOtherTypes(groups map[string]Group) map[string]Group {
	maps.DeleteFunc(groups, func(_ string, g Group) bool { return ofOtherType(g.Err) })
	return groups
}

// failedGroups gives each group the error of the whole request.
func failedGroups(ids []string, err error) map[string]Group {
	groups := make(map[string]Group, len(ids))
	for _, id := range ids {
		groups[id] = Group{Err: err}
	}
	return groups
}

// describeConsumerGroups is the describer of consumer groups (KIP-848).
func (a *Admin) describeConsumerGroups(ctx context.Context, broker int32, ids []string) map[string]Group {
	req := message.NewConsumerGroupDescribeRequest()
	req.GroupIds = ids
	resp, err := once[*message.ConsumerGroupDescribeResponse](ctx, a, broker, 0, req)
	if err != nil {
		return withoutOtherTypes(failedGroups(ids, err))
	}
	results := byName(resp.Groups, func(g message.ConsumerGroupDescribeResponseDescribedGroup) string { return g.GroupId })
	groups := make(map[string]Group, len(ids))
	for _, id := range ids {
		g, ok := results[id]
		var row Group
		if ok {
			row = consumerGroup(g)
		}
		row.Err = resultError("describe group", id, ok, g.ErrorCode, g.ErrorMessage)
		groups[id] = row
	}
	return withoutOtherTypes(groups)
}

func consumerGroup(g message.ConsumerGroupDescribeResponseDescribedGroup) Group {
	row := Group{Type: ConsumerGroup, ProtocolType: "consumer", State: GroupState(g.GroupState), Assignor: g.AssignorName,
		Epoch: g.GroupEpoch, TargetEpoch: g.AssignmentEpoch}
	for _, m := range g.Members {
		row.Members = append(row.Members, GroupMember{ID: m.MemberId, InstanceID: text(m.InstanceId), ClientID: m.ClientId, Host: m.ClientHost,
			Rack: text(m.RackId), Topics: m.SubscribedTopicNames, Pattern: text(m.SubscribedTopicRegex), Epoch: m.MemberEpoch,
			Classic: m.MemberType == 0, Assigned: partitionsOf(m.Assignment), Target: partitionsOf(m.TargetAssignment)})
	}
	return row
}

func partitionsOf(a message.ConsumerGroupDescribeResponseAssignment) []TopicPartition {
	list := []TopicPartition{}
	for _, t := range a.TopicPartitions {
		for _, p := range t.Partitions {
			list = append(list, TopicPartition{Topic: t.TopicName, Partition: p})
		}
	}
	slices.SortFunc(list, TopicPartition.Compare)
	return list
}

// describeClassicGroups is the describer of classic groups. It returns all ids: its error stands for a group that no
// other describer finds.
func (a *Admin) describeClassicGroups(ctx context.Context, broker int32, ids []string) map[string]Group {
	req := message.NewDescribeGroupsRequest()
	req.Groups = ids
	resp, err := once[*message.DescribeGroupsResponse](ctx, a, broker, 0, req)
	if err != nil {
		return failedGroups(ids, err)
	}
	results := byName(resp.Groups, func(g message.DescribeGroupsResponseDescribedGroup) string { return g.GroupId })
	groups := make(map[string]Group, len(ids))
	for _, id := range ids {
		var row Group
		g, ok := results[id]
		switch {
		case !ok || g.ErrorCode != 0:
			err = resultError("describe group", id, ok, g.ErrorCode, g.ErrorMessage)
		case GroupState(g.GroupState) == GroupDead && len(g.Members) == 0:
			// This is how brokers before 4.0 report a group that does not exist.
			err = &Error{Op: "describe group", What: id, Code: errcode.GroupIdNotFound}
		default:
			row, err = classicGroup(g)
		}
		row.Err = err
		groups[id] = row
	}
	return groups
}

func classicGroup(g message.DescribeGroupsResponseDescribedGroup) (Group, error) {
	row := Group{Type: ClassicGroup, ProtocolType: g.ProtocolType, State: GroupState(g.GroupState), Assignor: g.ProtocolData, Epoch: -1, TargetEpoch: -1}
	var failed []error
	for _, m := range g.Members {
		member := GroupMember{ID: m.MemberId, InstanceID: text(m.GroupInstanceId), ClientID: m.ClientId, Host: m.ClientHost, Epoch: -1,
			Classic: true, Metadata: m.MemberMetadata, Assignment: m.MemberAssignment}
		if g.ProtocolType == "consumer" {
			if err := member.decode(); err != nil {
				failed = append(failed, fmt.Errorf("describe group %s: member %s: %w", g.GroupId, m.MemberId, err))
			}
		}
		row.Members = append(row.Members, member)
	}
	return row, joinErrors(failed)
}

// errAssignment marks a member's assignment that cannot be decoded. It is not retried, since the broker would return
// the same bytes.
var errAssignment = errors.New("its assignment")

// decode parses the subscription and the assignment of a classic consumer. Both are empty during a rebalance. A
// malformed subscription is ignored, because brokers of 2.3 send the assignment in its place.
func (m *GroupMember) decode() error {
	if len(m.Metadata) > 0 {
		s := new(message.ConsumerProtocolSubscription)
		if err := readVersioned(m.Metadata, s); err == nil {
			m.Topics, m.Rack = s.Topics, text(s.RackId)
		} else if r := wire.NewReader(m.Metadata); r.Int16() == 1 && s.ReadFrom(r, 0) == nil && r.Remaining() == 0 {
			m.Topics = s.Topics // kafka-go sends the fields of version 0 and calls them version 1
		}
	}
	if len(m.Assignment) > 0 {
		s := new(message.ConsumerProtocolAssignment)
		if err := readVersioned(m.Assignment, s); err != nil {
			return fmt.Errorf("%w: %w", errAssignment, err)
		}
		for _, t := range s.AssignedPartitions {
			for _, p := range t.Partitions {
				m.Assigned = append(m.Assigned, TopicPartition{Topic: t.Topic, Partition: p})
			}
		}
		slices.SortFunc(m.Assigned, TopicPartition.Compare)
	}
	return nil
}

// readVersioned decodes a ConsumerProtocol message that starts with its version. Newer versions only append fields, so
// they are read as the latest known one.
func readVersioned(b []byte, m interface {
	message.Message
	Versions() (int16, int16)
}) error {
	r := wire.NewReader(b)
	version := r.Int16()
	if version < 0 {
		return fmt.Errorf("%w: version %d", client.ErrProtocol, version)
	}
	_, most := m.Versions()
	if err := m.ReadFrom(r, min(version, most)); err != nil {
		return fmt.Errorf("%w: %w", client.ErrProtocol, err)
	}
	return nil
}

// sortMembers orders members by client, host and id, since coordinators keep no order.
func sortMembers(list []GroupMember) {
	sortFunc(list, func(x, y GroupMember) int {
		return cmp.Or(strings.Compare(x.ClientID, y.ClientID), strings.Compare(x.InstanceID, y.InstanceID),
			strings.Compare(x.Host, y.Host), strings.Compare(x.ID, y.ID))
	})
}
