package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/client"
)

// TopicPartition names one partition of one topic, as everywhere in the SDK.
type TopicPartition = client.TopicPartition

// ComparePartitions orders by topic, then by partition.
func ComparePartitions(a, b TopicPartition) int { return a.Compare(b) }

// sorted returns a sorted copy of list, without duplicates.
func sorted(list []TopicPartition) []TopicPartition {
	out := slices.Clone(list)
	slices.SortFunc(out, ComparePartitions)
	return slices.Compact(out)
}

// without returns the partitions of a that are not in b. Both are sorted.
func without(a, b []TopicPartition) []TopicPartition {
	var out []TopicPartition
	for _, tp := range a {
		if _, in := slices.BinarySearchFunc(b, tp, ComparePartitions); !in {
			out = append(out, tp)
		}
	}
	return out
}
