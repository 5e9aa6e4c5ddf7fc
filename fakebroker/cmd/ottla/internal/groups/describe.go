package groups

import (
	"cmp"
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// describeCmd prints a row for each group.
type describeCmd struct {
	cli.TableCmd
	groupNames
}

// RunConnected prints the state and the total lag of each group, and the records that consumer.SetAside lists.
func (c *describeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, err := describeLag(ctx, s, c.Groups, nil)
	warnOfCommits(s.Streams, groups)
	t := cli.NewTable("group", "type", "state", "assignor", "epoch", "members", "partitions", "lag", "coordinator", "waiting")
	for _, g := range groups {
		t.Add(g.ID, cli.NilIfEmpty(g.Type), cli.NilIfEmpty(g.State), cli.NilIfEmpty(g.Assignor),
			cli.NilIfNegative(g.Epoch), len(g.Members), len(g.partitions), cli.CountCell(g.total), g.Coordinator.Addr(),
			g.waitingRecords())
	}

	waits, asText := slices.ContainsFunc(groups, groupLag.hasWaitingRecords), c.Output == "table"
	if !waits || asText {
		t.Drop("waiting")
	}
	err = s.Show(t, err)
	if waits && asText {
		return cmp.Or(err, printWaitingRecords(s.Streams, groups))
	}
	return err
}
