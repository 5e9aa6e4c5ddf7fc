package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// deleteOffsetsCmd deletes the committed offsets that a group has in some topics.
type deleteOffsetsCmd struct {
	cli.TableCmd
	Group string   `arg:"" help:"Group name. It may be running, if no member subscribes to the topics."`
	Topic []string `required:"" placeholder:"NAME[:P,P...]" sep:"none" help:"Topic or partitions, such as orders or orders:0,3 (may be repeated)."`
	Yes   bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// RunConnected prints the offsets, and deletes them with --yes.
func (c *deleteOffsetsCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, err := describeGroups(ctx, s, []string{c.Group})
	if err != nil {
		return err
	}
	offsets, err := c.chosen(ctx, s, groups[0])
	if err != nil {
		return err
	}
	WarnOfDeletedLists(s, c.Group, offsets)

	var deleted map[admin.TopicPartition]bool
	if c.Yes {
		deleted, err = deleteOffsets(ctx, s, groups[0], offsets)
	}
	if errors.Is(err, errcode.GroupSubscribedToTopic) || errors.Is(err, errcode.NonEmptyGroup) {
		err = fmt.Errorf("%w\nottla: stop its consumers first: 'ottla groups members %s' shows them", err, cli.ShellWord(c.Group))
	}
	t := cli.NewTable("group", "topic", "partition", "committed", "deleted")
	for _, o := range offsets {
		t.Add(c.Group, o.Topic, o.Partition, cli.NilIfNegative(o.Offset), deleted[o.TopicPartition])
	}
	err = s.Show(t, err)
	if !c.Yes {
		s.Notef("nothing was deleted: add --yes to delete these offsets")
	}
	return err
}

// chosen returns the offsets that --topic names. A name without any is an error, because it is probably misspelt.
func (c *deleteOffsetsCmd) chosen(ctx context.Context, s *cli.Session, g admin.Group) ([]admin.GroupOffset, error) {
	all, err := committedOffsets(ctx, s, g)
	if err != nil {
		return nil, err
	}
	named := map[admin.TopicPartition]bool{}
	for _, arg := range c.Topic {
		partitions, topic, err := cli.ParseTopicPartitions(arg)
		switch {
		case err != nil:
			return nil, cli.Usagef("--topic %s: %w", arg, err)
		case partitions != nil && g.Type == admin.ShareGroup:
			return nil, cli.Usagef("--topic %s: a share group loses the offsets of whole topics: leave out the partitions", arg)
		}
		found := false
		for _, o := range all {
			if o.Topic == topic || slices.Contains(partitions, o.TopicPartition) {
				named[o.TopicPartition], found = true, true
			}
		}
		if !found {
			return nil, fmt.Errorf("group %q has no committed offset in %q, so nothing was deleted: 'ottla groups lag' shows its topics", g.ID, arg)
		}
	}
	return slices.DeleteFunc(all, func(o admin.GroupOffset) bool { return !named[o.TopicPartition] }), nil
}

// deleteOffsets returns the partitions whose offsets are gone, also with an error.
func deleteOffsets(ctx context.Context, s *cli.Session, g admin.Group, offsets []admin.GroupOffset) (map[admin.TopicPartition]bool, error) {
	var partitions []admin.TopicPartition
	var topics []string
	for _, o := range offsets {
		partitions, topics = append(partitions, o.TopicPartition), append(topics, o.Topic)
	}
	deleted := map[admin.TopicPartition]bool{}
	if g.Type != admin.ShareGroup {
		rows, err := s.Admin.DeleteGroupOffsets(ctx, g.ID, partitions...)
		for _, r := range rows {
			deleted[r.TopicPartition] = r.Err == nil
		}
		return deleted, err
	}
	rows, err := s.Admin.DeleteShareGroupOffsets(ctx, g.ID, topics...)
	for _, tp := range partitions {
		deleted[tp] = slices.ContainsFunc(rows, func(r admin.DeletedShareOffsets) bool { return r.Topic == tp.Topic && r.Err == nil })
	}
	return deleted, err
}
