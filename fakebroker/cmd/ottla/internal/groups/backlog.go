package groups

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/wire/text"
)

// groupLag is a group with the records that wait for it.
type groupLag struct {
	admin.Group
	partitions []partitionLag
	total      facts.Count
	causes     []facts.Cause // see addCauses
}

// partitionLag has in Lag only the records that still exist.
type partitionLag struct {
	admin.PartitionLag
	group string
	start int64 // the log start offset; only looked up if the group is before the end
	lost  int64 // records between the committed offset and start

	nothingWaits bool // addCauses has found only aborted records and markers in the lag
}

func (p partitionLag) waiting() facts.Range {
	return facts.Waiting(p.TopicPartition, p.Committed, p.start, p.End)
}

// describeLag is describeGroups with the lag in some topics, or in all. It leaves out a group whose offsets cannot be
// read. It keeps a partition whose lag is unknown, and reports its error.
func describeLag(ctx context.Context, s *cli.Session, names, topics []string) ([]groupLag, error) {
	selected, err := namedOrAllGroups(ctx, s, names)
	rows, _ := s.Admin.Lag(ctx, selected...) // each row has its own error
	errs := []error{err}
	for _, row := range rows {
		errs = append(errs, s.GroupError(ctx, row.Group.ID, row.Err))
	}
	all, failed := measureLag(ctx, s.Admin, rows, topics)
	return all, cli.JoinErrors(cli.UniqueErrors(append(errs, failed...)))
}

// measureLag returns the groups of the rows that have no error, and the errors of their partitions.
func measureLag(ctx context.Context, adm *admin.Admin, rows []admin.GroupLag, topics []string) (all []groupLag, errs []error) {
	facts.AddUncommitted(ctx, adm, rows, partitionCounts(ctx, adm, rows))
	var behind []admin.TopicPartition
	for _, row := range rows {
		if row.Err != nil {
			continue
		}
		g := groupLag{Group: row.Group}
		for _, p := range row.Partitions {
			if len(topics) > 0 && !slices.Contains(topics, p.Topic) {
				continue
			}
			errs = append(errs, p.Err)
			g.partitions = append(g.partitions, partitionLag{PartitionLag: p, group: g.ID})
			if p.End > max(p.Committed, 0) {
				behind = append(behind, p.TopicPartition)
			}
		}
		all = append(all, g)
	}

	listed, err := adm.ListOffsets(ctx, admin.Earliest, behind...)
	starts := map[admin.TopicPartition]int64{}
	for _, o := range listed {
		starts[o.TopicPartition] = o.Offset
	}
	for i := range all {
		all[i].measure(starts)
	}
	return all, append(errs, err)
}

// partitionCounts describes the topics of groups. One that cannot be described has its error in the groups' rows.
func partitionCounts(ctx context.Context, adm *admin.Admin, groups []admin.GroupLag) func(topic string) int {
	counts := map[string]int{}
	for _, g := range groups {
		for _, p := range g.Partitions {
			counts[p.Topic] = 0
		}
	}
	topics, _ := adm.DescribeTopics(ctx, slices.Collect(maps.Keys(counts))...)
	for _, t := range topics {
		counts[t.Name] = len(t.Partitions)
	}
	return func(topic string) int { return counts[topic] }
}

func (g *groupLag) measure(starts map[admin.TopicPartition]int64) {
	for i := range g.partitions {
		p := &g.partitions[i]
		p.start = starts[p.TopicPartition]
		if p.SetAside {
			p.Lag, p.lost = facts.AsideListOf(p.PartitionLag).Backlog(p.Committed, p.start, p.End)
		} else {
			p.Lag, p.lost = facts.Backlog(p.Lag, p.Committed, p.start)
		}
		if empty := p.Err == nil && p.End == p.start; !empty { // nothing waits in an empty one, also without a commit
			g.total.Add(p.Lag)
		}
	}
}

// warnOfCommits reports the committed offsets that are outside of the log, in one line of each kind for a group.
func warnOfCommits(io cli.Streams, groups []groupLag) {
	for _, g := range groups {
		var lost int64
		var before, after *partitionLag
		for _, p := range g.partitions {
			lost += p.lost
			if p.lost > 0 {
				before = cmp.Or(before, &p)
			}
			if p.Err == nil && p.Committed > p.End {
				after = cmp.Or(after, &p)
			}
		}
		if before != nil {
			io.Notef("warning: group %s has lost up to %s unread: %v starts at %d, and the commit is %d",
				text.Escape(g.ID), shown.Count(lost, "record"), before.TopicPartition, before.start, before.Committed)
		}
		if after != nil {
			io.Notef("warning: group %s has a commit after the end of the log: %v ends at %d, and the commit is %d",
				text.Escape(g.ID), after.TopicPartition, after.End, after.Committed)
		}
	}
}
