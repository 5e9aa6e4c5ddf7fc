package assignor

import "slices"

// balance implements Uniform for members with different subscriptions. Each free partition goes to its least loaded
// subscriber. Then it looks for paths from a member to one with at least two partitions fewer, along which each member
// passes on one partition. When no path is left, the result is as even as possible. The cheapest paths move the fewest
// partitions.
func balance(s *Spec) map[string]Partitions {
	w := newWork(s)
	b := &balancing{work: w, subscribers: make([][]int, len(w.topics))}
	for _, i := range w.order {
		seen := make(map[int]bool)
		for _, t := range s.Members[i].Topics {
			if n, ok := w.index[t]; ok && !seen[n] {
				seen[n] = true
				b.subscribers[n] = append(b.subscribers[n], i)
			}
		}
	}
	// Topics with few subscribers have the fewest options, so they go first.
	slices.SortStableFunc(w.free, func(x, y topicPartition) int { return len(b.subscribers[x.topic]) - len(b.subscribers[y.topic]) })
	for _, tp := range w.free {
		if to := b.least(tp.topic); to >= 0 {
			w.held[to] = append(w.held[to], tp)
		}
	}
	for b.improve() {
	}
	return w.result()
}

type balancing struct {
	*work
	subscribers [][]int // by topic, in the members' order
}

func (b *balancing) least(topic int) int {
	best := -1
	for _, i := range b.subscribers[topic] {
		if best < 0 || len(b.held[i]) < len(b.held[best]) {
			best = i
		}
	}
	return best
}

// improve finds one path that evens out the load, and applies it. Each success lowers the sum of the squared loads, so
// the loop ends.
func (b *balancing) improve() bool {
	byLoad := make(map[int][]int)
	var loads []int
	for _, i := range b.order {
		n := len(b.held[i])
		if byLoad[n] == nil {
			loads = append(loads, n)
		}
		byLoad[n] = append(byLoad[n], i)
	}
	slices.Sort(loads)
	for _, n := range slices.Backward(loads) {
		if path := b.findPath(byLoad[n], n); path != nil {
			b.applyPath(path)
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
func (b *balancing) findPath(starts []int, load int) []step {
	const unseen = int(^uint(0) >> 1)
	cost := make([]int, len(b.s.Members))
	into := make([]step, len(b.s.Members))
	for i := range cost {
		cost[i] = unseen
	}
	for _, i := range starts {
		cost[i], into[i].from = 0, -1
	}
	queue := slices.Clone(starts) // 0-1 breadth-first search: free steps go first
	for len(queue) > 0 {
		i := queue[0]
		queue = queue[1:]
		for _, offer := range b.offers(i) {
			c := cost[i]
			if b.owner[offer.topic][offer.partition] == i {
				c++ // it would leave its previous owner
			}
			for _, j := range b.subscribers[offer.topic] {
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
	for _, j := range b.order {
		if cost[j] == unseen || len(b.held[j]) > load-2 {
			continue
		}
		better := best < 0 || cost[j] < cost[best] || (cost[j] == cost[best] && len(b.held[j]) < len(b.held[best]))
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
func (b *balancing) offers(i int) []topicPartition {
	best := make(map[int]int)
	var all []topicPartition
	for _, tp := range b.held[i] {
		moved := b.owner[tp.topic][tp.partition] != i
		n, ok := best[tp.topic]
		switch {
		case !ok:
			best[tp.topic] = len(all)
			all = append(all, tp)
		case moved && b.owner[all[n].topic][all[n].partition] == i:
			all[n] = tp
		}
	}
	return all
}

func (b *balancing) applyPath(path []step) {
	for _, s := range path {
		at := slices.Index(b.held[s.from], s.tp)
		b.held[s.from] = slices.Delete(b.held[s.from], at, at+1)
		b.held[s.to] = append(b.held[s.to], s.tp)
	}
}
