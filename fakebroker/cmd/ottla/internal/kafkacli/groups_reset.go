package kafkacli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/groups"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/loss"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// reset moves the offsets of groups in topics. Without topics it moves all committed offsets.
func (c *kafkaGroups) reset(ctx context.Context, all []admin.Group, topics []string, heads string) error {
	plans, err := c.plan(ctx, all, topics)
	if err != nil {
		return err
	}
	if c.kind != admin.ShareGroup {
		var each []*admin.ResetPlan
		for i := range plans {
			each = append(each, &plans[i])
		}
		notes, _ := cli.SideBySide(each, func(plan *admin.ResetPlan) ([]string, error) {
			ofStream := loss.OfStreamReset(ctx, c.Admin, plan.Group)(plan)
			return append(ofStream, loss.OfSetAside(*plan)...), nil
		})
		for _, note := range slices.Concat(notes...) {
			c.Session.Notef("%s", note)
		}
	}

	if c.Export {
		c.warnOfLists(ctx, warnOfUnsavedLists, groups.IDs(all))
	}

	var rows [][]any
	var file strings.Builder // for --export
	for _, plan := range plans {
		plan.Share = c.kind == admin.ShareGroup
		if c.Execute {
			if _, err := plan.Execute(ctx, c.Admin); err != nil {
				return err
			}
		}
		for _, r := range plan.Rows {
			rows = append(rows, []any{plan.Group, r.Topic, r.Partition, r.Offset})
			if len(c.Group) != 1 {
				file.WriteString(shown.Cell(plan.Group) + ",")
			}
			fmt.Fprintf(&file, "%s,%d,%d\n", shown.Cell(r.Topic), r.Partition, r.Offset)
		}
	}
	if c.Export {
		_, err := fmt.Fprint(c.Out, file.String())
		return err
	}
	c.Println()
	c.table(heads, rows)
	return nil
}

// plan returns a plan for each group. All are made before one is executed, so that a mistake changes nothing.
func (c *kafkaGroups) plan(ctx context.Context, all []admin.Group, topics []string) ([]admin.ResetPlan, error) {
	partitions, err := c.ResolvePartitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	if c.FromFile != "" {
		return groups.PlanFromFile(ctx, c.Session, c.FromFile, groups.IDs(all))
	}
	to, err := c.Where(time.Now())
	if err != nil {
		return nil, cli.UsageError(err)
	}
	plans, errs := cli.SideBySide(all, func(g admin.Group) (admin.ResetPlan, error) {
		return c.Admin.PlanReset(ctx, g.ID, to, partitions...)
	})
	return plans, cmp.Or(errs...)
}

// warnOfUnsavedLists is called before offsets are printed in Kafka's form, which has no metadata.
func warnOfUnsavedLists(s *cli.Session, group string, offsets []admin.GroupOffset) {
	if lost := loss.OfLists(group, offsets); lost != "" {
		s.Notef("warning: the file has no lists: %s. 'ottla groups offsets' saves them", lost)
	}
}
