package groups

import (
	"context"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// lagCmd prints a row for each partition that a group has committed or is assigned.
type lagCmd struct {
	cli.Connection
	cli.OutputFlag
	groupNames
	Topic []string `placeholder:"NAME" help:"Show only these topics."`
}

// Run prints the columns of Kafka's own tool under shorter names.
func (c *lagCmd) Run(ctx context.Context, io cli.Streams) error {
	wanted := map[string]bool{}
	for _, t := range c.Topic {
		wanted[t] = true
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		groups, err := describeLag(ctx, s, c.Groups)
		t := cli.NewTable("group", "topic", "partition", "committed", "end", "lag", "client_id", "host", "member_id")
		for _, g := range groups {
			for _, p := range g.Partitions {
				if len(wanted) > 0 && !wanted[p.Topic] {
					continue
				}
				row := []any{g.Group.ID, p.Topic, p.Partition, cli.NilIfNegative(p.Committed), cli.NilIfNegative(p.End), cli.NilIfNegative(p.Lag), nil, nil, nil}
				if m := p.Member; m != nil {
					row[6], row[7], row[8] = m.ClientID, m.Host, m.ID
				}
				t.Add(row...)
			}
		}
		return cli.WorkOrPrintError(t.Print(io.Out, c.Output), err)
	})
}
