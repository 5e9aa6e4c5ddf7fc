package assignor

import (
	"cmp"
	"slices"
)

// Tasks are partition numbers by subtopology.
type Tasks map[string][]int32

// A TaskSpec is the input of Sticky.
type TaskSpec struct {
	Subtopologies []Subtopology
	// Standbys is how many members besides the active one keep a copy of a stateful task.
	Standbys int
	// Tags lists the client tag keys for rack awareness, most important first.
	Tags    []string
	Members []Worker // in a fixed order, which breaks ties
}

// A Subtopology is a part of a topology that runs as one task per partition.
type Subtopology struct {
	ID       string
	Tasks    int32
	Stateful bool
}

// A Worker is a member of a streams group.
type Worker struct {
	ID      string
	Process string // a process has a task only once, because its members share a state directory
	Tags    map[string]string
	// Active and Standby are the tasks that it has.
	Active, Standby Tasks
	// Offsets holds the changelog offsets of the task state that it has on disk.
	Offsets map[string]map[int32]int64
}

// A Share is one member's target assignment.
type Share struct{ Active, Standby Tasks }

type task struct {
	subtopology string
	partition   int32
}

func byPartition(a, b task) int {
	return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.subtopology, b.subtopology))
}

func bySubtopology(a, b task) int {
	return cmp.Or(cmp.Compare(a.subtopology, b.subtopology), cmp.Compare(a.partition, b.partition))
}

func backwards(order func(a, b task) int) func(a, b task) int {
	return func(a, b task) int { return order(b, a) }
}

// each calls f with every task.
func (t Tasks) each(f func(task)) {
	for subtopology, partitions := range t {
		for _, p := range partitions {
			f(task{subtopology, p})
		}
	}
}

// collect converts a list of tasks to sorted Tasks.
func collect(list []task) Tasks {
	slices.SortFunc(list, bySubtopology)
	t := make(Tasks)
	for _, x := range list {
		t[x.subtopology] = append(t[x.subtopology], x.partition)
	}
	return t
}
