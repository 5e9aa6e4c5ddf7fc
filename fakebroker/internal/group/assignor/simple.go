package assignor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire"
)

// Simple is the assignor of share groups (KIP-932), whose members may share a partition. It gives each partition the
// same number of members, balances partitions over members, and keeps existing assignments where it can. It assigns
// only the partitions in assignable, or all if that is nil.
//
// If all members have the same subscription, it balances over all topics together, and otherwise topic by topic.
func Simple(s *Spec, assignable map[wire.UUID][]int32) map[string]Partitions {
	topics := s.topics()
	members := slices.Clone(s.Members)
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	same := true
	result := make(map[string]Partitions, len(members))
	for i, m := range members {
		result[m.ID] = make(Partitions)
		members[i].Topics = slices.DeleteFunc(slices.Clone(topics), func(t wire.UUID) bool { return !slices.Contains(m.Topics, t) })
		same = same && slices.Equal(members[i].Topics, members[0].Topics)
	}
	ready := func(t wire.UUID) (all []shared) {
		for p := range s.Topics[t] {
			if assignable == nil || slices.Contains(assignable[t], p) {
				all = append(all, shared{topic: t, partition: p})
			}
		}
		return all
	}
	if same && len(members) > 0 {
		var all []shared
		for _, t := range members[0].Topics {
			all = append(all, ready(t)...)
		}
		deal(all, members, result)
		return result
	}
	for _, t := range topics {
		readers := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return !slices.Contains(m.Topics, t) })
		deal(ready(t), readers, result)
	}
	return result
}

// shared is a partition with the indexes of its members.
type shared struct {
	topic     wire.UUID
	partition int32
	members   []int
}

// deal gives each partition the same number of members. What members have is kept as far as the numbers allow.
func deal(partitions []shared, members []Member, result map[string]Partitions) {
	if len(partitions) == 0 || len(members) == 0 {
		return
	}
	each := (len(members) + len(partitions) - 1) / len(partitions)
	capacity := make([]int, len(members)) // partitions that a member still gets
	total := each * len(partitions)
	for n, i := range neediest(partitions, members, result) {
		capacity[i] = total / len(members)
		if n < total%len(members) {
			capacity[i]++
		}
	}
	give := func(p *shared, i int) {
		p.members = append(p.members, i)
		capacity[i]--
	}
	for j := range partitions {
		p := &partitions[j]
		for i := range members {
			if capacity[i] > 0 && len(p.members) < each && slices.Contains(members[i].Current[p.topic], p.partition) {
				give(p, i)
			}
		}
	}
	next := 0 // the member to try first
	for j := range partitions {
		p := &partitions[j]
		for tried := 0; tried < len(members) && len(p.members) < each; tried++ {
			i := next
			next = (next + 1) % len(members)
			if capacity[i] > 0 && !slices.Contains(p.members, i) {
				give(p, i)
			}
		}
	}
	for _, p := range partitions {
		for _, i := range p.members {
			of := result[members[i].ID]
			of[p.topic] = append(of[p.topic], p.partition)
		}
	}
	for i := range members {
		for _, list := range result[members[i].ID] {
			slices.Sort(list)
		}
	}
}

// neediest orders the members for the remainder of an uneven split. First come those that already have most of these
// partitions, then those with the fewest overall.
func neediest(partitions []shared, members []Member, result map[string]Partitions) []int {
	order := make([]int, len(members))
	has := make([]int, len(members))
	all := make([]int, len(members))
	for i := range members {
		order[i] = i
		for _, p := range partitions {
			if slices.Contains(members[i].Current[p.topic], p.partition) {
				has[i]++
			}
		}
		for _, list := range result[members[i].ID] {
			all[i] += len(list)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(has[b], has[a]), cmp.Compare(all[a], all[b])) })
	return order
}
