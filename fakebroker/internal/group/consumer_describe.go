package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// DescribeConsumer requests one group of a ConsumerGroupDescribe. The response is a
// message.ConsumerGroupDescribeResponseDescribedGroup.
type DescribeConsumer struct{ Group string }

func (m *Machine) describeConsumer(r coordinator.Request, req DescribeConsumer, out *coordinator.Result) {
	d := message.ConsumerGroupDescribeResponseDescribedGroup{GroupId: req.Group, AuthorizedOperations: operationsOmitted}
	c, bad := findGroup[*consumerGroup](m, req.Group, consumerType)
	if bad != nil {
		d.ErrorCode, d.ErrorMessage = int16(bad.code), &bad.text
		out.Reply(r.Ticket, d)
		return
	}
	d.GroupState = string(c.currentState())
	d.GroupEpoch = c.epoch
	d.AssignmentEpoch = c.targetEpoch
	members := c.sorted()
	d.AssignorName = c.preferredAssignor(members)
	for _, x := range members {
		member := message.ConsumerGroupDescribeResponseMember{MemberId: x.id, InstanceId: x.instance, RackId: x.rack, MemberEpoch: x.epoch,
			ClientId: x.clientID, ClientHost: x.clientHost, SubscribedTopicNames: x.topics, SubscribedTopicRegex: new(x.regex), MemberType: 1}
		if x.classic != nil {
			member.MemberType = 0
		}
		member.Assignment.TopicPartitions = c.describeParts(x.owns())
		member.TargetAssignment.TopicPartitions = c.describeParts(c.target[x.id])
		d.Members = append(d.Members, member)
	}
	out.Reply(r.Ticket, d)
}

// owns returns the member's assigned partitions together with those that it is still revoking.
func (x *consumerMember) owns() map[wire.UUID][]int32 {
	all := make(map[wire.UUID][]int32)
	for _, p := range []parts{x.assigned, x.revoking} {
		for topic, partitions := range p {
			all[topic] = append(all[topic], slices.Collect(maps.Keys(partitions))...)
		}
	}
	for _, p := range all {
		slices.Sort(p)
	}
	return all
}

// describeParts converts an assignment for the response. It omits deleted topics.
func (c *consumerGroup) describeParts(p map[wire.UUID][]int32) []message.ConsumerGroupDescribeResponseTopicPartitions {
	list := []message.ConsumerGroupDescribeResponseTopicPartitions{}
	for topic, partitions := range p {
		if name := topicName(c.m.env.Image, topic); name != "" {
			list = append(list, message.ConsumerGroupDescribeResponseTopicPartitions{TopicId: topic, TopicName: name, Partitions: partitions})
		}
	}
	slices.SortFunc(list, func(a, b message.ConsumerGroupDescribeResponseTopicPartitions) int {
		return strings.Compare(a.TopicName, b.TopicName)
	})
	return list
}

func (c *consumerGroup) inspect(v *View) {
	members := c.sorted()
	v.Generation = c.epoch
	v.AssignmentEpoch = c.targetEpoch
	v.Protocol = c.preferredAssignor(members)
	states := map[memberState]string{memberStable: "stable", memberUnrevoked: "unrevoked", memberUnreleased: "unreleased"}
	for _, x := range members {
		member := Member{ID: x.id, InstanceID: deref(x.instance), ClientID: x.clientID, Host: x.clientHost, Epoch: x.epoch, State: states[x.state],
			Classic: x.classic != nil, Topics: append([]string(nil), x.topics...), Regex: x.regex}
		member.Assigned, member.Revoking = c.viewParts(x.assigned), c.viewParts(x.revoking)
		for topic, partitions := range c.target[x.id] {
			for _, p := range partitions {
				member.Target = append(member.Target, TopicPartition{nameOf(c.m.env.Image, topic), p})
			}
		}
		sortPartitions(member.Target)
		v.Members = append(v.Members, member)
	}
}

func (c *consumerGroup) viewParts(p parts) []TopicPartition {
	var list []TopicPartition
	for topic, partitions := range p {
		for partition := range partitions {
			list = append(list, TopicPartition{nameOf(c.m.env.Image, topic), partition})
		}
	}
	sortPartitions(list)
	return list
}
