package facts

import (
	"context"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
)

// AddUncommitted adds to each group the partitions of its topics that have records, but no commit and no member.
// Kafka does not list them, so a group that stopped early would seem to have read everything. Their lag is unknown.
// count returns the number of partitions of a topic.
func AddUncommitted(ctx context.Context, adm *admin.Admin, groups []admin.GroupLag, count func(topic string) int) {
	unlisted := make([][]admin.TopicPartition, len(groups))
	for i, g := range groups {
		unlisted[i] = unlistedPartitions(g, count)
	}
	listed, _ := adm.ListOffsets(ctx, admin.Latest, slices.Concat(unlisted...)...) // each row has its own error
	ends := map[admin.TopicPartition]admin.Offset{}
	for _, end := range listed {
		ends[end.TopicPartition] = end
	}

	for i := range groups {
		g := &groups[i]
		for _, tp := range unlisted[i] {
			if end := ends[tp]; end.Offset != 0 || end.Err != nil {
				g.Partitions = append(g.Partitions, admin.PartitionLag{TopicPartition: tp, Committed: -1,
					LeaderEpoch: -1, End: end.Offset, Lag: -1, Err: end.Err})
			}
		}
		slices.SortFunc(g.Partitions, func(a, b admin.PartitionLag) int { return a.Compare(b.TopicPartition) })
	}
}

func unlistedPartitions(g admin.GroupLag, count func(topic string) int) (all []admin.TopicPartition) {
	listed, topics := map[admin.TopicPartition]bool{}, map[string]bool{}
	for _, p := range g.Partitions {
		listed[p.TopicPartition], topics[p.Topic] = true, true
	}
	for topic := range topics {
		for n := range int32(count(topic)) {
			if tp := (admin.TopicPartition{Topic: topic, Partition: n}); !listed[tp] {
				all = append(all, tp)
			}
		}
	}
	return all
}
