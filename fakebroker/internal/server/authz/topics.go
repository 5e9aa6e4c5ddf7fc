package authz

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// authorizeMetadata omits the topics that the client may not describe from a request for all topics. A topic that is
// named gets TOPIC_AUTHORIZATION_FAILED, whether it exists or not. Automatic creation requires CREATE.
func authorizeMetadata(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.MetadataRequest)
	if request.CheckMetadata(req, r.Version) != errcode.None {
		next()
		return
	}
	all := req.Topics == nil || (r.Version == 0 && len(req.Topics) == 0)
	byID := slices.ContainsFunc(req.Topics, func(t message.MetadataRequestTopic) bool { return !t.TopicId.IsZero() })
	nameOf := func(t *message.MetadataRequestTopic) (string, bool) {
		if byID {
			return c.TopicName(true, "", t.TopicId)
		}
		return request.OrEmpty(t.Name), true
	}
	describe := mayTopics(r, acl.Describe)
	allowed, denied := request.Split(req.Topics, func(t *message.MetadataRequestTopic) bool {
		name, known := nameOf(t)
		return !known || describe(name)
	})
	wantsCreation := !all && !byID && req.AllowAutoTopicCreation
	if wantsCreation && c.Config().Bool("auto.create.topics.enable") {
		var uncreated []message.MetadataRequestTopic
		allowed, uncreated = c.creatable(r, allowed)
		denied = append(denied, uncreated...)
	}
	if !all {
		req.Topics = allowed
		if len(allowed) == 0 && len(denied) > 0 && r.Version == 0 { // an empty list would mean all topics
			req.Topics, req.AllowAutoTopicCreation = denied[:1], false
		}
	}
	amend(r, func(m *message.MetadataResponse) {
		if all {
			m.Topics = slices.DeleteFunc(m.Topics, func(t message.MetadataResponseTopic) bool {
				return !r.MaySee(acl.Describe, acl.TopicType, *t.Name)
			})
		}
		if r.Version == 0 && len(allowed) == 0 && !all {
			m.Topics = nil
		}
		m.ClusterAuthorizedOperations = clusterOperations(r, m.ClusterAuthorizedOperations)
		for i := range m.Topics {
			if t := &m.Topics[i]; t.Name != nil && t.ErrorCode == 0 {
				t.TopicAuthorizedOperations = r.AuthorizedOperations(t.TopicAuthorizedOperations, acl.TopicType,
					*t.Name)
			}
		}
		seen := make(map[string]bool, len(denied))
		for _, d := range denied {
			t := message.MetadataResponseTopic{ErrorCode: topicDenied, Name: d.Name,
				TopicId: d.TopicId, TopicAuthorizedOperations: errresp.OperationsOmitted}
			if key := request.OrEmpty(t.Name) + t.TopicId.String(); !seen[key] {
				seen[key], m.Topics = true, append(m.Topics, t)
			}
		}
	})
	next()
}

// creatable splits off the topics that would be created automatically, and that the client may not create.
func (c *checker) creatable(r *request.Request, topics []message.MetadataRequestTopic) (allowed,
	denied []message.MetadataRequestTopic) {
	missing := func(t message.MetadataRequestTopic) bool {
		name := request.OrEmpty(t.Name)
		return c.Image().Topic(name) == nil && controller.ValidateTopicName(name) == ""
	}
	if !slices.ContainsFunc(topics, missing) || r.MayInstead(acl.Create, acl.ClusterType, acl.ClusterName) {
		return topics, nil
	}
	create := mayTopics(r, acl.Create)
	return request.Split(topics, func(t *message.MetadataRequestTopic) bool { return !missing(*t) || create(*t.Name) })
}

// authorizeDescribeTopicPartitions limits the pages to the topics that the client may describe.
func authorizeDescribeTopicPartitions(c *checker, r *request.Request, next func()) {
	req := r.Body.(*message.DescribeTopicPartitionsRequest)
	all := len(req.Topics) == 0
	describe := mayTopics(r, acl.Describe)
	if all {
		for _, name := range c.Image().TopicNames() {
			if req.Cursor == nil || name >= req.Cursor.TopicName {
				req.Topics = append(req.Topics, message.DescribeTopicPartitionsRequestTopicRequest{Name: name})
			}
		}
		describe = cached(func(name string) bool {
			return r.Authorize(acl.Describe, acl.TopicType, name, authorizer.Noted)
		})
	}
	allowed, denied := request.Split(req.Topics, func(t *message.DescribeTopicPartitionsRequestTopicRequest) bool {
		return describe(t.Name)
	})
	req.Topics = allowed
	if all {
		denied = nil
		if req.Cursor != nil && !slices.ContainsFunc(allowed, func(t message.DescribeTopicPartitionsRequestTopicRequest) bool {
			return t.Name == req.Cursor.TopicName
		}) {
			req.Cursor = nil // the cursor's topic was deleted or is hidden
		}
	}
	amend(r, func(described *message.DescribeTopicPartitionsResponse) {
		for i := range described.Topics {
			t := &described.Topics[i]
			t.TopicAuthorizedOperations = r.AuthorizedOperations(t.TopicAuthorizedOperations, acl.TopicType, *t.Name)
		}
		for i := range denied {
			described.Topics = append(described.Topics, message.DescribeTopicPartitionsResponseTopic{ErrorCode: topicDenied,
				Name: &denied[i].Name, TopicAuthorizedOperations: errresp.OperationsOmitted})
		}
	})
	if len(allowed) == 0 { // an empty list would mean all topics
		r.Respond(message.NewDescribeTopicPartitionsResponse())
		return
	}
	next()
}

