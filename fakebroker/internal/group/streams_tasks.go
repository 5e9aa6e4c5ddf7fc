package group

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire/message"
)

// A role is the way in which a member runs a task.
type role int

const (
	activeTask  role = iota // processes its records
	standbyTask             // keeps a copy of its state
	warmupTask              // restores its state to take it over; never assigned, as in Apache Kafka 4.4
	roles
)

// A taskID is one task: a partition of a subtopology.
type taskID struct {
	subtopology string
	partition   int32
}

// A taskSet maps subtopology and partition to the member epoch at which the task was assigned. That epoch is 0 unless
// the task is active. A taskSet has no empty subtopologies, and is immutable once it belongs to a member.
type taskSet map[string]map[int32]int32

// tasks are the tasks of a member by role.
type tasks [roles]taskSet

func (s taskSet) since(t taskID) (epoch int32, ok bool) {
	epoch, ok = s[t.subtopology][t.partition]
	return epoch, ok
}

func (s taskSet) has(t taskID) bool {
	_, ok := s.since(t)
	return ok
}

func (s taskSet) each(f func(t taskID, since int32)) {
	for subtopology, partitions := range s {
		for p, since := range partitions {
			f(taskID{subtopology, p}, since)
		}
	}
}

// put adds a task. The set must not belong to a member yet.
func (s *taskSet) put(t taskID, since int32) {
	if *s == nil {
		*s = make(taskSet)
	}
	if (*s)[t.subtopology] == nil {
		(*s)[t.subtopology] = make(map[int32]int32)
	}
	(*s)[t.subtopology][t.partition] = since
}

// remove removes a task. The set must not belong to a member yet.
func (s taskSet) remove(t taskID) {
	delete(s[t.subtopology], t.partition)
	if len(s[t.subtopology]) == 0 {
		delete(s, t.subtopology)
	}
}

// same compares tasks and epochs.
func (s taskSet) same(o taskSet) bool { return maps.EqualFunc(s, o, maps.Equal) }

func (t *tasks) same(o *tasks) bool { return slices.EqualFunc(t[:], o[:], taskSet.same) }

func (t *tasks) empty() bool {
	return len(t[activeTask]) == 0 && len(t[standbyTask]) == 0 && len(t[warmupTask]) == 0
}

// overlaps reports whether both have a task in the same role.
func (t *tasks) overlaps(o *tasks) bool {
	found := false
	for r := range t {
		t[r].each(func(id taskID, _ int32) { found = found || o[r].has(id) })
	}
	return found
}

// ids calls f for each subtopology, with both levels sorted as in records and responses.
func (s taskSet) ids(f func(subtopology string, partitions []int32)) {
	for _, subtopology := range slices.Sorted(maps.Keys(s)) {
		f(subtopology, slices.Sorted(maps.Keys(s[subtopology])))
	}
}

// ownedTasks returns the tasks that a heartbeat reports, or nil if it has no lists.
func ownedTasks(req *message.StreamsGroupHeartbeatRequest) *tasks {
	if req.ActiveTasks == nil || req.StandbyTasks == nil || req.WarmupTasks == nil {
		return nil
	}
	return new(readTasks(req.ActiveTasks, req.StandbyTasks, req.WarmupTasks))
}

// within reports whether o contains every task of t in the same role.
func (t *tasks) within(o *tasks) bool {
	all := true
	for r := range t {
		t[r].each(func(id taskID, _ int32) { all = all && o[r].has(id) })
	}
	return all
}

// holders counts, for each role, task and process, the members that own the task or are still revoking it.
type holders map[heldTask]tally

type heldTask struct {
	role role
	id   taskID
}

func (h holders) add(x *streamsMember, n int) {
	for _, t := range []*tasks{&x.assigned, &x.revoking} {
		for r := range roles {
			t[r].each(func(id taskID, _ int32) { h.count(heldTask{r, id}, x.process, n) })
		}
	}
}

func (h holders) count(t heldTask, process string, n int) {
	processes := h[t]
	processes.add(n, process)
	h[t] = processes
	if len(processes) == 0 {
		delete(h, t)
	}
}
