package assignor

import (
	"slices"

	"github.com/ottla-kafka/ottla/wire"
)

// Uniform gives all members the same number of partitions, as far as subscriptions allow. It moves as few partitions as
// possible.
func Uniform(s *Spec) map[string]Partitions {
	if s.homogeneous() {
		return uniform(s)
	}
	return balance(s)
}

type topicPartition struct {
	topic     int // index in the sorted topics
	partition int32
}

// uniform implements Uniform for equal subscriptions. With P partitions and M members each gets P/M, and P%M members
// get one more. Those are the members that had most before, so that the fewest partitions move.
func uniform(s *Spec) map[string]Partitions {
	if len(s.Members) == 0 {
		return map[string]Partitions{}
	}
	w := newWork(s)
	members := slices.Clone(w.order)
	quota, extra := w.total/len(members), w.total%len(members)
	// Members with more partitions get the higher limits.
	slices.SortStableFunc(members, func(i, j int) int { return len(w.held[j]) - len(w.held[i]) })
	limit := make([]int, len(s.Members))
	for n, i := range members {
		limit[i] = quota
		if n < extra {
			limit[i]++
		}
	}
	for _, i := range members {
		if over := w.held[i]; len(over) > limit[i] {
			w.free = append(w.free, over[limit[i]:]...)
			w.held[i] = over[:limit[i]]
		}
	}
	slices.SortFunc(w.free, comparePartitions)
	for _, i := range w.order {
		if n := limit[i] - len(w.held[i]); n > 0 {
			w.held[i] = append(w.held[i], w.free[:n]...)
			w.free = w.free[n:]
		}
	}
	return w.result()
}

// work is an assignment in progress.
type work struct {
	s      *Spec
	topics []wire.UUID
	index  map[wire.UUID]int
	order  []int              // members in their fixed order
	held   [][]topicPartition // by member
	free   []topicPartition   // unassigned
	owner  [][]int            // by topic and partition: the previous owner, or -1
	total  int

	subscribers [][]int // by topic, in the members' order
}

// newWork starts from the members' current assignments. It drops partitions that do not exist, are not subscribed or
// are assigned twice.
func newWork(s *Spec) *work {
	w := &work{s: s, index: make(map[wire.UUID]int), order: s.ordered(), held: make([][]topicPartition, len(s.Members))}
	subscribers := s.subscribers()
	for _, t := range s.topics() {
		if len(subscribers[t]) > 0 {
			w.index[t] = len(w.topics)
			w.topics = append(w.topics, t)
			w.subscribers = append(w.subscribers, subscribers[t])
			before := slices.Repeat([]int{-1}, int(s.Topics[t]))
			w.owner = append(w.owner, before)
			w.total += len(before)
		}
	}
	for _, i := range w.order {
		m := &s.Members[i]
		for _, t := range m.Topics {
			n, ok := w.index[t]
			if !ok {
				continue
			}
			for _, p := range m.Current[t] {
				if int(p) < len(w.owner[n]) && p >= 0 && w.owner[n][p] < 0 {
					w.owner[n][p] = i
					w.held[i] = append(w.held[i], topicPartition{n, p})
				}
			}
		}
		slices.SortFunc(w.held[i], comparePartitions)
	}
	for n := range w.owner {
		for p, i := range w.owner[n] {
			if i < 0 {
				w.free = append(w.free, topicPartition{n, int32(p)})
			}
		}
	}
	return w
}

func comparePartitions(a, b topicPartition) int {
	if a.topic != b.topic {
		return a.topic - b.topic
	}
	return int(a.partition - b.partition)
}

func (w *work) result() map[string]Partitions {
	result := make(map[string]Partitions, len(w.s.Members))
	for i := range w.s.Members {
		slices.SortFunc(w.held[i], comparePartitions)
		p := make(Partitions)
		for _, tp := range w.held[i] {
			t := w.topics[tp.topic]
			p[t] = append(p[t], tp.partition)
		}
		result[w.s.Members[i].ID] = p
	}
	return result
}
