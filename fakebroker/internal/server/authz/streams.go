package authz

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeStreamsGroupDescribe requires DESCRIBE on each group. It hides a group whose topology has a topic that the
// client may not describe.
func authorizeStreamsGroupDescribe(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.StreamsGroupDescribeRequest)
	filterGroups(r, &req.GroupIds, acl.Describe, next, func(described, denied *message.StreamsGroupDescribeResponse) {
		may := mayTopics(r, acl.Describe)
		for i := range described.Groups {
			g := &described.Groups[i]
			if _, denied := request.Split(describedTopics(g.Topology), func(name *string) bool { return may(*name) }); len(denied) > 0 {
				*g = message.StreamsGroupDescribeResponseDescribedGroup{GroupId: g.GroupId, ErrorCode: topicDenied,
					ErrorMessage: new(hiddenTopics), AuthorizedOperations: errresp.OperationsOmitted}
			}
			g.AuthorizedOperations = r.AuthorizedOperations(g.AuthorizedOperations, acl.GroupType, g.GroupId)
		}
		described.Groups = append(denied.Groups, described.Groups...)
	})
}

// describedTopics returns all topics of a topology.
func describedTopics(t *message.StreamsGroupDescribeResponseTopology) (names []string) {
	if t == nil {
		return nil
	}
	for _, s := range t.Subtopologies {
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		for _, list := range [][]message.StreamsGroupDescribeResponseTopicInfo{s.RepartitionSourceTopics,
			s.StateChangelogTopics} {
			for _, topic := range list {
				names = append(names, topic.Name)
			}
		}
	}
	return names
}
