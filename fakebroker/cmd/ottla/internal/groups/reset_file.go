package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// PlanFromFile returns a plan for each group, with the offsets of a CSV file. As Kafka's tools do, it ignores metadata,
// and takes the nearest offset for one that does not exist.
func PlanFromFile(ctx context.Context, s *cli.Session, name string, groups []string) (plans []admin.ResetPlan, err error) {
	file, err := readOffsetsFile(name, nil, s.Notef)
	if err != nil {
		return nil, cli.Usagef("--from-file: %w", err)
	}
	for _, group := range groups {
		plan, _, err := file.plan(ctx, s, name, group)
		if err != nil {
			return nil, err
		}
		for i := range plan.Rows {
			moveIntoLog(s, &plan.Rows[i])
		}
		noteUnnamed(ctx, s, plan)
		plans = append(plans, plan)
	}
	file.noteOtherGroups(s)
	return plans, nil
}

// planRestore returns the plan of --from-file, and the metadata that it restores.
func (c *resetCmd) planRestore(ctx context.Context, s *cli.Session) (admin.ResetPlan, restored, error) {
	file, err := readOffsetsFile(c.FromFile, s.In, s.Notef)
	if err != nil {
		return admin.ResetPlan{}, nil, cli.Usagef("--from-file: %w", err)
	}
	plan, rows, err := file.plan(ctx, s, c.FromFile, c.Group)
	if err != nil {
		return admin.ResetPlan{}, nil, err
	}
	saved := restored{}
	for i, r := range plan.Rows {
		row := rows[r.TopicPartition]
		switch {
		case r.Offset > r.End && !c.AllowLoss:
			return admin.ResetPlan{}, nil, fmt.Errorf("--from-file: %v ends at offset %d, before %d, so the file may be of another log. "+
				"Nothing was changed\nottla: to move to the end and skip all its records, add --allow-loss", r.TopicPartition, r.End, r.Offset)
		case row.metadata != "" && r.Offset <= r.End && !plan.Share: // also below the log's start: it needs its own offset
			saved[r.TopicPartition] = admin.NewOffset{Offset: row.offset, Metadata: row.metadata}
			continue
		case row.isEdited:
			s.Notef("warning: --from-file: the offset of %v was edited, so its saved metadata is not used", r.TopicPartition)
		}
		moveIntoLog(s, &plan.Rows[i])
	}
	noteUnnamed(ctx, s, plan)
	file.noteOtherGroups(s)
	if err := saved.keepNewer(ctx, s, c.Group); err != nil {
		return admin.ResetPlan{}, nil, err
	}
	return plan, saved, nil
}

// plan takes the rows of a group from the file. The offsets of its plan may not exist.
func (f offsetsFile) plan(ctx context.Context, s *cli.Session, name, group string) (
	plan admin.ResetPlan, rows map[admin.TopicPartition]savedOffset, err error) {
	rows = f.take(group)
	if len(rows) == 0 && len(f) > 0 { // %+q shows how two names differ that look the same
		return plan, nil, cli.Usagef("--from-file: %s has no offsets of group %+q, but of others, such as %+.50q",
			name, group, slices.Min(slices.Collect(maps.Keys(f))))
	}
	if len(rows) == 0 {
		return plan, nil, cli.Usagef("--from-file: %s has no offsets of group %s", name, group)
	}
	plan, err = s.Admin.PlanReset(ctx, group, admin.Latest, slices.SortedFunc(maps.Keys(rows), admin.TopicPartition.Compare)...)
	for i, r := range plan.Rows {
		plan.Rows[i].Offset = rows[r.TopicPartition].offset
	}
	return plan, rows, err
}

// moveIntoLog gives a row the nearest offset that exists.
func moveIntoLog(s *cli.Session, r *admin.ResetRow) {
	wanted := r.Offset
	r.Offset = min(max(wanted, r.Start), r.End)
	if r.Offset != wanted {
		s.Notef("%v has offsets %d to %d: it moves to %d, not to %d", r.TopicPartition, r.Start, r.End, r.Offset, wanted)
	}
}

// noteOtherGroups names the rows that no plan has taken.
func (f offsetsFile) noteOtherGroups(s *cli.Session) {
	for _, group := range slices.Sorted(maps.Keys(f)) {
		if group != anyGroup {
			s.Notef("--from-file: skipped %s of group %q, which this command does not reset", cli.Count(len(f[group]), "row"), group)
		}
	}
}

// noteUnnamed says which commits of the group are not in the plan. A file of saved offsets does not undo them.
func noteUnnamed(ctx context.Context, s *cli.Session, plan admin.ResetPlan) {
	named := map[admin.TopicPartition]bool{}
	for _, r := range plan.Rows {
		named[r.TopicPartition] = true
	}
	whole, _ := s.Admin.PlanReset(ctx, plan.Group, admin.Latest) // it fails for a group without commits
	left := slices.DeleteFunc(whole.Rows, func(r admin.ResetRow) bool {
		return named[r.TopicPartition] || r.Committed < 0
	})
	if len(left) > 0 {
		s.Notef("--from-file: group %q keeps its offsets in %s not in the file, such as %v",
			plan.Group, cli.Count(len(left), "partition"), left[0].TopicPartition)
	}
}
