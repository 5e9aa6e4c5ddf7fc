package main

import "context"

// groupsDescribeCmd prints a row for each group.
type groupsDescribeCmd struct {
	Connection
	OutputFlag
	groupNames
}

// Run prints what a group as a whole is like.
func (c *groupsDescribeCmd) Run(ctx context.Context, io Streams) error {
	return c.WithSession(ctx, io, func(s *Session) error {
		groups, err := describeLag(ctx, s, c.Groups)
		t := NewTable("group", "type", "state", "assignor", "epoch", "members", "partitions", "lag", "coordinator")
		for _, row := range groups {
			g := row.Group
			t.Add(g.ID, NilIfEmpty(g.Type), NilIfEmpty(g.State), NilIfEmpty(g.Assignor), NilIfNegative(g.Epoch), len(g.Members), len(row.Partitions), row.Total(), g.Coordinator.Addr())
		}
		return WorkOrPrintError(t.Print(io.Out, c.Output), err)
	})
}
