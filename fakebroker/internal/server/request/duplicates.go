package request

import (
	"slices"

	"github.com/ottla-kafka/ottla/wire"
)

// A request may name a topic or a partition twice. Kafka collects them in maps, so a repeated topic gets one result,
// and the last entry of a repeated partition wins. The functions here do the same. They return input without duplicates
// unchanged.

// MergeTopics merges the entries of each topic into the first one. merge moves the partitions of a later entry.
func MergeTopics[T any, K comparable](topics []T, key func(*T) K, merge func(into, from *T)) []T {
	if distinct(len(topics), func(i int) K { return key(&topics[i]) }) {
		return topics
	}
	var merged []T
	at := make(map[K]int)
	for i := range topics {
		k := key(&topics[i])
		if j, ok := at[k]; ok {
			merge(&merged[j], &topics[i])
			continue
		}
		at[k] = len(merged)
		merged = append(merged, topics[i])
	}
	return merged
}

// Entry returns the first element of a list that matches. If there is none, it appends fresh and returns that. It
// serves to group partitions by topic.
func Entry[T any](list *[]T, matches func(T) bool, fresh T) *T {
	i := slices.IndexFunc(*list, matches)
	if i < 0 {
		i = len(*list)
		*list = append(*list, fresh)
	}
	return &(*list)[i]
}

// LastOfEach keeps the last entry of each partition, at the position of the first.
func LastOfEach[P any](parts []P, index func(*P) int32) []P {
	if distinctIndexes(len(parts), func(i int) int32 { return index(&parts[i]) }) {
		return parts
	}
	return MergeTopics(parts, index, func(into, from *P) { *into = *from })
}

// distinctIndexes is distinct for partition indexes. It allocates nothing for those below 16,384.
func distinctIndexes(n int, index func(i int) int32) bool {
	if n <= 16 {
		return distinct(n, index)
	}
	var seen [256]uint64
	for i := range n {
		k := uint32(index(i))
		if k/64 >= uint32(len(seen)) {
			return distinct(n, index)
		}
		if seen[k/64]&(1<<(k%64)) != 0 {
			return false
		}
		seen[k/64] |= 1 << (k % 64)
	}
	return true
}

// distinct reports whether n keys all differ. It allocates nothing for up to 16 keys.
func distinct[K comparable](n int, key func(i int) K) bool {
	if n <= 16 {
		for i := 1; i < n; i++ {
			for j := range i {
				if key(i) == key(j) {
					return false
				}
			}
		}
		return true
	}
	seen := make(map[K]struct{}, n)
	for i := range n {
		seen[key(i)] = struct{}{}
	}
	return len(seen) == n
}

// TopicKey identifies a topic in a request: by name in older versions, by id in newer ones.
type TopicKey struct {
	Name string
	ID   wire.UUID
}
