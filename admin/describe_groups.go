package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	errs := a.atCoordinators(ctx, client.GroupCoordinator, ids, func(ctx context.Context, at client.Node, some []int, errs []error) {
		classic := a.describeConsumerGroups(ctx, at.ID, ids, some, rows, errs)
		if len(classic) > 0 {
			a.describeClassicGroups(ctx, at.ID, ids, classic, rows, errs)
		}
		others := slices.DeleteFunc(slices.Clone(classic), func(i int) bool { return !errors.Is(errs[i], errcode.GroupIdNotFound) })
		if len(others) > 0 {
			a.describeStreamsGroups(ctx, at.ID, ids, others, rows, errs)
		}
		others = slices.DeleteFunc(others, func(i int) bool { return !errors.Is(errs[i], errcode.GroupIdNotFound) })
		if len(others) > 0 {
			a.describeShareGroups(ctx, at.ID, ids, others, rows, errs)
		}
		for _, i := range some {
			rows[i].Coordinator = Broker{ID: at.ID, Host: at.Host, Port: at.Port, Rack: at.Rack}
		}
	})
	for i, err := range errs {
		rows[i].ID, rows[i].Err = ids[i], err
	}
	return rows, outcome(ctx, errs)
}

// describeConsumerGroups describes the consumer groups among some, and returns the indexes of the others.
func (a *Admin) describeConsumerGroups(ctx context.Context, broker int32, ids []string, some []int, rows []Group, errs []error) (others []int) {
	req := message.NewConsumerGroupDescribeRequest()
	for _, i := range some {
		req.GroupIds = append(req.GroupIds, ids[i])
	}
	resp, err := once[*message.ConsumerGroupDescribeResponse](ctx, a, broker, 0, req)
	if unsupported(err) {
		return some
	}
	if err != nil {
		setAll(errs, some, err)
		return nil
	}
	results := byName(resp.Groups, func(g message.ConsumerGroupDescribeResponseDescribedGroup) string { return g.GroupId })
	for _, i := range some {
		g, ok := results[ids[i]]
		if !ok {
			errs[i] = leftOut("describe group", ids[i])
			continue
		}
		switch errcode.Code(g.ErrorCode) {
		case errcode.GroupIdNotFound, errcode.UnsupportedVersion:
			others = append(others, i)
		default:
			rows[i], errs[i] = consumerGroup(g), rowError("describe group", ids[i], g.ErrorCode, g.ErrorMessage)
		}
	}
	return others
}

func consumerGroup(g message.ConsumerGroupDescribeResponseDescribedGroup) Group {
	row := Group{Type: ConsumerGroup, ProtocolType: "consumer", State: GroupState(g.GroupState), Assignor: g.AssignorName,
		Epoch: g.GroupEpoch, TargetEpoch: g.AssignmentEpoch}
	for _, m := range g.Members {
		row.Members = append(row.Members, GroupMember{ID: m.MemberId, InstanceID: text(m.InstanceId), ClientID: m.ClientId, Host: m.ClientHost,
			Rack: text(m.RackId), Topics: m.SubscribedTopicNames, Pattern: text(m.SubscribedTopicRegex), Epoch: m.MemberEpoch,
			Classic: m.MemberType == 0, Assigned: partitionsOf(m.Assignment), Target: partitionsOf(m.TargetAssignment)})
	}
	sortMembers(row.Members)
	return row
}

func partitionsOf(a message.ConsumerGroupDescribeResponseAssignment) []TopicPartition {
	list := []TopicPartition{}
	for _, t := range a.TopicPartitions {
		for _, p := range t.Partitions {
			list = append(list, TopicPartition{Topic: t.TopicName, Partition: p})
		}
	}
	slices.SortFunc(list, comparePartitions)
	return list
}

// describeClassicGroups describes classic groups.
func (a *Admin) describeClassicGroups(ctx context.Context, broker int32, ids []string, some []int, rows []Group, errs []error) {
	req := message.NewDescribeGroupsRequest()
	for _, i := range some {
		req.Groups = append(req.Groups, ids[i])
	}
	resp, err := once[*message.DescribeGroupsResponse](ctx, a, broker, 0, req)
	if err != nil {
		setAll(errs, some, err)
		return
	}
	results := byName(resp.Groups, func(g message.DescribeGroupsResponseDescribedGroup) string { return g.GroupId })
	for _, i := range some {
		g, ok := results[ids[i]]
		switch {
		case !ok:
			errs[i] = leftOut("describe group", ids[i])
		case g.ErrorCode == 0 && GroupState(g.GroupState) == GroupDead && len(g.Members) == 0:
			// This is how brokers before 4.0 report a group that does not exist.
			errs[i] = &Error{Op: "describe group", What: ids[i], Code: errcode.GroupIdNotFound}
		default:
			if errs[i] = rowError("describe group", ids[i], g.ErrorCode, g.ErrorMessage); errs[i] == nil {
				rows[i], errs[i] = classicGroup(g)
			}
		}
	}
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
	sortMembers(row.Members)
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
		slices.SortFunc(m.Assigned, comparePartitions)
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
	slices.SortFunc(list, func(x, y GroupMember) int {
		return cmp.Or(strings.Compare(x.ClientID, y.ClientID), strings.Compare(x.InstanceID, y.InstanceID), strings.Compare(x.Host, y.Host), strings.Compare(x.ID, y.ID))
	})
}

// comparePartitions orders by topic and number.
func comparePartitions(x, y TopicPartition) int {
	return cmp.Or(strings.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
}
