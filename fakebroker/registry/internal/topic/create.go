package topic

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// replicas is the topic's replication factor, if the cluster has that many brokers.
const replicas = 3

// ensure creates the topic if it is missing, and reports whether it did.
func ensure(ctx context.Context, cl *client.Client, name string) (made bool, err error) {
	adm := admin.New(cl)
	if err := check(ctx, adm, name); !errors.Is(err, errcode.UnknownTopicOrPartition) {
		return false, err
	}
	cluster, err := adm.DescribeCluster(ctx)
	if err == nil {
		_, err = adm.CreateTopics(ctx, admin.NewTopic{Name: name, Partitions: 1, Replicas: min(replicas, len(cluster.Brokers)),
			Configs: map[string]string{"cleanup.policy": "compact"}})
	}
	made = err == nil
	if !made && !errors.Is(err, errcode.TopicAlreadyExists) { // another registry may have been faster
		return false, fmt.Errorf("make the topic %s: %w", name, err)
	}
	if err := adm.AwaitTopic(ctx, name); made || err != nil {
		return made, err
	}
	return false, check(ctx, adm, name)
}

// check returns an error unless the topic has one partition and never deletes records by retention.
func check(ctx context.Context, adm *admin.Admin, name string) error {
	found, err := adm.DescribeTopics(ctx, name)
	if err != nil {
		return err
	}
	if n := len(found[0].Partitions); n != 1 {
		return fmt.Errorf("the topic %s has %d partitions, and a registry needs one: name another topic", name, n)
	}
	configs, err := adm.DescribeConfigs(ctx, admin.TopicConfigs(name))
	if err != nil {
		return err
	}
	if policy, _ := configs[0].Get("cleanup.policy"); (policy != "" && !strings.Contains(policy, "compact")) || strings.Contains(policy, "delete") {
		return fmt.Errorf("the topic %s has cleanup.policy=%s, which deletes old schemas: run 'ottla topics alter %s cleanup.policy=compact'", name, policy, name)
	}
	return nil
}
