package main

import "context"

// groupsLagCmd prints a row for each partition that a group has committed or is assigned.
type groupsLagCmd struct {
	Connection
	OutputFlag
	groupNames
	Topic []string `placeholder:"NAME" help:"Show only these topics."`
}

// Run prints the columns of Kafka's own tool under shorter names.
func (c *groupsLagCmd) Run(ctx context.Context, io Streams) error {
	wanted := map[string]bool{}
	for _, t := range c.Topic {
		wanted[t] = true
	}
	return c.WithSession(ctx, io, func(s *Session) error {
		groups, err := describeLag(ctx, s, c.Groups)
		t := NewTable("group", "topic", "partition", "committed", "end", "lag", "client_id", "host", "member_id")
		for _, g := range groups {
			for _, p := range g.Partitions {
				if len(wanted) > 0 && !wanted[p.Topic] {
					continue
				}
				row := []any{g.Group.ID, p.Topic, p.Partition, NilIfNegative(p.Committed), NilIfNegative(p.End), NilIfNegative(p.Lag), nil, nil, nil}
				if m := p.Member; m != nil {
					row[6], row[7], row[8] = m.ClientID, m.Host, m.ID
				}
				t.Add(row...)
			}
		}
		return WorkOrPrintError(t.Print(io.Out, c.Output), err)
	})
}
