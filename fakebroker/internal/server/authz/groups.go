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

// authorizeGroup requires READ on the group for the requests of classic group members.
func authorizeGroup(_ *checker, r *request.Request, next func()) {
	var id string
	switch req := r.Body.(type) {
	case *message.JoinGroupRequest:
		id = req.GroupId
	case *message.SyncGroupRequest:
		id = req.GroupId
	case *message.HeartbeatRequest:
		id = req.GroupId
	case *message.LeaveGroupRequest:
		id = req.GroupId
	}
	if !r.MayGroup(acl.Read, id) {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	next()
}

// authorizeConsumerGroupHeartbeat requires READ on the group, and DESCRIBE on the subscribed topics.
func authorizeConsumerGroupHeartbeat(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ConsumerGroupHeartbeatRequest)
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

// authorizeFindCoordinator requires DESCRIBE on the group or the transactional id.
func authorizeFindCoordinator(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.FindCoordinatorRequest)
	may, code := func(key *string) bool { return r.MayGroup(acl.Describe, *key) }, errcode.GroupAuthorizationFailed
	switch req.KeyType {
	case cluster.TransactionKey:
		may, code = func(key *string) bool {
			return r.MayTransact(acl.Describe, *key)
		}, errcode.TransactionalIdAuthorizationFailed
	case cluster.ShareKey: // only brokers look for share coordinators
		if !r.MayCluster(acl.ClusterAction) {
			r.Respond(errresp.FindCoordinator(r.Version, req.CoordinatorKeys, func(string) message.Coordinator {
				return errresp.NoCoordinator(errcode.ClusterAuthorizationFailed,
					*errresp.AuthorizationText(errcode.ClusterAuthorizationFailed))
			}))
			return
		}
		next()
		return
	}
	if r.Version < 4 {
		if !may(&req.CoordinatorKey) {
			r.Respond(errresp.FindCoordinator(r.Version, []string{req.CoordinatorKey}, func(string) message.Coordinator { return errresp.NoCoordinator(code, *errresp.AuthorizationText(code)) }))
			return
		}
		next()
		return
	}
	allowed, denied := request.Split(req.CoordinatorKeys, may)
	req.CoordinatorKeys = allowed
	r.Amend(func(resp message.Response) {
		found := resp.(*message.FindCoordinatorResponse)
		for _, key := range denied {
			c := errresp.NoCoordinator(code, "")
			c.Key = key
			found.Coordinators = append(found.Coordinators, c)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

// authorizeOffsetCommit requires READ on the group and on each topic.
func authorizeOffsetCommit(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.OffsetCommitRequest)
	if !r.MayGroup(acl.Read, req.GroupId) {
		r.Respond(errresp.ForGroup(req, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	may := mayTopics(r, acl.Read)
	allowed, denied := request.Split(req.Topics, func(t *message.OffsetCommitRequestTopic) bool {
		name, known := c.TopicName(r.Version >= 10, t.Name, t.TopicId)
		return !known || may(name)
	})
	req.Topics = allowed
	errors := errresp.ForGroup(&message.OffsetCommitRequest{Topics: denied}, r.Version,
		errcode.TopicAuthorizationFailed).(*message.OffsetCommitResponse)
	r.Amend(func(resp message.Response) {
		committed := resp.(*message.OffsetCommitResponse)
		committed.Topics = append(errors.Topics, committed.Topics...)
	})
	r.Continue(len(allowed), len(denied), next)
}

// authorizeOffsetFetch requires DESCRIBE on each group and each topic. A request for all topics gets only those that
// the client may describe.
func authorizeOffsetFetch(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.OffsetFetchRequest)
	if r.Version < 8 {
		authorizeOldOffsetFetch(c, r, req, next)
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
	r.Amend(func(resp message.Response) {
		fetched := resp.(*message.OffsetFetchResponse)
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
		for i := range denied {
			fetched.Groups = append(fetched.Groups, message.OffsetFetchResponseGroup{GroupId: denied[i].GroupId,
				ErrorCode: int16(errcode.GroupAuthorizationFailed)})
		}
	})
	r.Continue(len(groups), len(denied), next)
}

// fetchableOffsets splits topics into those that the client may describe, and error results for the others.
func (c *checker) fetchableOffsets(r *request.Request, topics []message.OffsetFetchRequestTopics) (allowed []message.OffsetFetchRequestTopics, errors []message.OffsetFetchResponseTopics) {
	may := mayTopics(r, acl.Describe)
	allowed, denied := request.Split(topics, func(t *message.OffsetFetchRequestTopics) bool {
		name, known := c.TopicName(r.Version >= 10, t.Name, t.TopicId)
		return !known || may(name)
	})
	for i := range denied {
		t := message.OffsetFetchResponseTopics{Name: denied[i].Name, TopicId: denied[i].TopicId}
		for _, p := range denied[i].PartitionIndexes {
			t.Partitions = append(t.Partitions, message.OffsetFetchResponsePartitions{PartitionIndex: p, CommittedOffset: -1, CommittedLeaderEpoch: -1,
				Metadata: new(string), ErrorCode: int16(errcode.TopicAuthorizationFailed)})
		}
		errors = append(errors, t)
	}
	return allowed, errors
}

// authorizeOldOffsetFetch handles OffsetFetch up to version 7, which names one group.
func authorizeOldOffsetFetch(_ *checker, r *request.Request, req *message.OffsetFetchRequest, next func()) {
	if !r.MayGroup(acl.Describe, req.GroupId) {
		r.Respond(errresp.ForGroup(req, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	may := mayTopics(r, acl.Describe)
	if req.Topics == nil {
		r.Amend(func(resp message.Response) {
			fetched := resp.(*message.OffsetFetchResponse)
			fetched.Topics = slices.DeleteFunc(fetched.Topics, func(t message.OffsetFetchResponseTopic) bool {
				return !may(t.Name)
			})
		})
		next()
		return
	}
	allowed, denied := request.Split(req.Topics, func(t *message.OffsetFetchRequestTopic) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		fetched := resp.(*message.OffsetFetchResponse)
		for i := range denied {
			t := message.OffsetFetchResponseTopic{Name: denied[i].Name}
			for _, p := range denied[i].PartitionIndexes {
				t.Partitions = append(t.Partitions, message.OffsetFetchResponsePartition{PartitionIndex: p, CommittedOffset: -1, CommittedLeaderEpoch: -1,
					Metadata: new(string), ErrorCode: int16(errcode.TopicAuthorizationFailed)})
			}
			fetched.Topics = append(fetched.Topics, t)
		}
	})
	next()
}

// authorizeOffsetDelete requires DELETE on the group, and READ on each topic.
func authorizeOffsetDelete(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.OffsetDeleteRequest)
	if !r.MayGroup(acl.Delete, req.GroupId) {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	may := mayTopics(r, acl.Read)
	allowed, denied := request.Split(req.Topics, func(t *message.OffsetDeleteRequestTopic) bool { return may(t.Name) })
	req.Topics = allowed
	r.Amend(func(resp message.Response) {
		deleted := resp.(*message.OffsetDeleteResponse)
		if deleted.ErrorCode != 0 {
			return
		}
		for i := range denied {
			t := message.OffsetDeleteResponseTopic{Name: denied[i].Name}
			for j := range denied[i].Partitions {
				t.Partitions = append(t.Partitions, message.OffsetDeleteResponsePartition{PartitionIndex: denied[i].Partitions[j].PartitionIndex,
					ErrorCode: int16(errcode.TopicAuthorizationFailed)})
			}
			deleted.Topics = append(deleted.Topics, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

// authorizeListGroups lists all groups for a client that may describe the cluster, and otherwise only the groups that
// it may describe.
func authorizeListGroups(_ *checker, r *request.Request, next func()) {
	if !r.MaySee(acl.Describe, acl.ClusterType, acl.ClusterName) {
		r.Amend(func(resp message.Response) {
			listed := resp.(*message.ListGroupsResponse)
			listed.Groups = slices.DeleteFunc(listed.Groups, func(g message.ListedGroup) bool {
				return !r.MaySee(acl.Describe, acl.GroupType, g.GroupId)
			})
		})
	}
	next()
}

func authorizeDescribeGroups(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeGroupsRequest)
	allowed, denied := request.Split(req.Groups, func(id *string) bool { return r.MayGroup(acl.Describe, *id) })
	req.Groups = allowed
	errors := errresp.ForGroup(&message.DescribeGroupsRequest{Groups: denied}, 0,
		errcode.GroupAuthorizationFailed).(*message.DescribeGroupsResponse)
	r.Amend(func(resp message.Response) {
		described := resp.(*message.DescribeGroupsResponse)
		for i := range described.Groups {
			g := &described.Groups[i]
			g.AuthorizedOperations = r.AuthorizedOperations(g.AuthorizedOperations, acl.GroupType, g.GroupId)
		}
		described.Groups = append(errors.Groups, described.Groups...)
	})
	r.Continue(len(allowed), len(denied), next)
}

const hiddenTopics = "The group has described topic(s) that the client is not authorized to describe."

// authorizeConsumerGroupDescribe requires DESCRIBE on each group. It hides a group that is assigned a topic that the
// client may not describe.
func authorizeConsumerGroupDescribe(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.ConsumerGroupDescribeRequest)
	allowed, denied := request.Split(req.GroupIds, func(id *string) bool { return r.MayGroup(acl.Describe, *id) })
	req.GroupIds = allowed
	errors := errresp.ForGroup(&message.ConsumerGroupDescribeRequest{GroupIds: denied}, 0,
		errcode.GroupAuthorizationFailed).(*message.ConsumerGroupDescribeResponse)
	r.Amend(func(resp message.Response) {
		described := resp.(*message.ConsumerGroupDescribeResponse)
		may := mayTopics(r, acl.Describe)
		for i := range described.Groups {
			g := &described.Groups[i]
			if slices.ContainsFunc(assignedTopics(g), func(name string) bool { return !may(name) }) {
				hidden := message.ConsumerGroupDescribeResponseDescribedGroup{}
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

// assignedTopics returns the topics in the current and target assignments of a group's members.
func assignedTopics(g *message.ConsumerGroupDescribeResponseDescribedGroup) []string {
	var names []string
	for i := range g.Members {
		for _, a := range []*message.ConsumerGroupDescribeResponseAssignment{&g.Members[i].Assignment,
			&g.Members[i].TargetAssignment} {
			for j := range a.TopicPartitions {
				names = append(names, a.TopicPartitions[j].TopicName)
			}
		}
	}
	return names
}

func authorizeDeleteGroups(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DeleteGroupsRequest)
	allowed, denied := request.Split(req.GroupsNames, func(id *string) bool { return r.MayGroup(acl.Delete, *id) })
	req.GroupsNames = allowed
	r.Amend(func(resp message.Response) {
		deleted := resp.(*message.DeleteGroupsResponse)
		for _, id := range denied {
			deleted.Results = append(deleted.Results,
				message.DeletableGroupResult{GroupId: id, ErrorCode: int16(errcode.GroupAuthorizationFailed)})
		}
	})
	r.Continue(len(allowed), len(denied), next)
}