// authorizeCreateTopics requires CREATE on the cluster or on each topic. The response has a topic's configs only with
// DESCRIBE_CONFIGS.
func authorizeCreateTopics(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.CreateTopicsRequest)
	allowed, denied := req.Topics, []message.CreatableTopic(nil)
	if !r.MayInstead(acl.Create, acl.ClusterType, acl.ClusterName) {
		create := mayTopics(r, acl.Create)
		allowed, denied = request.Split(req.Topics, func(t *message.CreatableTopic) bool { return create(t.Name) })
	}
	visible := cached(func(name string) bool { return r.MaySee(acl.DescribeConfigs, acl.TopicType, name) })
	for _, t := range req.Topics {
		visible(t.Name)
	}
	req.Topics = allowed
	amend(r, func(created *message.CreateTopicsResponse) {
		for i := range created.Topics {
			if t := &created.Topics[i]; t.ErrorCode == 0 && !visible(t.Name) {
				t.TopicConfigErrorCode = topicDenied
				t.NumPartitions = -1
				t.ReplicationFactor = -1
				t.Configs = []message.CreatableTopicConfigs{}
			}
		}
		for _, d := range denied {
			t := message.CreatableTopicResult{}
			t.SetDefaults()
			t.Name = d.Name
			t.ErrorCode = topicDenied
			t.ErrorMessage = new("Authorization failed.")
			created.Topics = append(created.Topics, t)
		}
	})
	r.Continue(len(allowed), len(denied), next)
}

// authorizeDeleteTopics requires DELETE on the cluster, or DESCRIBE and DELETE on each topic. Without DESCRIBE, a
// client does not learn whether a topic exists.
func authorizeDeleteTopics(c *checker, r *request.Request, next func()) {
	if r.MayInstead(acl.Delete, acl.ClusterType, acl.ClusterName) {
		next()
		return
	}
	req := r.Body.(*message.DeleteTopicsRequest)
	describe, remove := mayTopics(r, acl.Describe), mayTopics(r, acl.Delete)
	var requested []string // all checks come first, in Kafka's order
	for _, t := range req.Topics {
		if name, known := c.TopicName(t.Name == nil, request.OrEmpty(t.Name), t.TopicId); known {
			requested = append(requested, name)
		}
	}
	requested = append(requested, req.TopicNames...)
	for _, check := range []func(string) bool{describe, remove} {
		for _, name := range requested {
			check(name)
		}
	}
	names, deniedNames := request.Split(req.TopicNames, func(name *string) bool {
		return describe(*name) && remove(*name)
	})
	topics, denied := request.Split(req.Topics, func(t *message.DeleteTopicState) bool {
		name, known := c.TopicName(t.Name == nil, request.OrEmpty(t.Name), t.TopicId)
		return !known || (describe(name) && remove(name))
	})
	req.TopicNames, req.Topics = names, topics
	amend(r, func(deleted *message.DeleteTopicsResponse) {
		for i := range deniedNames {
			denied = append(denied, message.DeleteTopicState{Name: &deniedNames[i]})
		}
		for _, d := range denied {
			row := message.DeletableTopicResult{Name: d.Name, TopicId: d.TopicId, ErrorCode: topicDenied,
				ErrorMessage: errresp.AuthorizationText(errcode.TopicAuthorizationFailed)}
			if t := c.Image().TopicByID(row.TopicId); t != nil && describe(t.Name) {
				row.Name = &t.Name
			}
			deleted.Responses = append(deleted.Responses, row)
		}
	})
	r.Continue(len(names)+len(topics), len(deniedNames)+len(denied), next)
}

func authorizeCreatePartitions(_ *checker, r *request.Request, next func()) {
	req := r.Body.(*message.CreatePartitionsRequest)
	alter := mayTopics(r, acl.Alter)
	allowed := func(t *message.CreatePartitionsTopic) bool { return alter(t.Name) }
	request.Filter(r, &req.Topics, allowed, errcode.TopicAuthorizationFailed, next,
		func(created, denied *message.CreatePartitionsResponse) {
			created.Results = append(created.Results, denied.Results...)
		})
}
