package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
)

// groupsConfigCmd shows and changes the configs of a group.
type groupsConfigCmd struct {
	connection
	output
	Group string   `arg:"" help:"Group name. The group need not exist yet."`
	Set   []string `arg:"" optional:"" name:"key=value" help:"Configs to set, such as share.auto.offset.reset=earliest. KEY= goes back to the default."`
}

// Run prints all configs, or those that it has changed.
func (c *groupsConfigCmd) Run(ctx context.Context, io streams) error {
	var changes []admin.ConfigChange
	t := newTable("group", "config", "value")
	for _, arg := range c.Set {
		key, value, ok := strings.Cut(arg, "=")
		if !ok {
			return usageError(fmt.Errorf("groups config: %s: expected KEY=VALUE", arg))
		}
		change := admin.ConfigChange{Resource: admin.GroupConfigs(c.Group), Name: key, Value: value}
		if value == "" {
			change.Op = admin.DeleteConfig
		}
		changes = append(changes, change)
		t.add(c.Group, key, named(value))
	}
	c.logger = warningsTo(io.err) // of a dead letter topic that cannot be used
	return c.on(ctx, io, func(s *session) error {
		if len(changes) > 0 {
			if _, err := s.adm.AlterConfigs(ctx, changes...); err != nil {
				return err
			}
			return t.print(io.out, c.Output)
		}
		rows, err := s.adm.DescribeConfigs(ctx, admin.GroupConfigs(c.Group))
		for _, e := range rows[0].Entries {
			value, _ := rows[0].Get(e.Name)
			t.add(c.Group, e.Name, named(value))
		}
		return printed(t.print(io.out, c.Output), err)
	})
}
