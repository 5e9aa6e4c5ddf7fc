package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// NewTopic is a topic for CreateTopics and EnsureTopics. Only Name is required. If Partitions or Replicas is zero, the
// broker's num.partitions or default.replication.factor applies; brokers before 2.4 require both.
type NewTopic struct {
	Name       string
	Partitions int
	Replicas   int
	// Assignment places the replicas yourself. It maps each partition to broker ids, with the preferred leader first.
	// Partitions and Replicas must then be zero.
	Assignment map[int32][]int32
	// Configs holds topic configurations by Kafka's names, such as "retention.ms".
	Configs map[string]string
}

// CreatedTopic is a row of CreateTopics.
type CreatedTopic struct {
	Name       string
	ID         wire.UUID         // zero with brokers before 2.8
	Partitions int               // -1 if the broker does not return it: before 2.4, or without the right to see configurations
	Replicas   int               // -1 likewise
	Configs    map[string]string // all configurations of the new topic, with defaults; nil if Partitions is -1
	Err        error
}

// CreateTopics creates topics. One that exists is an error in its row that matches errcode.TopicAlreadyExists; EnsureTopics
// accepts it. Other brokers may know a new topic a moment later: use AwaitTopic to wait.
func (a *Admin) CreateTopics(ctx context.Context, topics ...NewTopic) ([]CreatedTopic, error) {
	return a.createTopics(ctx, topics, false)
}

// ValidateTopics checks whether CreateTopics would succeed. It creates nothing.
func (a *Admin) ValidateTopics(ctx context.Context, topics ...NewTopic) ([]CreatedTopic, error) {
	return a.createTopics(ctx, topics, true)
}

func (a *Admin) createTopics(ctx context.Context, topics []NewTopic, validateOnly bool) ([]CreatedTopic, error) {
	rows := make([]CreatedTopic, len(topics))
	for i, t := range topics {
		rows[i] = CreatedTopic{Name: t.Name, Partitions: -1, Replicas: -1}
	}
	errs := a.rounds(ctx, len(topics), throttled, func(ctx context.Context, left []int, errs []error) {
		req := message.NewCreateTopicsRequest()
		req.TimeoutMs, req.ValidateOnly = a.brokerTimeoutMs(ctx), validateOnly
		for _, i := range left {
			req.Topics = append(req.Topics, topics[i].creatable())
		}
		resp, err := request[*message.CreateTopicsResponse](ctx, a, client.Controller(), adapt(req, adaptCreateTopics))
		if err != nil {
			setAll(errs, left, err)
			return
		}
		results := byName(resp.Topics, func(t message.CreatableTopicResult) string { return t.Name })
		for _, i := range left {
			t, ok := results[topics[i].Name]
			errs[i] = resultError("create topic", topics[i].Name, ok, t.ErrorCode, t.ErrorMessage)
			if ok {
				rows[i] = createdTopic(t)
			}
		}
	})
	for i, err := range errs {
		rows[i].Err = err
	}
	return rows, outcome(ctx, errs)
}

func createdTopic(t message.CreatableTopicResult) CreatedTopic {
	row := CreatedTopic{Name: t.Name, ID: t.TopicId, Partitions: int(t.NumPartitions), Replicas: int(t.ReplicationFactor)}
	for _, c := range t.Configs {
		if row.Configs == nil {
			row.Configs = make(map[string]string, len(t.Configs))
		}
		row.Configs[c.Name] = text(c.Value)
	}
	return row
}

// creatable converts the topic for the protocol, where -1 means the broker's default.
func (t NewTopic) creatable() message.CreatableTopic {
	c := message.CreatableTopic{Name: t.Name, NumPartitions: -1, ReplicationFactor: -1}
	if t.Partitions != 0 {
		c.NumPartitions = clamp32(t.Partitions)
	}
	if t.Replicas != 0 {
		c.ReplicationFactor = clamp16(t.Replicas)
	}
	for _, p := range slices.Sorted(maps.Keys(t.Assignment)) {
		c.Assignments = append(c.Assignments, message.CreatableReplicaAssignment{PartitionIndex: p, BrokerIds: t.Assignment[p]})
	}
	for _, k := range slices.Sorted(maps.Keys(t.Configs)) {
		c.Configs = append(c.Configs, message.CreatableTopicConfig{Name: k, Value: new(t.Configs[k])})
	}
	return c
}

// DeletedTopic is a row of DeleteTopics.
type DeletedTopic struct {
	Name string
	ID   wire.UUID // zero with brokers before 2.8
	Err  error
}

// DeleteTopics deletes topics with all their records.
func (a *Admin) DeleteTopics(ctx context.Context, names ...string) ([]DeletedTopic, error) {
	names = unique(names)
	rows := make([]DeletedTopic, len(names))

	errs := a.rounds(ctx, len(names), throttled, func(ctx context.Context, left []int, errs []error) {
		req := message.NewDeleteTopicsRequest()
		req.TimeoutMs = a.brokerTimeoutMs(ctx)
		for _, i := range left {
			req.Topics = append(req.Topics, message.DeleteTopicState{Name: new(names[i])})
		}
		req.TopicNames = at(names, left)
		resp, err := request[*message.DeleteTopicsResponse](ctx, a, client.Controller(), adapt(req, adaptDeleteTopics))
		if err != nil {
			setAll(errs, left, err)
			return
		}
		results := byName(resp.Responses, func(t message.DeletableTopicResult) string { return text(t.Name) })
		for _, i := range left {
			t, ok := results[names[i]]
			errs[i] = resultError("delete topic", names[i], ok, t.ErrorCode, t.ErrorMessage)
			if ok {
				rows[i].ID = t.TopicId
			}
		}
	})
	for i, err := range errs {
		rows[i].Name, rows[i].Err = names[i], err
	}
	return rows, outcome(ctx, errs)
}

// setAll sets the error of a whole request in each of its rows.
func setAll(errs []error, left []int, err error) {
	for _, i := range left {
		errs[i] = err
	}
}

// byName indexes the rows of a response by key, because brokers do not keep the order of the request.
func byName[K comparable, R any](rows []R, name func(R) K) map[K]R {
	m := make(map[K]R, len(rows))
	for _, r := range rows {
		m[name(r)] = r
	}
	return m
}
