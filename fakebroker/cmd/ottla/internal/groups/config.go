package groups

import (
	"context"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
)

// configCmd shows and changes the configs of a group.
type configCmd struct {
	cli.TableCmd
	Group string   `arg:"" help:"Group name. The group need not exist yet."`
	Set   []string `arg:"" optional:"" name:"key=value" help:"Configs to set, such as share.auto.offset.reset=earliest. KEY= resets one to its default."`
}

// Run changes configs and prints the changes. Without changes it prints all configs of the group.
func (c *configCmd) Run(ctx context.Context, io cli.Streams) error {
	var changes []admin.ConfigChange
	t := cli.NewTable("group", "config", "value")
	for _, arg := range c.Set {
		key, value, ok := strings.Cut(arg, "=")
		if !ok {
			return cli.Usagef("groups config: %s: expected KEY=VALUE", arg)
		}
		value = loss.Value(key, value)
		change := admin.ConfigChange{Resource: admin.GroupConfigs(c.Group), Name: key, Value: value}
		if value == "" {
			change.Op = admin.DeleteConfig
		}
		changes = append(changes, change)
		t.Add(c.Group, key, cli.NilIfEmpty(value))
	}
	c.Logger = cli.WarningLogger(io.Err) // admin warns of a dead letter topic that cannot be used
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		if len(changes) > 0 {
			if _, err := s.Admin.AlterConfigs(ctx, changes...); err != nil {
				return err
			}
			return io.PrintTable(t)
		}
		rows, err := s.Admin.DescribeConfigs(ctx, admin.GroupConfigs(c.Group))
		for _, e := range rows[0].Entries {
			value, _ := rows[0].Get(e.Name)
			t.Add(c.Group, e.Name, cli.NilIfEmpty(value))
		}
		return io.Show(t, err)
	})
}
