package kafkacli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/groups"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// StreamsGroupsCmd is Apache Kafka's kafka-streams-groups, with its flags and its tables.
type StreamsGroupsCmd struct {
	kafkaGroups
	Topology                bool     `xor:"view" help:"Describe the topology, if the broker keeps descriptions."`
	InputTopic              []string `xor:"topics" sep:"none" placeholder:"NAME[:P,P...]" help:"A topic whose offsets are moved or deleted (may be repeated)."`
	AllInputTopics          bool     `xor:"topics" help:"All topics with a committed offset."`
	DeleteInternalTopic     []string `xor:"internal" placeholder:"NAME" help:"With --reset-offsets --execute: delete these internal topics."`
	DeleteAllInternalTopics bool     `xor:"internal" help:"With --delete, or --reset-offsets --execute: delete all internal topics."`
}

// Run lists, describes or deletes streams groups, or resets or deletes their offsets.
func (c *StreamsGroupsCmd) Run(ctx context.Context, std cli.Streams) error {
	return c.run(ctx, std, admin.StreamsGroup, len(c.InputTopic) > 0 || c.AllInputTopics, func(ctx context.Context, groups []admin.Group) error {
		toDelete, err := c.internalTopics(groups)
		switch {
		case err != nil:
		case c.Delete:
			var names string
			names, err = c.delete(ctx, groups)
			if err == nil && len(toDelete) > 0 {
				_, err = c.Admin.DeleteTopics(ctx, toDelete...)
				if err == nil {
					c.Printf("Deletion of associated internal topics of the streams groups (%s) was successful.\n", names)
				}
			}
		case c.ResetOffsets:
			err = c.reset(ctx, groups, c.InputTopic, "GROUP:30|TOPIC:30|PARTITION:10|NEW-OFFSET")
			if err == nil && c.Execute && len(toDelete) > 0 {
				_, err = c.Admin.DeleteTopics(ctx, toDelete...)
			}
		case c.DeleteOffsets:
			err = c.deleteOffsets(ctx, c.Group[0])
		case c.Topology:
			err = c.describeEach(ctx, groups, (*kafkaGroups).topology)
		default:
			err = c.describeEach(ctx, groups, (*kafkaGroups).describeStreamsGroup)
		}
		return err
	})
}

// internalName matches the ends of the names that Kafka Streams gives to internal topics.
var internalName = lazy.Regexp(`-(changelog|repartition|(?i:subscription-(registration|response))(-\d+)?-topic)$`)

// internalTopics returns the internal topics that the flags select for deletion. It takes only topics that are named
// after the group, because a topology may use an application's own topic as a changelog.
func (c *StreamsGroupsCmd) internalTopics(groups []admin.Group) (all []string, err error) {
	for _, g := range groups {
		for _, part := range g.Topology {
			for _, name := range slices.Concat(part.Changelogs, part.Sinks) {
				if strings.HasPrefix(name, g.ID+"-") && internalName().MatchString(name) {
					all = append(all, name)
				} else if c.DeleteAllInternalTopics {
					c.Notef("topic %s stays: its name is not that of an internal topic of group %s", name, g.ID)
				}
			}
		}
	}
	if c.DeleteAllInternalTopics {
		return all, nil
	}
	for _, name := range c.DeleteInternalTopic {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("--delete-internal-topic %s: the internal topics are %v", name, all)
		}
	}
	return c.DeleteInternalTopic, nil
}

func (c *StreamsGroupsCmd) deleteOffsets(ctx context.Context, group string) error {
	partitions, err := c.ResolvePartitions(ctx, c.InputTopic)
	if c.AllInputTopics {
		var committed []admin.GroupOffset
		committed, err = c.Admin.ListGroupOffsetsNow(ctx, group)
		for _, o := range committed {
			partitions = append(partitions, o.TopicPartition)
		}
	}
	if err != nil {
		return err
	}
	c.warnOfLists(ctx, groups.WarnOfDeletedLists, []string{group}, partitions...)
	deleted, err := c.Admin.DeleteGroupOffsets(ctx, group, partitions...)
	if err == nil {
		c.Printf("Request succeeded for deleting offsets from group %s.\n\n", group)
	}
	var rows [][]any
	for _, d := range deleted {
		rows = append(rows, []any{d.Topic, d.Partition, statusText(d.Err)})
	}
	c.table("TOPIC:15|PARTITION:10|STATUS", rows)
	return err
}
