package group

import (
	"slices"

	"github.com/ottla-kafka/ottla/wire/message"
)

// DescribeShare requests one group of a ShareGroupDescribe. The response is a
// message.ShareGroupDescribeResponseDescribedGroup.
type DescribeShare struct{ Group string }

func (m *Machine) describeShare(req DescribeShare) message.ShareGroupDescribeResponseDescribedGroup {
	d := message.ShareGroupDescribeResponseDescribedGroup{GroupId: req.Group, AuthorizedOperations: operationsOmitted}
	s, bad := findGroup[*shareGroup](m, req.Group, shareType)
	if bad != nil {
		d.ErrorCode, d.ErrorMessage = int16(bad.code), &bad.text
		return d
	}
	d.GroupState = string(s.currentState())
	d.GroupEpoch = s.epoch
	d.AssignmentEpoch = s.targetEpoch
	d.AssignorName = "simple"
	for _, x := range s.sorted() {
		member := message.ShareGroupDescribeResponseMember{MemberId: x.id, RackId: x.rack, MemberEpoch: x.epoch, ClientId: x.clientID, ClientHost: x.clientHost,
			SubscribedTopicNames: x.topics}
		member.Assignment.TopicPartitions = []message.ShareGroupDescribeResponseTopicPartitions{}
		for _, t := range s.describeParts(x.assigned) {
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				message.ShareGroupDescribeResponseTopicPartitions(t))
		}
		d.Members = append(d.Members, member)
	}
	return d
}

func (s *shareGroup) inspect(v *View) {
	v.Protocol = "simple"
	v.Generation = s.epoch
	v.AssignmentEpoch = s.targetEpoch
	for _, x := range s.sorted() {
		member := x.view()
		member.Topics = slices.Clone(x.topics)
		member.Assigned, member.Target = s.viewPartitions(x.assigned), s.viewPartitions(s.target[x.id])
		v.Members = append(v.Members, member)
	}
}
