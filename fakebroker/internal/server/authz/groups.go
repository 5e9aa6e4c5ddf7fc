package authz

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeGroup requires READ on the group for the requests of its members, and DESCRIBE on the topics that they
// subscribe to.
func authorizeGroup(_ *checker, r *request.Request, next func()) {
	group, _ := r.Member()
	if !r.MayGroup(acl.Read, group) {
		r.RespondError(errcode.GroupAuthorizationFailed)
		return
	}
	_, denied := request.Split(subscription(r.Body), func(t *string) bool {
		return r.May(acl.Describe, acl.TopicType, *t)
	})
	if len(denied) > 0 {
		r.RespondError(errcode.TopicAuthorizationFailed)
		return
	}
	next()
}

// subscription returns the topics of a member's subscription or topology.
func subscription(req message.Request) []string {
	switch req := req.(type) {
	case *message.ConsumerGroupHeartbeatRequest:
		return req.SubscribedTopicNames
	case *message.ShareGroupHeartbeatRequest:
		return req.SubscribedTopicNames
	case *message.StreamsGroupHeartbeatRequest:
		// The handler rejects an invalid topology.
		if topics := request.StreamsTopics(req); request.CheckStreamsTopics(topics) == "" {
			return topics
		}
	}
	return nil
}

// authorizeFindCoordinator requires DESCRIBE on the group or the transactional id.
func authorizeFindCoordinator(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.FindCoordinatorRequest)
	refuse := func(code errcode.Code) {
		r.Respond(errresp.FindCoordinator(req, r.Version, func(string) message.Coordinator {
			return errresp.NoCoordinator(code, *errresp.AuthorizationText(code))
		}))
	}
	may, code := func(key *string) bool { return r.MayGroup(acl.Describe, *key) }, errcode.GroupAuthorizationFailed
	switch req.KeyType {
	case cluster.TransactionKey:
		may, code = func(key *string) bool {
			return r.MayTransact(acl.Describe, *key)
		}, errcode.TransactionalIdAuthorizationFailed
	case cluster.ShareKey: // only brokers look for share coordinators
		if !r.MayCluster(acl.ClusterAction) {
			refuse(errcode.ClusterAuthorizationFailed)
			return
		}
		next()
		return
	}
	if r.Version < 4 {
		if !may(&req.CoordinatorKey) {
			refuse(code)
			return
		}
		next()
		return
	}
	denied := keep(&req.CoordinatorKeys, may)
	amend(r, func(found *message.FindCoordinatorResponse) {
		for _, key := range denied {
			c := errresp.NoCoordinator(code, "")
			c.Key = key
			found.Coordinators = append(found.Coordinators, c)
		}
	})
	r.Continue(len(req.CoordinatorKeys), len(denied), next)
}

// authorizeOffsetCommit requires READ on the group and on each topic.
func authorizeOffsetCommit(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.OffsetCommitRequest)
	if !r.MayGroup(acl.Read, req.GroupId) {
		r.RespondError(errcode.GroupAuthorizationFailed)
		return
	}
	may := mayTopics(r, acl.Read)
	allowed := func(t *message.OffsetCommitRequestTopic) bool {
		name, known := c.TopicName(r.Version >= 10, t.Name, t.TopicId)
		return !known || may(name)
	}
	request.Filter(r, &req.Topics, allowed, errcode.TopicAuthorizationFailed, next,
		func(committed, denied *message.OffsetCommitResponse) {
			committed.Topics = append(denied.Topics, committed.Topics...)
		})
}

