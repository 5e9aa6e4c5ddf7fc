package manage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
)

// FeaturesCmd groups the commands of 'ottla features' (KIP-584).
type FeaturesCmd struct {
	List featuresListCmd `cmd:"" help:"Show the current and the supported levels of each feature."`
	Set  featuresSetCmd  `cmd:"" help:"Raise or lower levels. Some cannot be lowered again."`
}

type featuresListCmd struct{ cli.TableCmd }

// RunConnected prints the features by name.
func (c *featuresListCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	rows, err := s.Admin.DescribeFeatures(ctx)
	t := cli.NewTable("feature", "level", "min", "max")
	for _, f := range rows {
		t.Add(f.Name, f.Level, f.Min, f.Max)
	}
	return s.Show(t, err)
}

type featuresSetCmd struct {
	cli.TableCmd
	Levels  []string `arg:"" name:"feature=level" help:"Such as kraft.version=1."`
	Execute bool     `short:"y" aliases:"yes" help:"Make the change. Without this flag, the cluster only checks it."`
}

// Run changes all levels, or none.
func (c *featuresSetCmd) Run(ctx context.Context, io cli.Streams) error {
	var changes []admin.FeatureChange
	for _, arg := range c.Levels {
		name, number, _ := strings.Cut(arg, "=")
		level, err := when.Uint(number, 15)
		if err != nil {
			return cli.Usagef("features set: %s: expected FEATURE=LEVEL, such as kraft.version=1", arg)
		}
		changes = append(changes, admin.FeatureChange{Name: name, Level: int16(level)})
	}
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		now, err := s.Admin.DescribeFeatures(ctx)
		if err != nil {
			return err
		}
		t := cli.NewTable("feature", "from", "to")
		for i, change := range changes {
			at := slices.IndexFunc(now, func(f admin.Feature) bool { return f.Name == change.Name })
			if at < 0 {
				return fmt.Errorf("there is no feature %s: 'ottla features list' shows them", change.Name)
			}
			changes[i].Downgrade = change.Level < now[at].Level
			t.Add(change.Name, now[at].Level, change.Level)
		}
		if c.Execute {
			err = s.Admin.UpdateFeatures(ctx, changes...)
		} else {
			err = s.Admin.ValidateFeatures(ctx, changes...)
			if err == nil {
				io.Notef("nothing was changed: add --execute to set these levels")
			}
		}
		if err != nil {
			return err
		}
		return io.PrintTable(t)
	})
}
