package admin

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

// MorePartitions gives a topic more partitions, up to Total. Kafka cannot remove partitions.
type MorePartitions struct {
	Topic string
	Total int
	// Assignment optionally places the replicas: a list of broker ids for each new partition, in order.
	Assignment [][]int32
}

// GrownTopic is a row of CreatePartitions.
type GrownTopic struct {
	Topic string
	Err   error
}

// CreatePartitions adds partitions to topics. After that, new records of a key may go to another partition than the older
// ones.
func (a *Admin) CreatePartitions(ctx context.Context, topics ...MorePartitions) ([]GrownTopic, error) {
	return a.createPartitions(ctx, topics, false)
}

// ValidatePartitions checks whether CreatePartitions would succeed. It changes nothing.
func (a *Admin) ValidatePartitions(ctx context.Context, topics ...MorePartitions) ([]GrownTopic, error) {
	return a.createPartitions(ctx, topics, true)
}

func (a *Admin) createPartitions(ctx context.Context, topics []MorePartitions, validateOnly bool) ([]GrownTopic, error) {
	errs := a.rounds(ctx, len(topics), throttled, func(ctx context.Context, left []int, errs []error) {
		req := message.NewCreatePartitionsRequest()
		req.TimeoutMs, req.ValidateOnly = a.brokerTimeoutMs(ctx), validateOnly
		for _, i := range left {
			req.Topics = append(req.Topics, topics[i].growable())
		}
		resp, err := request[*message.CreatePartitionsResponse](ctx, a, client.Controller(), req)
		if err != nil {
			setAll(errs, left, err)
			return
		}
		results := byName(resp.Results, func(r message.CreatePartitionsTopicResult) string { return r.Name })
		for _, i := range left {
			r, ok := results[topics[i].Topic]
			errs[i] = resultError("create partitions of", topics[i].Topic, ok, r.ErrorCode, r.ErrorMessage)
		}
	})
	rows := make([]GrownTopic, len(topics))
	for i, err := range errs {
		rows[i] = GrownTopic{topics[i].Topic, err}
	}
	return rows, outcome(ctx, errs)
}

// growable converts the request for the protocol.
func (t MorePartitions) growable() message.CreatePartitionsTopic {
	out := message.CreatePartitionsTopic{Name: t.Topic, Count: clamp32(t.Total)}
	for _, brokers := range t.Assignment {
		out.Assignments = append(out.Assignments, message.CreatePartitionsAssignment{BrokerIds: brokers})
	}
	return out
}