// authorizeOffsetFetch requires DESCRIBE on each group and each topic. A request for all topics gets only those that
// the client may describe.
func authorizeOffsetFetch(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.OffsetFetchRequest)
	if r.Version < 8 {
		authorizeOldOffsetFetch(r, req, next)
		return
	}
	groups, denied := request.Split(req.Groups, func(g *message.OffsetFetchRequestGroup) bool {
		return r.MayGroup(acl.Describe, g.GroupId)
	})
	req.Groups = groups
	errors := make([][]message.OffsetFetchResponseTopics, len(groups))
	all := make([]bool, len(groups))
	for i := range groups {
		all[i] = groups[i].Topics == nil
		groups[i].Topics, errors[i] = c.fetchableOffsets(r, groups[i].Topics)
	}
	amend(r, func(fetched *message.OffsetFetchResponse) {
		for i := range fetched.Groups {
			g := &fetched.Groups[i]
			if all[i] {
				may := mayTopics(r, acl.Describe)
				g.Topics = slices.DeleteFunc(g.Topics, func(t message.OffsetFetchResponseTopics) bool {
					name, known := c.TopicName(r.Version >= 10, t.Name, t.TopicId)
					return known && !may(name)
				})
			}
			if g.ErrorCode == 0 {
				g.Topics = append(errors[i], g.Topics...)
			}
		}
		for _, d := range denied {
			fetched.Groups = append(fetched.Groups, message.OffsetFetchResponseGroup{GroupId: d.GroupId,
				ErrorCode: int16(errcode.GroupAuthorizationFailed)})
		}
	})
	r.Continue(len(groups), len(denied), next)
}

// fetchableOffsets splits topics into those that the client may describe, and error results for the others.
func (c *checker) fetchableOffsets(
	r *request.Request, topics []message.OffsetFetchRequestTopics,
) (allowed []message.OffsetFetchRequestTopics, errors []message.OffsetFetchResponseTopics) {
	may := mayTopics(r, acl.Describe)
	allowed, denied := request.Split(topics, func(t *message.OffsetFetchRequestTopics) bool {
		name, known := c.TopicName(r.Version >= 10, t.Name, t.TopicId)
		return !known || may(name)
	})
	for _, d := range denied {
		t := message.OffsetFetchResponseTopics{Name: d.Name, TopicId: d.TopicId}
		for _, p := range d.PartitionIndexes {
			t.Partitions = append(t.Partitions, message.OffsetFetchResponsePartitions{PartitionIndex: p, CommittedOffset: -1, CommittedLeaderEpoch: -1,
				Metadata: new(string), ErrorCode: topicDenied})
		}
		errors = append(errors, t)
	}
	return allowed, errors
}

// authorizeOldOffsetFetch handles OffsetFetch up to version 7, which names one group.
func authorizeOldOffsetFetch(r *request.Request, req *message.OffsetFetchRequest, next func()) {
	if !r.MayGroup(acl.Describe, req.GroupId) {
		r.RespondError(errcode.GroupAuthorizationFailed)
		return
	}
	may := mayTopics(r, acl.Describe)
	if req.Topics == nil {
		amend(r, func(fetched *message.OffsetFetchResponse) {
			fetched.Topics = slices.DeleteFunc(fetched.Topics, func(t message.OffsetFetchResponseTopic) bool {
				return !may(t.Name)
			})
		})
		next()
		return
	}
	denied := keep(&req.Topics, func(t *message.OffsetFetchRequestTopic) bool { return may(t.Name) })
	const codesForPartitions = 1 // the version that has no code for the whole group
	errors := errresp.ForGroup(&message.OffsetFetchRequest{Topics: denied}, codesForPartitions,
		errcode.TopicAuthorizationFailed).(*message.OffsetFetchResponse)
	amend(r, func(fetched *message.OffsetFetchResponse) {
		fetched.Topics = append(fetched.Topics, errors.Topics...)
	})
	next()
}

