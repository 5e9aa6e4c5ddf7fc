package authz

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeStreamsGroupHeartbeat requires READ on the group, and DESCRIBE on all topics of the topology.
func authorizeStreamsGroupHeartbeat(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.StreamsGroupHeartbeatRequest)
	if !r.MayGroup(acl.Read, req.GroupId) {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	names := request.StreamsTopics(req)
	if request.CheckStreamsTopics(names) != "" {
		next() // the handler rejects the topology
		return
	}
	if _, denied := request.Split(names, func(t *string) bool { return r.May(acl.Describe, acl.TopicType, *t) }); len(denied) > 0 {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.TopicAuthorizationFailed))
		return
	}
	next()
}

func authorizeStreamsTopologyDescription(_ *checker, r *request.Request, next func()) {
	if !r.MayGroup(acl.Read, r.Body.(*message.StreamsGroupTopologyDescriptionUpdateRequest).GroupId) {
		r.Respond(errresp.ForGroup(r.Body, r.Version, errcode.GroupAuthorizationFailed))
		return
	}
	next()
}

// authorizeStreamsGroupDescribe requires DESCRIBE on each group. It hides a group whose topology has a topic that the
// client may not describe.
func authorizeStreamsGroupDescribe(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.StreamsGroupDescribeRequest)
	allowed, denied := request.Split(req.GroupIds, func(id *string) bool { return r.MayGroup(acl.Describe, *id) })
	req.GroupIds = allowed
	errors := errresp.ForGroup(&message.StreamsGroupDescribeRequest{GroupIds: denied}, 0,
		errcode.GroupAuthorizationFailed).(*message.StreamsGroupDescribeResponse)
	r.Amend(func(resp message.Response) {
		described := resp.(*message.StreamsGroupDescribeResponse)
		may := mayTopics(r, acl.Describe)
		for i := range described.Groups {
			g := &described.Groups[i]
			if _, denied := request.Split(describedTopics(g.Topology), func(name *string) bool { return may(*name) }); len(denied) > 0 {
				hidden := message.StreamsGroupDescribeResponseDescribedGroup{}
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

// describedTopics returns all topics of a topology.
func describedTopics(t *message.StreamsGroupDescribeResponseTopology) (names []string) {
	if t == nil {
		return nil
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		for _, list := range [][]message.StreamsGroupDescribeResponseTopicInfo{s.RepartitionSourceTopics,
			s.StateChangelogTopics} {
			for j := range list {
				names = append(names, list[j].Name)
			}
		}
	}
	return names
}
