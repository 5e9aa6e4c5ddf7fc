package main

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/admin"
)

// groupsCmd are the commands about groups; each has a file.
type groupsCmd struct {
	List         groupsListCmd     `cmd:"" help:"List groups."`
	Describe     groupsDescribeCmd `cmd:"" help:"Show the state, assignor, coordinator and lag of groups."`
	Members      groupsMembersCmd  `cmd:"" help:"Show the members of groups and their partitions."`
	Lag          groupsLagCmd      `cmd:"" help:"Show the committed offsets and the lag of groups, by partition."`
	ResetOffsets groupsResetCmd    `cmd:"" name:"reset-offsets" help:"Move the committed offsets of a group. Shows the plan first; --execute does it."`
	Config       groupsConfigCmd   `cmd:"" help:"Show or set the configs of a group, such as where a share group starts."`
	Delete       groupsDeleteCmd   `cmd:"" help:"Delete groups with their committed offsets. Shows the groups first; --yes deletes them."`
}

// groupNames are groups on a command line.
type groupNames struct {
	Groups []string `arg:"" optional:"" name:"group" help:"Group names. Default: all groups."`
}

// groupsAsked are the groups named, or all.
func (s *session) groupsAsked(ctx context.Context, names []string) ([]string, error) {
	if len(names) > 0 {
		return names, nil
	}
	rows, err := s.adm.ListGroups(ctx, admin.GroupFilter{Types: nil})
	for _, g := range rows {
		names = append(names, g.ID)
	}
	return names, err
}

// describe describes the groups asked for; those that failed are in the error, the others in the rows.
func (s *session) describe(ctx context.Context, names []string) ([]admin.Group, error) {
	asked, err := s.groupsAsked(ctx, names)
	rows, _ := s.adm.DescribeGroups(ctx, asked...) // errors are in the rows
	errs, good := []error{err}, rows[:0]
	for _, g := range rows {
		if g.Err != nil {
			errs = append(errs, s.groupError(ctx, g.ID, g.Err))
			continue
		}
		good = append(good, g)
	}
	return good, joinLines(errs)
}

// lag is describe with lags. A group whose offsets cannot be read is left out, a partition of which something is not known
// is not.
func (s *session) lag(ctx context.Context, names []string) ([]admin.GroupLag, error) {
	asked, err := s.groupsAsked(ctx, names)
	rows, _ := s.adm.Lag(ctx, asked...) // errors are in the rows
	errs, good := []error{err}, rows[:0]
	for _, g := range rows {
		for _, p := range g.Partitions {
			errs = append(errs, p.Err)
		}
		if g.Err != nil {
			errs = append(errs, s.groupError(ctx, g.Group.ID, g.Err))
			continue
		}
		good = append(good, g)
	}
	return good, joinLines(unique(errs))
}

// unique drops errors that are there already: rows of one request share its error.
func unique(errs []error) (out []error) {
	for _, err := range errs {
		seen := false
		for _, other := range out {
			seen = seen || errors.Is(other, err)
		}
		if !seen {
			out = append(out, err)
		}
	}
	return out
}
