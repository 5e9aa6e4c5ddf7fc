package groups

import (
	"cmp"
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// describeCmd prints a row for each group.
type describeCmd struct {
	cli.TableCmd
	groupNames
}

// RunConnected prints the state of each group, its total lag with the causes, and the records that consumer.SetAside lists.
func (c *describeCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, err := describeLag(ctx, s, c.Groups, nil)
	warnOfCommits(s.Streams, groups)
	addCauses(ctx, &c.Connection, s, new(facts.CauseFinder), groups)
	t := cli.NewTable("group", "type", "state", "assignor", "epoch", "members", "partitions", "lag", "coordinator",
		"causes", "waiting")
	for _, g := range groups {
		t.Add(g.ID, cli.NilIfEmpty(g.Type), cli.NilIfEmpty(g.State), cli.NilIfEmpty(g.Assignor),
			cli.NilIfNegative(g.Epoch), len(g.Members), len(g.partitions), cli.CountCell(g.total), g.Coordinator.Addr(),
			append([]facts.Cause{}, g.causes...), g.waitingRecords())
	}

	waits, asText := slices.ContainsFunc(groups, groupLag.hasWaitingRecords), c.Output == "table"
	if !waits || asText {
		t.Drop("waiting")
	}
	if asText {
		t.Drop("causes")
	}
	err = s.Show(t, err)
	noteCauses(&c.Connection, s, groups)
	noteTransactionalLists(s.Streams, groups)
	if waits && asText {
		return cmp.Or(err, printWaitingRecords(s.Streams, groups, c.PublicFlags(s)))
	}
	return err
}
