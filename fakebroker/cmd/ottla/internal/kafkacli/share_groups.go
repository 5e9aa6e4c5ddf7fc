package kafkacli

import (
	"context"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// ShareGroupsCmd is Apache Kafka's kafka-share-groups, with its flags and its tables.
type ShareGroupsCmd struct {
	kafkaGroups
	Topic     []string `xor:"topics" sep:"none" placeholder:"NAME[:P,P...]" help:"A topic whose offsets are moved or deleted (may be repeated)."`
	AllTopics bool     `xor:"topics" help:"Move the offsets of all topics of the group."`
}

// Run lists, describes or deletes share groups, or resets or deletes their offsets.
func (c *ShareGroupsCmd) Run(ctx context.Context, std cli.Streams) error {
	return c.run(ctx, std, admin.ShareGroup, len(c.Topic) > 0 || (c.AllTopics && c.ResetOffsets), func(ctx context.Context, groups []admin.Group) (err error) {
		switch {
		case c.Delete:
			_, err = c.delete(ctx, groups)
		case c.ResetOffsets:
			err = c.reset(ctx, groups, c.Topic, "GROUP:15|TOPIC:15|PARTITION:10|NEW-OFFSET")
		case c.DeleteOffsets:
			err = c.deleteOffsets(ctx)
		default:
			err = c.describeEach(ctx, groups, (*kafkaGroups).describeShareGroup)
		}
		return err
	})
}

func (c *ShareGroupsCmd) deleteOffsets(ctx context.Context) error {
	deleted, err := c.Admin.DeleteShareGroupOffsets(ctx, c.Group[0], c.Topic...)
	var rows [][]any
	for _, d := range deleted {
		rows = append(rows, []any{d.Topic, statusText(d.Err)})
	}
	c.Println()
	c.table("TOPIC:15|STATUS", rows)
	return err
}

func (c *kafkaGroups) describeShareGroup(ctx context.Context, g admin.Group) error {
	var rows [][]any
	c.Println()
	switch {
	case c.State.set:
		c.table("GROUP:15|COORDINATOR (ID):25|STATE:15|+GROUP-EPOCH:12|+ASSIGNMENT-EPOCH:17|#MEMBERS",
			[][]any{{g.ID, fmt.Sprintf("%s  (%d)", g.Coordinator.Addr(), g.Coordinator.ID), g.State, g.Epoch, g.TargetEpoch, len(g.Members)}})
	case c.Members && len(g.Members) == 0:
		fmt.Fprintf(c.Err, "Share group '%s' has no active members.\n", g.ID)
	case c.Members:
		for _, m := range g.Members {
			rows = append(rows, []any{g.ID, m.ID, m.Host, m.ClientID, len(m.Assigned), m.Epoch, sharedText(m.Assigned)})
		}
		c.table("GROUP:15|CONSUMER-ID:15|HOST:15|CLIENT-ID:15|#PARTITIONS:12|+MEMBER-EPOCH:13|ASSIGNMENT", rows)
	default:
		offsets, err := c.Admin.ListShareGroupOffsets(ctx, g.ID)
		if err != nil {
			return err
		}
		for _, o := range offsets {
			if o.Start < 0 {
				o.LeaderEpoch = -1
			}
			rows = append(rows, []any{g.ID, o.Topic, o.Partition, cli.NilIfNegative(o.LeaderEpoch), cli.NilIfNegative(o.Start), cli.NilIfNegative(o.Lag)})
		}
		if len(rows) == 0 {
			c.Printf("Share group '%s' has no offset information.\n", g.ID)
			return nil
		}
		c.table("GROUP:15|TOPIC:15|PARTITION:10|+LEADER-EPOCH:13|START-OFFSET:13|LAG", rows)
	}
	return nil
}

// sharedText lists sorted partitions as orders:0,1;refunds:0.
func sharedText(list []admin.TopicPartition) (text string) {
	for i, tp := range list {
		if i > 0 && list[i-1].Topic == tp.Topic {
			text += fmt.Sprintf(",%d", tp.Partition)
		} else {
			text += fmt.Sprintf(";%s:%d", tp.Topic, tp.Partition)
		}
	}
	return strings.TrimPrefix(text, ";")
}
