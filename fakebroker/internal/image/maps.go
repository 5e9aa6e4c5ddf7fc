package image

import (
	"iter"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/timeline"
)

func sortedKeys[K comparable, V any](m timeline.Map[K, V], compare func(a, b K) int) []K {
	keys := make([]K, 0, m.Len())
	for k := range m.All() {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, compare)
	return keys
}

// valuesOf walks the values in the order of the keys' hashes.
func valuesOf[K comparable, V any](m timeline.Map[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, v := range m.All() {
			if !yield(v) {
				return
			}
		}
	}
}

// byNodeID returns the registrations of brokers or controllers, sorted.
func byNodeID[V any](nodes map[int32]V) []V {
	all := make([]V, 0, len(nodes))
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		all = append(all, nodes[id])
	}
	return all
}
