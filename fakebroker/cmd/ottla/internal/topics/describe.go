package topics

import (
	"context"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// describeCmd shows the partitions and configs of topics.
type describeCmd struct {
	cli.Connection
	cli.OutputFlag
	Topics          []string `arg:"" optional:"" name:"topic" help:"Topic names. Default: all topics."`
	UnderReplicated bool     `help:"Show only partitions with replicas that are out of sync."`
	Unavailable     bool     `help:"Show only partitions without a leader."`
}

// topics returns the named topics, or all.
func (c *describeCmd) topics(ctx context.Context, s *cli.Session) ([]admin.Topic, error) {
	if len(c.Topics) == 0 {
		return s.Admin.ListTopics(ctx)
	}
	return s.Topics(ctx, c.Topics...)
}

// Run prints a heading and a table of partitions for each topic. In JSON, each topic is one object.
func (c *describeCmd) Run(ctx context.Context, io cli.Streams) error {
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		topics, err := c.topics(ctx, s)
		var resources []admin.Resource
		for _, t := range topics {
			if t.Err == nil {
				resources = append(resources, admin.TopicConfigs(t.Name))
			}
		}
		configs, configErr := s.Admin.DescribeConfigs(ctx, resources...)
		changed := map[string]map[string]string{}
		for _, r := range configs {
			changed[r.Resource.Name] = setOnTopic(r)
		}
		if err == nil {
			err = configErr
		}
		all := cli.NewTable("name", "id", "internal", "replicas", "configs", "partitions")
		for _, t := range topics {
			if t.Err != nil {
				continue
			}
			partitions := c.partitions(t)
			if len(partitions.Rows) == 0 && len(t.Partitions) > 0 {
				continue // no partition matches --under-replicated or --unavailable
			}
			if c.Output == "table" {
				printTopic(io, t, changed[t.Name])
				if err := partitions.Print(io.Out, "table"); err != nil {
					return err
				}
				continue
			}
			list := []rawJSON{}
			for _, row := range partitions.Rows {
				list = append(list, partitions.Object(row))
			}
			all.Add(t.Name, t.ID.String(), t.Internal, t.Replicas(), changed[t.Name], list)
		}
		if c.Output == "table" {
			return err
		}
		return c.Show(io, all, err)
	})
}

// rawJSON is a value that is already encoded.
type rawJSON []byte

// MarshalJSON implements json.Marshaler.
func (r rawJSON) MarshalJSON() ([]byte, error) { return r, nil }

// partitions returns a table of the topic's partitions that match the flags.
func (c *describeCmd) partitions(topic admin.Topic) *cli.Table {
	t := cli.NewTable("partition", "leader", "leader_epoch", "replicas", "isr", "offline")
	for _, p := range topic.Partitions {
		filteredOut := (c.UnderReplicated && !p.UnderReplicated()) || (c.Unavailable && p.Leader >= 0)
		if filteredOut {
			continue
		}
		t.Add(p.ID, cli.NilIfNegative(p.Leader), cli.NilIfNegative(p.LeaderEpoch), p.Replicas, p.ISR, p.OfflineReplicas)
	}
	return t
}

// printTopic prints the heading of a topic.
func printTopic(io cli.Streams, t admin.Topic, configs map[string]string) {
	var words []string
	for _, k := range sortedKeys(configs) {
		words = append(words, k+"="+configs[k])
	}
	fmt.Fprintf(io.Out, "topic %s  id %s  partitions %d  replicas %d  configs %s\n", t.Name, t.ID, len(t.Partitions), t.Replicas(), cli.CellText(strings.Join(words, " ")))
}

// setOnTopic returns the configs that are set on the topic itself, without those inherited from the broker.
func setOnTopic(r admin.ResourceConfigs) map[string]string {
	set := map[string]string{}
	for _, e := range r.Entries {
		if e.Source == admin.SourceTopic {
			if e.Value != nil {
				set[e.Name] = *e.Value
			} else {
				set[e.Name] = ""
			}
		}
	}
	return set
}
