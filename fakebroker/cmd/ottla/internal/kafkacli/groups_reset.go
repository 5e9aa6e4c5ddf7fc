package kafkacli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/groups"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// reset moves the offsets of groups in topics. Without topics it moves all committed offsets.
func (c *kafkaGroups) reset(ctx context.Context, groups []admin.Group, topics []string, heads string) error {
	plans, err := c.plan(ctx, groups, topics)
	if err != nil {
		return err
	}
	var rows [][]any
	var lines [][]string
	for _, plan := range plans {
		plan.Share = c.kind == admin.ShareGroup
		if c.Execute {
			if _, err := plan.Execute(ctx, c.s.Admin); err != nil {
				return err
			}
		}
		for _, r := range plan.Rows {
			line := []string{shown.Cell(plan.Group), shown.Cell(r.Topic), fmt.Sprint(r.Partition), fmt.Sprint(r.Offset)}
			if len(c.Group) == 1 {
				line = line[1:]
			}
			rows, lines = append(rows, []any{plan.Group, r.Topic, r.Partition, r.Offset}), append(lines, line)
		}
	}
	if c.Export {
		var file strings.Builder
		for _, line := range lines {
			file.WriteString(strings.Join(line, ",") + "\n")
		}
		_, err := fmt.Fprint(c.out, file.String())
		return err
	}
	fmt.Fprintln(c.out)
	c.table(heads, rows)
	return nil
}

// plan returns a plan for each group. All are made before one is executed, so that a mistake changes nothing.
func (c *kafkaGroups) plan(ctx context.Context, groups []admin.Group, topics []string) ([]admin.ResetPlan, error) {
	partitions, err := c.s.ResolvePartitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	if c.FromFile != "" {
		return c.planFromFile(ctx, groups)
	}
	to, err := c.Where(time.Now())
	if err != nil {
		return nil, cli.UsageError(err)
	}
	plans, errs := cli.SideBySide(groups, func(g admin.Group) (admin.ResetPlan, error) {
		return c.s.Admin.PlanReset(ctx, g.ID, to, partitions...)
	})
	return plans, cmp.Or(errs...)
}

func (c *kafkaGroups) planFromFile(ctx context.Context, all []admin.Group) ([]admin.ResetPlan, error) {
	var names []string
	for _, g := range all {
		names = append(names, g.ID)
	}
	return groups.PlanFromFile(ctx, c.s, nil, c.FromFile, names)
}
