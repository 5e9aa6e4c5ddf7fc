package groups

import (
	"cmp"
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// listCmd prints a row for each group.
type listCmd struct {
	cli.TableCmd
	State    []string `placeholder:"STATE" help:"Show only groups in one of these states, such as Stable or Empty."`
	Type     []string `placeholder:"TYPE" help:"Show only groups of these types: Classic, Consumer, Share, Streams."`
	Protocol []string `placeholder:"NAME" help:"Show only groups of these protocol types, such as consumer or connect."`
}

// Kafka's names of group states and types. The flags are checked against them, because for a misspelt one brokers
// return no groups and no error.
var (
	States     = []string{"PreparingRebalance", "CompletingRebalance", "Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady"}
	groupTypes = []string{"Classic", "Consumer", "Share", "Streams"}
)

// Run lists groups by name.
func (c *listCmd) Run(ctx context.Context, io cli.Streams) error {
	states, wrongState := cli.EachOneOf[admin.GroupState]("--state", c.State, States)
	types, wrongType := cli.EachOneOf[admin.GroupType]("--type", c.Type, groupTypes)
	if err := cmp.Or(wrongState, wrongType); err != nil {
		return cli.Usagef("groups list: %w", err)
	}

	filter := admin.GroupFilter{States: states, Types: types, Protocols: c.Protocol}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		groups, err := s.Admin.ListGroups(ctx, filter)
		t := cli.NewTable("group", "type", "protocol", "state", "coordinator")
		for _, g := range groups {
			t.Add(g.ID, cli.NilIfEmpty(g.Type), cli.NilIfEmpty(g.ProtocolType), cli.NilIfEmpty(g.State), g.Coordinator)
		}
		return io.Show(t, err)
	})
}
