package groups

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// deleteCmd deletes groups, after it has shown their members and offsets.
type deleteCmd struct {
	cli.TableCmd
	Groups []string `arg:"" name:"group" help:"Group names."`
	Yes    bool     `short:"y" aliases:"execute" help:"Delete them. Without this flag, the command only shows them."`
}

// RunConnected prints the groups, and deletes them with --yes. A failure does not stop the others.
func (c *deleteCmd) RunConnected(ctx context.Context, s *cli.Session) error {
	groups, failed := describeGroups(ctx, s, c.Groups)
	errs, names := []error{failed}, IDs(groups)

	offsets, uncounted := cli.SideBySide(groups, func(g admin.Group) ([]admin.GroupOffset, error) {
		return committedOffsets(ctx, s, g)
	})
	errs = append(errs, uncounted...)
	for i, g := range groups {
		WarnOfDeletedLists(s, g.ID, offsets[i])
	}

	deleted := map[string]bool{}
	if c.Yes && len(names) > 0 {
		rows, _ := s.Admin.DeleteGroups(ctx, names...) // each row has its own error
		for _, r := range rows {
			deleted[r.ID] = r.Err == nil
			if errors.Is(r.Err, errcode.NonEmptyGroup) {
				r.Err = fmt.Errorf("%w\nottla: stop its consumers first: 'ottla groups members %s' shows them",
					r.Err, cli.ShellWord(r.ID))
			}
			errs = append(errs, r.Err)
		}
	}
	t := cli.NewTable("group", "state", "members", "offsets", "deleted")
	for i, g := range groups {
		t.Add(g.ID, cli.NilIfEmpty(g.State), len(g.Members), len(offsets[i]), deleted[g.ID])
	}
	err := s.Show(t, cli.JoinErrors(errs))
	if !c.Yes && len(names) > 0 {
		s.Notef("nothing was deleted: add --yes to delete these groups with their committed offsets")
	}
	return err
}

// WarnOfDeletedLists is called before offsets are deleted. It prints nothing unless that can repeat output.
func WarnOfDeletedLists(s *cli.Session, group string, offsets []admin.GroupOffset) {
	if lost := loss.OfLists(group, offsets); lost != "" {
		s.Notef("warning: the deletion drops a list: %s", lost)
	}
}
