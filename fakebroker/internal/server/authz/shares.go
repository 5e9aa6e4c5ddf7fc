package authz

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeShareGroupHeartbeat requires READ on the group, and DESCRIBE on the subscribed topics.
func authorizeShareGroupHeartbeat(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ShareGroupHeartbeatRequest)
	if !r.MayGroup(acl.Read, req.GroupId) {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	if _, denied := request.Split(req.SubscribedTopicNames, func(t *string) bool { return r.May(acl.Describe, acl.TopicType, *t) }); len(denied) > 0 {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.TopicAuthorizationFailed))
		return
	}
	next()
}

// authorizeShareGroupDescribe requires DESCRIBE on each group. It hides a group that is assigned a topic that the
// client may not describe.
func authorizeShareGroupDescribe(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ShareGroupDescribeRequest)
	allowed, denied := request.Split(req.GroupIds, func(id *string) bool { return r.MayGroup(acl.Describe, *id) })
	req.GroupIds = allowed
	errors := errresp.ForGroup(&message.ShareGroupDescribeRequest{GroupIds: denied}, 0,
		errcode.GroupAuthorizationFailed).(*message.ShareGroupDescribeResponse)
	r.Amend(func(resp message.Response) {
		described := resp.(*message.ShareGroupDescribeResponse)
		may := mayTopics(r, acl.Describe)
		for i := range described.Groups {
			g := &described.Groups[i]
			if slices.ContainsFunc(g.Members, func(m message.ShareGroupDescribeResponseMember) bool {
				return slices.ContainsFunc(m.Assignment.TopicPartitions, func(t message.ShareGroupDescribeResponseTopicPartitions) bool { return !may(t.TopicName) })
			}) {
				hidden := message.ShareGroupDescribeResponseDescribedGroup{}
				hidden.SetDefaults()
				hidden.GroupId = g.GroupId
				hidden.ErrorCode = int16(errcode.TopicAuthorizationFailed)
				hidden.ErrorMessage = new(hiddenTopics)
				*g = hidden
				continue
			}
			g.AuthorizedOperations = r.AuthorizedOperations(g.AuthorizedOperations, acl.GroupType, g.GroupId)
		}
		described.Groups = append(errors.Groups, described.Groups...)
	})
	r.Continue(len(allowed), len(denied), next)
}

// authorizeShareFetch requires READ on the group. The handler checks the topics, because only the share session knows
// all of them.
func authorizeShareFetch(_ *checker, r *request.Request, next func()) {
	if id := r.Body.(*message.ShareFetchRequest).GroupId; id != nil && !r.MayGroup(acl.Read, *id) {
		resp := message.NewShareFetchResponse()
		resp.ErrorCode = int16(errcode.GroupAuthorizationFailed)
		r.Respond(resp)
		return
	}
	next()
}

// authorizeShareAcknowledge requires READ on the group. The handler checks the topics.
func authorizeShareAcknowledge(_ *checker, r *request.Request, next func()) {
	if id := r.Body.(*message.ShareAcknowledgeRequest).GroupId; id != nil && !r.MayGroup(acl.Read, *id) {
		resp := message.NewShareAcknowledgeResponse()
		resp.ErrorCode = int16(errcode.GroupAuthorizationFailed)
		r.Respond(resp)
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
			groups[i].Topics, hidden[i] = request.Split(groups[i].Topics, func(t *message.DescribeShareGroupOffsetsRequestTopic) bool { return may(t.TopicName) })
		}
	}
	r.Amend(func(resp message.Response) {
		described := resp.(*message.DescribeShareGroupOffsetsResponse)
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
						ErrorCode:    int16(errcode.TopicAuthorizationFailed),
						ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
				}
				g.Topics = append(g.Topics, row)
			}
		}
		for i := range denied {
			described.Groups = append(described.Groups, message.DescribeShareGroupOffsetsResponseGroup{GroupId: denied[i].GroupId, ErrorCode: int16(errcode.GroupAuthorizationFailed)})
		}
	})
	next()
}

func authorizeAlterShareGroupOffsets(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.AlterShareGroupOffsetsRequest)
	if !r.MayGroup(acl.Read, req.GroupId) {
		resp := message.NewAlterShareGroupOffsetsResponse()
		resp.ErrorCode, resp.ErrorMessage = int16(errcode.GroupAuthorizationFailed),
			errresp.AuthorizationText(errcode.GroupAuthorizationFailed)
		r.Respond(resp)
		return
	}
	may := mayTopics(r, acl.Read)
	allowed, denied := request.Split(req.Topics, func(t *message.AlterShareGroupOffsetsRequestTopic) bool {
		return may(t.TopicName)
	})
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		altered := resp.(*message.AlterShareGroupOffsetsResponse)
		for i := range denied {
			t := message.AlterShareGroupOffsetsResponseTopic{TopicName: denied[i].TopicName}
			for _, p := range denied[i].Partitions {
				t.Partitions = append(t.Partitions, message.AlterShareGroupOffsetsResponsePartition{PartitionIndex: p.PartitionIndex,
					ErrorCode:    int16(errcode.TopicAuthorizationFailed),
					ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
			}
			altered.Responses = append(altered.Responses, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

func authorizeDeleteShareGroupOffsets(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteShareGroupOffsetsRequest)
	if !r.MayGroup(acl.Delete, req.GroupId) {
		resp := message.NewDeleteShareGroupOffsetsResponse()
		resp.ErrorCode, resp.ErrorMessage = int16(errcode.GroupAuthorizationFailed),
			errresp.AuthorizationText(errcode.GroupAuthorizationFailed)
		r.Respond(resp)
		return
	}
	may := mayTopics(r, acl.Read)
	allowed, denied := request.Split(req.Topics, func(t *message.DeleteShareGroupOffsetsRequestTopic) bool {
		return may(t.TopicName)
	})
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		deleted := resp.(*message.DeleteShareGroupOffsetsResponse)
		for i := range denied {
			deleted.Responses = append(deleted.Responses, message.DeleteShareGroupOffsetsResponseTopic{TopicName: denied[i].TopicName,
				ErrorCode:    int16(errcode.TopicAuthorizationFailed),
				ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)})
		}
	})
	r.Continue(len(allowed), len(denied), next)
}
