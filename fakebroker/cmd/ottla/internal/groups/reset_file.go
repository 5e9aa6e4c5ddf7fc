package groups

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// PlanFromFile returns a plan for each group, with the offsets of a CSV file.
func PlanFromFile(ctx context.Context, s *cli.Session, stdin io.Reader, stderr io.Writer, name string,
	groups []string) (plans []admin.ResetPlan, err error) {
	file, err := readOffsetsFile(name, stdin)
	if err != nil {
		return nil, cli.UsageError(fmt.Errorf("--from-file: %w", err))
	}
	for _, group := range groups {
		offsets := file.take(group)
		if len(offsets) == 0 {
			return nil, cli.UsageError(fmt.Errorf("--from-file: %s has no offsets of group %s", name, group))
		}
		partitions := slices.SortedFunc(maps.Keys(offsets), func(a, b admin.TopicPartition) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		plan, err := s.Admin.PlanReset(ctx, group, admin.Latest, partitions...)
		if err != nil {
			return nil, err
		}
		for i, r := range plan.Rows {
			wanted := offsets[r.TopicPartition]
			plan.Rows[i].Offset = min(max(wanted, r.Start), r.End)
			if plan.Rows[i].Offset != wanted {
				fmt.Fprintf(stderr, "ottla: %v has offsets %d to %d: it moves to %d, not to %d\n",
					r.TopicPartition, r.Start, r.End, plan.Rows[i].Offset, wanted)
			}
		}
		plans = append(plans, plan)
	}
	delete(file, anyGroup)
	for _, group := range slices.Sorted(maps.Keys(file)) {
		fmt.Fprintf(stderr, "ottla: --from-file: skipped %s of group %q, which this command does not reset\n",
			cli.Count(len(file[group]), "row"), group)
	}
	return plans, nil
}
