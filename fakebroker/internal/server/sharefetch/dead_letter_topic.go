package sharefetch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// errLetterTopic marks dead letter failures that only a config change can fix. They are not retried.
var errLetterTopic = errors.New("dead letter topic")

// checkLetterTopic returns why dead letters cannot be written to a topic, or nil. A topic that can be created
// automatically passes.
func (s *Manager) checkLetterTopic(img *image.Image, name string) error {
	c := s.meta.Config()
	switch prefix := c.String("errors.deadletterqueue.topic.name.prefix"); {
	case img.Feature(cluster.ShareFeature) < 2:
		return fmt.Errorf("%w %s needs share.version 2, and the cluster has %d", errLetterTopic, name,
			img.Feature(cluster.ShareFeature))
	case !strings.HasPrefix(name, prefix):
		return fmt.Errorf("%w %s does not begin with %q (errors.deadletterqueue.topic.name.prefix): "+
			"give the group another errors.deadletterqueue.topic.name", errLetterTopic, name, prefix)
	case img.Topic(name) == nil && !c.Bool("errors.deadletterqueue.auto.create.topics.enable"):
		return fmt.Errorf("%w %s does not exist: make it with %s=true, or set errors.deadletterqueue.auto.create.topics.enable",
			errLetterTopic, name, letterPermission)
	case img.Topic(name) != nil && !strings.EqualFold(img.Configs(config.Resource{Type: config.TopicResource,
		Name: name})[letterPermission], "true"):
		return fmt.Errorf("%w %s does not permit dead letters: set its config %s=true", errLetterTopic, name,
			letterPermission)
	}
	return nil
}

// WarnOfDeadLetterTopics logs a warning when a group is given a dead letter topic that cannot be used. The config is
// still accepted, as in Kafka.
func (s *Manager) WarnOfDeadLetterTopics(img *image.Image, delta *image.Delta) {
	for _, r := range delta.Configs() {
		if name := img.Configs(r)["errors.deadletterqueue.topic.name"]; r.Type == config.GroupResource && name != "" {
			if err := s.checkLetterTopic(img, name); err != nil {
				s.log.Warn("a share group will lose the records that it gives up", "group", r.Name, "err", err)
			}
		}
	}
}

// letterTopic returns the dead letter topic, and creates it if the configs allow that.
func (s *Manager) letterTopic(name string) (*image.Topic, error) {
	if err := s.checkLetterTopic(s.meta.Image(), name); err != nil {
		return nil, err
	}
	if s.meta.Image().Topic(name) == nil {
		if err := s.makeLetterTopic(name); err != nil {
			return nil, fmt.Errorf("make topic %s: %w", name, err)
		}
	}
	if t := s.meta.Image().Topic(name); t != nil {
		return t, nil
	}
	return nil, fmt.Errorf("topic %s was made, and this broker does not know it yet", name)
}

func (s *Manager) makeLetterTopic(name string) error {
	req := message.NewCreateTopicsRequest()
	req.Topics = []message.CreatableTopic{{Name: name, NumPartitions: -1, ReplicationFactor: -1,
		Configs: []message.CreatableTopicConfig{{Name: letterPermission, Value: new("true")}}}}
	result := make(chan error, 1)
	s.opts.Controller.Submit(req, func(resp message.Response, err error) {
		if err == nil {
			for _, t := range resp.(*message.CreateTopicsResponse).Topics {
				if code := errcode.Code(t.ErrorCode); code != errcode.TopicAlreadyExists {
					err = code.Err()
				}
			}
		}
		result <- err
	})
	return s.await(result)
}

// deliver appends a batch to a partition, locally or through its leader, and waits until it is replicated.
func (s *Manager) deliver(ctx context.Context, t *image.Topic, index int32, batch []byte, now time.Time) error {
	img := s.meta.Image()
	p := img.TopicByID(t.ID).Partition(index)
	if p == nil || p.Leader == image.NoLeader {
		return fmt.Errorf("%s-%d has no leader", t.Name, index)
	}
	if p.Leader == s.meta.NodeID {
		next, _, err := s.replicas.AppendInEpoch(t.Name, index, p.LeaderEpoch, now, func(log *storage.Log) (storage.AppendInfo, error) {
			return log.AppendAsLeader(batch, p.LeaderEpoch, storage.FromCoordinator, now)
		})
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, s.meta.Millis("request.timeout.ms"))
		defer cancel()
		if err := s.replicas.AwaitOffset(ctx, t.Name, index, next); err != nil {
			return err
		}
		// Under another leader, those offsets may hold other records.
		_, err = s.replicas.LeaderInEpoch(t.Name, index, p.LeaderEpoch)
		return err
	}
	req := message.NewProduceRequest()
	req.Acks, req.TimeoutMs = -1, int32(s.meta.Config().Int("request.timeout.ms"))
	req.TopicData = []message.TopicProduceData{{Name: t.Name, TopicId: t.ID,
		PartitionData: []message.PartitionProduceData{{Index: index, Records: batch}}}}
	result := make(chan error, 1)
	s.opts.Brokers.Send(img, p.Leader, req, func(resp message.Response, err error) {
		if err == nil {
			for _, topic := range resp.(*message.ProduceResponse).Responses {
				for _, p := range topic.PartitionResponses {
					err = errcode.Code(p.ErrorCode).Err()
				}
			}
		}
		result <- err
	})
	return s.await(result)
}

// await waits for the result of a request to another node, unless the broker stops first.
func (s *Manager) await(result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-s.opts.Tasks.Stopping():
		return errors.New("the broker stops")
	}
}
