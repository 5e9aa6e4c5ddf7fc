package groups

import (
	"context"
	"io"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// PlanFromFile returns a plan for each group, with the offsets of a CSV file.
func PlanFromFile(ctx context.Context, s *cli.Session, stdin io.Reader, name string,
	groups []string) (plans []admin.ResetPlan, err error) {
	file, err := readOffsetsFile(name, stdin, s.Notef)
	if err != nil {
		return nil, cli.Usagef("--from-file: %w", err)
	}
	for _, group := range groups {
		offsets := file.take(group)
		if len(offsets) == 0 && len(file) > 0 { // %+q shows how two names differ that look the same
			return nil, cli.Usagef("--from-file: %s has no offsets of group %+q, but of others, such as %+.50q",
				name, group, slices.Min(slices.Collect(maps.Keys(file))))
		}
		if len(offsets) == 0 {
			return nil, cli.Usagef("--from-file: %s has no offsets of group %s", name, group)
		}
		partitions := slices.SortedFunc(maps.Keys(offsets), admin.TopicPartition.Compare)
		plan, err := s.Admin.PlanReset(ctx, group, admin.Latest, partitions...)
		if err != nil {
			return nil, err
		}
		for i, r := range plan.Rows {
			wanted := offsets[r.TopicPartition]
			plan.Rows[i].Offset = min(max(wanted, r.Start), r.End)
			if plan.Rows[i].Offset != wanted {
				s.Notef("%v has offsets %d to %d: it moves to %d, not to %d",
					r.TopicPartition, r.Start, r.End, plan.Rows[i].Offset, wanted)
			}
		}
		noteUnnamed(ctx, s, plan)
		plans = append(plans, plan)
	}
	delete(file, anyGroup)
	for _, group := range slices.Sorted(maps.Keys(file)) {
		s.Notef("--from-file: skipped %s of group %q, which this command does not reset",
			cli.Count(len(file[group]), "row"), group)
	}
	return plans, nil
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
