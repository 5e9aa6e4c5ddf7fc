package fakebroker

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// CreateTopic creates a topic and waits until clients can use it. The error matches the errcode.Code that a client would
// get.
func (k *Cluster) CreateTopic(ctx context.Context, t TopicSpec) error {
	return k.createTopics(ctx, []TopicSpec{t}, false)
}

func (k *Cluster) createTopics(ctx context.Context, topics []TopicSpec, mayExist bool) error {
	if len(topics) == 0 {
		return nil
	}
	if n := oneRequest(topics); n < len(topics) {
		return errors.Join(k.createTopics(ctx, topics[:n], mayExist), k.createTopics(ctx, topics[n:], mayExist))
	}
	req := message.NewCreateTopicsRequest()
	for _, t := range topics {
		ct := message.CreatableTopic{Name: t.Name, NumPartitions: int32(t.Partitions), ReplicationFactor: int16(t.Replicas)}
		if t.Replicas == 0 {
			ct.ReplicationFactor = int16(k.defaultReplicas())
		}
		for name, value := range t.Configs {
			ct.Configs = append(ct.Configs, message.CreatableTopicConfig{Name: name, Value: &value})
		}
		req.Topics = append(req.Topics, ct)
	}
	var resp message.Response
	before, attempts := newestImage(k), 0
	err := atAny(ctx, k, func(ctx context.Context, b *server.Broker) (err error) {
		attempts++
		resp, err = b.Propose(ctx, req)
		return err
	})
	if err != nil {
		return fmt.Errorf("create topics: %w", err)
	}
	created, ok := resp.(*message.CreateTopicsResponse)
	if !ok {
		return fmt.Errorf("create topics: the controller responded with %T", resp)
	}
	var errs []error
	for i := range created.Topics {
		t := &created.Topics[i]
		code := errcode.Code(t.ErrorCode)
		ours := attempts > 1 && before.Topic(t.Name) == nil // the previous controller created it but did not respond
		acceptable := code == errcode.TopicAlreadyExists && (mayExist || ours)
		if code == errcode.None || acceptable {
			continue
		}
		errs = append(errs, fmt.Errorf("create topic %q: %w", t.Name, coded(t.ErrorCode, t.ErrorMessage)))
	}
	if len(errs) == 0 && k.settings.several() { // clients may contact any broker
		for _, t := range topics {
			errs = append(errs, k.AwaitTopic(ctx, t.Name))
		}
	}
	return errors.Join(errs...)
}

// oneRequest returns how many of the topics fit into one CreateTopics request, at least one.
func oneRequest(topics []TopicSpec) int {
	records := 0
	for i, t := range topics {
		records += 1 + max(t.Partitions, 1) + len(t.Configs)
		if records > controller.MaxBatchRecords && i > 0 {
			return i
		}
	}
	return len(topics)
}

// defaultReplicas is default.replication.factor, or the number of brokers if there are fewer.
func (k *Cluster) defaultReplicas() int {
	layers, err := config.NewLayers(k.brokers[0].layers)
	if err != nil {
		return 1 // it would not have started
	}
	return min(int(layers.Int("default.replication.factor")), len(k.brokers))
}
