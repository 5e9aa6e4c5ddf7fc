package group

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/message"
)

// operationsOmitted is the value of AuthorizedOperations when the client did not request them.
const operationsOmitted int32 = -1 << 31

// Describe requests one group of a DescribeGroups. The response is a message.DescribeGroupsResponseDescribedGroup.
type Describe struct{ Group string }

// describe handles DescribeGroups, which covers only classic groups. Any other group is Dead, with GROUP_ID_NOT_FOUND
// from version 6 on.
func (m *Machine) describe(version int16, req Describe) message.DescribeGroupsResponseDescribedGroup {
	d := message.DescribeGroupsResponseDescribedGroup{GroupId: req.Group, GroupState: string(Dead), AuthorizedOperations: operationsOmitted}
	c, bad := findGroup[*classicGroup](m, req.Group, classicType)
	if bad != nil {
		if version >= 6 {
			d.ErrorCode, d.ErrorMessage = int16(bad.code), &bad.text
		}
		return d
	}
	d.GroupState, d.ProtocolType = string(c.state), c.protocolType
	if c.state == Stable {
		d.ProtocolData = c.protocol
	}
	for _, x := range c.members {
		member := message.DescribedGroupMember{MemberId: x.id, GroupInstanceId: x.instance, ClientId: x.clientID, ClientHost: x.clientHost}
		if c.state == Stable {
			member.MemberMetadata = append([]byte{}, x.metadata(c.protocol)...)
		}
		member.MemberAssignment = append([]byte{}, x.assignment...)
		d.Members = append(d.Members, member)
	}
	return d
}

func (c *classicGroup) inspect(v *View) {
	v.Protocol = c.protocol
	v.Generation = c.generation
	v.Leader = c.leader
	for _, x := range c.members {
		member := Member{ID: x.id, InstanceID: deref(x.instance), ClientID: x.clientID, Host: x.clientHost, Epoch: c.generation, Classic: true, State: "stable"}
		switch {
		case x.joining != coordinator.NoTicket:
			member.State = "joining"
		case x.syncing != coordinator.NoTicket || c.unsynced[x.id]:
			member.State = "syncing"
		}
		if len(x.protocols) > 0 && c.protocolType == consumerProtocol {
			if topics, ok := parseTopics(x.protocols[0].Metadata); ok {
				member.Topics = sortedStrings(topics)
			}
			if a, ok := parseAssignment(x.assignment); ok {
				for i := range a.AssignedPartitions {
					for _, p := range a.AssignedPartitions[i].Partitions {
						member.Assigned = append(member.Assigned, TopicPartition{a.AssignedPartitions[i].Topic, p})
					}
				}
				sortPartitions(member.Assigned)
			}
		}
		v.Members = append(v.Members, member)
	}
}
