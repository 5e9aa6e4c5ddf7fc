package group

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// DescribeShare requests one group of a ShareGroupDescribe. The response is a
// message.ShareGroupDescribeResponseDescribedGroup.
type DescribeShare struct{ Group string }

func (m *Machine) describeShare(r coordinator.Request, req DescribeShare, out *coordinator.Result) {
	d := message.ShareGroupDescribeResponseDescribedGroup{GroupId: req.Group, AuthorizedOperations: operationsOmitted}
	s, bad := findGroup[*shareGroup](m, req.Group, shareType)
	if bad != nil {
		d.ErrorCode, d.ErrorMessage = int16(bad.code), &bad.text
		out.Reply(r.Ticket, d)
		return
	}
	d.GroupState = string(s.currentState())
	d.GroupEpoch = s.epoch
	d.AssignmentEpoch = s.targetEpoch
	d.AssignorName = "simple"
	for _, x := range s.sorted() {
		member := message.ShareGroupDescribeResponseMember{MemberId: x.id, RackId: x.rack, MemberEpoch: x.epoch, ClientId: x.clientID, ClientHost: x.clientHost,
			SubscribedTopicNames: x.topics}
		member.Assignment.TopicPartitions = []message.ShareGroupDescribeResponseTopicPartitions{}
		for topic, partitions := range x.assigned {
			if name := topicName(m.env.Image, topic); name != "" {
				member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
					message.ShareGroupDescribeResponseTopicPartitions{TopicId: topic, TopicName: name, Partitions: partitions})
			}
		}
		slices.SortFunc(member.Assignment.TopicPartitions, func(a, b message.ShareGroupDescribeResponseTopicPartitions) int {
			return strings.Compare(a.TopicName, b.TopicName)
		})
		d.Members = append(d.Members, member)
	}
	out.Reply(r.Ticket, d)
}

func (s *shareGroup) inspect(v *View) {
	v.Protocol = "simple"
	v.Generation = s.epoch
	v.AssignmentEpoch = s.targetEpoch
	view := func(p map[wire.UUID][]int32) (list []TopicPartition) {
		for topic, partitions := range p {
			for _, partition := range partitions {
				list = append(list, TopicPartition{nameOf(s.m.env.Image, topic), partition})
			}
		}
		sortPartitions(list)
		return list
	}
	for _, x := range s.sorted() {
		v.Members = append(v.Members, Member{ID: x.id, ClientID: x.clientID, Host: x.clientHost, Epoch: x.epoch, State: "stable", Topics: slices.Clone(x.topics),
			Assigned: view(x.assigned), Target: view(s.target[x.id])})
	}
}
