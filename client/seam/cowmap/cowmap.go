// Package cowmap has a copy-on-write map, for snapshots that are read without a lock and often gain a few keys.
package cowmap

import (
	"iter"
	"maps"
)

// Map is an immutable map of pointers. The zero value is empty.
//
// A copy of all n entries for each new key would take quadratic time. So recent changes are kept apart, and only they
// are copied, until there are √n of them.
type Map[K comparable, V any] struct {
	base   map[K]*V // shared by many versions
	recent map[K]*V // wins over base; nil marks a deleted key
}

// small is the size below which a copy is cheap, so Get needs only one lookup.
const small = 64

// Get returns the value of a key, or nil.
func (m *Map[K, V]) Get(key K) *V {
	if m.recent != nil {
		if v, changed := m.recent[key]; changed {
			return v
		}
	}
	return m.base[key]
}

// All yields the entries in no fixed order.
func (m *Map[K, V]) All() iter.Seq2[K, *V] {
	return func(yield func(K, *V) bool) {
		for key, v := range m.recent {
			if v != nil && !yield(key, v) {
				return
			}
		}
		for key, v := range m.base {
			if _, changed := m.recent[key]; !changed && !yield(key, v) {
				return
			}
		}
	}
}

// With returns a map with some changes. A nil value deletes its key.
func (m *Map[K, V]) With(changes map[K]*V) Map[K, V] {
	if len(changes) == 0 {
		return *m
	}
	n := len(m.recent) + len(changes)
	next := Map[K, V]{base: m.base, recent: make(map[K]*V, n)}
	maps.Copy(next.recent, m.recent)
	maps.Copy(next.recent, changes)
	if len(m.base) >= small && n <= len(m.base)/n {
		return next
	}
	all := make(map[K]*V, len(m.base)+n)
	maps.Insert(all, next.All())
	return Map[K, V]{base: all}
}
