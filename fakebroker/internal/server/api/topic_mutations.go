package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// strictSince are the first versions in which a change over the quota is rejected (KIP-599). Older clients are only
// throttled afterwards.
var strictSince = map[wire.Key]int16{wire.KeyCreateTopics: 6, wire.KeyDeleteTopics: 5, wire.KeyCreatePartitions: 3}

// handleMutation forwards CreateTopics, DeleteTopics or CreatePartitions, without the topics that exceed
// controller_mutation_rate.
func handleMutation(b *Node, r *request.Request) {
	if !r.Metered() {
		handleByController(b, r)
		return
	}
	may := func(partitions int) bool { return r.MayMutate(partitions, r.Version >= strictSince[r.Key]) }
	forward := func() { handleByController(b, r) }
	const code = errcode.ThrottlingQuotaExceeded
	img := b.Image()
	switch req := r.Body.(type) {
	case *message.CreateTopicsRequest:
		allowed := func(t *message.CreatableTopic) bool {
			return req.ValidateOnly || img.Topic(t.Name) != nil || controller.ValidateTopicName(t.Name) != "" ||
				may(b.partitionsOf(t))
		}
		request.Filter(r, &req.Topics, allowed, code, forward, func(resp, refused *message.CreateTopicsResponse) {
			resp.Topics = append(resp.Topics, refused.Topics...)
		})
	case *message.DeleteTopicsRequest:
		topicOf := func(name *string, id wire.UUID) *image.Topic {
			if name != nil {
				return img.Topic(*name)
			}
			return img.TopicByID(id)
		}
		mayDelete := func(t *image.Topic) bool { return t == nil || may(len(t.Partitions)) }
		topics, refused := request.Split(req.Topics, func(t *message.DeleteTopicState) bool {
			return mayDelete(topicOf(t.Name, t.TopicId))
		})
		names, refusedNames := request.Split(req.TopicNames, func(name *string) bool {
			return mayDelete(img.Topic(*name))
		})
		for i := range refusedNames {
			refused = append(refused, message.DeleteTopicState{Name: &refusedNames[i]})
		}
		req.Topics = topics
		req.TopicNames = names
		r.Amend(func(resp message.Response) {
			deleted := resp.(*message.DeleteTopicsResponse)
			for _, topic := range refused {
				t := topicOf(topic.Name, topic.TopicId)
				deleted.Responses = append(deleted.Responses,
					message.DeletableTopicResult{Name: &t.Name, TopicId: t.ID, ErrorCode: int16(code)})
			}
		})
		r.Continue(len(topics)+len(names), len(refused), forward)
	case *message.CreatePartitionsRequest:
		allowed := func(t *message.CreatePartitionsTopic) bool {
			there := img.Topic(t.Name)
			return req.ValidateOnly || there == nil || int(t.Count) <= len(there.Partitions) ||
				may(int(t.Count)-len(there.Partitions))
		}
		request.Filter(r, &req.Topics, allowed, code, forward, func(resp, refused *message.CreatePartitionsResponse) {
			resp.Results = append(resp.Results, refused.Results...)
		})
	}
}

// partitionsOf returns how many partitions a new topic gets.
func (b *Node) partitionsOf(t *message.CreatableTopic) int {
	switch {
	case len(t.Assignments) > 0:
		return len(t.Assignments)
	case t.NumPartitions > 0:
		return int(t.NumPartitions)
	}
	return int(b.Config().Int("num.partitions"))
}
