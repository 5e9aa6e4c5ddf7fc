package groups

import (
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// Cmd groups the commands of 'ottla groups'.
type Cmd struct {
	List          listCmd          `cmd:"" help:"List groups."`
	Describe      describeCmd      `cmd:"" help:"Show the state, assignor, coordinator and lag of groups."`
	Members       membersCmd       `cmd:"" help:"Show the members of groups and their partitions."`
	Lag           lagCmd           `cmd:"" help:"Show the committed offsets and the lag of groups, by partition."`
	Offsets       offsetsCmd       `cmd:"" help:"Print the committed offsets of a group as CSV, for reset-offsets --from-file."`
	ResetOffsets  resetCmd         `cmd:"" name:"reset-offsets" help:"Move the committed offsets of a group. Shows the plan first; --execute does it."`
	DeleteOffsets deleteOffsetsCmd `cmd:"" name:"delete-offsets" help:"Delete the committed offsets of a group in a topic. Shows them first; --yes deletes them."`
	Config        configCmd        `cmd:"" help:"Show or set the configs of a group, such as where a share group starts."`
	Delete        deleteCmd        `cmd:"" help:"Delete groups with their committed offsets. Shows the groups first; --yes deletes them."`
}

// groupNames is the argument of commands that take any number of groups.
type groupNames struct {
	Groups []string `arg:"" optional:"" name:"group" help:"Group names. Default: all groups."`
}

// namedOrAllGroups returns names, or the names of all groups if it is empty.
func namedOrAllGroups(ctx context.Context, s *cli.Session, names []string) ([]string, error) {
	if len(names) > 0 {
		return names, nil
	}
	return cli.GroupNames(ctx, s.Admin)
}

// describeGroups returns the groups that could be described, and the joined errors of the others.
func describeGroups(ctx context.Context, s *cli.Session, names []string) ([]admin.Group, error) {
	selected, err := namedOrAllGroups(ctx, s, names)
	rows, _ := s.Admin.DescribeGroups(ctx, selected...) // each row has its own error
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

// IDs returns the names of groups.
func IDs(groups []admin.Group) (ids []string) {
	for _, g := range groups {
		ids = append(ids, g.ID)
	}
	return ids
}
