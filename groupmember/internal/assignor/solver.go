package assignor

import (
	"cmp"
	"slices"
)

// solver finds an assignment that is as balanced as the subscriptions allow, and moves few partitions.
//
// The balance is optimal: no chain of moves could make the members' partition counts more even (an optimal
// semi-matching). The solver starts from the previous assignment and applies the shortest such chains. Then it undoes
// needless moves with exchanges that keep the counts.
type solver struct {
	topics  []topicRacks
	members []subscription
	parts   []part
	index   map[partition]int
	may     [][]bool // member, topic: subscribed
	takers  [][]int  // by topic: members that subscribe
	nearby  bool     // racks matter

	previous [][]int // by partition: its previous owners; several if their claims conflict
	owner    []int   // by partition: its new owner, or -1
	load     []int   // by member
	held     [][][]int
}

// part is a partition by the index of its topic.
type part struct {
	topic int
	partition
}

func newSolver(topics []topicRacks, members []subscription) *solver {
	s := &solver{topics: byName(topics), members: ordered(members), index: map[partition]int{}}
	s.may = make([][]bool, len(members))
	s.load = make([]int, len(members))
	s.held = make([][][]int, len(members))
	for m := range s.members {
		s.may[m], s.held[m] = make([]bool, len(topics)), make([][]int, len(topics))
	}
	s.takers = make([][]int, len(topics))
	for t := range s.topics {
		for m := range s.members {
			if slices.Contains(s.members[m].Topics, s.topics[t].Name) {
				s.may[m][t] = true
				s.takers[t] = append(s.takers[t], m)
			}
		}
		for p := range s.topics[t].Racks {
			tp := partition{Topic: s.topics[t].Name, Partition: int32(p)}
			s.index[tp] = len(s.parts)
			s.parts = append(s.parts, part{t, tp})
		}
	}
	s.nearby = racksMatter(members, topics...)
	s.previous, s.owner = make([][]int, len(s.parts)), slices.Repeat([]int{-1}, len(s.parts))
	return s
}

// solve runs the steps and gives the result.
func (s *solver) solve() map[string][]partition {
	s.claims()
	for p, previous := range s.previous {
		if len(previous) > 0 {
			s.give(p, previous[0])
		}
	}
	s.fill()
	s.even()
	s.undoNeedlessMoves()
	if s.nearby {
		s.approach()
	}
	out := empty(s.members)
	for p, m := range s.owner {
		if m >= 0 {
			id := s.members[m].MemberID
			out[id] = append(out[id], s.parts[p].partition)
		}
	}
	return out
}

func (s *solver) give(p, m int) {
	t := s.parts[p].topic
	if old := s.owner[p]; old >= 0 {
		s.load[old]--
		s.held[old][t] = slices.DeleteFunc(s.held[old][t], func(q int) bool { return q == p })
	}
	s.owner[p] = m
	s.load[m]++
	s.held[m][t] = append(s.held[m][t], p)
}

// near reports whether a member's rack has a replica of a partition. It is true if racks do not matter.
func (s *solver) near(p, m int) bool {
	part := &s.parts[p]
	return !s.nearby || near(&s.members[m], s.topics[part.topic].Racks[part.Partition])
}

// fill gives each unowned partition to the least loaded subscriber, and breaks ties by rack. Partitions with the fewest
// subscribers go first.
func (s *solver) fill() {
	var rest []int
	for p, m := range s.owner {
		if m < 0 && len(s.takers[s.parts[p].topic]) > 0 {
			rest = append(rest, p)
		}
	}
	slices.SortStableFunc(rest, func(a, b int) int {
		return cmp.Compare(len(s.takers[s.parts[a].topic]), len(s.takers[s.parts[b].topic]))
	})
	for _, p := range rest {
		s.give(p, slices.MinFunc(s.takers[s.parts[p].topic], func(a, b int) int {
			return cmp.Or(cmp.Compare(s.load[a], s.load[b]), trueFirst(s.near(p, a), s.near(p, b)))
		}))
	}
}

// trueFirst compares two bools so that true sorts first.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// hop is one step of a chain of moves: a member can take a partition of topic from the member from.
type hop struct{ from, topic, depth int }

// even moves partitions along chains from a member to one with at least two fewer, until there is no such chain.
func (s *solver) even() {
	settled := make([]bool, len(s.members)) // no chain begins here
	for {
		top := -1
		for m := range s.members {
			mayGive := !settled[m] && s.load[m] >= 2
			if mayGive && (top < 0 || s.load[m] > s.load[top]) {
				top = m
			}
		}
		if top < 0 {
			return
		}
		reached, target := s.reach(top)
		if target >= 0 {
			s.shift(top, target, reached)
			clear(settled)
			continue
		}
		for m, h := range reached { // members reached from top, with no more load, have no chain either
			if (h.depth > 0 || m == top) && s.load[m] <= s.load[top] {
				settled[m] = true
			}
		}
	}
}

