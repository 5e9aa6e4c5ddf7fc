package authz

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeShareGroupDescribe requires DESCRIBE on each group. It hides a group that is assigned a topic that the
// client may not describe.
func authorizeShareGroupDescribe(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ShareGroupDescribeRequest)
	filterGroups(r, &req.GroupIds, acl.Describe, next, func(described, denied *message.ShareGroupDescribeResponse) {
		may := mayTopics(r, acl.Describe)
		for i := range described.Groups {
			g := &described.Groups[i]
			if slices.ContainsFunc(g.Members, func(m message.ShareGroupDescribeResponseMember) bool {
				return slices.ContainsFunc(m.Assignment.TopicPartitions,
					func(t message.ShareGroupDescribeResponseTopicPartitions) bool { return !may(t.TopicName) })
			}) {
				*g = message.ShareGroupDescribeResponseDescribedGroup{GroupId: g.GroupId, ErrorCode: topicDenied,
					ErrorMessage: new(hiddenTopics), AuthorizedOperations: errresp.OperationsOmitted}
			}
			g.AuthorizedOperations = r.AuthorizedOperations(g.AuthorizedOperations, acl.GroupType, g.GroupId)
		}
		described.Groups = append(denied.Groups, described.Groups...)
	})
}

// authorizeShareSession requires READ on the group for ShareFetch and ShareAcknowledge. The handlers check the topics,
// because only the share session knows all of them.
func authorizeShareSession(_ *checker, r *request.Request, next func()) {
	var id *string
	switch req := r.Body.(type) {
	case *message.ShareFetchRequest:
		id = req.GroupId
	case *message.ShareAcknowledgeRequest:
		id = req.GroupId
	}
	if id != nil && !r.MayGroup(acl.Read, *id) {
		r.RespondError(errcode.GroupAuthorizationFailed)
		return
	}
	next()
}

func authorizeDescribeShareGroupOffsets(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeShareGroupOffsetsRequest)
	groups, denied := request.Split(req.Groups, func(g *message.DescribeShareGroupOffsetsRequestGroup) bool {
		return r.MayGroup(acl.Describe, g.GroupId)
	})
	req.Groups = groups
	may := mayTopics(r, acl.Describe)
	hidden := make([][]message.DescribeShareGroupOffsetsRequestTopic, len(groups))
	all := make([]bool, len(groups))
	for i := range groups {
		all[i] = groups[i].Topics == nil
		if !all[i] {
			groups[i].Topics, hidden[i] = request.Split(groups[i].Topics,
				func(t *message.DescribeShareGroupOffsetsRequestTopic) bool { return may(t.TopicName) })
		}
	}
	amend(r, func(described *message.DescribeShareGroupOffsetsResponse) {
		for i := range described.Groups {
			g := &described.Groups[i]
			if all[i] {
				g.Topics = slices.DeleteFunc(g.Topics, func(t message.DescribeShareGroupOffsetsResponseTopic) bool {
					return !may(t.TopicName)
				})
			}
			for _, t := range hidden[i] {
				row := message.DescribeShareGroupOffsetsResponseTopic{TopicName: t.TopicName}
				for _, p := range t.Partitions {
					row.Partitions = append(row.Partitions, message.DescribeShareGroupOffsetsResponsePartition{PartitionIndex: p, StartOffset: -1, Lag: -1,
						ErrorCode:    topicDenied,
						ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
				}
				g.Topics = append(g.Topics, row)
			}
		}
		for _, d := range denied {
			described.Groups = append(described.Groups, message.DescribeShareGroupOffsetsResponseGroup{GroupId: d.GroupId,
				ErrorCode: int16(errcode.GroupAuthorizationFailed)})
		}
	})
	next()
}

func authorizeAlterShareGroupOffsets(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.AlterShareGroupOffsetsRequest)
	if !r.MayGroup(acl.Read, req.GroupId) {
		r.Reject(errcode.GroupAuthorizationFailed)
		return
	}
	name := func(t *message.AlterShareGroupOffsetsRequestTopic) string { return t.TopicName }
	filterTopics(r, &req.Topics, acl.Read, name, next,
		func(altered *message.AlterShareGroupOffsetsResponse, d message.AlterShareGroupOffsetsRequestTopic) {
			t := message.AlterShareGroupOffsetsResponseTopic{TopicName: d.TopicName}
			for _, p := range d.Partitions {
				t.Partitions = append(t.Partitions, message.AlterShareGroupOffsetsResponsePartition{PartitionIndex: p.PartitionIndex,
					ErrorCode:    topicDenied,
					ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
			}
			altered.Responses = append(altered.Responses, t)
		})
}

func authorizeDeleteShareGroupOffsets(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteShareGroupOffsetsRequest)
	if !r.MayGroup(acl.Delete, req.GroupId) {
		r.Reject(errcode.GroupAuthorizationFailed)
		return
	}
	name := func(t *message.DeleteShareGroupOffsetsRequestTopic) string { return t.TopicName }
	filterTopics(r, &req.Topics, acl.Read, name, next,
		func(deleted *message.DeleteShareGroupOffsetsResponse, d message.DeleteShareGroupOffsetsRequestTopic) {
			deleted.Responses = append(deleted.Responses, message.DeleteShareGroupOffsetsResponseTopic{TopicName: d.TopicName,
				ErrorCode:    topicDenied,
				ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
		})
}
