package kafkacli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/message"
)

func (c *kafkaGroups) describeStreamsGroup(ctx context.Context, g admin.Group) error {
	switch {
	case c.State.set:
		if len(g.Members) == 0 {
			c.Printf("\nError: Streams group '%s' has no active members.\n", g.ID)
		}
		c.table("GROUP:15|COORDINATOR (ID):25|ASSIGNOR:15|STATE:25|+GROUP-EPOCH:15|+TARGET-ASSIGNMENT-EPOCH:25|#MEMBERS",
			[][]any{{g.ID, fmt.Sprintf("%s (%d)", g.Coordinator.Addr(), g.Coordinator.ID), g.Assignor, g.State, g.Epoch, g.TargetEpoch, len(g.Members)}})
	case len(g.Members) == 0:
		c.Notef("group %[1]s has no members: 'ottla groups lag %[1]s' shows its offsets", g.ID)
	case !c.Members:
		return c.offsets(ctx, g.ID)
	default:
		var rows [][]any
		for _, m := range g.Members {
			s := m.Streams
			tasks := tasksText("ACTIVE", s.Active) + tasksText("STANDBY", s.Standby) + tasksText("WARMUP", s.Warmup)
			if c.Verbose {
				tasks += tasksText("TARGET-ACTIVE", s.TargetActive) + tasksText("TARGET-STANDBY", s.TargetStandby) + tasksText("TARGET-WARMUP", s.TargetWarmup)
			}
			rows = append(rows, []any{g.ID, g.TargetEpoch, s.TopologyEpoch, m.ID, "streams", m.Epoch, s.Process, m.ClientID, tasks + " "})
		}
		c.table("GROUP:15|+TARGET-ASSIGNMENT-EPOCH:25|+TOPOLOGY-EPOCH:14|"+
			"MEMBER:15|+MEMBER-PROTOCOL:15|+MEMBER-EPOCH:15|PROCESS:15|CLIENT-ID:15|ASSIGNMENTS", rows)
	}
	return nil
}

// tasksText lists tasks as "ACTIVE: 0:[0,1]; 1:[0]; ".
func tasksText(role string, tasks []admin.Task) (text string) {
	for i, t := range tasks {
		if i == 0 {
			text = role + ": "
		}
		if i > 0 && tasks[i-1].Subtopology == t.Subtopology {
			text = fmt.Sprintf("%s,%d]; ", strings.TrimSuffix(text, "]; "), t.Partition)
		} else {
			text += fmt.Sprintf("%s:[%d]; ", t.Subtopology, t.Partition)
		}
	}
	return text
}

// offsets prints the lag. Without a committed offset, all records of the partition count as lag.
func (c *kafkaGroups) offsets(ctx context.Context, group string) error {
	lags, err := c.Admin.Lag(ctx, group)
	if err != nil {
		return err
	}
	var unread []admin.TopicPartition
	for _, p := range lags[0].Partitions {
		if p.Committed < 0 {
			unread = append(unread, p.TopicPartition)
		}
	}
	starts, err := c.Admin.ListOffsets(ctx, admin.Earliest, unread...)
	if err != nil {
		return err
	}
	var rows [][]any
	for _, p := range lags[0].Partitions {
		if p.Committed < 0 {
			p.Lag, starts = p.End-starts[0].Offset, starts[1:]
		}
		rows = append(rows, []any{group, p.Topic, p.Partition, cli.NilIfNegative(p.Committed), cli.NilIfNegative(p.LeaderEpoch), p.End, p.Lag})
	}
	c.table("GROUP:15|TOPIC:15|PARTITION:10|+CURRENT-OFFSET:15|+LEADER-EPOCH:15|+LOG-END-OFFSET:15|OFFSET-LAG", rows)
	return nil
}

type topologyNode = message.StreamsGroupDescribeResponseTopologyDescriptionNode

// topology prints the topology description that a member has sent to the broker (KIP-1331).
func (c *kafkaGroups) topology(ctx context.Context, g admin.Group) error {
	req := &message.StreamsGroupDescribeRequest{GroupIds: []string{g.ID}, IncludeTopologyDescription: true}
	resp, err := c.Client.Request(ctx, client.Coordinator(client.GroupCoordinator, g.ID), req)
	if err != nil {
		return err
	}
	groups := resp.(*message.StreamsGroupDescribeResponse).Groups
	if len(groups) != 1 || groups[0].TopologyDescription == nil {
		return fmt.Errorf("the broker has no description of the topology of group %s: see its group.streams.topology.description.plugin.class", g.ID)
	}
	d := groups[0].TopologyDescription
	c.Println("Topologies:")
	for _, part := range d.Subtopologies {
		c.Printf("   Sub-topology: %s\n", part.SubtopologyId)
		c.nodes(part.Nodes)
	}
	for i, store := range d.GlobalStores {
		c.Printf("   Sub-topology: %d for global store (will not generate tasks)\n", len(d.Subtopologies)+i)
		c.nodes([]topologyNode{store.Source, store.Processor})
	}
	return nil
}

func (c *kafkaGroups) nodes(all []topologyNode) {
	const source, sink = 1, 3
	list := func(names []string) string { return strings.Join(names, ", ") }
	for _, n := range all {
		var before []string
		for _, other := range all {
			if slices.Contains(other.Successors, n.Name) {
				before = append(before, other.Name)
			}
		}
		to, from := "      --> "+cmp.Or(list(n.Successors), "none")+"\n", "      <-- "+cmp.Or(list(before), "none")+"\n"
		switch n.NodeType {
		case source:
			c.Printf("    Source: %s (topics: [%s])\n%s", n.Name, list(n.SourceTopics), to)
		case sink:
			c.Printf("    Sink: %s (topic: %s)\n%s", n.Name, *cmp.Or(n.SinkTopic, new("null")), from)
		default:
			c.Printf("    Processor: %s (stores: [%s])\n%s%s", n.Name, list(n.Stores), to, from)
		}
	}
	c.Println()
}
