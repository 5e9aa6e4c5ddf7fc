package assignor

import (
	"maps"
	"math"
	"slices"
)

// balance implements Uniform for members with different subscriptions. Each free partition goes to its least loaded
// subscriber. Then it looks for paths from a member to one with at least two partitions fewer, along which each member
// passes on one partition. When no path is left, the result is as even as possible. The cheapest paths move the fewest
// partitions.
func balance(s *Spec) map[string]Partitions {
	w := newWork(s)
	// Topics with few subscribers have the fewest options, so they go first.
	slices.SortStableFunc(w.free, func(x, y topicPartition) int { return len(w.subscribers[x.topic]) - len(w.subscribers[y.topic]) })
	for _, tp := range w.free {
		least := slices.MinFunc(w.subscribers[tp.topic], func(i, j int) int { return len(w.held[i]) - len(w.held[j]) })
		w.held[least] = append(w.held[least], tp)
	}
	for w.improve() {
	}
	return w.result()
}

// improve finds one path that evens out the load, and applies it. Each success lowers the sum of the squared loads, so
// the loop ends.
func (w *work) improve() bool {
	byLoad := make(map[int][]int)
	for _, i := range w.order {
		n := len(w.held[i])
		byLoad[n] = append(byLoad[n], i)
	}
	loads := slices.Sorted(maps.Keys(byLoad))
	for _, n := range slices.Backward(loads) {
		if path := w.findPath(byLoad[n], n); path != nil {
			w.applyPath(path)
			return true
		}
	}
	return false
}

// A step moves one partition between two members.
type step struct {
	from, to int
	tp       topicPartition
}

// findPath returns a path from one of starts, which have load partitions, to a member with at least two fewer. It
// prefers the path that takes the fewest partitions from their previous owners, then the least loaded end.
func (w *work) findPath(starts []int, load int) []step {
	const unseen = math.MaxInt
	cost := slices.Repeat([]int{unseen}, len(w.s.Members))
	into := make([]step, len(w.s.Members))
	for _, i := range starts {
		cost[i], into[i].from = 0, -1
	}
	queue := slices.Clone(starts) // 0-1 breadth-first search: free steps go first
	for len(queue) > 0 {
		i := queue[0]
		queue = queue[1:]
		for _, offer := range w.offers(i) {
			c := cost[i]
			if w.owner[offer.topic][offer.partition] == i {
				c++ // it would leave its previous owner
			}
			for _, j := range w.subscribers[offer.topic] {
				if cost[j] <= c {
					continue
				}
				cost[j], into[j] = c, step{i, j, offer}
				if c == cost[i] {
					queue = append([]int{j}, queue...)
				} else {
					queue = append(queue, j)
				}
			}
		}
	}
	best := -1
	for _, j := range w.order {
		if cost[j] == unseen || len(w.held[j]) > load-2 {
			continue
		}
		better := best < 0 || cost[j] < cost[best] || (cost[j] == cost[best] && len(w.held[j]) < len(w.held[best]))
		if better {
			best = j
		}
	}
	if best < 0 {
		return nil
	}
	var path []step
	for j := best; into[j].from >= 0; j = into[j].from {
		path = append(path, into[j])
	}
	return path
}

// offers returns one partition for each topic that member i has. It prefers newly assigned ones, which cost nothing to
// move.
func (w *work) offers(i int) []topicPartition {
	best := make(map[int]int)
	var all []topicPartition
	for _, tp := range w.held[i] {
		moved := w.owner[tp.topic][tp.partition] != i
		n, ok := best[tp.topic]
		switch {
		case !ok:
			best[tp.topic] = len(all)
			all = append(all, tp)
		case moved && w.owner[all[n].topic][all[n].partition] == i:
			all[n] = tp
		}
	}
	return all
}

func (w *work) applyPath(path []step) {
	for _, s := range path {
		at := slices.Index(w.held[s.from], s.tp)
		w.held[s.from] = slices.Delete(w.held[s.from], at, at+1)
		w.held[s.to] = append(w.held[s.to], s.tp)
	}
}
