package groups

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// describeCmd prints a row for each group.
type describeCmd struct {
	cli.TableCmd
	groupNames
}

// RunConnected prints the state and the total lag of each group.
func (c *describeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, err := describeLag(ctx, s, c.Groups, nil)
	warnOfCommits(s.Streams, groups)
	t := cli.NewTable("group", "type", "state", "assignor", "epoch", "members", "partitions", "lag", "coordinator")
	for _, g := range groups {
		t.Add(g.ID, cli.NilIfEmpty(g.Type), cli.NilIfEmpty(g.State), cli.NilIfEmpty(g.Assignor),
			cli.NilIfNegative(g.Epoch), len(g.Members), len(g.partitions), cli.CountCell(g.total), g.Coordinator.Addr())
	}
	return s.Show(t, err)
}
