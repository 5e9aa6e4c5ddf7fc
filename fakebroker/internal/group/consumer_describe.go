package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/wire/message"
)

// DescribeConsumer requests one group of a ConsumerGroupDescribe. The response is a
// message.ConsumerGroupDescribeResponseDescribedGroup.
type DescribeConsumer struct{ Group string }

func (m *Machine) describeConsumer(req DescribeConsumer) message.ConsumerGroupDescribeResponseDescribedGroup {
	d := message.ConsumerGroupDescribeResponseDescribedGroup{GroupId: req.Group, AuthorizedOperations: operationsOmitted}
	c, bad := findGroup[*consumerGroup](m, req.Group, consumerType)
	if bad != nil {
		d.ErrorCode, d.ErrorMessage = int16(bad.code), &bad.text
		return d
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
	return d
}

// owns returns the member's assigned partitions together with those that it is still revoking.
func (x *consumerMember) owns() assignor.Partitions { return listsOf(x.assigned, x.revoking) }

// listsOf returns all partitions of the assignments, without their epochs.
func listsOf(assignments ...parts) assignor.Partitions {
	all := make(assignor.Partitions)
	for _, p := range assignments {
		for topic, partitions := range p {
			all[topic] = slices.AppendSeq(all[topic], maps.Keys(partitions))
			slices.Sort(all[topic])
		}
	}
	return all
}

// describeParts converts an assignment for the response. It omits deleted topics.
func (c groupContext) describeParts(p assignor.Partitions) []message.ConsumerGroupDescribeResponseTopicPartitions {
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
	for _, x := range members {
		member := x.view()
		member.Classic = x.classic != nil
		member.Topics, member.Regex = append([]string(nil), x.topics...), x.regex
		member.Assigned = c.viewPartitions(listsOf(x.assigned))
		member.Revoking = c.viewPartitions(listsOf(x.revoking))
		member.Target = c.viewPartitions(c.target[x.id])
		v.Members = append(v.Members, member)
	}
}

func (c groupContext) viewPartitions(p assignor.Partitions) (list []TopicPartition) {
	for topic, partitions := range p {
		for _, partition := range partitions {
			list = append(list, TopicPartition{nameOf(c.m.env.Image, topic), partition})
		}
	}
	sortPartitions(list)
	return list
}
