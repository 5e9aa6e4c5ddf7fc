package groups

import (
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// membersCmd prints a row for each member.
type membersCmd struct {
	cli.TableCmd
	groupNames
}

// RunConnected prints the members by group and client.
func (c *membersCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, err := describeGroups(ctx, s, c.Groups)
	t := cli.NewTable("group", "client_id", "host", "instance_id", "member_id", "epoch", "topics", "assigned", "target")
	for _, g := range groups {
		for _, m := range g.Members {
			topics := m.Topics
			if m.Pattern != "" {
				topics = append(slices.Clip(topics), "/"+m.Pattern+"/")
			}
			var target any // the target assignment of KIP-848; classic groups have none
			if m.Target != nil {
				target = cli.Assignment(m.Target)
			}
			t.Add(g.ID, m.ClientID, m.Host, cli.NilIfEmpty(m.InstanceID), m.ID, cli.NilIfNegative(m.Epoch), topics, cli.Assignment(m.Assigned), target)
		}
	}
	return s.Show(t, err)
}
