package topic

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// replicas is the topic's replication factor, if the cluster has that many brokers.
const replicas = 3

// maxAttempts is how often a topic that was just created may seem to be missing. That is about half a minute.
const maxAttempts = 14

// found is the topic as ensure leaves it.
type found struct {
	id      wire.UUID // zero with brokers before 2.8
	made    bool
	repairs []string // what was wrong with its settings, and what was done about it
}

// ensure creates the topic if it is missing, and makes sure that it keeps its records. It tries several times, because
// brokers learn of a new topic one after the other.
func ensure(ctx context.Context, adm *admin.Admin, cl *client.Client, name string) (topic found, err error) {
	for attempt := 1; ; attempt++ {
		var described []admin.Topic
		described, err = adm.DescribeTopics(ctx, name)
		if err == nil {
			topic.id = described[0].ID
			topic.repairs, err = repair(ctx, cl, described[0])
		}
		if !errors.Is(err, errcode.UnknownTopicOrPartition) || attempt == maxAttempts {
			return topic, err
		}
		made, err := create(ctx, adm, name)
		if err == nil && attempt > 1 {
			err = wait.Sleep(ctx, retryBackoff.Exact(attempt-1))
		}
		if err != nil {
			return topic, err
		}
		topic.made = topic.made || made
	}
}

// create creates the topic, and reports whether it did. Another registry may be faster.
func create(ctx context.Context, adm *admin.Admin, name string) (made bool, err error) {
	cluster, err := adm.DescribeCluster(ctx)
	if err == nil {
		_, err = adm.CreateTopics(ctx, admin.NewTopic{Name: name, Partitions: 1,
			Replicas: min(replicas, len(cluster.Brokers)), Configs: map[string]string{"cleanup.policy": "compact"}})
	}
	if err != nil && !errors.Is(err, errcode.TopicAlreadyExists) {
		return false, fmt.Errorf("make the topic %s: %w", name, err)
	}
	return err == nil, nil
}

// repair handles a topic that was created with the cluster's defaults, by hand or automatically. It changes nothing if
// the topic has other data, because compaction would destroy that.
func repair(ctx context.Context, cl *client.Client, t admin.Topic) (repairs []string, err error) {
	adm := admin.New(cl)
	configs, err := adm.DescribeConfigs(ctx, admin.TopicConfigs(t.Name))
	if err != nil {
		return nil, err
	}
	policy, _ := configs[0].Get("cleanup.policy")
	deletes := (policy != "" && !strings.Contains(policy, "compact")) || strings.Contains(policy, "delete")
	if !deletes && len(t.Partitions) == 1 {
		return nil, nil
	}
	if err := checkRecords(ctx, cl, t.Name); err != nil {
		return nil, err
	}
	if n := len(t.Partitions); n != 1 {
		repairs = append(repairs, fmt.Sprintf("it has %d partitions, and only the first is used", n))
	}
	if !deletes {
		return repairs, nil
	}
	_, err = adm.AlterConfigs(ctx, admin.ConfigChange{Resource: admin.TopicConfigs(t.Name), Op: admin.SetConfig,
		Name: "cleanup.policy", Value: "compact"})
	if err != nil {
		return nil, fmt.Errorf("the topic %s has cleanup.policy=%s, which deletes old schemas: "+
			"run 'ottla topics alter %[1]s cleanup.policy=compact'; the registry could not: %[3]w", t.Name, policy, err)
	}
	return append(repairs, fmt.Sprintf("cleanup.policy was %s, which deletes old schemas, and is now compact", policy)), nil
}

// checkRecords returns an error unless all records of the topic are a registry's, in the first partition.
func checkRecords(ctx context.Context, cl *client.Client, name string) error {
	c, err := consumer.New(cl, consumer.Topics(name), consumer.Isolation(consumer.ReadUncommitted), consumer.UntilEnd(),
		consumer.OnTopicReplaced(consumer.ReplacedStop))
	if err != nil {
		return err
	}
	defer c.Close()
	for r, err := range c.Records(ctx) {
		if err != nil {
			return fmt.Errorf("read the topic %s: %w", name, err)
		}
		if r.Partition != 0 || !catalog.IsKey(r.Key) {
			return fmt.Errorf("the topic %s has other data (partition %d, offset %d), and a registry needs a compacted "+
				"topic of its own with one partition: delete it, or name another topic", name, r.Partition, r.Offset)
		}
	}
	return ctx.Err()
}