// authorizeOffsetDelete requires DELETE on the group, and READ on each topic.
func authorizeOffsetDelete(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.OffsetDeleteRequest)
	if !r.MayGroup(acl.Delete, req.GroupId) {
		r.RespondError(errcode.GroupAuthorizationFailed)
		return
	}
	name := func(t *message.OffsetDeleteRequestTopic) string { return t.Name }
	filterTopics(r, &req.Topics, acl.Read, name, next,
		func(deleted *message.OffsetDeleteResponse, d message.OffsetDeleteRequestTopic) {
			if deleted.ErrorCode != 0 {
				return
			}
			t := message.OffsetDeleteResponseTopic{Name: d.Name}
			for _, p := range d.Partitions {
				t.Partitions = append(t.Partitions, message.OffsetDeleteResponsePartition{PartitionIndex: p.PartitionIndex,
					ErrorCode: topicDenied})
			}
			deleted.Topics = append(deleted.Topics, t)
		})
}

// authorizeListGroups lists all groups for a client that may describe the cluster, and otherwise only the groups that
// it may describe.
func authorizeListGroups(_ *checker, r *request.Request, next func()) {
	if !r.MaySee(acl.Describe, acl.ClusterType, acl.ClusterName) {
		amend(r, func(listed *message.ListGroupsResponse) {
			listed.Groups = slices.DeleteFunc(listed.Groups, func(g message.ListedGroup) bool {
				return !r.MaySee(acl.Describe, acl.GroupType, g.GroupId)
			})
		})
	}
	next()
}

func authorizeDescribeGroups(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeGroupsRequest)
	filterGroups(r, &req.Groups, acl.Describe, next, func(described, denied *message.DescribeGroupsResponse) {
		for i := range described.Groups {
			g := &described.Groups[i]
			g.AuthorizedOperations = r.AuthorizedOperations(g.AuthorizedOperations, acl.GroupType, g.GroupId)
		}
		described.Groups = append(denied.Groups, described.Groups...)
	})
}

const hiddenTopics = "The group has described topic(s) that the client is not authorized to describe."

// authorizeConsumerGroupDescribe requires DESCRIBE on each group. It hides a group that is assigned a topic that the
// client may not describe.
func authorizeConsumerGroupDescribe(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ConsumerGroupDescribeRequest)
	filterGroups(r, &req.GroupIds, acl.Describe, next, func(described, denied *message.ConsumerGroupDescribeResponse) {
		may := mayTopics(r, acl.Describe)
		for i := range described.Groups {
			g := &described.Groups[i]
			if slices.ContainsFunc(assignedTopics(g), func(name string) bool { return !may(name) }) {
				*g = message.ConsumerGroupDescribeResponseDescribedGroup{GroupId: g.GroupId, ErrorCode: topicDenied,
					ErrorMessage: new(hiddenTopics), AuthorizedOperations: errresp.OperationsOmitted}
			}
			g.AuthorizedOperations = r.AuthorizedOperations(g.AuthorizedOperations, acl.GroupType, g.GroupId)
		}
		described.Groups = append(denied.Groups, described.Groups...)
	})
}

// assignedTopics returns the topics in the current and target assignments of a group's members.
func assignedTopics(g *message.ConsumerGroupDescribeResponseDescribedGroup) []string {
	var names []string
	for i := range g.Members {
		for _, a := range []*message.ConsumerGroupDescribeResponseAssignment{&g.Members[i].Assignment,
			&g.Members[i].TargetAssignment} {
			for _, t := range a.TopicPartitions {
				names = append(names, t.TopicName)
			}
		}
	}
	return names
}

func authorizeDeleteGroups(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteGroupsRequest)
	filterGroups(r, &req.GroupsNames, acl.Delete, next, func(deleted, denied *message.DeleteGroupsResponse) {
		deleted.Results = append(deleted.Results, denied.Results...)
	})
}

// filterGroups is request.Filter for a list of group ids, each of which requires an operation.
func filterGroups[R message.Response](r *request.Request, ids *[]string, o acl.Operation, next func(),
	merge func(resp, denied R)) {
	may := func(id *string) bool { return r.MayGroup(o, *id) }
	request.Filter(r, ids, may, errcode.GroupAuthorizationFailed, next, merge)
}
