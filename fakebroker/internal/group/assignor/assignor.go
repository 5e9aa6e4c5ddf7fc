// Package assignor has the server-side assignors of the group coordinator. Range and Uniform serve consumer groups
// (KIP-848), Simple serves share groups (KIP-932), and Sticky serves streams groups (KIP-1071).
//
// Each is a pure function from members and topics to a target assignment. No result depends on map order.
package assignor

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire"
)

// Partitions are partitions by topic, ascending.
type Partitions map[wire.UUID][]int32

// A Member is one member of a group.
type Member struct {
	ID       string
	Instance *string // group.instance.id of a static member
	// Topics lists the member's subscribed topics, in any order. Topics that are not in Spec.Topics are ignored.
	Topics []wire.UUID
	// Current is the member's previous target assignment.
	Current Partitions
}

// A Spec is the input of an assignor, which does not change it.
type Spec struct {
	Members []Member
	Topics  map[wire.UUID]int32 // how many partitions each topic has
}

// A Func is an assignor: it gives every member of the spec its partitions, perhaps none.
type Func func(*Spec) map[string]Partitions

// Named returns the assignor with the name that members and group.consumer.assignors use.
func Named(name string) (Func, bool) {
	switch name {
	case "uniform":
		return Uniform, true
	case "range":
		return Range, true
	}
	return nil, false
}

// topics returns the ids of the topics in a fixed order.
func (s *Spec) topics() []wire.UUID {
	return slices.SortedFunc(maps.Keys(s.Topics), func(a, b wire.UUID) int { return bytes.Compare(a[:], b[:]) })
}

// subscribers returns the indexes of each topic's subscribers, in the order of ordered.
func (s *Spec) subscribers() map[wire.UUID][]int {
	all := make(map[wire.UUID][]int)
	for _, i := range s.ordered() {
		for _, t := range s.Members[i].Topics {
			if list := all[t]; len(list) == 0 || list[len(list)-1] != i { // a member may list a topic twice
				all[t] = append(list, i)
			}
		}
	}
	return all
}

// homogeneous reports whether all members are subscribed to the same topics.
func (s *Spec) homogeneous() bool {
	for _, members := range s.subscribers() {
		if len(members) < len(s.Members) {
			return false
		}
	}
	return true
}

// ordered returns the members' indexes: static members by instance id first, then the others by member id.
func (s *Spec) ordered() []int {
	order := make([]int, len(s.Members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		a, b := &s.Members[i], &s.Members[j]
		switch {
		case a.Instance != nil && b.Instance != nil && *a.Instance != *b.Instance:
			return strings.Compare(*a.Instance, *b.Instance)
		case a.Instance != nil && b.Instance == nil:
			return -1
		case a.Instance == nil && b.Instance != nil:
			return 1
		}
		return strings.Compare(a.ID, b.ID)
	})
	return order
}
