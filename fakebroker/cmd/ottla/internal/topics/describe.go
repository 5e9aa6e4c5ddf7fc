package topics

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// describeCmd shows the partitions and configs of topics.
type describeCmd struct {
	cli.TableCmd
	Topics          []string `arg:"" optional:"" name:"topic" help:"Topic names. Default: all topics."`
	UnderReplicated bool     `help:"Show only partitions with replicas that are out of sync."`
	Unavailable     bool     `help:"Show only partitions without a leader."`
	Offsets         bool     `help:"Also show the start and end offset of each partition."`
	All             bool     `help:"Also show inherited configs, such as the retention, each with its source."`
}

// topics returns the named topics, or all.
func (c *describeCmd) topics(ctx context.Context, s *cli.Session) ([]admin.Topic, error) {
	if len(c.Topics) == 0 {
		return s.Admin.ListTopics(ctx)
	}
	return s.Topics(ctx, c.Topics...)
}

// RunConnected prints a heading and a table of partitions for each topic. In JSON, each topic is one object.
func (c *describeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	topics, err := c.topics(ctx, s)
	topics = slices.DeleteFunc(topics, func(t admin.Topic) bool { return t.Err != nil })
	var resources []admin.Resource
	for _, t := range topics {
		resources = append(resources, admin.TopicConfigs(t.Name))
	}
	configs, noConfigs := s.Admin.DescribeConfigs(ctx, resources...)
	ranges, noRanges := c.ranges(ctx, s, topics)
	err = cmp.Or(err, noConfigs, noRanges)

	all := cli.NewTable("name", "id", "internal", "replicas", "configs", "partitions", "all_configs")
	for i, t := range topics {
		partitions := c.partitions(t, ranges)
		if len(partitions.Rows) == 0 && len(t.Partitions) > 0 {
			continue // no partition matches --under-replicated or --unavailable
		}
		own, settings := configsOf(configs[i])
		if c.Output != "table" {
			all.Add(t.Name, t.ID.String(), t.Internal, t.Replicas(), own, objects(partitions), objects(settings))
			continue
		}
		printTopic(s.Streams, t, own)
		err = s.Show(partitions, err)
		if c.All {
			err = s.Show(settings, err)
		}
	}
	if c.Output == "table" {
		return err
	}
	if !c.All {
		all.Drop("all_configs")
	}
	return s.Show(all, err)
}

// ranges returns the offsets of all partitions, with --offsets.
func (c *describeCmd) ranges(ctx context.Context, s *cli.Session,
	topics []admin.Topic) (map[admin.TopicPartition]facts.Range, error) {
	if !c.Offsets {
		return nil, nil
	}
	list, err := facts.Ranges(ctx, s.Admin, admin.Latest, facts.Partitions(topics...))
	ranges := map[admin.TopicPartition]facts.Range{}
	for _, r := range list {
		ranges[r.TopicPartition] = r
	}
	return ranges, err
}

func objects(t *cli.Table) (list []json.RawMessage) {
	for _, row := range t.Rows {
		list = append(list, t.Object(row))
	}
	return list
}

// partitions returns a table of the topic's partitions that match the flags.
func (c *describeCmd) partitions(topic admin.Topic, ranges map[admin.TopicPartition]facts.Range) *cli.Table {
	t := cli.NewTable("partition", "leader", "leader_epoch", "replicas", "isr", "offline", "start", "end")
	for _, p := range topic.Partitions {
		filteredOut := (c.UnderReplicated && !p.UnderReplicated()) || (c.Unavailable && p.Leader >= 0)
		if filteredOut {
			continue
		}
		r := ranges[admin.TopicPartition{Topic: topic.Name, Partition: p.ID}]
		t.Add(p.ID, cli.NilIfNegative(p.Leader), cli.NilIfNegative(p.LeaderEpoch), p.Replicas, p.ISR, p.OfflineReplicas,
			cli.NilIfNegative(r.Start), cli.NilIfNegative(r.End))
	}
	if !c.Offsets {
		t.Drop("start", "end")
	}
	return t
}

// printTopic prints the heading of a topic.
func printTopic(io cli.Streams, t admin.Topic, configs map[string]string) {
	var words []string
	for _, k := range sortedKeys(configs) {
		words = append(words, k+"="+configs[k])
	}
	io.Printf("topic %s  id %s  partitions %d  replicas %d  configs %s\n",
		t.Name, t.ID, len(t.Partitions), t.Replicas(), cli.CellText(strings.Join(words, " ")))
}

// configsOf returns the configs that are set on the topic itself, and a table that also has the inherited ones.
func configsOf(topic admin.ResourceConfigs) (own map[string]string, all *cli.Table) {
	own, all = map[string]string{}, cli.NewTable("config", "value", "meaning", "source")
	for _, s := range facts.Settings(topic) {
		if s.Source == "topic" {
			own[s.Name] = s.Value
		}
		all.Add(s.Name, s.Value, cli.NilIfEmpty(s.Meaning), s.Source)
	}
	return own, all
}
