package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
)

// featuresCmd are the commands about the levels of features.
type featuresCmd struct {
	List featuresListCmd `cmd:"" help:"Show the level of each feature, and the levels that it can have."`
	Set  featuresSetCmd  `cmd:"" help:"Raise or lower levels. Some cannot be lowered again."`
}

type featuresListCmd struct {
	connection
	output
}

// Run prints the features by name.
func (c *featuresListCmd) Run(ctx context.Context, io streams) error {
	return c.on(ctx, io, func(s *session) error {
		rows, err := s.adm.DescribeFeatures(ctx)
		t := newTable("feature", "level", "min", "max")
		for _, f := range rows {
			t.add(f.Name, f.Level, f.Min, f.Max)
		}
		return printed(t.print(io.out, c.Output), err)
	})
}

type featuresSetCmd struct {
	connection
	output
	Levels  []string `arg:"" name:"feature=level" help:"Such as kraft.version=1."`
	Execute bool     `help:"Do it. Without it, the cluster only checks the change."`
}

// Run changes all levels, or none.
func (c *featuresSetCmd) Run(ctx context.Context, io streams) error {
	var changes []admin.FeatureChange
	for _, arg := range c.Levels {
		name, text, _ := strings.Cut(arg, "=")
		level, err := strconv.ParseUint(text, 10, 15)
		if err != nil {
			return usageError(fmt.Errorf("features set: %s: expected FEATURE=LEVEL, such as kraft.version=1", arg))
		}
		changes = append(changes, admin.FeatureChange{Name: name, Level: int16(level)})
	}
	return c.on(ctx, io, func(s *session) error {
		now, err := s.adm.DescribeFeatures(ctx)
		if err != nil {
			return err
		}
		t := newTable("feature", "from", "to")
		for i, change := range changes {
			at := slices.IndexFunc(now, func(f admin.Feature) bool { return f.Name == change.Name })
			if at < 0 {
				return fmt.Errorf("there is no feature %s: 'ottla features list' shows them", change.Name)
			}
			changes[i].Downgrade = change.Level < now[at].Level
			t.add(change.Name, now[at].Level, change.Level)
		}
		if c.Execute {
			err = s.adm.UpdateFeatures(ctx, changes...)
		} else if err = s.adm.ValidateFeatures(ctx, changes...); err == nil {
			fmt.Fprintln(io.err, "ottla: nothing was changed: add --execute to set these levels")
		}
		if err != nil {
			return err
		}
		return t.print(io.out, c.Output)
	})
}
