package topics

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// electCmd elects leaders.
type electCmd struct {
	cli.TableCmd
	Partitions []string `arg:"" optional:"" name:"partition" placeholder:"NAME[:P,P...]" help:"Topics or partitions, such as orders:0,3. Default: all."`
	Unclean    bool     `help:"Elect an out-of-sync replica for partitions without a leader. Records that it lacks are lost."`
	Execute    bool     `short:"y" aliases:"yes" help:"Run the election. Without this flag, the command only shows the partitions that need one."`
}

// RunConnected prints the partitions that get another leader.
func (c *electCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	chosen, now, err := choosePartitions(ctx, s, c.Partitions)
	if err != nil {
		return err
	}
	kind := admin.PreferredElection
	if c.Unclean {
		kind = admin.UncleanElection
	}
	if c.Execute {
		var rows []admin.ChangedPartition
		rows, err = s.Admin.ElectLeaders(ctx, kind, chosen...)
		chosen = changedPartitions(rows)
	} else {
		s.Notef("nothing was changed: add --execute to elect leaders for these partitions")
		chosen = slices.DeleteFunc(chosen, func(tp admin.TopicPartition) bool {
			return (c.Unclean && now[tp].Leader >= 0) || slices.Index(now[tp].Replicas, now[tp].Leader) == 0
		})
	}
	t := cli.NewTable("topic", "partition", "old_leader", "replicas")
	for _, tp := range chosen {
		t.Add(tp.Topic, tp.Partition, cli.NilIfNegative(now[tp].Leader), now[tp].Replicas)
	}
	return s.Show(t, err)
}

func changedPartitions(rows []admin.ChangedPartition) (all []admin.TopicPartition) {
	for _, r := range rows {
		if r.Err == nil && !r.Unchanged {
			all = append(all, r.TopicPartition)
		}
	}
	return all
}

// choosePartitions returns the partitions that arguments such as orders or orders:0,3 name, and their state. No argument means all.
func choosePartitions(
	ctx context.Context, s *cli.Session, args []string,
) (chosen []admin.TopicPartition, now map[admin.TopicPartition]admin.Partition, err error) {
	topics, err := s.Admin.ListTopics(ctx)
	if err != nil {
		return nil, nil, err
	}
	now = map[admin.TopicPartition]admin.Partition{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			tp := admin.TopicPartition{Topic: t.Name, Partition: p.ID}
			now[tp] = p
			if len(args) == 0 || slices.Contains(args, t.Name) {
				chosen = append(chosen, tp)
			}
		}
	}
	for _, arg := range args {
		some, _, err := cli.ParseTopicPartitions(arg)
		if err != nil {
			return nil, nil, cli.Usagef("%s: %w", arg, err)
		}
		topic, _, _ := strings.Cut(arg, ":")
		if _, exists := now[admin.TopicPartition{Topic: topic}]; !exists {
			return nil, nil, s.TopicError(ctx, topic, errcode.UnknownTopicOrPartition)
		}
		for _, tp := range some {
			if _, exists := now[tp]; !exists {
				return nil, nil, fmt.Errorf("topic %s has no partition %d", topic, tp.Partition)
			}
		}
		chosen = append(chosen, some...)
	}
	return chosen, now, nil
}
