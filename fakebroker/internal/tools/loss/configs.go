package loss

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A shift is a change from one rule to another, in some partitions.
type shift struct {
	from, to   rule
	partitions []admin.TopicPartition
}

// shifts keeps partitions with the same rules together, so that a change to a thousand topics has one line.
type shifts []*shift

func (all *shifts) add(from, to rule, partitions ...admin.TopicPartition) {
	if from == to {
		return
	}
	i := slices.IndexFunc(*all, func(s *shift) bool { return s.from == from && s.to == to })
	if i < 0 {
		i = len(*all)
		*all = append(*all, &shift{from: from, to: to})
	}
	(*all)[i].partitions = append((*all)[i].partitions, partitions...)
}

func isMissing(err error) bool {
	return errors.Is(err, errcode.UnknownTopicOrPartition) || errors.Is(err, errcode.InvalidTopicException)
}

func (l lookup) configs(ctx context.Context, changes []admin.ConfigChange) (losses []Loss) {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c admin.ConfigChange) bool { return placeOf(c) < 0 })
	if len(changes) == 0 {
		return nil
	}
	all, err := l.shifts(ctx, changes)
	for _, s := range all {
		losses = append(losses, l.describe(ctx, s)...)
	}
	if err != nil {
		text := fmt.Sprintf("%s may delete records, and its effect cannot be checked: %s", changes[0].Name, firstLine(err))
		losses = append(losses, Loss{Text: text, Records: true})
	}
	return losses
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// shifts returns the rules that the changes replace. With an error, the result may lack some.
func (l lookup) shifts(ctx context.Context, changes []admin.ConfigChange) (all shifts, err error) {
	var names []string
	var atBrokers, resets bool
	for _, c := range changes {
		atBrokers = atBrokers || c.Resource.Type == admin.BrokerResource
		resets = resets || c.Op == admin.DeleteConfig
		names = append(names, c.Resource.Name)
	}
	var topics []admin.Topic
	if atBrokers {
		topics, err = l.adm.ListTopics(ctx)
	} else {
		topics, _ = l.adm.DescribeTopics(ctx, names...) // each row has its own error
	}
	errs := []error{err}
	var resources []admin.Resource
	described := map[string]admin.Topic{}
	for _, t := range topics {
		if t.Err == nil {
			described[t.Name] = t
			resources = append(resources, admin.TopicConfigs(t.Name))
		} else if !isMissing(t.Err) {
			errs = append(errs, t.Err)
		}
	}
	if len(resources) == 0 {
		return nil, errors.Join(errs...)
	}
	configs, err := l.adm.DescribeConfigs(ctx, resources...)
	errs = append(errs, err)
	var brokers map[int32]shift
	if atBrokers || resets {
		brokers, err = l.defaults(ctx, changes)
		errs = append(errs, err)
	}
	for _, topic := range configs {
		if topic.Err == nil {
			all.addTopic(described[topic.Resource.Name], topic, brokers, changes)
		}
	}
	return all, errors.Join(errs...)
}

// defaults returns the rule of each running broker, before and after the changes.
func (l lookup) defaults(ctx context.Context, changes []admin.ConfigChange) (map[int32]shift, error) {
	cluster, err := l.adm.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	running := slices.DeleteFunc(cluster.Brokers, func(b admin.Broker) bool { return b.Fenced })
	var resources []admin.Resource
	for _, b := range running {
		resources = append(resources, admin.BrokerConfigs(b.ID))
	}
	rows, err := l.adm.DescribeConfigs(ctx, resources...)
	brokers := map[int32]shift{}
	for i, row := range rows {
		if row.Err == nil {
			brokers[running[i].ID] = shift{from: brokerRule(row, nil), to: brokerRule(row, changes)}
		}
	}
	return brokers, err
}

// addTopic adds a shift for each partition. Replicas on brokers with different defaults may add several.
func (all *shifts) addTopic(t admin.Topic, configs admin.ResourceConfigs, brokers map[int32]shift,
	changes []admin.ConfigChange) {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c admin.ConfigChange) bool {
		return c.Resource != configs.Resource
	})
	onBroker := func(id int32) (from, to rule) {
		from = topicRule(configs)
		to = from
		defaults, known := brokers[id]
		if known {
			from = inherit(configs, defaults.from)
			to = inherit(configs, defaults.to)
		}
		for _, c := range changes {
			if place := placeOf(c); c.Op != admin.DeleteConfig {
				to[place] = c.Value
			} else if known {
				to[place] = defaults.to[place]
			}
		}
		return from, to
	}
	for _, p := range t.Partitions {
		seen := map[[2]rule]bool{}
		for _, id := range p.Replicas {
			from, to := onBroker(id)
			if !seen[[2]rule{from, to}] {
				seen[[2]rule{from, to}] = true
				all.add(from, to, admin.TopicPartition{Topic: t.Name, Partition: p.ID})
			}
		}
	}
}
