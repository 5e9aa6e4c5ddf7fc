package groups

import (
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// Cmd are the commands about groups; each has a file.
type Cmd struct {
	List         listCmd     `cmd:"" help:"List groups."`
	Describe     describeCmd `cmd:"" help:"Show the state, assignor, coordinator and lag of groups."`
	Members      membersCmd  `cmd:"" help:"Show the members of groups and their partitions."`
	Lag          lagCmd      `cmd:"" help:"Show the committed offsets and the lag of groups, by partition."`
	ResetOffsets resetCmd    `cmd:"" name:"reset-offsets" help:"Move the committed offsets of a group. Shows the plan first; --execute does it."`
	Config       configCmd   `cmd:"" help:"Show or set the configs of a group, such as where a share group starts."`
	Delete       deleteCmd   `cmd:"" help:"Delete groups with their committed offsets. Shows the groups first; --yes deletes them."`
}

// groupNames are groups on a command line.
type groupNames struct {
	Groups []string `arg:"" optional:"" name:"group" help:"Group names. Default: all groups."`
}

// namedOrAllGroups are the groups named, or all.
func namedOrAllGroups(ctx context.Context, s *cli.Session, names []string) ([]string, error) {
	if len(names) > 0 {
		return names, nil
	}
	rows, err := s.Admin.ListGroups(ctx, admin.GroupFilter{Types: nil})
	for _, g := range rows {
		names = append(names, g.ID)
	}
	return names, err
}

// describeGroups describes the groups asked for; those that failed are in the error, the others in the rows.
func describeGroups(ctx context.Context, s *cli.Session, names []string) ([]admin.Group, error) {
	asked, err := namedOrAllGroups(ctx, s, names)
	rows, _ := s.Admin.DescribeGroups(ctx, asked...) // errors are in the rows
	errs, good := []error{err}, rows[:0]
	for _, g := range rows {
		if g.Err != nil {
			errs = append(errs, s.GroupError(ctx, g.ID, g.Err))
			continue
		}
		good = append(good, g)
	}
	return good, cli.JoinErrors(errs)
}

// describeLag is describe with lags. A group whose offsets cannot be read is left out, a partition of which something is not known
// is not.
func describeLag(ctx context.Context, s *cli.Session, names []string) ([]admin.GroupLag, error) {
	asked, err := namedOrAllGroups(ctx, s, names)
	rows, _ := s.Admin.Lag(ctx, asked...) // errors are in the rows
	errs, good := []error{err}, rows[:0]
	for _, g := range rows {
		for _, p := range g.Partitions {
			errs = append(errs, p.Err)
		}
		if g.Err != nil {
			errs = append(errs, s.GroupError(ctx, g.Group.ID, g.Err))
			continue
		}
		good = append(good, g)
	}
	return good, cli.JoinErrors(cli.UniqueErrors(errs))
}
