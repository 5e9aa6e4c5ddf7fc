package kafkacli

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// reset moves the offsets of groups in topics, or without any in all that have an offset.
func (c *kafkaGroups) reset(ctx context.Context, groups []admin.Group, topics []string, heads string) error {
	partitions, err := c.s.ResolvePartitions(ctx, topics)
	if err != nil {
		return err
	}
	var rows [][]any
	var lines [][]string
	for _, g := range groups {
		plan, err := c.plan(ctx, g.ID, partitions)
		if plan.Share = c.kind == admin.ShareGroup; err == nil && c.Execute {
			_, err = plan.Execute(ctx, c.s.Admin)
		}
		if err != nil {
			return err
		}
		for _, r := range plan.Rows {
			line := []string{g.ID, r.Topic, fmt.Sprint(r.Partition), fmt.Sprint(r.Offset)}
			if len(c.Group) == 1 {
				line = line[1:]
			}
			rows, lines = append(rows, []any{g.ID, r.Topic, r.Partition, r.Offset}), append(lines, line)
		}
	}
	if c.Export {
		return csv.NewWriter(c.out).WriteAll(lines)
	}
	fmt.Fprintln(c.out)
	c.table(heads, rows)
	return nil
}

func (c *kafkaGroups) plan(ctx context.Context, group string, partitions []admin.TopicPartition) (admin.ResetPlan, error) {
	if c.FromFile == "" {
		to, err := c.Where(time.Now())
		if err != nil {
			return admin.ResetPlan{}, cli.UsageError(err)
		}
		return c.s.Admin.PlanReset(ctx, group, to, partitions...)
	}
	partitions, offsets, err := readExport(c.FromFile, group)
	if err != nil {
		return admin.ResetPlan{}, cli.UsageError(fmt.Errorf("--from-file %s: %w", c.FromFile, err))
	}
	plan, err := c.s.Admin.PlanReset(ctx, group, admin.Latest, partitions...)
	for i, r := range plan.Rows {
		plan.Rows[i].Offset = min(max(offsets[r.TopicPartition], r.Start), r.End)
	}
	return plan, err
}

// readExport reads the lines of a file of --export that are about a group.
func readExport(file, group string) (partitions []admin.TopicPartition, offsets map[admin.TopicPartition]int64, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, nil, err
	}
	lines, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	offsets = map[admin.TopicPartition]int64{}
	for n, line := range lines {
		if len(line) == 4 && line[0] != group {
			continue
		} else if len(line) == 4 {
			line = line[1:]
		}
		var tp admin.TopicPartition
		var offset int64
		if _, err := fmt.Sscanf(strings.Join(line, " ")+"\n", "%s %d %d\n", &tp.Topic, &tp.Partition, &offset); err != nil {
			return nil, nil, fmt.Errorf("line %d: expected [GROUP,]TOPIC,PARTITION,OFFSET", n+1)
		}
		partitions, offsets[tp] = append(partitions, tp), offset
	}
	if err == nil && len(partitions) == 0 {
		err = fmt.Errorf("it has no offsets of group %s", group)
	}
	return partitions, offsets, err
}