// reach searches breadth first for members to which top can pass a partition, directly or through others. It returns
// the closest one with at least two partitions fewer than top, the least loaded on a tie; or -1.
func (s *solver) reach(top int) (reached []hop, target int) {
	reached = make([]hop, len(s.members))
	seenTopic := make([]bool, len(s.topics))
	level, depth := []int{top}, 0
	for len(level) > 0 {
		depth++
		var next []int
		target = -1
		for _, m := range level {
			for t := range s.topics {
				if seenTopic[t] || len(s.held[m][t]) == 0 {
					continue
				}
				seenTopic[t] = true
				for _, taker := range s.takers[t] {
					if taker == top || reached[taker].depth > 0 {
						continue
					}
					reached[taker] = hop{m, t, depth}
					next = append(next, taker)
					if s.load[taker] <= s.load[top]-2 && (target < 0 || s.load[taker] < s.load[target]) {
						target = taker
					}
				}
			}
		}
		if target >= 0 {
			return reached, target
		}
		level = next
	}
	return reached, -1
}

// shift moves one partition over each hop of the chain from top to target.
func (s *solver) shift(top, target int, reached []hop) {
	for to := target; to != top; {
		h := reached[to]
		s.give(s.pick(h.from, to, h.topic), to)
		to = h.from
	}
}

// pick chooses the partition to move between two members. It prefers one that the receiver owned before, then one that
// the giver did not, then a better rack, then the last one.
func (s *solver) pick(from, to, topic int) int {
	list := s.held[from][topic]
	return slices.MinFunc(list, func(a, b int) int {
		return cmp.Or(trueFirst(s.home(a, to), s.home(b, to)), trueFirst(!s.home(a, from), !s.home(b, from)),
			trueFirst(!s.near(a, from), !s.near(b, from)), trueFirst(s.near(a, to), s.near(b, to)), cmp.Compare(b, a))
	})
}

// undoNeedlessMoves undoes moves that the balance does not need. A partition returns to its previous owner if the counts stay
// as even. Other members may pass on newly gained partitions to allow that.
func (s *solver) undoNeedlessMoves() {
	for again := true; again; {
		again = false
		for p, previous := range s.previous {
			if slices.Contains(previous, s.owner[p]) {
				continue
			}
			for _, home := range previous {
				if s.returnToPrevious(p, home) {
					again = true
					break
				}
			}
		}
	}
}

// returnToPrevious returns partition p to its previous owner if the balance allows it, and reports whether it did.
func (s *solver) returnToPrevious(p, home int) bool {
	end, reached := s.findReturnChain(home, s.owner[p])
	if end < 0 {
		return false
	}
	s.give(p, home)
	for to := end; to != home; {
		h := reached[to]
		s.give(s.newcomer(h.from, h.topic), to)
		to = h.from
	}
	return true
}

// home reports whether a member owned a partition in the previous assignment.
func (s *solver) home(p, m int) bool { return slices.Contains(s.previous[p], m) }

// findReturnChain finds a chain of moves that lets the member home take a partition from the member at without changing the
// balance. Each step moves a newly gained partition. The chain ends at the member at, or at one with one partition
// fewer.
func (s *solver) findReturnChain(home, at int) (end int, reached []hop) {
	fits := func(m int) bool { return m == at || s.load[m] == s.load[at]-1 }
	if fits(home) {
		return home, nil
	}
	reached = make([]hop, len(s.members))
	seenTopic := make([]bool, len(s.topics))
	for queue := []int{home}; len(queue) > 0; queue = queue[1:] {
		m := queue[0]
		for t := range s.topics {
			if seenTopic[t] || s.newcomer(m, t) < 0 {
				continue
			}
			seenTopic[t] = true
			for _, taker := range s.takers[t] {
				if taker == home || reached[taker].depth > 0 {
					continue
				}
				reached[taker] = hop{m, t, reached[m].depth + 1}
				if fits(taker) {
					return taker, reached
				}
				queue = append(queue, taker)
			}
		}
	}
	return -1, nil
}

// newcomer is a partition of a topic that a member holds and did not have before; -1 if there is none.
func (s *solver) newcomer(m, topic int) int {
	for _, p := range s.held[m][topic] {
		if !s.home(p, m) {
			return p
		}
	}
	return -1
}

// approach swaps newly gained partitions between members, so that more have a replica in their member's rack.
func (s *solver) approach() {
	for p, m := range s.owner {
		if m < 0 || s.near(p, m) || s.home(p, m) {
			continue
		}
		t := s.parts[p].topic
		for _, other := range s.takers[t] {
			if other == m || !s.near(p, other) {
				continue
			}
			if q := s.farther(other, m); q >= 0 {
				s.give(p, other)
				s.give(q, m)
				break
			}
		}
	}
}

// farther returns a newly gained partition of other that m could take without a worse rack, or -1.
func (s *solver) farther(other, m int) int {
	for t, list := range s.held[other] {
		if !s.may[m][t] {
			continue
		}
		for _, q := range list {
			if !s.home(q, other) && (s.near(q, m) || !s.near(q, other)) {
				return q
			}
		}
	}
	return -1
}
